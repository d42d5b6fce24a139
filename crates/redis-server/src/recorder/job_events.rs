//! Recognizes the writes that start, end, edit or remove a job, or release its key. They are the same in BullMQ and Bull.

use super::decision::Data;
use super::text;
use crate::state::State;
use onceover_backend::record::RunOutcome;
use onceover_broker::add_log::AddSource;
use onceover_broker::add_log::job_record::{JobStep, Worker};
use onceover_broker::add_log::scripted::{ScriptEvent, ScriptedJobEvent};
use onceover_broker::common::limits::{RECORDED_LOGS_MAX, RECORDED_TEXT_BYTES_MAX};
use onceover_engine::time::Timestamp;
use onceover_keyspace::{Kind, Reply, number};
use std::num::NonZeroI64;

/// The colons of a Redis key that are tried as the end of its queue's prefix.
const PREFIX_COLONS_MAX: usize = 8;
/// A delayed job's score is its due time multiplied by this, plus a counter.
const DELAY_SCORE_FACTOR: f64 = 4096.0;
/// A longer list of stack traces is not parsed.
const STACKS_BYTES_MAX: usize = 1 << 20;

impl State {
    /// Records what a command is about to do to a job.
    #[inline]
    pub(crate) fn observe_job(&mut self, db: u8, command: &str, args: &[&[u8]]) {
        match (command, args) {
            ("hset" | "hmset", [_, job, b"processedOn", at, fields @ ..]) => {
                _ = self.observe_start(db, job, at, fields)
            }
            ("hset" | "hmset", [_, job, b"data", data]) => {
                let editor = self.client().identity.clone().map_or(AddSource::App, AddSource::Client);
                self.observe_step(db, job, JobStep::Edited { data: (*data).into(), editor: Some(editor) });
            }
            ("zrem", [_, set, ..]) if set.ends_with(b":failed") || set.ends_with(b":completed") => {
                self.script.may_retry = true
            }
            ("lpush" | "rpush", [_, list, ids @ ..]) if self.script.may_retry => self.observe_retry(db, list, ids),
            ("zadd", [_, set, _, id]) if self.script.may_retry && set.ends_with(b":prioritized") => {
                self.observe_retry(db, set, &[*id])
            }
            ("hset" | "hmset", [_, job, fields @ ..]) => _ = self.observe_error(db, job, fields),
            ("set", [_, lock, _, b"PX", _]) if lock.ends_with(b":lock") => _ = self.observe_lock(db, lock),
            ("lrem", [_, list, _, id]) if list.ends_with(b":active") => {
                let due_at =
                    self.script.delayed.take().filter(|(delayed, _)| **delayed == **id).map(|(_, due_at)| due_at);
                let step =
                    if self.client().identity.is_some() { JobStep::Requeued { due_at } } else { JobStep::Returned };
                self.push_job_event(db, &list[..list.len() - "active".len()], id, None, step);
            }
            ("hincrby", [_, job, b"stc" | b"stalledCounter", _]) => {
                if let Some(step) = self.requeue_of(|id| job.ends_with(id)) {
                    *step = JobStep::Interrupted(RunOutcome::Stalled);
                }
            }
            ("zadd", [_, set, score, id]) if set.ends_with(b":delayed") => _ = self.observe_delay(id, score),
            // A job that stalls too often, or whose child fails, fails without a worker's script.
            ("zadd", [_, set, _, id]) if set.ends_with(b":failed") => {
                self.push_job_event(db, &set[..set.len() - "failed".len()], id, None, JobStep::Failed { error: None });
            }
            ("xadd", [_, _, .., b"event", b"duplicated", b"jobId", id]) if id.starts_with(b"repeat:") => {
                self.script.duplicated_run = Some((*id).into());
            }
            ("del" | "unlink", [_, names @ ..]) => names.iter().for_each(|name| _ = self.observe_deletion(db, name)),
            _ => {}
        }
    }

    /// Records that the attempt which a script ended was the job's last. `start` is the index of the script's first event, and `value` is
    /// the job's result or error.
    pub(crate) fn mark_finished(&mut self, start: usize, has_failed: bool, value: &[u8]) {
        for event in self.events.iter_mut().skip(start) {
            if let ScriptEvent::Job(event) = event
                && matches!(event.step, JobStep::Requeued { .. })
            {
                event.step = if has_failed {
                    JobStep::Failed { error: Some(excerpt(value)) }
                } else {
                    JobStep::Completed { result: Some(value.into()) }
                };
                return;
            }
        }
    }

    /// Returns the last event if it is a job's removal from the active list. The writes that follow it show the reason.
    fn requeue_of(&mut self, is_job: impl Fn(&[u8]) -> bool) -> Option<&mut JobStep> {
        let ScriptEvent::Job(event) = self.events.last_mut()? else { return None };
        (matches!(event.step, JobStep::Requeued { .. }) && is_job(event.id.as_bytes())).then_some(&mut event.step)
    }

    fn observe_start(&mut self, db: u8, job: &[u8], processed_on: &[u8], fields: &[&[u8]]) -> Option<()> {
        let (prefix, id) = self.split_prefix(db, job)?;
        let key = Data(&mut self.keyspace, db).string(&[b"hget", job, b"deid"]);
        let worker = Worker {
            name: field(fields, b"pb").map(|name| excerpt(name).into()),
            client: self.client().identity.clone().map(AddSource::Client),
            processed_on: number::integer(processed_on).ok().and_then(NonZeroI64::new),
        };
        self.push_job_event(db, prefix, id, key.as_deref(), JobStep::Started(worker))
    }

    fn observe_retry(&mut self, db: u8, list: &[u8], ids: &[&[u8]]) {
        if let Some((prefix, b"wait" | b"paused" | b"prioritized")) = self.split_prefix(db, list) {
            for id in ids {
                self.push_job_event(db, prefix, id, None, JobStep::Retried);
            }
        }
    }

    /// Bull 3 delays a job before it removes the job from the active list, and the other libraries afterward.
    fn observe_delay(&mut self, id: &[u8], score: &[u8]) -> Option<()> {
        let due_at = (str::from_utf8(score).ok()?.parse::<f64>().ok()? / DELAY_SCORE_FACTOR) as i64;
        match self.requeue_of(|other| other == id) {
            Some(step) => *step = JobStep::Requeued { due_at: Some(due_at) },
            None => self.script.delayed = Some((id.into(), due_at)),
        }
        Some(())
    }

    fn observe_error(&mut self, db: u8, job: &[u8], fields: &[&[u8]]) -> Option<()> {
        let message = excerpt(field(fields, b"failedReason")?);
        let stack = field(fields, b"stacktrace").and_then(|stacks| newest_stack(stacks, &message));
        let conn = self.client().identity.as_ref().map(|client| client.conn);
        self.observe_step(db, job, JobStep::Error { message, stack, conn })
    }

    /// Recognizes the renewal of a lock, which shows that a worker has reconnected.
    fn observe_lock(&mut self, db: u8, lock: &[u8]) -> Option<()> {
        self.keyspace.kind(db, lock)?;
        let client = AddSource::Client(self.client().identity.clone()?);
        self.observe_step(db, lock.strip_suffix(b":lock")?, JobStep::Renewed(client))
    }

    fn observe_step(&mut self, db: u8, job: &[u8], step: JobStep) -> Option<()> {
        let (prefix, id) = self.split_prefix(db, job)?;
        self.push_job_event(db, prefix, id, None, step)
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
                self.push_job_event(db, prefix, &owner, None, JobStep::KeyReleased)
            }
            // A deferred add is also deleted when a newer one overwrites it. The key's owner has started in that case.
            Some((b"dn:", key)) => {
                let owner = data.string(&[b"get", &[prefix, b"de:", key].concat()])?;
                let job = [prefix, &owner].concat();
                data.0.kind(db, &job).filter(|_| data.string(&[b"hget", &job, b"processedOn"]).is_none())?;
                self.push_job_event(db, prefix, &owner, Some(key), JobStep::Created)
            }
            _ => {
                let step = removal(data, name);
                self.push_job_event(db, prefix, rest, None, step)
            }
        }
    }

    /// Splits a Redis key after its queue's prefix. Both parts can have colons, but only a queue has an ID counter.
    fn split_prefix<'a>(&self, db: u8, name: &'a [u8]) -> Option<(&'a [u8], &'a [u8])> {
        let colons = (0..name.len()).filter(|at| name[*at] == b':').take(PREFIX_COLONS_MAX).skip(1);
        let splits = colons.map(|at| name.split_at(at + 1));
        splits.filter(|(prefix, _)| self.keyspace.kind(db, &[prefix, &b"id"[..]].concat()) == Some(Kind::String)).last()
    }

    fn push_job_event(&mut self, db: u8, prefix: &[u8], id: &[u8], key: Option<&[u8]>, step: JobStep) -> Option<()> {
        let (at, queue) = (Timestamp(self.now), self.queue_ids.get(db, prefix));
        self.events.push(ScriptEvent::Job(Box::new(ScriptedJobEvent {
            at,
            queue,
            id: text(id)?,
            key: key.and_then(text),
            step,
        })));
        Some(())
    }
}

/// Reads the log lines of a job that is about to be deleted.
fn removal(mut data: Data<'_>, job: &[u8]) -> JobStep {
    let list = [job, b":logs"].concat();
    let mut logs = Vec::new();
    let mut logs_total = 0;
    if data.0.kind(data.1, &list).is_some()
        && let Reply::Integer(total) = data.read(&[b"llen", &list])
        && let Reply::Array(lines) = data.read(&[b"lrange", &list, format!("-{RECORDED_LOGS_MAX}").as_bytes(), b"-1"])
    {
        logs_total = total.unsigned_abs();
        for line in lines {
            if let Reply::Bulk(line) = line {
                logs.push(excerpt(&line));
            }
        }
    }
    JobStep::Removed { logs, logs_total }
}

/// Returns a field's value among the alternating names and values of `HSET`.
fn field<'a>(fields: &[&'a [u8]], name: &[u8]) -> Option<&'a [u8]> {
    fields.as_chunks().0.iter().find(|[field, _]| *field == name).map(|&[_, value]| value)
}

/// Converts enough of a text for the add log to notice that it is too long.
fn excerpt(text: &[u8]) -> String {
    String::from_utf8_lossy(&text[..text.len().min(RECORDED_TEXT_BYTES_MAX + 1)]).into_owned()
}

/// Returns the last stack trace of a JSON array, unless that belongs to an earlier error. Some errors have none, and with
/// `stackTraceLimit`, older versions keep the first ones.
fn newest_stack(stacks: &[u8], message: &str) -> Option<String> {
    if stacks.len() > STACKS_BYTES_MAX {
        return None;
    }
    let stack = serde_json::from_slice::<Vec<Option<String>>>(stacks).ok()?.pop()??;
    stack.contains(message.lines().next().unwrap_or_default()).then_some(stack)
}
