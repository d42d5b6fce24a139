//! Finds queued jobs that have the same name and payload, for a warning. [`crate::exact_copies`] selects the jobs to remove.

use crate::patterns::ids;
use onceover_backend::budget::{BATCH_SIZE, SEARCH_JOBS, TWIN_SEARCH_BYTES, TWIN_SEARCH_TIME};
use onceover_backend::incidental::Essence;
use onceover_backend::{Backend, Instant, Job, JobAction, JobOrigin, JobState, JobsQuery, Result};
use onceover_views::text::content::incomplete_note;
use onceover_views::text::words::{count, plural};
use std::collections::{BTreeMap, HashMap};
use std::hash::{BuildHasher, RandomState};
use std::time::Duration;

/// An active job may need a successor, so it is never a copy.
pub const QUEUED: [JobState; 3] = [JobState::Prioritized, JobState::Waiting, JobState::Delayed];
/// The part of each payload that is kept, for the text of a finding.
const EXCERPT_BYTES: usize = 100;

/// How much of one queue a search reads. It stops after the page that reaches a limit.
#[derive(Clone, Copy, Debug)]
pub struct Limits {
    pub jobs: usize,
    pub bytes: usize,
    /// Larger payloads are not compared.
    pub payload_bytes: Option<u64>,
    pub time: Duration,
}

impl Limits {
    /// For a search that the user has asked for.
    pub const FULL: Limits =
        Limits { jobs: SEARCH_JOBS, bytes: TWIN_SEARCH_BYTES, payload_bytes: None, time: TWIN_SEARCH_TIME };
}

/// Jobs with the same name and payload.
#[derive(Debug)]
pub struct CopySet {
    /// At least two.
    pub jobs: Vec<Job>,
    /// The incidental fields in which they differ.
    pub ignored: Vec<String>,
}

#[derive(Debug, Default)]
pub struct Copies {
    /// The largest first.
    pub sets: Vec<CopySet>,
    /// Why there may be more, in complete sentences.
    pub partial: Option<String>,
}

/// A listed job, with a hash of each incidental field.
struct Candidate {
    job: Job,
    incidental: BTreeMap<String, u64>,
}

/// Groups jobs by a 128-bit hash with random keys, so that no payload has to be kept.
#[derive(Default)]
struct Groups {
    hashers: [RandomState; 2],
    jobs: HashMap<[u64; 2], Vec<Candidate>>,
    uncompared: u64,
}

impl Groups {
    fn insert(&mut self, job: Job) {
        let Some(text) = job.data.text().filter(|text| !text.contains(char::REPLACEMENT_CHARACTER)) else {
            self.uncompared += 1;
            return;
        };
        let added_at = job.added_at.unwrap_or(0);
        let essence = Essence::of(text, Some(added_at));
        let tasks = tasks(&job);
        let payload = essence.as_ref().map(|essence| &essence.rest).ok_or(text);
        let identity = self.hashers.each_ref().map(|hasher| hasher.hash_one((&job.name, payload, &tasks)));
        let removed = essence.iter().flat_map(|essence| &essence.removed);
        let incidental = removed.map(|(path, value)| (path.clone(), self.hashers[0].hash_one(value))).collect();
        self.jobs.entry(identity).or_default().push(Candidate { job: job.truncated(EXCERPT_BYTES), incidental });
    }
}

/// Returns the job's ID and key, if a worker may take its task from them.
fn tasks(job: &Job) -> [Option<&String>; 2] {
    let names = [(!ids::is_arbitrary(job)).then_some(&job.id), job.key.as_ref()];
    names.map(|name| name.filter(|name| !ids::has_add_time(name, job.added_at.unwrap_or(0))))
}

/// Searches a queue. `visit` sees every queued job that is read.
///
/// # Errors
/// The jobs cannot be read.
pub async fn find(backend: &dyn Backend, queue: &str, limits: Limits, mut visit: impl FnMut(&Job)) -> Result<Copies> {
    let started = Instant::now();
    let query = JobsQuery {
        queue: Some(queue.to_owned()),
        states: QUEUED.to_vec(),
        data_bytes_max: limits.payload_bytes,
        ..JobsQuery::default()
    };
    let mut pages = backend.jobs(query);
    let mut groups = Groups::default();
    let mut notes = Vec::new();
    let mut jobs = 0;
    let mut bytes = 0;
    while let Some(page) = pages.next().await? {
        for job in page.rows.into_iter().take(limits.jobs - jobs) {
            jobs += 1;
            bytes += job.data.known_text().len();
            if QUEUED.contains(&job.state) {
                visit(&job);
                groups.insert(job);
            }
        }
        if jobs >= limits.jobs || bytes >= limits.bytes || started.elapsed() >= limits.time {
            notes.push(format!("Only the first {} queued jobs were compared.", count(jobs as u64)));
            break;
        }
    }
    notes.extend(incomplete_note(&pages.omissions(), "job"));
    if groups.uncompared > 0 {
        notes.push(format!("Skipped {} whose payload is too large to compare.", plural(groups.uncompared, "job")));
    }
    let mut groups: Vec<Vec<Candidate>> = groups.jobs.into_values().filter(|jobs| jobs.len() > 1).collect();
    if !read_origins(backend, &mut groups, Instant::now() + limits.time).await? {
        notes.push("The comparison reached its time limit.".to_owned());
    }
    let now = if groups.is_empty() { 0 } else { backend.now().await? };
    let mut sets: Vec<CopySet> = groups.into_iter().flat_map(|group| split(group, now)).collect();
    sets.sort_by(|a, b| b.jobs.len().cmp(&a.jobs.len()).then_with(|| a.jobs[0].id.cmp(&b.jobs[0].id)));
    Ok(Copies { sets, partial: (!notes.is_empty()).then(|| notes.join(" ")) })
}

/// Fills in the origins that the list did not have. Returns false if the time ran out.
async fn read_origins(backend: &dyn Backend, groups: &mut [Vec<Candidate>], deadline: Instant) -> Result<bool> {
    let mut unknown: Vec<&mut Job> = groups
        .iter_mut()
        .flatten()
        .map(|candidate| &mut candidate.job)
        .filter(|job| job.links.origin.is_none())
        .collect();
    for batch in unknown.chunks_mut(BATCH_SIZE) {
        if Instant::now() > deadline {
            return Ok(false);
        }
        let jobs: Vec<Job> = batch.iter().map(|job| Job::clone(job)).collect();
        for (job, links) in batch.iter_mut().zip(backend.job_links(&jobs, &[JobAction::Replay]).await?) {
            let is_independent = !(links.is_in_flow || links.is_scheduled || links.is_in_group);
            job.links.origin = Some(JobOrigin { is_independent, delay_ms: links.delay_ms });
            job.links.has_generated_id = job.links.has_generated_id.or(links.has_generated_id);
        }
    }
    Ok(true)
}

/// Separates equal jobs that were asked to run at different times, such as a series of reminders.
fn split(group: Vec<Candidate>, now: i64) -> Vec<CopySet> {
    let mut by_time: BTreeMap<(Option<i64>, u64), Vec<Candidate>> = BTreeMap::new();
    for candidate in group {
        let job = &candidate.job;
        let Some(origin) = job.links.origin.filter(|origin| origin.is_independent) else { continue };
        // On Redis, a number can turn out to be a custom ID after the jobs were grouped.
        if let [Some(_), _] = tasks(job) {
            continue;
        }
        let time =
            if job.state != JobState::Delayed || job.attempts > Some(0) || job.runs_at.is_some_and(|at| at <= now) {
                (None, origin.delay_ms)
            } else {
                let Some(runs_at) = job.runs_at else { continue };
                (Some(runs_at.saturating_add(500) / 1_000), 0)
            };
        by_time.entry(time).or_default().push(candidate);
    }
    let mut sets = Vec::new();
    for mut copies in by_time.into_values().filter(|copies| copies.len() > 1) {
        copies.sort_by_key(|copy| (copy.job.state == JobState::Delayed, copy.job.added_at));
        let first = &copies[0].incidental;
        let differs = |path: &&String| copies.iter().any(|copy| copy.incidental.get(*path) != first.get(*path));
        let ignored = first.keys().filter(differs).cloned().collect();
        sets.push(CopySet { jobs: copies.into_iter().map(|copy| copy.job).collect(), ignored });
    }
    sets
}
