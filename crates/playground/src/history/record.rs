//! The facts about a key that a server supplies, in the same form for every library.

use crate::limits::HISTORY_ADDS_MAX;
use onceover_backend::exact_json::parse_unrounded;
use onceover_backend::record::Run;
use onceover_backend::trace::{AddOptions, JobEvent, JobEventKind, KeyEnd, Library};
use onceover_backend::{Add, Content, Job, JobState, System};
use onceover_views::api::request::KeyHistoryQuery;
use onceover_views::api::view::{AddRow, Chip};
use onceover_views::text::words::count;
use onceover_wire::json::to_json_value;
use serde_json::Value;
use std::collections::HashMap;
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};

/// A larger payload is compared, but not searched for a label.
const PARSED_BYTES_MAX: usize = 8 * 1024;

pub struct KeyRecord {
    pub query: KeyHistoryQuery,
    pub library: Library,
    pub now: i64,
    /// Oldest first, like `jobs`.
    pub adds: Vec<RecordedAdd>,
    pub jobs: Vec<RecordedJob>,
    /// The options of the newest add that has them.
    pub options: Option<AddOptions>,
    /// Whether a finished job releases its key before the TTL expires.
    pub releases_when_done: bool,
    /// Whether the held key can expire later than recorded.
    pub is_ttl_minimum: bool,
    /// Whether the key may have had adds and jobs that are missing here.
    pub is_partial: bool,
    pub notes: Vec<String>,
}

pub struct RecordedAdd {
    pub row: AddRow,
    pub add: Add,
    pub payload: Option<RecordedPayload>,
    /// Whether the broker sent this add to turn a deferred one into a job.
    pub follows: bool,
    /// The runs of the add's job, if the local broker has recorded them.
    pub runs: Vec<Run>,
}

pub struct RecordedPayload {
    pub(super) fingerprint: u64,
    pub(super) json: Option<Value>,
}

#[derive(Default)]
pub struct RecordedJob {
    pub id: String,
    /// The index of the add whose payload the job has, if the log has that add.
    pub add: Option<usize>,
    /// Without such an add, the first time at which the job is known to have existed.
    pub created_at: i64,
    pub(super) events: Vec<JobEvent>,
    /// Whether `events` has every attempt.
    pub(super) is_traced: bool,
    pub(super) is_edited: bool,
    pub(super) error: Option<String>,
    /// The indexes of the adds that the job deduplicated, deferred or rejected.
    pub(super) duplicates: Vec<usize>,
    /// The current state, if the job was read and exists.
    pub(super) state: Option<JobState>,
    pub(super) runs_at: Option<i64>,
    pub(super) holds_key: bool,
    /// When the key that the job still holds expires.
    pub(super) expires_at: Option<i64>,
    pub released_at: Option<i64>,
}

/// A release or removal that the user made on a server that may not record it.
#[derive(Clone, Debug)]
pub struct OwnChange {
    pub job: String,
    /// Tells apart the jobs that have had this ID.
    pub added_at: Option<i64>,
    pub at: i64,
    pub is_removal: bool,
}

impl RecordedPayload {
    /// `complete` is false if the bytes are only the start of a MessagePack value. Such a payload cannot be compared.
    #[must_use]
    pub fn packed(bytes: &[u8], complete: bool) -> Option<RecordedPayload> {
        complete.then(|| RecordedPayload::new(bytes, || Some(to_json_value(bytes))))
    }

    #[must_use]
    pub fn json(content: &Content) -> Option<RecordedPayload> {
        content.text().map(|text| RecordedPayload::new(text.as_bytes(), || parse_unrounded(text)))
    }

    fn new(bytes: &[u8], parse: impl FnOnce() -> Option<Value>) -> RecordedPayload {
        let (json, hasher) =
            ((bytes.len() <= PARSED_BYTES_MAX).then(parse).flatten(), BuildHasherDefault::<DefaultHasher>::new());
        RecordedPayload {
            fingerprint: json.as_ref().map_or_else(|| hasher.hash_one(bytes), |json| hasher.hash_one(json)),
            json,
        }
    }
}

impl RecordedAdd {
    pub(super) fn creates_job(&self) -> bool {
        matches!(self.row.chip, Chip::Created | Chip::Replaced | Chip::Moved)
    }

    /// Returns the number that [`JobEvent::after`] refers to.
    pub(super) fn number(&self) -> u64 {
        self.add.id.rsplit('-').next().and_then(|number| number.parse().ok()).unwrap_or(0)
    }
}

/// Selects the newest adds, or those around the requested one. `adds` is newest first, and the result is oldest first. Also
/// returns a note if some were left out.
pub fn select<T>(mut adds: Vec<T>, is_requested: impl Fn(&T) -> bool) -> (Vec<T>, Option<String>) {
    let total = adds.len();
    let position = adds.iter().position(is_requested).filter(|position| *position >= HISTORY_ADDS_MAX);
    adds.drain(..position.map_or(0, |position| position - HISTORY_ADDS_MAX / 2));
    adds.truncate(HISTORY_ADDS_MAX);
    adds.reverse();
    let which = if position.is_some() { "nearest" } else { "newest" };
    let note = format!("Showing the {which} {} of {} adds.", count(adds.len() as u64), count(total as u64));
    (adds, (total > HISTORY_ADDS_MAX).then_some(note))
}

impl KeyRecord {
    /// Finds the jobs of these adds. `system` applies if the adds do not name their library.
    #[must_use]
    pub fn new(query: KeyHistoryQuery, system: System, now: i64, mut adds: Vec<RecordedAdd>) -> KeyRecord {
        // The server's clock can be set back.
        for index in 1..adds.len() {
            adds[index].add.at = adds[index].add.at.max(adds[index - 1].add.at);
        }
        // Inferred options lack the delay, and have only the remaining TTL.
        adds.iter_mut().for_each(|add| _ = add.add.trace.options.take_if(|options| options.dedup.is_inferred));
        let traces = || adds.iter().rev().map(|add| &add.add.trace);
        let library = traces()
            .filter_map(|trace| trace.library)
            .min_by_key(|library| library.newest_feature.is_none())
            .unwrap_or(Library { system, newest_feature: None });
        KeyRecord {
            options: traces().find_map(|trace| trace.options.as_deref().cloned()),
            jobs: find_jobs(&adds),
            now: adds.last().map_or(now, |add| add.add.at.max(now)),
            releases_when_done: system == System::Bunqueue,
            is_ttl_minimum: false,
            is_partial: false,
            notes: Vec::new(),
            query,
            library,
            adds,
        }
    }

    /// Returns the add that created the job after the one with this index.
    pub(super) fn next_creator(&self, job: usize) -> Option<&RecordedAdd> {
        Some(&self.adds[self.jobs.get(job + 1)?.add?])
    }

    /// Says that adds are missing, if there is such a note.
    pub fn note_missing(&mut self, note: Option<String>) {
        self.is_partial |= note.is_some();
        self.notes.extend(note);
    }

    /// Records which job holds the key now.
    pub fn set_owner(&mut self, id: &str, expires_at: Option<i64>) {
        if self.jobs.iter().all(|job| job.id != id) {
            self.jobs.push(RecordedJob { id: id.to_owned(), created_at: self.now, ..RecordedJob::default() });
        }
        if let Some(job) = self.jobs.iter_mut().rfind(|job| job.id == id) {
            (job.holds_key, job.expires_at) = (true, expires_at);
        }
    }

    pub fn apply(&mut self, change: &OwnChange) {
        let added_at = change.added_at.unwrap_or(change.at);
        if self.jobs.is_empty() {
            let created_at = added_at.min(change.at - 1);
            self.jobs.push(RecordedJob { id: change.job.clone(), created_at, ..RecordedJob::default() });
        }
        let namesakes =
            self.jobs.iter().enumerate().filter(|(_, job)| job.id == change.job && job.created_at <= change.at);
        let Some((index, _)) = namesakes.min_by_key(|(_, job)| job.created_at.abs_diff(added_at)) else { return };
        let next_created_at = self.jobs.get(index + 1).map_or(self.now, |next| next.created_at);
        let job = &mut self.jobs[index];
        // The time of the change is an estimate of the server's clock.
        let at = job.duplicates.last().map_or(change.at, |add| change.at.max(self.adds[*add].add.at));
        let released_at = at.min(next_created_at);
        if !change.is_removal {
            job.released_at = Some(released_at);
        } else if job.state.is_none() && job.events.last().is_none_or(|event| event.kind != JobEventKind::Removed) {
            job.push(if self.query.job_id { released_at } else { change.at.min(self.now) }, JobEventKind::Removed);
        }
    }

    /// Returns the jobs that are not known to have finished, newest first. Pass each that exists to [`RecordedJob::observe`].
    pub fn unsettled_jobs(&mut self) -> impl Iterator<Item = &mut RecordedJob> {
        // An ID names only the newest job that had it.
        let mut seen = std::collections::HashSet::new();
        self.jobs.iter_mut().rev().filter(move |job| seen.insert(job.id.clone()) && !job.is_settled())
    }
}

fn find_jobs(adds: &[RecordedAdd]) -> Vec<RecordedJob> {
    let (mut jobs, mut by_id) = (Vec::<RecordedJob>::new(), HashMap::<&str, usize>::new());
    for (index, recorded) in adds.iter().enumerate() {
        let (add, trace) = (&recorded.add, recorded.add.trace.job.as_deref());
        if let Some(replaced) = add.replaced_job.as_deref().and_then(|id| by_id.get(id))
            && !jobs[*replaced].is_settled()
        {
            jobs[*replaced].events.push(JobEvent { at: add.at, after: recorded.number(), kind: JobEventKind::Removed });
        }
        if let Some(previous) = &add.trace.previous
            && let Some(job) = by_id.get(&*previous.id)
            && let Some(KeyEnd::Expired(at) | KeyEnd::Released(at)) = previous.key_end
        {
            jobs[*job].released_at = Some(at);
        }
        let owner = match add.job.as_deref() {
            _ if recorded.creates_job() => None,
            Some(id) => Some(*by_id.entry(id).or_insert_with(|| {
                jobs.push(RecordedJob { id: id.to_owned(), created_at: add.at, ..RecordedJob::default() });
                jobs.len() - 1
            })),
            // A rejected `extend` names no job, but still resets the TTL.
            None => add.trace.key_before.and(jobs.len().checked_sub(1)),
        };
        owner.into_iter().for_each(|owner| jobs[owner].duplicates.push(index));
        let created =
            trace.and_then(|trace| trace.deferred_job.as_ref()).or(add.job.as_ref().filter(|_| recorded.creates_job()));
        let Some(id) = created else { continue };
        let events = trace.map(|trace| trace.events.clone()).unwrap_or_default();
        let time_of = |kind| events.iter().rfind(|event| event.kind == kind).map(|event| event.at);
        by_id.insert(id, jobs.len());
        jobs.push(RecordedJob {
            id: id.clone(),
            add: Some(index),
            created_at: time_of(JobEventKind::Created).unwrap_or(add.at),
            released_at: time_of(JobEventKind::KeyReleased),
            is_traced: trace.is_none_or(|trace| !trace.is_truncated),
            is_edited: trace.is_some_and(|trace| trace.is_edited),
            error: add.trace.end.as_ref().and_then(|end| end.error.clone()),
            events: events
                .into_iter()
                .filter(|event| !matches!(event.kind, JobEventKind::Created | JobEventKind::KeyReleased))
                .collect(),
            ..RecordedJob::default()
        });
    }
    jobs
}

impl RecordedJob {
    pub(super) fn is_settled(&self) -> bool {
        self.events.last().is_some_and(|event| {
            matches!(event.kind, JobEventKind::Completed | JobEventKind::Failed | JobEventKind::Removed)
        })
    }

    /// Records that the job was removed before it finished.
    pub fn remove(&mut self, at: i64) {
        if !self.is_settled() {
            self.push(at, JobEventKind::Removed);
        }
    }

    /// Derives the state from the events, for a server that records the end of every job.
    pub fn assume_unfinished(&mut self) {
        let is_active = self.events.last().is_some_and(|event| event.kind == JobEventKind::Started);
        self.state = self.add.map(|_| if is_active { JobState::Active } else { JobState::Waiting });
    }

    /// Adds what the job's own record says, which covers only its last attempt.
    pub fn observe(&mut self, job: &Job) {
        (self.state, self.runs_at) = (Some(job.state), job.runs_at);
        self.error = job.error.as_ref().map(|error| error.known_text().to_owned());
        if self.add.is_none() {
            self.created_at = job.added_at.map_or(self.created_at, |at| at.min(self.created_at));
        }
        let end = match job.state {
            JobState::Completed => Some(JobEventKind::Completed),
            JobState::Failed => Some(JobEventKind::Failed),
            _ => None,
        };
        let has_run = end.is_some() || job.state == JobState::Active;
        if self.events.is_empty() {
            self.is_traced = job.started_attempts().unwrap_or(0) <= u64::from(has_run);
        }
        if has_run && self.events.last().is_none_or(|event| event.kind != JobEventKind::Started) {
            let Some(at) = job.started_at.or(job.finished_at) else {
                self.state = None;
                return;
            };
            self.push(at, JobEventKind::Started);
        }
        if let Some((kind, at)) = end.zip(job.finished_at) {
            self.push(at, kind);
        }
    }

    fn push(&mut self, at: i64, kind: JobEventKind) {
        self.events.push(JobEvent { at, after: u64::MAX, kind });
    }
}
