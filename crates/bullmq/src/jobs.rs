//! Lists of jobs.

use crate::detail::{self, Scope};
use crate::fields::{self, Record, Selection};
use crate::finder::Finder;
use crate::link::Link;
use crate::names::Names;
use crate::owners::{AT_ONCE, mark};
use crate::state;
use crate::value::{list, text};
use onceover_backend::budget::ROUND_TRIP_BYTES;
use onceover_backend::{
    Content, Error, ErrorKind, Job, JobState, JobsQuery, Omission, Page, Pages, async_trait, format_bytes,
};
use redis::Pipeline;
use std::collections::{HashSet, VecDeque};

/// Where jobs are, in which order they are read, and the state that it means. The right end of a list is next.
const PLACES: [(&str, Order, JobState); 8] = [
    ("active", Order::ListFromRight, JobState::Active),
    ("prioritized", Order::LowestFirst, JobState::Prioritized),
    ("wait", Order::ListFromRight, JobState::Waiting),
    ("paused", Order::ListFromRight, JobState::Waiting),
    ("delayed", Order::LowestFirst, JobState::Delayed),
    ("waiting-children", Order::LowestFirst, JobState::WaitingChildren),
    ("failed", Order::HighestFirst, JobState::Failed),
    ("completed", Order::HighestFirst, JobState::Completed),
];
/// Parts that are read at most before somebody hears of the progress.
const READS_MAX: usize = 20;
/// Size of the largest value that a search fetches, in a round trip of its own.
const SEARCHED_BYTES_MAX: u64 = ROUND_TRIP_BYTES as u64 * 5 / 4;

#[derive(Clone, Copy, Debug)]
enum Order {
    ListFromRight,
    LowestFirst,
    HighestFirst,
}

/// The jobs that a query finds.
pub struct Jobs {
    finder: Finder,
    query: JobsQuery,
    /// Queues that are still to be read; the first is being read.
    queues: VecDeque<(Link, Names)>,
    /// The place in it, by its number in `PLACES`, and how many of its jobs were read. None: a job with the words as its id comes
    /// first.
    at: Option<(usize, isize)>,
    /// Jobs of this queue that were told. They move while they are read.
    told: HashSet<String>,
    seen: u64,
    unsearched: u64,
}

impl Jobs {
    /// From the beginning.
    pub fn new(finder: Finder, query: JobsQuery) -> Jobs {
        Jobs { finder, query, queues: VecDeque::new(), at: None, told: HashSet::new(), seen: 0, unsearched: 0 }
    }

    async fn step(&mut self) -> Result<Option<Page<Job>>, Error> {
        let mut rows = Vec::new();
        for _ in 0..READS_MAX {
            let Some((link, names)) = self.queues.front().cloned() else {
                match self.finder.next().await? {
                    Some((link, found)) => {
                        self.queues.extend(found.into_iter().map(|names| (link.clone(), names)));
                        continue;
                    }
                    None => return Ok(None),
                }
            };
            let link = self.finder.servers.still(&link, &names).await?;
            rows = match self.at {
                None => self.by_id(&link, &names).await?,
                Some((place, from)) => self.by_place(&link, &names, place, from).await?,
            };
            if !rows.is_empty() {
                break;
            }
        }
        Ok(Some(Page { rows, scanned: self.seen, total: None }))
    }

    /// Whoever searches for an id has it at once, however many jobs there are.
    async fn by_id(&mut self, link: &Link, names: &Names) -> Result<Vec<Job>, Error> {
        let id = self.query.words.trim();
        let is_plain = !id.is_empty() && !id.contains(char::is_whitespace) && !id.contains(':');
        let is_id = is_plain || id.starts_with("repeat:");
        let found =
            if is_id { detail::read(link, names, id, Scope::Full(&[])).await?.map(|found| found.job) } else { None };
        self.at = Some((0, 0));
        let found = found.filter(|job| self.query.wants(job.state));
        self.told.extend(found.as_ref().map(|job| job.id.clone()));
        Ok(found.into_iter().collect())
    }

    async fn by_place(&mut self, link: &Link, names: &Names, place: usize, from: isize) -> Result<Vec<Job>, Error> {
        let Some((name, order, state)) = PLACES.get(place) else {
            self.queues.pop_front();
            self.told.clear();
            self.at = None;
            return Ok(Vec::new());
        };
        if !self.query.wants(*state) {
            self.at = Some((place + 1, 0));
            return Ok(Vec::new());
        }
        let ids = ids(link, names, name, *order, from).await?;
        let (mut jobs, mut unsearched) = (Vec::new(), 0);
        let skip_data = self.query.skip_data && self.query.words.trim().is_empty();
        for job in read(link, names, &ids, *state, skip_data).await? {
            if self.told.contains(&job.id) {
                continue;
            }
            match search(link, names, &self.query, &job).await? {
                Some(true) => jobs.push(job),
                Some(false) => {}
                None => unsearched += 1,
            }
        }
        self.seen += ids.len() as u64;
        self.unsearched += unsearched;
        self.at = Some(if ids.len() < AT_ONCE { (place + 1, 0) } else { (place, from + AT_ONCE as isize) });
        jobs.retain(|job| self.told.insert(job.id.clone()));
        Ok(jobs)
    }
}

#[async_trait]
impl Pages<Job> for Jobs {
    async fn next(&mut self) -> Result<Option<Page<Job>>, Error> {
        self.step().await
    }

    fn omissions(&self) -> Vec<Omission> {
        (self.unsearched > 0).then_some(Omission::Unsearched(self.unsearched)).into_iter().collect()
    }
}

/// Some jobs of a list or set, with their scores there.
async fn ids(
    link: &Link,
    names: &Names,
    place: &str,
    order: Order,
    from: isize,
) -> Result<Vec<(String, Option<String>)>, Error> {
    let (to, mut command) = (from + AT_ONCE as isize - 1, Pipeline::new());
    match order {
        Order::ListFromRight => command.cmd("LRANGE").arg(names.at(place)).arg(-1 - to).arg(-1 - from),
        Order::LowestFirst => command.cmd("ZRANGE").arg(names.at(place)).arg(from).arg(to).arg("WITHSCORES"),
        Order::HighestFirst => command.cmd("ZREVRANGE").arg(names.at(place)).arg(from).arg(to).arg("WITHSCORES"),
    };
    let answers = link.all(&command).await?;
    let texts: Vec<Option<String>> = answers.first().map_or(&[][..], list).iter().map(text).collect();
    Ok(match order {
        Order::ListFromRight => texts.into_iter().rev().flatten().map(|id| (id, None)).collect(),
        _ => texts.chunks(2).filter_map(|pair| Some((pair[0].clone()?, pair.get(1)?.clone()))).collect(),
    })
}

/// Jobs that stand in one state. Those that are gone by now are left out.
async fn read(
    link: &Link,
    names: &Names,
    ids: &[(String, Option<String>)],
    state: JobState,
    skip_data: bool,
) -> Result<Vec<Job>, Error> {
    let fields = ["name", "deid", "failedReason", "data"];
    let (values, sizes) = fields.split_at(fields.len() - usize::from(skip_data));
    let selection = Selection { short: &["attemptsMade"], values, sizes, allow_stale: true };
    let hashes: Vec<String> = ids.iter().map(|(id, _)| names.at(id)).collect();
    let records = fields::read(link, &hashes, selection).await?;
    let jobs = ids.iter().zip(records).filter(|(_, record)| !record.is_empty()).map(|((id, score), mut record)| {
        let runs_at = score.as_deref().filter(|_| state == JobState::Delayed).and_then(state::moment);
        row(names, id, state, runs_at, &mut record)
    });
    Ok(jobs.collect())
}

/// Returns whether a job has the words of a query, fetching its large values if that is necessary and safe. `None` means that
/// the result depends on a value that could not be fetched.
async fn search(link: &Link, names: &Names, query: &JobsQuery, job: &Job) -> Result<Option<bool>, Error> {
    if let Some(found) = query.has_words(job) {
        return Ok(Some(found));
    }
    let mut job = job.clone();
    for (field, value) in [("data", Some(&mut job.data)), ("failedReason", job.error.as_mut())] {
        let Some(value) = value.filter(|value| value.bytes().is_some_and(|bytes| bytes <= SEARCHED_BYTES_MAX)) else {
            continue;
        };
        match fields::load(link, &names.at(&job.id), field, value, field).await {
            Ok(loaded) => *value = loaded.unwrap_or_default(),
            Err(failure) if failure.kind == ErrorKind::TooLarge => {}
            Err(failure) => return Err(failure),
        }
    }
    Ok(query.has_words(&job))
}

/// Moves the fields that lists show out of a record.
pub fn row(names: &Names, id: &str, state: JobState, runs_at: Option<i64>, record: &mut Record) -> Job {
    let (name, error, data) = (record.take("name"), record.take("failedReason"), record.take("data"));
    let field = |name| record.text(name);
    let moment = |name| field(name).and_then(|value| value.parse().ok());
    Job {
        queue: names.queue(),
        id: id.to_owned(),
        name: name.map(label).unwrap_or_default(),
        state,
        version: mark(field("timestamp"), field("finishedOn")),
        key: field("deid").map(str::to_owned),
        attempts: field("atm").or_else(|| field("attemptsMade")).and_then(|made| made.parse().ok()).unwrap_or(0),
        added_at: moment("timestamp"),
        runs_at,
        started_at: moment("processedOn"),
        finished_at: moment("finishedOn"),
        error,
        data: data.unwrap_or_default(),
    }
}

/// Returns the name of a job or worker, or a placeholder for one that is too long to load.
pub fn label(name: Content) -> String {
    match name {
        Content::Loaded(name) => name,
        Content::NotLoaded { bytes, .. } => format!("(name of {}, not loaded)", format_bytes(bytes.unwrap_or(0))),
    }
}
