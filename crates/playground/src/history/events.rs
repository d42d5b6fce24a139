//! Lists what happened to a key or job ID, in words and in time order.

use super::quoted_field::QuotedField;
use super::record::{KeyRecord, RecordedAdd, RecordedJob};
use onceover_backend::Decision;
use onceover_backend::record::RunOutcome;
use onceover_backend::trace::{JobEvent, JobEventKind};
use onceover_engine::model::ids::JobId;
use onceover_views::api::view::{
    Chip, JobState, KeyHistory, LaneEnding, LaneJob, LaneKey, StoryEvent, StoryEventKind as Kind,
};
use onceover_views::text::record::first_line;
use onceover_views::text::words::{capitalize, plural, short_id};

/// An event, with what sorts and groups it.
pub struct Entry {
    /// The number of the nearest add, which orders the events of one millisecond.
    number: u64,
    /// For the start or end of a run, the job's index and name.
    pub job: Option<(usize, String)>,
    pub is_discarded: bool,
    pub event: StoryEvent,
}

struct Lister<'a> {
    record: &'a KeyRecord,
    history: &'a KeyHistory,
    field: Option<QuotedField>,
    entries: Vec<Entry>,
}

pub fn list(record: &KeyRecord, history: &KeyHistory) -> Vec<Entry> {
    let mut lister = Lister { record, history, field: QuotedField::find(record), entries: Vec::new() };
    for index in 0..record.adds.len() {
        lister.add(index);
    }
    for (index, job) in record.jobs.iter().enumerate() {
        lister.creation(job);
        lister.runs(index, job);
        lister.ends(index, job);
    }
    lister.entries.sort_by_key(|entry| (entry.event.at, entry.number));
    lister.present();
    lister.entries
}

/// Returns whether the add's payload described other work than its job's, and was lost.
pub fn is_discarded(add: &RecordedAdd) -> bool {
    matches!(add.row.chip, Chip::Returned | Chip::Extended) && add.add.has_lost_change()
}

impl Lister<'_> {
    fn push(&mut self, at: i64, number: u64, kind: Kind, text: &str) -> &mut Entry {
        let event = StoryEvent { at: Some(at), kind, text: capitalize(text), ..StoryEvent::default() };
        self.entries.push(Entry { number, job: None, is_discarded: false, event });
        self.entries.last_mut().expect("an entry was just added")
    }

    fn name(&self, id: &str) -> String {
        match self.record.query.job_id {
            true => "the job".to_owned(),
            false if self.record.library.system.is_on_redis() => format!("job {}", short_id(&JobId::Text(id.into()))),
            false => format!("job {}", short_id(&JobId::parse(id))),
        }
    }

    fn subject(&self) -> &'static str {
        if self.record.query.job_id { "the ID" } else { "the key" }
    }

    fn add(&mut self, index: usize) {
        let recorded = &self.record.adds[index];
        let add = &recorded.add;
        let job = add.job.as_deref().map_or_else(|| "a job".to_owned(), |id| self.name(id));
        let is_selected = self.record.query.seq == Some(recorded.row.seq);
        let who = match recorded.row.replay_of {
            _ if is_selected => "this add",
            Some(_) => "a replay",
            None => "an add",
        };
        let by = if is_selected || recorded.row.replay_of.is_some() { format!("{who} ") } else { String::new() };
        let outcome = if is_discarded(recorded) { "discarded" } else { "deduplicated" };
        let (kind, text) = match recorded.row.chip {
            Chip::Created if recorded.follows => (Kind::Created, format!("the deferred add became {job}")),
            Chip::Created => (Kind::Created, format!("{by}created {job}")),
            Chip::Moved => (Kind::Created, format!("{by}created {job}, which took the key")),
            Chip::Replaced => {
                let old = add.replaced_job.as_deref().map_or_else(|| "a job".to_owned(), |id| self.name(id));
                (Kind::Replaced, format!("{by}replaced {old} with {job}"))
            }
            Chip::Returned => (Kind::Duplicate, format!("{who} was {outcome}")),
            Chip::Extended => (Kind::Duplicate, format!("{who} was {outcome}, and reset the TTL")),
            Chip::Held if self.is_overwritten(index) => {
                (Kind::Deferred, format!("{who} was deferred, and then overwritten by a later add"))
            }
            Chip::Held => (Kind::Deferred, format!("{who} was deferred")),
            Chip::Rejected => (Kind::Rejected, format!("{who} was rejected")),
            Chip::Unknown => {
                (Kind::Unknown, format!("{} created no job, for an unknown reason", plural(add.count, "add")))
            }
        };
        let detail = self.field.as_ref().and_then(|field| field.quote(recorded));
        let entry = self.push(add.at, recorded.number(), kind, &text);
        entry.is_discarded = is_discarded(recorded);
        entry.event.detail = detail;
        entry.event.seq = Some(recorded.row.seq);
    }

    fn is_overwritten(&self, deferred: usize) -> bool {
        let next = self.record.adds[deferred + 1..].iter().find(|later| later.row.chip == Chip::Held);
        next.is_some_and(|next| next.add.decision == Decision::DeferredUpdated)
    }

    /// Lists the creation of a job, unless an add already tells it.
    fn creation(&mut self, job: &RecordedJob) {
        let name = self.name(&job.id);
        let Some(add) = job.add.map(|add| &self.record.adds[add]) else {
            self.push(job.created_at, 0, Kind::Unknown, &format!("{name} existed, but its add is not in the log"));
            // An add of the same millisecond found this job.
            self.entries.rotate_right(1);
            return;
        };
        if !add.creates_job() {
            let number =
                job.events.first().filter(|event| event.at == job.created_at).map_or(u64::MAX, |event| event.after);
            let detail = self.field.as_ref().and_then(|field| field.quote(add));
            self.push(job.created_at, number, Kind::Created, &format!("the deferred add became {name}")).event.detail =
                detail;
        }
    }

    fn runs(&mut self, index: usize, job: &RecordedJob) {
        let name = self.name(&job.id);
        let key = &self.history.keys[index];
        let next_add = self.record.next_creator(index);
        let is_replaced = next_add.is_some_and(|next| next.add.replaced_job.as_ref() == Some(&job.id));
        let mut at = job.created_at;
        let mut is_finished = false;
        for event in &job.events {
            at = at.max(event.at);
            let (kind, mut text, error) = match event.kind {
                JobEventKind::Started => (Kind::Started, format!("{name} started"), None),
                JobEventKind::Completed => (Kind::Completed, format!("{name} completed"), None),
                JobEventKind::Failed => (Kind::Failed, format!("{name} failed"), job.error.clone()),
                JobEventKind::Retrying => self.retry(job, event),
                JobEventKind::Removed if is_replaced || (is_finished && !self.record.query.job_id) => continue,
                JobEventKind::Removed => (Kind::Other, format!("{name} was removed"), None),
                JobEventKind::Created | JobEventKind::KeyReleased | JobEventKind::Edited => continue,
            };
            is_finished = matches!(event.kind, JobEventKind::Completed | JobEventKind::Failed);
            let is_last = std::ptr::eq(event, &job.events[job.events.len() - 1]);
            let frees = if self.record.query.job_id { is_last } else { is_finished || kind == Kind::Other };
            let passes_key = next_add.is_some_and(|next| next.follows || !next.creates_job());
            if frees && !passes_key && !key.is_end_unknown && key.to == Some(at - self.history.started_at) {
                text += if self.record.query.job_id { ", which freed the ID" } else { ", which released the key" };
            }
            let entry = self.push(at, event.after, kind, &text);
            entry.event.detail = error.as_deref().map(first_line);
            entry.job = (kind != Kind::Other).then(|| (index, name.clone()));
        }
    }

    /// Describes the end of a run after which the job ran again. Only the local broker records why.
    fn retry(&self, job: &RecordedJob, event: &JobEvent) -> (Kind, String, Option<String>) {
        let name = self.name(&job.id);
        let runs = job.add.map_or(&[][..], |add| &self.record.adds[add].runs);
        let run = runs.iter().find(|run| run.ended_at == Some(event.at));
        match run.map(|run| run.outcome) {
            Some(RunOutcome::Failed) => {
                (Kind::Failed, format!("a run of {name} failed"), run.and_then(|run| run.error.clone()))
            }
            Some(RunOutcome::Stalled | RunOutcome::Disconnected) => {
                (Kind::Interrupted, format!("{name} returned to the queue after losing its worker"), None)
            }
            Some(RunOutcome::Requeued) => (Kind::Interrupted, format!("{name} returned to the queue"), None),
            _ => (Kind::Interrupted, format!("a run of {name} ended without completing"), None),
        }
    }

    /// Names the periods that are unknown, and the end of a key that did not end with its job.
    fn ends(&mut self, index: usize, job: &RecordedJob) {
        let start = self.history.started_at;
        let bar: &LaneJob = &self.history.jobs[index];
        let key: &LaneKey = &self.history.keys[index];
        let subject = self.subject();
        let last_add = job.duplicates.last().or(job.add.as_ref()).map(|add| self.record.adds[*add].number());
        let number = last_add.into_iter().chain(job.events.last().map(|event| event.after)).max().unwrap_or(0);
        if let Some(end) = bar.end.as_ref().filter(|end| end.how == LaneEnding::Unknown) {
            let text = format!("how {} ended is unknown", self.name(&job.id));
            self.push(start + end.t, number, Kind::Unknown, &text);
        }
        let Some(to) = key.to else { return };
        let next_add = self.record.next_creator(index);
        let is_taken = next_add.is_some_and(|next| next.row.chip != Chip::Created && next.add.at <= start + to);
        let ends_with_job = bar.end.as_ref().is_some_and(|end| end.t == to)
            || job.events.last().is_some_and(|event| event.at == start + to);
        let (kind, text) = match key.is_end_unknown {
            true if bar.end.is_some() => return,
            true => (Kind::Unknown, format!("how much longer {subject} was held is unknown")),
            false if is_taken || ends_with_job => return,
            false if key.until == Some(to) => (Kind::Other, format!("{subject} expired")),
            false => (Kind::Other, format!("{subject} was released")),
        };
        self.push(start + to, last_add.unwrap_or(0), kind, &text);
    }

    /// Ends the list with the current state, if a job is unfinished or the key is held.
    fn present(&mut self) {
        let unfinished: Vec<&LaneJob> = self.history.jobs.iter().filter(|job| job.end.is_none()).collect();
        let mut clauses = Vec::new();
        match unfinished[..] {
            [] => {}
            [job] => {
                let state = match job.spans.last().map(|span| span.state) {
                    Some(JobState::Active) => "active",
                    Some(JobState::Delayed) => "delayed",
                    _ => "waiting",
                };
                clauses.push(format!("{} is {state}", self.name(&job.id)));
            }
            _ => clauses.push(format!("{} are unfinished", plural(unfinished.len() as u64, "job"))),
        }
        if self.history.keys.iter().any(|key| key.to.is_none()) {
            clauses.push(if self.record.query.job_id { "the ID is in use" } else { "the key is held" }.to_owned());
        }
        if !clauses.is_empty() {
            self.push(0, 0, Kind::Other, &clauses.join(", and ")).event.at = None;
        }
    }
}
