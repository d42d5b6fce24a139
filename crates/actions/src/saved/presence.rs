//! Finds out which saved jobs their server has now. A failover, a crash or a restored backup can undo a removal or an add that the server
//! had confirmed.

use super::lineage::{earlier_copies, is_same_job, next_copy, returned_twins};
use super::{Copies, storage};
use onceover_activity::saved::{Returned, SavedJob};
use onceover_backend::saved::{CopyMatch, CopyRead};
use onceover_backend::{Backend, ErrorKind, Guarded, Job, QueueName, Result, System, hash_of};
use std::collections::{BTreeMap, HashMap, HashSet};

pub(super) enum Presence {
    /// The removed job itself exists.
    Original,
    /// The removed job had been brought back from the job with this ID, which exists.
    Earlier(String),
    /// Another copy of the same work has come back as the job `id`. See [`returned_twins`].
    Twin { change: String, id: String, is_on_server: bool },
    /// See [`CopyMatch::Ambiguous`].
    Ambiguous,
    /// The job that brought it back exists, with the same payload.
    BroughtBack,
    /// The job came back and was removed again. The fields describe its latest copy.
    RemovedAgain { id: String, change: String, back_as: Option<String> },
    /// The lookup failed for this reason.
    Unknown(String),
}

/// The jobs to look for in one queue.
#[derive(Default)]
struct Lookups {
    jobs: Vec<Job>,
    /// For each job, the number of its copy and what a match means.
    meanings: Vec<(i64, Presence)>,
}

/// The result for one batch, by the numbers of its copies.
#[derive(Default)]
pub(super) struct Found {
    /// Has no entry for a copy whose job is absent.
    pub presence: HashMap<i64, Presence>,
    /// What applies to a copy that was never added itself, if the server has none of its jobs.
    missing_twins: HashMap<i64, Presence>,
    /// [`SavedJob::replays`] and [`SavedJob::replayed_as`] before the lookup.
    replays: HashMap<i64, (i64, Option<String>)>,
}

impl Found {
    /// Returns whether a copy has been added again since the lookup began, which therefore did not look for its new job.
    pub fn is_outdated(&self, saved: &SavedJob) -> bool {
        let Some((replays, replayed_as)) = self.replays.get(&saved.number) else { return false };
        *replays != saved.replays || *replayed_as != saved.replayed_as
    }
}

/// The jobs that already stand for a copy. Two copies can match one job if its creation time is unknown, or is one of their options.
#[derive(Default)]
pub(super) struct CountedJobs(HashSet<u64>);

/// Checks one batch of copies.
pub(super) async fn read(
    copies: &Copies,
    numbers: &[i64],
    returned: &Returned,
    counted: &mut CountedJobs,
) -> Result<Found> {
    let mut found = Found::default();
    for (queue, Lookups { jobs, meanings }) in lookups(copies, numbers, returned, &mut found)? {
        let backend = copies.backend(&queue)?;
        let mut meanings = meanings.into_iter();
        let mut unread = &jobs[..];
        while !unread.is_empty() {
            let reads = backend.read_copies(unread).await;
            let reads = reads.unwrap_or_else(|error| vec![Err(error); unread.len()]);
            let (read_jobs, rest) = unread.split_at(reads.len());
            unread = rest;
            for ((wanted, read), (number, meaning)) in read_jobs.iter().zip(reads).zip(meanings.by_ref()) {
                let Some(presence) = compare(backend, wanted, read, meaning)? else { continue };
                if !matches!(presence, Presence::BroughtBack) || counted.0.insert(hash_of(&(&queue, &wanted.id))) {
                    found.presence.entry(number).or_insert(presence);
                }
            }
        }
    }
    for (number, (_, replayed_as)) in &found.replays {
        if replayed_as.is_some()
            && !found.presence.contains_key(number)
            && let Some(saved) = copies.get(*number)?
            && let Some(mut latest) = next_copy(copies, &saved)?
        {
            while let Some(later) = next_copy(copies, &latest)? {
                latest = later;
            }
            let presence =
                Presence::RemovedAgain { id: latest.copy.job.id, change: latest.change, back_as: latest.replayed_as };
            found.presence.insert(*number, presence);
        }
    }
    for (number, twin) in found.missing_twins.drain() {
        found.presence.entry(number).or_insert(twin);
    }
    Ok(found)
}

/// Returns whether a copy has come back as a job whose work neither the server nor a later copy has now.
pub(super) async fn is_missing(copies: &Copies, saved: &SavedJob) -> Result<bool> {
    if saved.replayed_as.is_none() || saved.was_deferred() {
        return Ok(false);
    }
    let returned = copies.archive.returned(&copies.selection).map_err(storage)?;
    let found = read(copies, &[saved.number], &returned, &mut CountedJobs::default()).await?;
    Ok(!found.presence.contains_key(&saved.number))
}

/// Returns the ID of the job that a deferred add was waiting for, if that job has not finished. A search by key can miss it, because
/// bunqueue can erase a released key from its job.
pub(super) async fn unfinished_owner(backend: &Guarded, saved: &SavedJob) -> Result<Option<String>> {
    if !saved.copy.is_deferred_add {
        return Ok(None);
    }
    let Some(id) = &saved.copy.owner else { return Ok(None) };
    let removed = &saved.copy.job;
    let found = match backend.job(&backend.queue_of_copy(&removed.queue).to_string(), id).await {
        // The queue no longer exists.
        Err(error) if error.kind == ErrorKind::InvalidInput => None,
        found => found?,
    };
    // A later job can have reused the ID.
    let is_unfinished =
        found.is_some_and(|owner| owner.job.state.is_unfinished() && owner.job.added_at <= removed.removed_at);
    Ok(is_unfinished.then(|| id.clone()))
}

fn lookups(
    copies: &Copies,
    numbers: &[i64],
    returned: &Returned,
    found: &mut Found,
) -> Result<BTreeMap<QueueName, Lookups>> {
    let mut queues: BTreeMap<QueueName, Lookups> = BTreeMap::new();
    for &number in numbers {
        let Some(saved) = copies.get(number)?.filter(|saved| saved.copy.tie.is_none()) else { continue };
        found.replays.insert(number, (saved.replays, saved.replayed_as.clone()));
        let queue = saved.copy.job.queue.clone();
        let backend = copies.backend(&queue)?;
        let on_server = |job: &Job| Job { queue: backend.queue_of_copy(&job.queue), ..job.clone().truncated(0) };
        // On bunqueue, each lookup counts toward the rate limit, so confirmed removals are checked only after a restart.
        let needs_check = |saved: &SavedJob| {
            let is_trusted = saved.is_verified && saved.is_confirmed && backend.system() == System::Bunqueue;
            !is_trusted && !saved.copy.is_deferred_add
        };
        let job = on_server(&saved.copy.job);
        let lookups = queues.entry(queue).or_default();
        if let Some(id) = saved.replayed_as.clone() {
            lookups.jobs.push(Job { id, added_at: saved.replay_added_at, ..job.clone() });
            lookups.meanings.push((number, Presence::BroughtBack));
        }
        if needs_check(&saved) {
            lookups.jobs.push(job);
            lookups.meanings.push((number, Presence::Original));
        }
        let earlier = earlier_copies(copies, &saved, returned)?;
        for earlier in earlier.iter().filter(|earlier| needs_check(earlier)) {
            lookups.jobs.push(on_server(&earlier.copy.job));
            lookups.meanings.push((number, Presence::Earlier(earlier.copy.job.id.clone())));
        }
        for twin in returned_twins(copies, &saved, &earlier, returned)? {
            let id = twin.replayed_as.clone().unwrap_or_default();
            let presence = |is_on_server| Presence::Twin { change: twin.change.clone(), id: id.clone(), is_on_server };
            lookups.jobs.push(Job { id: id.clone(), added_at: twin.replay_added_at, ..on_server(&twin.copy.job) });
            lookups.meanings.push((number, presence(true)));
            // Otherwise, the twin's job was lost in the rollback that let this job be removed.
            let may_have_run = twin.replay_added_at.is_none() || twin.replay_added_at > saved.copy.job.removed_at;
            if may_have_run && saved.replays == 0 {
                found.missing_twins.insert(number, presence(false));
            }
        }
    }
    Ok(queues)
}

fn compare(backend: &Guarded, wanted: &Job, read: CopyRead, meaning: Presence) -> Result<Option<Presence>> {
    let current = match read {
        Ok(Some(current)) => current,
        Ok(None) => return Ok(None),
        Err(error) if matches!(error.kind, ErrorKind::Unreachable | ErrorKind::ServerChanged) => return Err(error),
        Err(error) => return Ok(Some(Presence::Unknown(error.message))),
    };
    if matches!(meaning, Presence::BroughtBack | Presence::Twin { .. }) {
        // Another job can have reused the ID.
        let has_other_key = matches!((&current.job.key, &wanted.key), (Some(key), Some(saved)) if key != saved);
        return Ok((is_same_job(&current.job, wanted, wanted.added_at) && !has_other_key).then_some(meaning));
    }
    Ok(match backend.match_copy(wanted, &current) {
        CopyMatch::Same => Some(meaning),
        CopyMatch::Ambiguous => matches!(meaning, Presence::Original).then_some(Presence::Ambiguous),
        CopyMatch::Absent => None,
    })
}
