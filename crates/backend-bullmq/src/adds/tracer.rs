//! Derives from a queue's events what state each duplicate's job had, and whether a job with its key has started since.
//!
//! The event of a new job does not name its key. If that job has been removed, the stream cannot tell which key it had.

use crate::adds::decide::DecidedAdd;
use crate::keys::libraries::Version;
use crate::layout::fields::{self, Selection};
use crate::transport::budget::BATCH_SIZE;
use crate::transport::connection::Connection;
use crate::transport::events::{Entry, EventKind};
use crate::transport::keyspace::Keyspace;
use onceover_backend::scripted::parse_dedup;
use onceover_backend::status::{AddStatus, Cause, NewerWork, StatusReport};
use onceover_backend::trace::{AddOptions, JobEvent, JobEventKind, JobTrace, Library, PreviousJob, has_started};
use onceover_backend::{Add, Decision, Dedup, Error, JobState, System};
use std::collections::{BTreeSet, HashMap, HashSet};

pub type EntryId = (u64, u64);

/// The keys of the jobs that are known so far, by job ID. `None` is a job without a key.
pub type JobKeys = HashMap<String, Option<String>>;

/// The entries that changed each job's state, oldest first, with the new state. They reach to the end of the stream.
pub struct Tracer<'a> {
    entries: &'a [Entry],
    jobs: HashMap<&'a str, Vec<(&'a Entry, JobState)>>,
}

/// For each entry that removed a replaced job, the job that finally took its place, and that job's state.
type Replacements<'a> = HashMap<EntryId, (&'a str, JobState)>;

/// The jobs of one key.
#[derive(Default)]
struct KeyJobs<'a> {
    added: Vec<(EntryId, &'a str)>,
    last_start: EntryId,
}

impl<'a> Tracer<'a> {
    pub fn new(entries: &'a [Entry]) -> Tracer<'a> {
        let mut jobs: HashMap<&str, Vec<_>> = HashMap::new();
        for entry in entries {
            let (job, state) = match &entry.kind {
                EventKind::Added { job, .. } | EventKind::Waiting { job } => (job, JobState::Waiting),
                EventKind::Delayed { job, .. } => (job, JobState::Delayed),
                EventKind::WaitingChildren { job } => (job, JobState::WaitingChildren),
                EventKind::Active { job } => (job, JobState::Active),
                EventKind::Finished { job, failed, .. } => {
                    (job, if *failed { JobState::Failed } else { JobState::Completed })
                }
                EventKind::Removed { job } => (job, JobState::Gone),
                _ => continue,
            };
            jobs.entry(job).or_default().push((entry, state));
        }
        Tracer { entries, jobs }
    }

    /// Returns whether only older entries can show the state that a duplicate's job had.
    pub fn needs_older(&self, add: &DecidedAdd) -> bool {
        add.decision == Decision::ExistingKey
            && add.job.as_ref().is_some_and(|job| self.state_at(job, add.id).is_none())
    }

    /// Sets the state and the trace of each add. `keys` must have been passed with all newer adds.
    pub fn trace(&self, adds: &mut [Add], keys: &mut JobKeys) {
        let shows_key = |add: &&Add| {
            add.decision != Decision::ExistingJobId && (add.key.is_some() || (add.is_created() && add.data.is_some()))
        };
        keys.extend(adds.iter().filter(shows_key).filter_map(|add| Some((add.job.clone()?, add.key.clone()))));
        keys.retain(|job, _| self.jobs.contains_key(&**job));
        let (by_key, last_unknown) = self.jobs_by_key(keys);
        let replacements = self.replacements();
        for add in adds {
            let Some((id, job)) = entry_id(add).zip(add.job.clone()) else { continue };
            let of_key =
                add.key.as_deref().filter(|_| add.decision != Decision::ExistingJobId).and_then(|key| by_key.get(key));
            let [_, later] = self.split(&job, id);
            add.held_key.take_if(|_| later.iter().any(|(entry, _)| is_added(entry)));
            add.trace.library.get_or_insert(Library { system: System::BullMq, newest_feature: None });
            if add.is_created() {
                add.trace.job = Some(Box::new(job_trace(later)));
                add.trace.status = Some(Box::new(self.status(add, &job, id, &replacements)));
                add.trace.previous =
                    self.previous(&job, id, of_key).filter(|_| add.decision == Decision::Created).map(Box::new);
                continue;
            }
            let current = add.held_key.as_ref().and_then(|key| key.owner.as_ref()).map(|owner| owner.state);
            add.existing_state = self.state_at(&job, id).or(current.filter(|_| later.is_empty()));
            add.trace.job = self.deferred_job(id).map(Box::new);
            if matches!(add.decision, Decision::Deferred | Decision::DeferredUpdated)
                && current.is_some_and(JobState::is_unfinished)
            {
                add.trace.status =
                    Some(Box::new(StatusReport { status: AddStatus::Pending, ..StatusReport::default() }));
            }
            let is_followed = of_key.is_some_and(|jobs| jobs.last_start > id)
                || later.iter().any(|(_, state)| *state == JobState::Active);
            let may_be_followed = last_unknown > id && add.decision != Decision::ExistingJobId && current.is_none();
            add.trace.is_late = match add.existing_state.and_then(has_started) {
                _ if is_followed => Some(false),
                Some(true) if may_be_followed => None,
                has_started => has_started,
            };
        }
    }

    /// Reports what the events prove about an add that created a job. They have no payloads, so they cannot show that one never ran.
    fn status(&self, add: &Add, job: &str, id: EntryId, replacements: &Replacements<'_>) -> StatusReport {
        let (changed_at, state) = self.last_change(job, id);
        // `drain` and `clean` remove waiting jobs without naming them.
        let may_be_gone = add.data.is_none() || self.split(job, id)[1].iter().any(|(entry, _)| is_added(entry));
        let status = if state.is_unfinished() && may_be_gone { AddStatus::Unknown } else { AddStatus::of_job(state) };
        let newer = replacements
            .get(&changed_at)
            .map(|(job, state)| NewerWork { job: Some((*job).to_owned()), is_pending: state.is_unfinished() });
        StatusReport {
            status,
            job: Some(job.to_owned()),
            cause: newer.is_some().then_some(Cause::Replaced),
            newer,
            ..StatusReport::default()
        }
    }

    /// Returns the last state of the job that was added at `id`, and the entry that set it. A finished job keeps its state when it is removed.
    fn last_change(&self, job: &str, id: EntryId) -> (EntryId, JobState) {
        let mut last = (id, JobState::Waiting);
        for (entry, state) in self.split(job, id)[1].iter().take_while(|(entry, _)| !is_added(entry)) {
            if *state != JobState::Gone || last.1.is_unfinished() {
                last = (entry.id, *state);
            }
        }
        last
    }

    fn replacements(&self) -> Replacements<'a> {
        let mut found = Replacements::new();
        for (index, removal) in self.entries.iter().enumerate().rev() {
            // BullMQ 5 writes a `debounced` event in between.
            let mut next = self.entries[index + 1..].iter().take(2);
            if let EventKind::Removed { job: removed } = &removal.kind
                && let Some(job) = next.find_map(|entry| match &entry.kind {
                    EventKind::Deduplicated { job, other: Some(other), .. } if other == removed => Some(job),
                    _ => None,
                })
                && let Some((added, _)) = self.split(job, removal.id)[1].first()
            {
                let (changed_at, state) = self.last_change(job, added.id);
                let last = if AddStatus::of_job(state).supersedes() {
                    Some((job.as_str(), state))
                } else {
                    found.get(&changed_at).copied()
                };
                found.extend(last.map(|last| (removal.id, last)));
            }
        }
        found
    }

    /// Groups the jobs by key. Also returns where the newest job was added that has started and whose key is unknown.
    fn jobs_by_key<'k>(&'k self, keys: &'k JobKeys) -> (HashMap<&'k str, KeyJobs<'k>>, EntryId) {
        let mut keys: HashMap<&str, Option<&str>> = keys.iter().map(|(job, key)| (&**job, key.as_deref())).collect();
        for entry in self.entries {
            if let EventKind::Deduplicated { job, key: Some(key), other } = &entry.kind {
                other.iter().chain([job]).for_each(|job| _ = keys.entry(job).or_insert(Some(key)));
            }
        }
        let (mut by_key, mut last_unknown) = (HashMap::<&str, KeyJobs>::new(), EntryId::default());
        for (job, changes) in &self.jobs {
            let start = changes.iter().rfind(|(_, state)| *state == JobState::Active).map(|(entry, _)| entry.id);
            let added = changes.iter().filter(|(entry, _)| is_added(entry)).map(|(entry, _)| entry.id);
            match keys.get(job) {
                Some(Some(key)) => {
                    let jobs = by_key.entry(key).or_default();
                    jobs.added.extend(added.map(|id| (id, *job)));
                    jobs.last_start = jobs.last_start.max(start.unwrap_or_default());
                }
                None if start.is_some() => last_unknown = added.fold(last_unknown, Ord::max),
                _ => {}
            }
        }
        by_key.values_mut().for_each(|jobs| jobs.added.sort_unstable());
        (by_key, last_unknown)
    }

    /// Returns a job's changes before an entry, and those after it.
    fn split(&self, job: &str, id: EntryId) -> [&[(&'a Entry, JobState)]; 2] {
        let changes = self.jobs.get(job).map_or(&[][..], Vec::as_slice);
        let (start, end) =
            (changes.partition_point(|(entry, _)| entry.id < id), changes.partition_point(|(entry, _)| entry.id <= id));
        [&changes[..start], &changes[end..]]
    }

    fn state_at(&self, job: &str, id: EntryId) -> Option<JobState> {
        match self.split(job, id) {
            [[.., (_, state)], _] => Some(*state),
            [_, [(_, JobState::Active), ..]] => Some(JobState::Waiting),
            [_, [(_, JobState::Completed), ..]] => Some(JobState::Active),
            _ => None,
        }
    }

    fn previous(&self, job: &str, id: EntryId, of_key: Option<&KeyJobs>) -> Option<PreviousJob> {
        let describe = |job: &str| {
            let [before, after] = self.split(job, id);
            let start = before.iter().rposition(|(entry, _)| is_added(entry)).map_or(0, |index| index + 1);
            let previous = PreviousJob::after(job, &job_trace(&before[start..]).events);
            // `drain` and `clean` remove waiting jobs without naming them.
            (!before.is_empty() && (previous.state != JobState::Waiting || !after.is_empty())).then_some(previous)
        };
        describe(job).map(PreviousJob::with_reused_id).or_else(|| {
            let added = &of_key?.added;
            describe(added[..added.partition_point(|(at, _)| *at < id)].last()?.1)
        })
    }

    /// Returns the job that a duplicate became, which has the number that the duplicate took.
    fn deferred_job(&self, id: EntryId) -> Option<JobTrace> {
        let entry = &self.entries[self.entries.binary_search_by_key(&id, |entry| entry.id).ok()?];
        let EventKind::Deduplicated { other: Some(job), .. } = &entry.kind else { return None };
        let ((added, _), later) = self.split(job, id)[1].split_first().filter(|_| job.parse::<u64>().is_ok())?;
        let mut trace = JobTrace { deferred_job: Some(job.clone()), ..job_trace(later) };
        trace.events.insert(0, event(added, JobEventKind::Created));
        Some(trace)
    }
}

/// Gives late duplicates what their advice needs. Redis keeps no options of a duplicate, so those of its job stand in for them.
pub async fn attach_options(conn: &Connection, keyspace: &Keyspace, adds: &mut [Add]) -> Result<(), Error> {
    // The stream shows a deferred add that a newer one overwrote as an ordinary duplicate.
    let is_deferred = |add: &&Add| matches!(add.decision, Decision::Deferred | Decision::DeferredUpdated);
    let deferring: HashSet<String> = adds.iter().filter(is_deferred).filter_map(|add| add.job.clone()).collect();
    let late = adds.iter().filter(|add| add.is_late() == Some(true)).filter_map(|add| add.job.clone());
    let jobs: BTreeSet<String> = late.filter(|job| !deferring.contains(job)).collect();
    let hashes: Vec<String> = jobs.iter().take(BATCH_SIZE).map(|job| keyspace.key(job)).collect();
    if hashes.is_empty() {
        return Ok(());
    }
    let library =
        Library { system: System::BullMq, newest_feature: Version::read(conn, keyspace).await?.newest_feature() };
    let records = fields::read(conn, &hashes, Selection { values: &["opts"], ..Selection::default() }).await?;
    let options = records.iter().map(|record| parse_dedup(&record.text("opts")?.parse().ok()?));
    let options: HashMap<String, Option<Dedup>> = jobs.into_iter().zip(options).collect();
    for add in adds.iter_mut().filter(|add| add.is_late() == Some(true)) {
        let Some(dedup) = add.job.as_ref().and_then(|job| options.get(job)) else { continue };
        let ttl_ms = add.held_key.as_ref().and_then(|key| key.ttl_ms);
        // Only a TTL lets a key outlive its job, so a removed job's options cannot be assumed in that case.
        let can_assume =
            ttl_ms.is_some() || add.existing_state == Some(JobState::Active) || add.decision == Decision::ExistingJobId;
        let dedup = dedup.or(can_assume.then_some(Dedup { ttl_ms, ..Dedup::default() }));
        add.trace.library = Some(library);
        add.trace.options = dedup
            .map(|dedup| Box::new(AddOptions { dedup: Dedup { is_inferred: true, ..dedup }, ..AddOptions::default() }));
    }
    Ok(())
}

pub fn entry_id(add: &Add) -> Option<EntryId> {
    let (at, seq) = add.id.split_once('-')?;
    at.parse().ok().zip(seq.parse().ok())
}

fn is_added(entry: &Entry) -> bool {
    matches!(entry.kind, EventKind::Added { .. })
}

fn event(entry: &Entry, kind: JobEventKind) -> JobEvent {
    JobEvent { at: entry.id.0 as i64, after: entry.id.1, kind }
}

/// Converts the changes that follow a job's creation, until another job takes its ID.
fn job_trace(changes: &[(&Entry, JobState)]) -> JobTrace {
    let mut trace = JobTrace::default();
    for (entry, state) in changes.iter().take_while(|(entry, _)| !is_added(entry)) {
        let kind = match state {
            JobState::Active => JobEventKind::Started,
            JobState::Completed => JobEventKind::Completed,
            JobState::Failed => JobEventKind::Failed,
            JobState::Gone => JobEventKind::Removed,
            _ => JobEventKind::Retrying,
        };
        trace.push(event(entry, kind));
    }
    trace
}
