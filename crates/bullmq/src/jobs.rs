//! Jobs: lists of them, and one with all that is known of it.

use crate::finder::Finder;
use crate::link::Link;
use crate::lists::Lists;
use crate::names::Names;
use crate::owners::{AT_ONCE, mark};
use crate::queues;
use crate::servers::Servers;
use crate::state;
use crate::value::{list, number, text};
use onceover_place::{Answer, Failure, Job, JobDetail, JobState, JobsQuery, Part, Parts};
use redis::{Pipeline, Value};
use std::collections::{HashMap, HashSet, VecDeque};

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
/// The fields of a job that lists show.
const FIELDS: [&str; 12] = [
    "name",
    "data",
    "deid",
    "timestamp",
    "finishedOn",
    "processedOn",
    "failedReason",
    "atm",
    "attemptsMade",
    "delay",
    "gid",
    "opts",
];
/// Parts that are read at most before somebody hears of the progress.
const READS_MAX: usize = 20;
/// Lines of a log that are read, and relatives of each kind.
const LOGS_MAX: isize = 100;
const RELATIVES_MAX: u64 = 20;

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
}

impl Jobs {
    /// From the beginning.
    pub fn new(finder: Finder, query: JobsQuery) -> Jobs {
        Jobs { finder, query, queues: VecDeque::new(), at: None, told: HashSet::new(), seen: 0 }
    }

    async fn step(&mut self) -> Result<Option<Part<Job>>, Failure> {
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
        Ok(Some(Part { rows, seen: self.seen, of: None }))
    }

    /// Whoever searches for an id has it at once, however many jobs there are.
    async fn by_id(&mut self, link: &Link, names: &Names) -> Result<Vec<Job>, Failure> {
        let id = self.query.words.trim();
        let is_plain = !id.is_empty() && !id.contains(char::is_whitespace) && !id.contains(':');
        let is_id = is_plain || id.starts_with("repeat:");
        let found = if is_id { one(link, names, id).await?.map(|found| found.job) } else { None };
        self.at = Some((0, 0));
        let found = found.filter(|job| self.query.wants(job.state));
        self.told.extend(found.as_ref().map(|job| job.id.clone()));
        Ok(found.into_iter().collect())
    }

    async fn by_place(&mut self, link: &Link, names: &Names, place: usize, from: isize) -> Result<Vec<Job>, Failure> {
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
        let jobs = read(link, names, &ids, *state).await?;
        self.seen += ids.len() as u64;
        self.at = Some(if ids.len() < AT_ONCE { (place + 1, 0) } else { (place, from + AT_ONCE as isize) });
        Ok(jobs
            .into_iter()
            .filter(|job| self.query.has_words(job) == Some(true) && self.told.insert(job.id.clone()))
            .collect())
    }
}

impl Parts<Job> for Jobs {
    fn next(&mut self) -> Answer<'_, Option<Part<Job>>> {
        Box::pin(self.step())
    }
}

/// Some jobs of a list or set, with their scores there.
async fn ids(
    link: &Link,
    names: &Names,
    place: &str,
    order: Order,
    from: isize,
) -> Result<Vec<(String, Option<String>)>, Failure> {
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
) -> Result<Vec<Job>, Failure> {
    let mut commands = Pipeline::new();
    for (id, _) in ids {
        commands.cmd("HMGET").arg(names.at(id)).arg(&FIELDS);
    }
    if ids.is_empty() {
        return Ok(Vec::new());
    }
    let answers = link.all(&commands).await?;
    let jobs = ids.iter().zip(&answers).filter_map(|((id, score), answer)| {
        let values = list(answer).iter().map(text);
        let fields: HashMap<&str, String> =
            FIELDS.into_iter().zip(values).filter_map(|(name, value)| Some((name, value?))).collect();
        let runs_at = score.as_deref().filter(|_| state == JobState::Delayed).and_then(state::moment);
        (!fields.is_empty()).then(|| job(names, id, state, runs_at, |name| fields.get(name).cloned()))
    });
    Ok(jobs.collect())
}

fn job(names: &Names, id: &str, state: JobState, runs_at: Option<i64>, field: impl Fn(&str) -> Option<String>) -> Job {
    let moment = |name| field(name).and_then(|value| value.parse().ok());
    Job {
        queue: names.queue(),
        id: id.to_owned(),
        name: field("name").unwrap_or_default(),
        state,
        mark: mark(field("timestamp").as_deref(), field("finishedOn").as_deref()),
        key: field("deid"),
        attempts: field("atm").or_else(|| field("attemptsMade")).and_then(|made| made.parse().ok()).unwrap_or(0),
        added_at: moment("timestamp"),
        runs_at,
        started_at: moment("processedOn"),
        ended_at: moment("finishedOn"),
        error: field("failedReason").map(Into::into),
        data: field("data").unwrap_or_default().into(),
    }
}

/// One job with all that is known of it.
pub async fn detail(servers: &Servers, queue: &str, id: &str) -> Result<Option<JobDetail>, Failure> {
    let (link, names) = queues::named(servers, queue).await?;
    one(&link, &names, id).await
}

async fn one(link: &Link, names: &Names, id: &str) -> Result<Option<JobDetail>, Failure> {
    let mut commands = Pipeline::new();
    commands.cmd("MULTI");
    commands.cmd("TYPE").arg(names.at(id));
    state::ask(&mut commands, names, id);
    commands.cmd("EXEC");
    let answers = link.all(&commands).await?;
    let [kind, standing @ ..] = answers.last().map_or(&[][..], list) else { return Ok(None) };
    // An id may be a name that BullMQ uses for something else.
    if text(kind).as_deref() != Some("hash") || ["meta", "repeat"].contains(&id) {
        return Ok(None);
    }
    let standing = state::understand(standing);
    let fields = fields(link, names, id).await?;
    let field = |name: &str| fields.get(name).cloned();
    // A schedule and its jobs are called alike.
    if id.starts_with("repeat:") && field("timestamp").is_none() {
        return Ok(None);
    }
    let state = match standing.state {
        Some(state) => state,
        None if field("gid").is_some() || Lists::default().has(link, names, id).await? => JobState::Waiting,
        None => JobState::InNoList,
    };
    let (logs, logs_total) = logs(link, names, id).await?;
    let errors: Vec<String> =
        field("stacktrace").and_then(|errors| serde_json::from_str(&errors).ok()).unwrap_or_default();
    let (children, has_more_children) = children(link, names, id).await?;
    let options: serde_json::Value = field("opts").and_then(|text| text.parse().ok()).unwrap_or_default();
    Ok(Some(JobDetail {
        job: job(names, id, state, standing.runs_at, field),
        options: field("opts").unwrap_or_default().into(),
        result: field("returnvalue").map(Into::into),
        progress: field("progress").map(Into::into),
        worker: field("pb"),
        is_locked: standing.is_locked,
        errors: errors.into_iter().map(Into::into).collect(),
        logs: logs.into_iter().map(Into::into).collect(),
        logs_total,
        parent: field("parentKey"),
        children,
        has_more_children,
        // `removeDependencyOnFailure` and `ignoreDependencyOnFailure`, as they are stored.
        may_fail: ["rdof", "idof"].iter().any(|name| options[name] == true),
    }))
}

async fn fields(link: &Link, names: &Names, id: &str) -> Result<HashMap<String, String>, Failure> {
    let mut command = Pipeline::new();
    command.cmd("HGETALL").arg(names.at(id));
    let answers = link.all(&command).await?;
    let texts: Vec<Option<String>> = answers.first().map_or(&[][..], list).iter().map(text).collect();
    Ok(texts.chunks(2).filter_map(|pair| Some((pair[0].clone()?, pair.get(1)?.clone()?))).collect())
}

async fn logs(link: &Link, names: &Names, id: &str) -> Result<(Vec<String>, u64), Failure> {
    let mut commands = Pipeline::new();
    commands.cmd("LRANGE").arg(names.logs(id)).arg(-LOGS_MAX).arg(-1);
    commands.cmd("LLEN").arg(names.logs(id));
    let answers = link.all(&commands).await?;
    let [lines, total] = &answers[..] else { return Ok((Vec::new(), 0)) };
    Ok((list(lines).iter().filter_map(text).collect(), number(total).unwrap_or(0).unsigned_abs()))
}

/// Some of the jobs that a job waits or waited for, and whether there are more. Who may not know them does without.
async fn children(link: &Link, names: &Names, id: &str) -> Result<(Vec<String>, bool), Failure> {
    let mut commands = Pipeline::new();
    commands.cmd("SSCAN").arg(names.at(&format!("{id}:dependencies"))).arg(0).arg("COUNT").arg(RELATIVES_MAX);
    for ended in ["processed", "failed"] {
        commands.cmd("HSCAN").arg(names.at(&format!("{id}:{ended}"))).arg(0).arg("COUNT").arg(RELATIVES_MAX);
    }
    // Those that made it fail.
    commands.cmd("ZSCAN").arg(names.at(&format!("{id}:unsuccessful"))).arg(0).arg("COUNT").arg(RELATIVES_MAX);
    let answers = link.try_all(&commands).await?;
    let found =
        |answer: &Value| list(answer).get(1).map(|found| list(found).iter().filter_map(text).collect::<Vec<_>>());
    let mut children = answers.first().and_then(found).unwrap_or_default();
    for answer in answers.iter().skip(1).filter_map(found) {
        children.extend(answer.into_iter().step_by(2));
    }
    let mut cursors = answers.iter().filter_map(|answer| text(list(answer).first()?));
    Ok((children, cursors.any(|cursor| cursor != "0")))
}
