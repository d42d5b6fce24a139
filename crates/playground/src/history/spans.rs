//! Turns the events of a real job into its bar and its key band. Times become relative to the start of the history.

use super::record::{KeyRecord, RecordedJob};
use onceover_backend::trace::{AddOptions, Expiry, JobEventKind};
use onceover_backend::{JobState as State, System};
use onceover_views::api::view::{Chip, JobState, LaneEnd, LaneEnding, LaneJob, LaneKey, LaneSpan};
use onceover_views::text::words::queue_name;

/// A real job in the history that starts at `start`.
pub struct JobHistory<'a> {
    pub record: &'a KeyRecord,
    pub job: &'a RecordedJob,
    pub v: u32,
    pub start: i64,
}

impl JobHistory<'_> {
    pub fn bar(&self) -> LaneJob {
        let (job, mut spans, mut end) = (self.job, Vec::new(), None);
        let (mut since, mut is_active) = (job.created_at, false);
        for event in &job.events {
            let at = event.at.max(since);
            match (is_active, event.kind) {
                (true, _) => spans.push(self.span(JobState::Active, since, Some(at))),
                (false, JobEventKind::Removed) if end.is_some() => continue,
                // A finished job was retried.
                (false, _) if end.is_some() => {}
                (false, _) => spans.extend(self.wait(since, Some(at), spans.is_empty())),
            }
            (since, is_active) = (at, event.kind == JobEventKind::Started);
            end = match event.kind {
                JobEventKind::Completed => Some(LaneEnding::Completed),
                JobEventKind::Failed => Some(LaneEnding::Failed),
                JobEventKind::Removed => Some(LaneEnding::Removed),
                JobEventKind::Created
                | JobEventKind::Started
                | JobEventKind::Retrying
                | JobEventKind::KeyReleased
                | JobEventKind::Edited => None,
            };
        }
        match job.state.filter(|state| state.is_unfinished()) {
            _ if end.is_some() => {}
            Some(State::Active) => spans.push(self.span(JobState::Active, since, None)),
            state => {
                // An attempt may have ended without an event.
                spans.extend(is_active.then(|| self.span(JobState::Active, since, Some(since))));
                if state.is_some() {
                    spans.extend(self.wait(since, None, spans.is_empty()));
                } else {
                    let last_seen = self.last_add_at().max(since);
                    spans.push(self.span(JobState::Gone, since, Some(last_seen)));
                    (since, end) = (last_seen, Some(LaneEnding::Unknown));
                }
            }
        }
        let end = end.map(|how| LaneEnd { t: since - self.start, how });
        LaneJob { id: job.id.clone(), v: self.v, queue: queue_name(&self.record.query.queue).to_owned(), spans, end }
    }

    fn span(&self, state: JobState, from: i64, to: Option<i64>) -> LaneSpan {
        LaneSpan { state, from: from - self.start, to: to.map(|to| to - self.start), worker_gone: None }
    }

    /// Splits the time before an attempt into a delay or backoff, and a wait for a worker.
    fn wait(&self, from: i64, to: Option<i64>, is_first: bool) -> Vec<LaneSpan> {
        let until = to.unwrap_or(self.record.now);
        let adds = || {
            self.job
                .duplicates
                .iter()
                .map(|index| &self.record.adds[*index].add)
                .filter(|add| (from..=until).contains(&add.at))
        };
        let seen = |state| adds().filter(move |add| add.existing_state == Some(state)).map(|add| add.at);
        let due = match self.job.state.filter(|_| to.is_none()) {
            Some(State::Delayed) => self.job.runs_at.unwrap_or(until),
            _ if is_first => from.saturating_add_unsigned(self.options().map_or(0, |options| options.delay_ms)),
            Some(_) => from,
            None => until,
        };
        let due = seen(State::Waiting).fold(seen(State::Delayed).fold(due, i64::max), i64::min);
        let is_ready = to.is_none() && self.job.state != Some(State::Delayed);
        if due <= from || (is_ready && due >= until) {
            vec![self.span(JobState::Waiting, from, to)]
        } else if due >= until {
            vec![self.span(JobState::Delayed, from, to)]
        } else {
            vec![self.span(JobState::Delayed, from, Some(due)), self.span(JobState::Waiting, due, to)]
        }
    }

    fn options(&self) -> Option<&AddOptions> {
        self.job.add.and_then(|add| self.record.adds[add].add.trace.options.as_deref()).or(self.record.options.as_ref())
    }

    fn last_add_at(&self) -> i64 {
        self.job
            .duplicates
            .last()
            .map_or(self.job.created_at, |add| self.record.adds[*add].add.at)
            .max(self.job.created_at)
    }

    /// Returns the key's expiry after the job's last add: as recorded, or else as the options imply.
    fn expiry(&self) -> Option<Expiry> {
        if self.record.query.job_id {
            return Some(Expiry::Never);
        }
        let last = self.job.duplicates.last().or(self.job.add.as_ref());
        last.and_then(|add| self.record.adds[*add].add.trace.key_after).or_else(|| {
            let dedup = self.options()?.dedup;
            let from = if dedup.extend && !dedup.replace { self.last_add_at() } else { self.job.created_at };
            Some(
                dedup
                    .ttl_ms
                    .filter(|_| !dedup.keep_last)
                    .map_or(Expiry::Never, |ttl| Expiry::At(from.saturating_add_unsigned(ttl))),
            )
        })
    }

    /// Returns the time for which the job held the key. `next` is the key's next owner.
    pub fn band(&self, bar: &LaneJob, next: Option<&RecordedJob>) -> LaneKey {
        let (record, job, expiry) = (self.record, self.job, self.expiry());
        let end = bar.end.as_ref().filter(|end| end.how != LaneEnding::Unknown);
        let ended_at = end.map(|end| end.t + self.start);
        let until = match expiry {
            _ if job.holds_key => job.expires_at,
            Some(Expiry::At(at)) => Some(at),
            Some(Expiry::Never) | None => None,
        };
        let is_retained = record.query.job_id && matches!(record.library.system, System::BullMq | System::Bull);
        let ends_with_job = end.is_some_and(|end| end.how == LaneEnding::Removed)
            || record.releases_when_done
            || expiry == Some(Expiry::Never);
        let takes_over = |next: &&RecordedJob| next.add.is_some_and(|add| record.adds[add].row.chip != Chip::Created);
        let recorded_release = job.released_at.filter(|_| !record.query.job_id);
        // A later release proves that the key outlived its job. An expiry may only have been calculated.
        let was_released_later = recorded_release > ended_at && recorded_release != until;
        let causes = [
            until,
            recorded_release,
            ended_at.filter(|_| ends_with_job && !is_retained && !was_released_later),
            job.events.last().filter(|event| is_retained && event.kind == JobEventKind::Removed).map(|event| event.at),
            next.filter(takes_over).map(|next| next.created_at),
        ];
        let possible = self.last_add_at()..=next.map_or(record.now, |next| next.created_at);
        let released_at = causes.into_iter().flatten().filter(|at| possible.contains(at)).min();
        let last_held = ended_at.filter(|at| is_retained && possible.contains(at)).unwrap_or(*possible.start());
        let to = (!job.holds_key).then(|| released_at.unwrap_or(last_held));
        LaneKey {
            key: record.query.key.clone(),
            queue: bar.queue.clone(),
            v: self.v,
            from: job.created_at - self.start,
            to: to.map(|to| to - self.start),
            until: until.map(|until| until.saturating_sub(self.start)),
            owner_ended: ended_at.filter(|at| to.is_none_or(|to| *at < to)).map(|at| at - self.start),
            is_end_unknown: to.is_some() && released_at.is_none(),
        }
    }
}
