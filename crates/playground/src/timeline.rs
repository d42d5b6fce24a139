//! The timeline of one lane: its jobs, adds, keys and log lines.
//!
//! Job states and keys are read from the engine after every step, so the timeline shows the engine's actual state. Adds
//! are explained in the words of the add log, adjusted to the lane's rule set.

use super::caption::{CaptionedAdd, Captions};
use super::differences::{AddOutcome, Run};
use super::payloads::Payloads;
use super::{describe, explain, producer};
use onceover_engine::Engine;
use onceover_engine::api::effects::AddRecord;
use onceover_engine::api::event::{Event, EventKind};
use onceover_engine::model::ids::{Generation, JobId, Origin};
use onceover_engine::model::job::Job;
use onceover_engine::model::job_spec::Payload;
use onceover_engine::model::job_state::JobState as EngineJobState;
use onceover_engine::model::key::{DecisionCode, FreedBy, Outcome};
use onceover_engine::time::Timestamp;
use onceover_views::api::scenario::RuleSet;
use onceover_views::api::view::{
    Chip, JobState, LaneAdd, LaneEnd, LaneEnding, LaneJob, LaneKey, LaneSpan, LaneTotals, PlayLine,
};
use onceover_views::text::decision::{self, Explanation};
use onceover_views::text::words;
use std::collections::HashMap;
use std::sync::Arc;

#[derive(Default)]
pub struct Timeline {
    lane: u8,
    rules: RuleSet,
    payloads: Payloads,
    revision: u64,
    /// Maps each payload to its version number (`v1`, `v2` and so on).
    versions: HashMap<Payload, u32>,
    jobs: Vec<TrackedJob>,
    bands: Vec<Band>,
    /// The distinct keys and custom job IDs that adds have used.
    identifiers: Vec<Identifier>,
    pub adds: Vec<LaneAdd>,
    deduplicated: u32,
    rejected: u32,
    /// The outcome of each add that the producer sent, in order.
    pub outcomes: Vec<AddOutcome>,
    /// The attempts, in order.
    pub runs: Vec<Run>,
    pub captions: Captions,
    lines: Vec<PlayLine>,
}

/// The engine's state after a step.
pub struct Snapshot<'a> {
    pub engine: &'a Engine,
    pub now: Timestamp,
    /// Returns whether the worker of an active job has crashed.
    pub worker_crashed: &'a dyn Fn(&Job) -> bool,
}

struct TrackedJob {
    key: Generation,
    /// The ID in the engine, which can differ from the displayed ID.
    id: JobId,
    /// How the job finished. Events report this even if the job is removed at the same time.
    finished: Option<LaneEnding>,
    /// The delivery shown by the last span. Two consecutive deliveries get separate spans.
    delivery: Option<u64>,
    view: LaneJob,
}

/// A period during which one job owns a key or custom ID.
struct Band {
    /// Index into `Timeline::identifiers`.
    identifier: usize,
    owner: Generation,
    view: LaneKey,
}

/// A deduplication key or custom job ID, which has one owner at a time.
#[derive(Clone, PartialEq)]
enum Identifier {
    Key { queue: Arc<str>, key: Arc<str> },
    Id(JobId),
}

/// The current owner of an identifier, according to the engine.
struct Ownership {
    owner: Generation,
    from: Timestamp,
    until: Option<i64>,
}

impl Timeline {
    pub fn new(lane: u8, rules: RuleSet, payloads: Payloads) -> Timeline {
        Timeline { lane, rules, payloads, ..Timeline::default() }
    }

    pub fn revision(&self) -> u64 {
        self.revision
    }

    /// Returns the payload of version `v`, and remembers its version.
    pub fn register_version(&mut self, v: u32) -> Payload {
        let data = self.payloads.data(v);
        self.versions.insert(data.clone(), v);
        data
    }

    pub fn jobs(&self) -> Vec<LaneJob> {
        self.jobs.iter().map(|job| job.view.clone()).collect()
    }

    pub fn keys(&self) -> Vec<LaneKey> {
        self.bands.iter().map(|band| band.view.clone()).collect()
    }

    pub fn take_lines(&mut self) -> Vec<PlayLine> {
        std::mem::take(&mut self.lines)
    }

    /// Returns the latest event, or the answer of a finished run.
    pub fn caption(&self, jobs: &[LaneJob], is_finished: bool) -> (String, Option<bool>) {
        if is_finished {
            return self.captions.answer(jobs, &self.runs, &self.payloads);
        }
        (self.captions.latest.clone(), None)
    }

    /// Returns the unfinished jobs with their payload versions.
    pub fn live_jobs(&self) -> impl Iterator<Item = (Generation, u32)> {
        self.jobs.iter().filter(|job| job.view.end.is_none()).map(|job| (job.key, job.view.v))
    }

    /// Returns when the TTLs of the held keys expire.
    pub fn expirations(&self) -> impl Iterator<Item = i64> {
        self.bands.iter().filter(|band| band.view.to.is_none()).filter_map(|band| band.view.until)
    }

    /// Returns the payload versions of the unfinished jobs.
    pub fn unfinished(&self) -> Vec<u32> {
        self.live_jobs().map(|(_, v)| v).collect()
    }

    pub fn metrics(&self) -> LaneTotals {
        let finished =
            |how| count(self.jobs.iter().filter(|job| job.view.end.as_ref().is_some_and(|end| end.how == how)));
        let added: Vec<u32> = self.adds.iter().map(|add| add.v).collect();
        let runs: Vec<u32> = self.runs.iter().map(|run| run.v).collect();
        let (jobs, removed, failed) =
            (count(self.jobs.iter()), finished(LaneEnding::Removed), finished(LaneEnding::Failed));
        // A deferred add counts as deduplicated until the broker sends it again.
        let deferred = count(self.adds.iter().filter(|add| add.follows));
        let others = [
            (self.deduplicated.saturating_sub(deferred), "deduplicated"),
            (deferred, "deferred"),
            (count(self.jobs.iter().filter(|job| retries(&job.view) > 0)), "retried"),
            (removed, "removed"),
            (self.rejected, "rejected"),
            (failed, "failed"),
        ];
        LaneTotals {
            jobs,
            runs: count(self.runs.iter()),
            absorbed: self.deduplicated,
            removed,
            rejected: self.rejected,
            failed,
            first_run: runs.first().copied(),
            last_run: runs.last().copied(),
            ran: describe::headline(&added, &runs, &self.payloads),
            counts: describe::counts(jobs, others),
        }
    }

    /// Names a job by its payload, as the picture does.
    pub fn job_label(&self, id: &JobId) -> String {
        self.version_of(id).map_or_else(|| words::short_id(id), |v| self.payloads.name(v))
    }

    /// Replaces the generated job IDs in the explanation of an add with payload labels.
    fn with_labels(&self, mut text: String, record: &AddRecord) -> String {
        let owner = record.decision.owner.as_ref().map(|owner| &owner.id);
        let freed = record.decision.freed.as_ref().map(|freed| &freed.owner_id);
        for id in [record.decision.job.as_ref(), owner, freed].into_iter().flatten() {
            if record.add.custom_id.is_none() {
                text = text.replace(&words::short_id(id), &self.job_label(id));
            }
        }
        text
    }

    fn version_of(&self, id: &JobId) -> Option<u32> {
        self.jobs.iter().rev().find(|job| job.id == *id).map(|job| job.view.v)
    }

    pub fn log(&mut self, now: Timestamp, text: String) {
        self.push_line(now, None, text);
    }

    /// Records an add and the engine's decision.
    pub fn record_add(&mut self, record: &AddRecord) {
        let v = record.add.data.as_ref().and_then(|data| self.versions.get(data)).copied().unwrap_or(0);
        let decision = record.decision.code;
        let follows = record.origin == Origin::Internal;
        let displayed = producer::displayed_record(self.rules, record);
        let displayed_id = displayed.decision.job.as_ref().map(ToString::to_string);
        let sentence = explain::sentence(self.rules, &displayed);
        let result = if decision.outcome() == Outcome::Created { "became a job" } else { "did not become a job" };
        let why = match decision {
            _ if !follows => sentence,
            DecisionCode::Created | DecisionCode::CreatedFreed => {
                Explanation::plain(format!("The deferred add {result}."))
            }
            _ => Explanation::plain(format!("The deferred add {result}. {}", sentence.text)),
        };
        self.deduplicated += u32::from(words::is_deduplicated(record.decision.code));
        self.rejected += u32::from(record.decision.code.outcome() == Outcome::Rejected);
        if decision != DecisionCode::RejectedInvalid {
            self.register_identifier(record);
        }
        if !follows {
            self.outcomes.push(AddOutcome::new(self.rules, &displayed, v));
        }
        let owner_v = record.decision.owner.as_ref().and_then(|owner| self.version_of(&owner.id));
        let mut job = None;
        if let (Some(key), Some(id)) = (record.decision.generation, &record.decision.job)
            && !words::is_deduplicated(record.decision.code)
        {
            let view = LaneJob {
                id: displayed_id.clone().unwrap_or_default(),
                v,
                queue: record.add.spec.queue.to_string(),
                spans: Vec::new(),
                end: None,
            };
            job = Some(self.jobs.len());
            self.jobs.push(TrackedJob { key, id: id.clone(), finished: None, delivery: None, view });
        }
        self.captions.record_add(self.rules, &CaptionedAdd { record, v, owner_v, job }, &self.payloads);
        let reason = self.with_labels(why.reason(), record);
        let why = self.with_labels(why.text, record);
        self.push_line(record.at, Some(words::chip(decision)), why.clone());
        self.adds.push(LaneAdd {
            t: record.at.0,
            v,
            decision: Some(decision),
            chip: words::chip(decision),
            warn: decision::warns(record),
            reason,
            why,
            job: displayed_id,
            follows,
        });
    }

    /// Appends a sentence to the explanation of the add that was just recorded.
    pub fn explain_last_add(&mut self, sentence: &str) {
        let Some(add) = self.adds.last_mut() else { return };
        let line = self.lines.iter_mut().rfind(|line| line.chip.is_some()).map(|line| &mut line.text);
        for text in [&mut add.why, &mut add.reason].into_iter().chain(line) {
            *text = format!("{text} {sentence}");
        }
    }

    fn register_identifier(&mut self, record: &AddRecord) {
        let identifier = match (&record.add.dedup_key, &record.add.custom_id) {
            (Some(key), _) => Identifier::Key { queue: record.add.spec.queue.clone(), key: key.clone() },
            (None, Some(id)) => Identifier::Id(id.clone()),
            (None, None) => return,
        };
        if !self.identifiers.contains(&identifier) {
            self.identifiers.push(identifier);
        }
    }

    /// Logs an event, unless the explanation of an add already covers it.
    pub fn record_event(&mut self, now: Timestamp, event: &Event, engine: &Engine) {
        let Some(id) = &event.job else { return };
        let name = self.job_label(id);
        let text = match &event.kind {
            EventKind::Pulled => {
                self.runs.extend(self.version_of(id).map(|v| Run { t: now.0, v }));
                format!("{name} started running.")
            }
            EventKind::Completed { .. } => {
                self.record_finish(id, LaneEnding::Completed);
                format!("{name} completed.")
            }
            EventKind::Failed { terminal: Some(false), .. } => retry_text(&name, engine.job_by_id(id), now),
            EventKind::Failed { .. } => {
                self.record_finish(id, LaneEnding::Failed);
                format!("{name} failed permanently.")
            }
            EventKind::Stalled { detail: Some((_, true)) } => {
                format!("The lock on {name} expired, and the job has stalled too many times.")
            }
            EventKind::Stalled { .. } => format!("The lock on {name} expired. The job is waiting again."),
            EventKind::Pushed
            | EventKind::Duplicated { .. }
            | EventKind::Progress { .. }
            | EventKind::Retried
            | EventKind::Delayed { .. }
            | EventKind::Waiting { .. }
            | EventKind::WaitingChildren
            | EventKind::Removed { .. }
            | EventKind::Paused
            | EventKind::Resumed => return,
        };
        self.push_line(now, None, text);
    }

    fn record_finish(&mut self, id: &JobId, how: LaneEnding) {
        if let Some(job) = self.jobs.iter_mut().rev().find(|job| job.id == *id) {
            job.finished = Some(how);
        }
    }

    pub fn update(&mut self, snapshot: &Snapshot<'_>) {
        for job in self.jobs.iter_mut().filter(|job| job.view.end.is_none()) {
            self.revision += u64::from(job.update(snapshot));
        }
        for index in 0..self.identifiers.len() {
            self.update_band(index, snapshot);
        }
    }

    fn update_band(&mut self, index: usize, snapshot: &Snapshot<'_>) {
        let ownership = find_ownership(&self.identifiers[index], snapshot);
        let open = self.bands.iter_mut().rev().find(|band| band.identifier == index && band.view.to.is_none());
        if let (Some(band), Some(ownership)) = (&open, &ownership)
            && band.owner == ownership.owner
        {
            let finished_at = (!is_live(snapshot.engine, ownership.owner)).then_some(snapshot.now.0);
            let view = (ownership.until, band.view.owner_ended.or(finished_at));
            if view != (band.view.until, band.view.owner_ended) {
                let band = open.expect("the enclosing condition matched an open band");
                (band.view.until, band.view.owner_ended) = view;
                self.revision += 1;
            }
            return;
        }
        let was_open = open.map(|band| band.view.to = Some(snapshot.now.0)).is_some();
        if was_open && ownership.is_none() {
            self.log_release(index, snapshot);
        }
        if let Some(ownership) = &ownership {
            let view = self.band_view(index, ownership);
            self.bands.push(Band { identifier: index, owner: ownership.owner, view });
        }
        self.revision += u64::from(was_open || ownership.is_some());
    }

    fn band_view(&self, index: usize, ownership: &Ownership) -> LaneKey {
        let owner = self.jobs.iter().find(|job| job.key == ownership.owner);
        let (key, queue) = match &self.identifiers[index] {
            Identifier::Key { queue, key } => (key.to_string(), queue.to_string()),
            Identifier::Id(id) => (
                producer::displayed_id(self.rules, id).to_string(),
                owner.map_or_else(String::new, |job| job.view.queue.clone()),
            ),
        };
        LaneKey {
            key,
            queue,
            v: owner.map_or(0, |job| job.view.v),
            from: ownership.from.0,
            to: None,
            until: ownership.until,
            owner_ended: None,
            is_end_unknown: false,
        }
    }

    /// Logs why a key was released. A custom ID is released only when its job finishes, which is already logged.
    fn log_release(&mut self, index: usize, snapshot: &Snapshot<'_>) {
        let Identifier::Key { queue, key } = &self.identifiers[index] else { return };
        let Some(freed) = snapshot.engine.freed(queue, key) else { return };
        let cause = match freed.by {
            FreedBy::TtlExpired => "when its TTL expired".to_owned(),
            FreedBy::ReleasedByClient | FreedBy::ReleasedManually => "on request".to_owned(),
            by => format!("when job {} {}", self.job_label(&freed.owner_id), words::freed(by)),
        };
        let text = format!("Key {} was released {cause}.", words::code(key));
        self.push_line(snapshot.now, None, text);
    }

    fn push_line(&mut self, now: Timestamp, chip: Option<Chip>, text: String) {
        self.revision += 1;
        self.captions.record_event(now.0, &text);
        self.lines.push(PlayLine { n: 0, t: now.0, lane: Some(self.lane), chip, text });
    }
}

impl TrackedJob {
    /// Updates the job's spans and returns whether they changed.
    fn update(&mut self, snapshot: &Snapshot<'_>) -> bool {
        let t = snapshot.now.0;
        let Some(job) = snapshot.engine.job_by_generation(self.key) else {
            return self.finish(t, self.finished.unwrap_or(LaneEnding::Removed));
        };
        let state = snapshot.engine.reported_state(job, snapshot.now);
        match state {
            EngineJobState::Completed => return self.finish(t, LaneEnding::Completed),
            EngineJobState::Failed => return self.finish(t, LaneEnding::Failed),
            EngineJobState::Waiting
            | EngineJobState::Prioritized
            | EngineJobState::Delayed
            | EngineJobState::WaitingChildren
            | EngineJobState::Active => {}
        }
        let delivery = job.delivery.as_ref().map(|delivery| delivery.number);
        let state = words::state_view(Some(state));
        let worker_gone = (snapshot.worker_crashed)(job).then_some(t);
        if let Some(span) = self.view.spans.last_mut() {
            if span.state == state && self.delivery == delivery {
                let changed = span.worker_gone.is_none() && worker_gone.is_some();
                span.worker_gone = span.worker_gone.or(worker_gone);
                return changed;
            }
            span.to = Some(t);
        }
        self.delivery = delivery;
        self.view.spans.push(LaneSpan { state, from: t, to: None, worker_gone });
        true
    }

    fn finish(&mut self, t: i64, how: LaneEnding) -> bool {
        if let Some(span) = self.view.spans.last_mut() {
            span.to = Some(t);
        }
        self.view.end = Some(LaneEnd { t, how });
        true
    }
}

fn find_ownership(identifier: &Identifier, snapshot: &Snapshot<'_>) -> Option<Ownership> {
    match identifier {
        Identifier::Key { queue, key } => snapshot.engine.key(queue, key, snapshot.now).map(|entry| Ownership {
            owner: entry.owner,
            from: entry.registered_at,
            until: entry.expires_at().map(|end| end.0),
        }),
        Identifier::Id(id) => {
            let is_retained = snapshot.engine.config().rule_set.rules().retains_job_ids;
            let job = snapshot.engine.job_by_id(id).filter(|job| job.is_live() || is_retained);
            job.map(|job| Ownership { owner: job.generation, from: job.created_at, until: None })
        }
    }
}

fn is_live(engine: &Engine, owner: Generation) -> bool {
    engine.job_by_generation(owner).is_some_and(Job::is_live)
}

fn retry_text(name: &str, job: Option<&Job>, now: Timestamp) -> String {
    // A recording has no limit on attempts, and sets the backoff afterward.
    let Some(job) = job.filter(|job| job.spec.max_attempts < u32::MAX) else { return format!("{name} failed.") };
    format!(
        "{name} failed (attempt {} of {}). Retrying in {}.",
        job.attempts,
        job.spec.max_attempts,
        words::duration(job.run_at.since(now))
    )
}

fn count<T>(items: impl Iterator<Item = T>) -> u32 {
    u32::try_from(items.count()).unwrap_or(u32::MAX)
}

/// Counts the attempts after a job's first.
pub fn retries(job: &LaneJob) -> usize {
    job.spans.iter().filter(|span| span.state == JobState::Active).skip(1).count()
}

/// Returns the times at which these jobs and keys changed, in no order.
pub fn event_times(jobs: &[LaneJob], keys: &[LaneKey]) -> impl Iterator<Item = i64> {
    let spans = jobs.iter().flat_map(|job| &job.spans).map(|span| (span.from, span.to));
    spans.chain(keys.iter().map(|key| (key.from, key.to))).flat_map(|(from, to)| [from, to.unwrap_or(from)])
}
