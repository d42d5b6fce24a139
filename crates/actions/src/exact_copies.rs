//! Selects the jobs that `remove --copies` deletes. Unlike the `queued-copies` finding, this ignores no difference between two jobs.

use crate::patterns::copies::QUEUED;
use crate::patterns::ids::ANY;
use onceover_backend::{
    Backend, BoxFuture, Error, ErrorKind, Guarded, Job, JobAction, JobChange, JobState, JobsQuery, Omission, Result,
    budget::BATCH_SIZE,
};
use onceover_views::text::content::incomplete_note;
use onceover_views::text::words::{code, count};
use std::collections::{BTreeMap, HashMap, HashSet};

/// The part of each payload that is kept for the preview.
const EXCERPT_BYTES: usize = 100;
/// What an infinity, a date, binary data, invalid UTF-8 and other MessagePack values leave in JSON.
const CONVERTED: [&str; 5] = ["null", "Z\"", "\"data:", "\"ext:", "\u{fffd}"];

/// Series of identical jobs. Each has at least two, and the first is the one to keep.
#[derive(Debug)]
pub struct ExactCopies {
    series: Vec<Vec<Job>>,
    /// The jobs whose payload or options could not be read.
    pub uncompared: u64,
}

impl ExactCopies {
    /// Searches the jobs with a name, or with [`ANY`] all jobs. Fails unless the whole queue can be read.
    pub fn find<'a>(backend: &'a Guarded, queue: &'a str, name: &'a str) -> BoxFuture<'a, Result<ExactCopies>> {
        Box::pin(async move {
            let Listing { jobs, gaps, inexact } = read_queue(backend, queue).await?;
            let now = backend.now().await?;
            let mut identities = Vec::with_capacity(jobs.len());
            let mut uncompared = 0;
            for job in &jobs {
                let is_selected = QUEUED.contains(&job.state) && (name == ANY || job.name == name);
                uncompared += u64::from(is_selected && (job.data_digest().is_none() || job.links.options.is_none()));
                identities.push(if is_selected { identity(job, now) } else { None });
            }
            exclude_linked(backend, &jobs, &mut identities).await?;
            let mut series = Vec::new();
            for equal in split_into_series(&jobs, &identities, &gaps) {
                if inexact.contains(&equal[0].id) {
                    series.extend(split_by_bytes(backend, equal, &mut uncompared).await?);
                } else {
                    series.push(equal);
                }
            }
            Ok(ExactCopies { series, uncompared })
        })
    }

    pub fn is_empty(&self) -> bool {
        self.series.is_empty()
    }

    pub fn to_remove(&self) -> Vec<Job> {
        self.series.iter().flat_map(|jobs| &jobs[1..]).cloned().collect()
    }

    /// States what stays, for a preview.
    pub fn note(&self) -> String {
        let kept = match &self.series[..] {
            [jobs] => format!("Job {} is kept.", code(&jobs[0].id)),
            all => format!("One job is kept for each of {} series of identical jobs.", count(all.len() as u64)),
        };
        format!("{kept} Identical jobs can all be needed: if each of these adds must run, do not remove them.")
    }

    /// Returns whether a later search found each copy in one series with the job that is kept for it.
    pub fn is_confirmed_by(&self, later: &ExactCopies) -> bool {
        let mut positions = HashMap::new();
        for (index, jobs) in later.series.iter().enumerate() {
            positions.extend(jobs.iter().map(|job| ((&job.id, &job.version), index)));
        }
        let position = |job: &Job| positions.get(&(&job.id, &job.version)).copied();
        self.series.iter().all(|jobs| {
            let kept = position(&jobs[0]);
            kept.is_some() && jobs.iter().all(|job| position(job) == kept)
        })
    }
}

struct Listing {
    /// The jobs that have yet to run, in the server's order.
    jobs: Vec<Job>,
    /// The indexes before which a job may be missing.
    gaps: HashSet<usize>,
    /// The IDs of the jobs whose JSON can stand for several payloads.
    inexact: HashSet<String>,
}

async fn read_queue(backend: &dyn Backend, queue: &str) -> Result<Listing> {
    let states = [&QUEUED[..], &[JobState::WaitingChildren]].concat();
    let query = JobsQuery {
        queue: Some(queue.to_owned()),
        states,
        with_options: true,
        is_for_change: true,
        ..JobsQuery::default()
    };
    let mut pages = backend.jobs(query);
    let mut jobs = Vec::new();
    let mut page_starts = HashSet::new();
    let mut inexact = HashSet::new();
    while let Some(page) = pages.next().await? {
        page_starts.insert(jobs.len());
        for job in page.rows {
            if job.queue.prefix.is_none() && CONVERTED.iter().any(|text| job.data.known_text().contains(text)) {
                inexact.insert(job.id.clone());
            }
            jobs.push(job.truncated(EXCERPT_BYTES));
        }
    }
    let omissions = pages.omissions();
    if let Some(reasons) = incomplete_note(&omissions, "job") {
        if omissions.iter().all(Omission::is_busy_queue) {
            return Ok(Listing { jobs, gaps: page_starts, inexact });
        }
        let message = format!("{reasons} Nothing was changed, because --copies needs the complete list.");
        return Err(Error::new(ErrorKind::Other, message));
    }
    // A worker may have taken a different job that was between two pages.
    for state in QUEUED {
        let Some(first) = jobs.iter().find(|job| job.state == state) else { continue };
        let current = backend.job(&first.queue.to_string(), &first.id).await?;
        if current.is_none_or(|detail| detail.job.state != state) {
            return Ok(Listing { jobs, gaps: page_starts, inexact });
        }
    }
    Ok(Listing { jobs, gaps: HashSet::new(), inexact })
}

/// Divides jobs that have the same JSON by their stored payloads.
async fn split_by_bytes(backend: &Guarded, jobs: Vec<Job>, uncompared: &mut u64) -> Result<Vec<Vec<Job>>> {
    let mut series: Vec<Vec<Job>> = Vec::new();
    let mut previous = None;
    for job in jobs {
        let bytes = match backend.packed_payload(&job).await {
            Err(error) if matches!(error.kind, ErrorKind::Forbidden | ErrorKind::InvalidInput) => None,
            bytes => bytes?,
        };
        *uncompared += u64::from(bytes.is_none());
        match series.last_mut() {
            Some(equal) if bytes.is_some() && bytes == previous => equal.push(job),
            _ => series.push(vec![job]),
        }
        previous = bytes;
    }
    series.retain(|jobs| jobs.len() > 1);
    Ok(series)
}

#[derive(PartialEq, Eq)]
struct Identity<'a> {
    name: &'a str,
    key: Option<&'a str>,
    data_digest: String,
    options_digest: u64,
    state: JobState,
    attempts: Option<u64>,
    /// Equal jobs that are due at different times are separate tasks, such as a series of reminders.
    due_second: Option<i64>,
}

/// Returns `None` for a job that cannot be a copy of any other.
fn identity(job: &Job, now: i64) -> Option<Identity<'_>> {
    let options = job.links.options?;
    if job.links.has_generated_id != Some(true) || job.links.origin.is_some_and(|origin| !origin.is_independent) {
        return None;
    }
    let is_postponed = job.state == JobState::Delayed && job.attempts <= Some(0) && job.runs_at? > now;
    Some(Identity {
        name: &job.name,
        key: job.key.as_deref(),
        data_digest: job.data_digest()?,
        options_digest: options.digest,
        state: job.state,
        attempts: job.attempts,
        due_second: if is_postponed { Some(job.runs_at?.saturating_add(500) / 1_000) } else { None },
    })
}

/// Clears the identity of each job that belongs to a flow, schedule or group.
async fn exclude_linked(backend: &dyn Backend, jobs: &[Job], identities: &mut [Option<Identity<'_>>]) -> Result<()> {
    for (jobs, identities) in jobs.chunks(BATCH_SIZE).zip(identities.chunks_mut(BATCH_SIZE)) {
        if identities.iter().all(Option::is_none) {
            continue;
        }
        let all_links = backend.job_links(jobs, &[JobAction::Change(JobChange::Remove)]).await?;
        for (links, identity) in all_links.iter().zip(identities) {
            if links.is_in_flow || links.is_awaited || links.is_scheduled || links.is_in_group {
                *identity = None;
            }
        }
    }
    Ok(())
}

/// Groups identical jobs that have no other job between them: in the server's list, by the time of their add, or by their due time.
fn split_into_series(jobs: &[Job], identities: &[Option<Identity<'_>>], gaps: &HashSet<usize>) -> Vec<Vec<Job>> {
    let listed: Vec<usize> = (0..jobs.len()).collect();
    let by_list = number_series(&listed, identities, |_, next| gaps.contains(&next));
    let by_add = number_by_time(jobs, identities, |job| job.added_at);
    let by_due = number_by_time(jobs, identities, |job| {
        job.links.options.and_then(|options| options.ready_at).or(job.runs_at).or(job.added_at)
    });
    let mut series: BTreeMap<[usize; 3], Vec<&Job>> = BTreeMap::new();
    for (index, job) in jobs.iter().enumerate() {
        series.entry([by_list[index], by_add[index], by_due[index]]).or_default().push(job);
    }
    series.into_values().filter(|jobs| jobs.len() > 1).map(|jobs| jobs.into_iter().cloned().collect()).collect()
}

/// Generated IDs increase, so they order the jobs of one millisecond. A job with a custom ID could be anywhere among those.
fn number_by_time(jobs: &[Job], identities: &[Option<Identity<'_>>], time: fn(&Job) -> Option<i64>) -> Vec<usize> {
    let mut unordered = HashSet::from([None]);
    for job in jobs {
        if job.links.has_generated_id != Some(true) {
            unordered.insert(time(job));
        }
    }
    let mut order: Vec<usize> = (0..jobs.len()).collect();
    order.sort_by_key(|index| (time(&jobs[*index]), jobs[*index].id.len(), &jobs[*index].id));
    let is_unordered = |index: usize| unordered.contains(&time(&jobs[index]));
    number_series(&order, identities, |previous, next| is_unordered(previous) || is_unordered(next))
}

/// Returns a number for each job, which it shares with its identical neighbors in `order`.
fn number_series(
    order: &[usize],
    identities: &[Option<Identity<'_>>],
    may_have_job_between: impl Fn(usize, usize) -> bool,
) -> Vec<usize> {
    let mut numbers = vec![0; order.len()];
    for (&previous, &next) in order.iter().zip(order.iter().skip(1)) {
        let is_same = identities[next].is_some() && identities[next] == identities[previous];
        numbers[next] = numbers[previous] + usize::from(!is_same || may_have_job_between(previous, next));
    }
    numbers
}
