//! Finds queued jobs that have the same name and payload.

use crate::patterns::ids;
use onceover_backend::budget::{BATCH_SIZE, TWIN_SEARCH_BYTES, TWIN_SEARCH_JOBS, TWIN_SEARCH_TIME};
use onceover_backend::incidental::Essence;
use onceover_backend::{Backend, Instant, Job, JobAction, JobOrigin, JobState, JobsQuery, Result, join_list};
use onceover_explain::text::content::incomplete_note;
use onceover_explain::text::words::{code, count, plural};
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::hash::{BuildHasher, RandomState};
use std::time::Duration;

/// An active job may need a successor, so it is never a copy.
pub const QUEUED: [JobState; 3] = [JobState::Prioritized, JobState::Waiting, JobState::Delayed];
/// The part of each payload that is kept, for the text of a finding.
const EXCERPT_BYTES: usize = 100;
/// The payload fields of each job that can relate it to another job.
const RELATED_FIELDS_MAX: usize = 16;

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
        Limits { jobs: TWIN_SEARCH_JOBS, bytes: TWIN_SEARCH_BYTES, payload_bytes: None, time: TWIN_SEARCH_TIME };
}

/// Jobs with the same name and payload.
#[derive(Debug)]
pub struct CopySet {
    /// At least two. The first is the one to keep.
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
    /// A different job that shares a payload field with this one runs between it and the previous copy.
    follows_related_job: bool,
}

/// Groups jobs by a 128-bit hash with random keys, so that no payload has to be kept.
#[derive(Default)]
struct Groups {
    hashers: [RandomState; 2],
    jobs: HashMap<[u64; 2], Vec<Candidate>>,
    uncompared: u64,
    /// The latest job for each combination of a job name, a payload field and its value.
    latest: HashMap<u64, [u64; 2]>,
}

impl Groups {
    fn insert(&mut self, job: Job) {
        let Some(text) = job.data.text().filter(|text| !text.contains(char::REPLACEMENT_CHARACTER)) else {
            self.uncompared += 1;
            return;
        };
        let added_at = job.added_at.unwrap_or(0);
        let essence = Essence::of(text, Some(added_at));
        // With an empty payload, the worker may take its task from the ID or the key.
        let is_empty = essence.as_ref().map_or(text.is_empty(), Essence::is_empty);
        let task = if is_empty { ids::chosen_part } else { ids::record_parts };
        let names = [Some(&job.id), job.key.as_ref()];
        let tasks = names.map(|name| name.map(|name| task(name, added_at)));
        let payload = essence.as_ref().map(|essence| &essence.rest).ok_or(text);
        let removed = essence.iter().flat_map(|essence| &essence.removed);
        // A request ID that the job is named after identifies its task.
        let is_in_name = |id: &&str| names.iter().flatten().any(|name| name.contains(*id));
        let requests = removed.clone().filter(|(path, _)| path.to_ascii_lowercase().contains("req"));
        let requests: Vec<&str> = requests.filter_map(|(_, id)| id.as_str()).filter(is_in_name).collect();
        let identity = self.hashers.each_ref().map(|hasher| hasher.hash_one((&job.name, payload, &tasks, &requests)));
        let incidental = removed.map(|(path, value)| (path.clone(), self.hashers[0].hash_one(value))).collect();
        let mut follows_related_job = false;
        for field in payload.ok().and_then(|payload| payload.as_object()).into_iter().flatten().take(RELATED_FIELDS_MAX)
        {
            let previous = self.latest.insert(self.hashers[0].hash_one((&job.name, field)), identity);
            follows_related_job |= previous.is_some_and(|previous| previous != identity);
        }
        let copies = self.jobs.entry(identity).or_default();
        follows_related_job &= !copies.is_empty();
        copies.push(Candidate { job: job.truncated(EXCERPT_BYTES), incidental, follows_related_job });
    }
}

/// Searches a queue. `visit` sees every queued job that is read, and returns whether to compare it.
///
/// # Errors
/// The jobs cannot be read.
pub async fn find(
    backend: &dyn Backend,
    queue: &str,
    limits: Limits,
    mut visit: impl FnMut(&Job) -> bool,
) -> Result<Copies> {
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
        for job in page.rows {
            jobs += 1;
            bytes += job.data.known_text().len();
            if QUEUED.contains(&job.state) && visit(&job) {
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
        // Of "on, off, on", only the last copy leaves the same final state.
        if copies.iter().any(|copy| copy.follows_related_job) {
            copies.rotate_right(1);
        }
        let first = &copies[0].incidental;
        let differs = |path: &&String| copies.iter().any(|copy| copy.incidental.get(*path) != first.get(*path));
        let ignored = first.keys().filter(differs).cloned().collect();
        sets.push(CopySet { jobs: copies.into_iter().map(|copy| copy.job).collect(), ignored });
    }
    sets
}

/// Finds the copies to remove among the jobs with a name, or with [`ids::ANY`] among all queued jobs.
///
/// # Errors
/// The jobs cannot be read.
pub async fn find_named(backend: &dyn Backend, queue: &str, name: &str) -> Result<Copies> {
    find(backend, queue, Limits::FULL, |job| name == ids::ANY || job.name == name).await
}

/// The jobs that stay when their copies are removed.
#[derive(Debug, Default)]
pub struct Kept {
    jobs: Vec<Job>,
    /// The fields in which the copies differ.
    ignored: BTreeSet<String>,
    /// The keys of a kept job and of one of its copies, if any differ.
    different_keys: Option<(String, String)>,
}

impl Copies {
    /// Returns up to `max` copies to remove, and the jobs to keep.
    #[must_use]
    pub fn into_removal(self, max: usize) -> (Vec<Job>, Kept) {
        let mut removed = Vec::new();
        let mut kept = Kept::default();
        for CopySet { mut jobs, ignored } in self.sets {
            let first = jobs.remove(0);
            jobs.truncate(max - removed.len());
            if let Some(other) = jobs.iter().find(|job| job.key != first.key) {
                kept.different_keys = first.key.clone().zip(other.key.clone());
            }
            if !jobs.is_empty() {
                kept.jobs.push(first);
                kept.ignored.extend(ignored);
                removed.append(&mut jobs);
            }
        }
        (removed, kept)
    }
}

impl Kept {
    /// States what stays, for a preview.
    #[must_use]
    pub fn note(&self) -> Option<String> {
        let stays = match &self.jobs[..] {
            [] => return None,
            [job] => format!("Job {} is kept.", code(&job.id)),
            all => format!("One job is kept for each of {} payloads.", count(all.len() as u64)),
        };
        let names = join_list(self.ignored.iter().map(|path| code(path)), "and");
        let mut differ = if names.is_empty() { String::new() } else { format!(" The payloads differ in {names}.") };
        if let Some((kept, other)) = &self.different_keys {
            differ += &format!(" The jobs have different keys, such as {} and {}.", code(kept), code(other));
        }
        Some(format!(
            "{stays}{differ} Options such as `priority` were not compared. If each of these adds must run, do not remove the others."
        ))
    }

    /// Returns whether every job to keep is still queued, with the same payload.
    ///
    /// # Errors
    /// A job cannot be read.
    pub async fn is_unchanged(&self, backend: &dyn Backend) -> Result<bool> {
        for kept in &self.jobs {
            let now = backend.job(&kept.queue.to_string(), &kept.id).await?.map(|detail| detail.job);
            if !now.is_some_and(|job| {
                QUEUED.contains(&job.state) && job.added_at == kept.added_at && job.may_have_data_of(kept)
            }) {
                return Ok(false);
            }
        }
        Ok(true)
    }
}

pub const KEPT_JOB_CHANGED: &str =
    "Nothing was removed, because a job that was to be kept has started or changed since the preview.";
