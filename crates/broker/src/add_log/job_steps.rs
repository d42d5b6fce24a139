//! Finds the add that created a job, and records the job's steps there. A job whose add has left the log is not recorded.

use crate::add_log::add_ring::Ring;
use crate::add_log::job_index::Name;
use crate::add_log::job_record::JobStep;
use crate::add_log::scripted::ScriptedJobEvent;
use crate::add_log::{AddEntry, AddLog, AddSource};
use onceover_backend::trace::{JobEvent, JobEventKind};
use onceover_engine::api::effects::{AttemptEvent, Transition};
use onceover_engine::model::ids::{ConnId, Generation};
use onceover_engine::time::Timestamp;

/// Where an entry is.
#[derive(Clone, Copy)]
struct Location {
    is_keyed: bool,
    seq: u64,
}

impl AddLog {
    /// Counts the logged adds that a bunqueue job's ID has blocked. The engine counts them only for keys.
    #[must_use]
    pub fn id_duplicates(&self, job: Generation) -> u64 {
        self.keyed.jobs.id_duplicates.get(&job).copied().unwrap_or(0)
    }

    /// Returns the add that created a bunqueue job.
    #[must_use]
    pub fn creator(&self, job: Generation) -> Option<&AddEntry> {
        self.get(self.locate(|ring| ring.jobs.creator_of(job))?.seq)
    }

    /// Returns the newest add that created a BullMQ or Bull job with this ID. `queue` is a local ID.
    #[must_use]
    pub fn scripted_creator(&self, queue: &str, id: &str) -> Option<&AddEntry> {
        let entry = self.get(self.locate(|ring| ring.jobs.creator(Name::ScriptedJob(queue, id)))?.seq)?;
        (!entry.is_lost() || entry.removed_at().is_some()).then_some(entry)
    }

    /// Returns the add that created the existing BullMQ or Bull job with this ID and `timestamp`. A crash can lose the removal of a job
    /// and the add that reused its ID, so an entry without a timestamp counts only if no gap follows it.
    #[must_use]
    pub fn confirmed_creator(&self, queue: &str, id: &str, timestamp: i64) -> Option<&AddEntry> {
        let entry = self.scripted_creator(queue, id).filter(|entry| entry.removed_at().is_none())?;
        let is_same_job = match entry.scripted()?.job_timestamp {
            Some(recorded) if entry.deferred_job().is_none() => recorded.get() == timestamp,
            _ => self.gaps().iter().all(|gap| gap.before <= entry.seq),
        };
        is_same_job.then_some(entry)
    }

    pub(crate) fn record_scripted_event(&mut self, ScriptedJobEvent { at, queue, id, key, step }: ScriptedJobEvent) {
        let job = Name::ScriptedJob(&queue, &id);
        match (&step, &key) {
            (JobStep::Created, Some(key)) => self.keyed.link_deferred_job(&queue, key, &id),
            (JobStep::Started(_), key) => self.clear_late(job, &queue, key.as_deref()),
            _ => {}
        }
        let Some(location) = self.locate(|ring| ring.jobs.creator(job)) else { return };
        // A renewal says something new only about a run whose connection has closed.
        let run = || self.get(location.seq)?.record.as_ref()?.current_run();
        if matches!(step, JobStep::Renewed(_)) && run().is_none_or(|run| run.disconnected_at.is_none()) {
            return;
        }
        self.record_step(location, at, step.event_kind(), step);
    }

    /// `client` is the one that has started or edited the job.
    #[inline]
    pub(crate) fn record_attempt(&mut self, event: AttemptEvent, client: Option<AddSource>) {
        if let Transition::Started { identity: Some(job), .. } = &event.change {
            self.clear_late(Name::Job(&job.id), &job.queue, job.key.as_deref());
        }
        let Some(location) = self.locate(|ring| ring.jobs.creator_of(event.generation)) else { return };
        // A key's history learns a stall's result from the next step, and a removal from the engine.
        let is_event = !matches!(event.change, Transition::Stalled | Transition::Removed { .. });
        let step = JobStep::from_engine(event.change, client);
        self.record_step(location, event.at, step.event_kind().filter(|_| is_event), step);
    }

    /// Marks the runs of a Redis connection that has closed.
    pub(crate) fn record_disconnect(&mut self, conn: ConnId, now: Timestamp) {
        let is_running = |entry: &&AddEntry| entry.record.as_ref().is_some_and(|record| record.is_running_on(conn));
        let locate = |entry: &AddEntry| Location { is_keyed: entry.has_identity(), seq: entry.seq };
        let locations: Vec<Location> = self.iter().filter(is_running).map(locate).collect();
        for location in locations {
            self.record_step(location, now, None, JobStep::Disconnected);
        }
    }

    /// Records a step of the job that the add `seq` created.
    pub(super) fn record_step_of(&mut self, seq: u64, at: i64, step: JobStep) {
        let location = Location { is_keyed: self.keyed.get(seq).is_some(), seq };
        self.record_step(location, Timestamp(at), step.event_kind(), step);
    }

    fn clear_late(&mut self, job: Name<'_>, queue: &str, key: Option<&str>) {
        let late_count = self.late_count();
        self.keyed.clear_late(job);
        if let Some(key) = key {
            self.keyed.clear_late(Name::Key(queue, key));
        }
        self.changes += (late_count - self.late_count()) as u64;
    }

    /// Returns the newer result of the two rings, because an ID can be used with and without a key.
    #[inline]
    fn locate(&self, find: impl Fn(&Ring) -> Option<u64>) -> Option<Location> {
        let keyed = find(&self.keyed);
        let seq = keyed.max(find(&self.plain))?;
        Some(Location { is_keyed: keyed == Some(seq), seq })
    }

    fn record_step(&mut self, location: Location, at: Timestamp, kind: Option<JobEventKind>, step: JobStep) {
        let event = kind.map(|kind| JobEvent { at: at.0, after: self.newest_seq(), kind });
        let ring = if location.is_keyed { &mut self.keyed } else { &mut self.plain };
        ring.record_step(location.seq, at.0, step, event);
        self.statuses.get_mut().touch(location.seq);
        self.changes += 1;
        self.evict();
    }
}
