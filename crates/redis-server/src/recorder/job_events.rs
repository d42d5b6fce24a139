//! Recognizes the writes that start, end, edit or remove a job, or release its key. They are the same in BullMQ and Bull.

use super::decision::Data;
use super::text;
use crate::state::State;
use onceover_backend::trace::JobEventKind;
use onceover_broker::observe::scripted::{ScriptEvent, ScriptedJobEvent};
use onceover_engine::time::Timestamp;
use onceover_keyspace::Kind;

/// The colons of a Redis key that are tried as the end of its queue's prefix.
const PREFIX_COLONS_MAX: usize = 8;

impl State {
    /// Records what a command is about to do to a job.
    #[inline]
    pub(crate) fn observe_job(&mut self, db: u8, command: &str, args: &[&[u8]]) {
        match (command, args) {
            ("hset" | "hmset", [_, job, b"processedOn", ..]) => _ = self.observe_start(db, job),
            ("hset", [_, job, b"data", _]) => _ = self.observe_edit(db, job),
            ("lrem", [_, list, _, id]) if list.ends_with(b":active") => {
                self.push_job_event(db, &list[..list.len() - "active".len()], id, None, JobEventKind::Retrying);
            }
            // A job that stalls too often, or whose child fails, fails without a worker's script.
            ("zadd", [_, set, _, id]) if set.ends_with(b":failed") => {
                self.push_job_event(db, &set[..set.len() - "failed".len()], id, None, JobEventKind::Failed);
            }
            ("del" | "unlink", [_, names @ ..]) => names.iter().for_each(|name| _ = self.observe_deletion(db, name)),
            _ => {}
        }
    }

    /// Records that the attempt which a script ended was the job's last. `start` is the index of the script's first event.
    pub(crate) fn mark_finished(&mut self, start: usize, has_failed: bool) {
        for event in self.events.iter_mut().skip(start) {
            if let ScriptEvent::Job(event) = event
                && event.kind == JobEventKind::Retrying
            {
                event.kind = if has_failed { JobEventKind::Failed } else { JobEventKind::Completed };
                return;
            }
        }
    }

    fn observe_start(&mut self, db: u8, job: &[u8]) -> Option<()> {
        let (prefix, id) = self.split_prefix(db, job)?;
        let key = Data(&mut self.keyspace, db).string(&[b"hget", job, b"deid"]);
        self.push_job_event(db, prefix, id, key.as_deref(), JobEventKind::Started)
    }

    fn observe_edit(&mut self, db: u8, job: &[u8]) -> Option<()> {
        let (prefix, id) = self.split_prefix(db, job)?;
        self.push_job_event(db, prefix, id, None, JobEventKind::Edited)
    }

    fn observe_deletion(&mut self, db: u8, name: &[u8]) -> Option<()> {
        let is_hash = self.keyspace.kind(db, name)? == Kind::Hash;
        if !is_hash && !name.windows(4).any(|part| part == b":de:") {
            return None;
        }
        let (prefix, rest) = self.split_prefix(db, name)?;
        let mut data = Data(&mut self.keyspace, db);
        match rest.split_at_checked(3) {
            Some((b"de:", _)) if !is_hash => {
                let owner = data.string(&[b"get", name])?;
                self.push_job_event(db, prefix, &owner, None, JobEventKind::KeyReleased)
            }
            // A deferred add is also deleted when a newer one overwrites it. The key's owner has started in that case.
            Some((b"dn:", key)) => {
                let owner = data.string(&[b"get", &[prefix, b"de:", key].concat()])?;
                let job = [prefix, &owner].concat();
                data.0.kind(db, &job).filter(|_| data.string(&[b"hget", &job, b"processedOn"]).is_none())?;
                self.push_job_event(db, prefix, &owner, Some(key), JobEventKind::Created)
            }
            _ => self.push_job_event(db, prefix, rest, None, JobEventKind::Removed),
        }
    }

    /// Splits a Redis key after its queue's prefix. Both parts can have colons, but only a queue has an ID counter.
    fn split_prefix<'a>(&self, db: u8, name: &'a [u8]) -> Option<(&'a [u8], &'a [u8])> {
        let colons = (0..name.len()).filter(|at| name[*at] == b':').take(PREFIX_COLONS_MAX).skip(1);
        let splits = colons.map(|at| name.split_at(at + 1));
        splits.filter(|(prefix, _)| self.keyspace.kind(db, &[prefix, &b"id"[..]].concat()) == Some(Kind::String)).last()
    }

    fn push_job_event(
        &mut self,
        db: u8,
        prefix: &[u8],
        id: &[u8],
        key: Option<&[u8]>,
        kind: JobEventKind,
    ) -> Option<()> {
        let (at, queue) = (Timestamp(self.now), self.queue_ids.get(db, prefix));
        self.events.push(ScriptEvent::Job(Box::new(ScriptedJobEvent {
            at,
            queue,
            id: text(id)?,
            key: key.and_then(text),
            kind,
        })));
        Some(())
    }
}
