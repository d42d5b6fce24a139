//! Which queues there are, how they stand, and which one somebody means.

use crate::finder::Finder;
use crate::link::Link;
use crate::names::{Names, PREFIX, literally};
use crate::owners::AT_ONCE;
use crate::servers::Servers;
use crate::value::{list, number, text};
use crate::walk::{Walk, are_queues};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use onceover_backend::{Error, ErrorKind, JobState, Page, Pages, Queue, async_trait};
use redis::{Pipeline, Value};

/// Where jobs are, and how their number is asked for. Those of a paused queue can be in a list of their own.
const COUNTS: [(&str, &str, JobState); 8] = [
    ("LLEN", "active", JobState::Active),
    ("ZCARD", "prioritized", JobState::Prioritized),
    ("LLEN", "wait", JobState::Waiting),
    ("LLEN", "paused", JobState::Waiting),
    ("ZCARD", "delayed", JobState::Delayed),
    ("ZCARD", "waiting-children", JobState::WaitingChildren),
    ("ZCARD", "failed", JobState::Failed),
    ("ZCARD", "completed", JobState::Completed),
];
/// Clients of a server up to which it is asked for their names: 1 ms.
const CLIENTS_MAX: usize = 500;
/// Bytes that `CLIENT LIST` returns per client, roughly.
const CLIENT_BYTES: usize = 400;

/// The queue under the typed name, or under the usual prefix.
pub async fn usual(link: &Link, queue: &str) -> Result<Option<Names>, Error> {
    let usual = format!("{PREFIX}:{queue}");
    let exact = if queue.contains(':') { queue } else { &usual };
    let is_there = are_queues(link, &[exact]).await? == [true];
    Ok(is_there.then(|| Names::new(exact)))
}

/// The queue that is called so, and where it is: `PREFIX:QUEUE`, or the name alone. Then the usual prefix comes first, and others
/// only if there is no such queue, because they have to be searched for.
pub async fn named(servers: &Servers, queue: &str) -> Result<(Link, Names), Error> {
    let is_whole = queue.contains(':');
    let exact = if is_whole { Names::new(queue) } else { Names::new(&format!("{PREFIX}:{queue}")) };
    let link = servers.of(&exact).await?;
    if let Some(names) = usual(&link, queue).await? {
        return Ok((link, names));
    }
    let mut found = Vec::new();
    if !is_whole {
        for link in servers.all().await? {
            let mut walk = Walk::new(link.clone(), format!("*:{}:meta", literally(queue)));
            while let Some(names) = walk.next().await? {
                let maybe: Vec<&str> = names.iter().filter_map(|name| name.strip_suffix(":meta")).collect();
                let known = are_queues(&link, &maybe).await?;
                let queues = maybe.iter().zip(known).filter(|(_, known)| *known).map(|(one, _)| Names::new(one));
                found.extend(queues.map(|names| (link.clone(), names)));
            }
        }
    }
    found.sort_by(|(_, a), (_, b)| a.cmp(b));
    found.dedup_by(|(_, a), (_, b)| a == b);
    let fail = |text| Err(Error::new(ErrorKind::InvalidInput, text));
    match &found[..] {
        [] => fail(format!("BullMQ queue `{queue}` was not found on {}.", link.address)),
        [one] => Ok(one.clone()),
        [(_, one), (_, other), ..] => fail(format!(
            "More than one queue is named `{queue}`, including {} and {}. Use the full name with its prefix.",
            one.queue(),
            other.queue()
        )),
    }
}

/// How queues of one server stand.
pub async fn read(link: &Link, queues: &[Names]) -> Result<Vec<Queue>, Error> {
    if queues.is_empty() {
        return Ok(Vec::new());
    }
    let mut answers = Vec::new();
    for part in queues.chunks(AT_ONCE) {
        let mut commands = Pipeline::new();
        for names in part {
            commands.cmd("HMGET").arg(names.at("meta")).arg(&["paused", "version", "library"]);
            for (command, name, _) in COUNTS {
                commands.cmd(command).arg(names.at(name));
            }
        }
        answers.extend(link.all(&commands).await?);
    }
    let workers = workers(link).await?;
    Ok(queues
        .iter()
        .zip(answers.chunks(COUNTS.len() + 1))
        .map(|(names, answers)| {
            let settings: Vec<Option<String>> = list(&answers[0]).iter().map(text).collect();
            let mut queue = Queue {
                name: names.queue(),
                counts: Default::default(),
                is_paused: settings.first().is_some_and(Option::is_some),
                workers: workers.as_ref().map(|workers| works_on(workers, names)),
                written_by: settings
                    .iter()
                    .skip(1)
                    .flatten()
                    .next()
                    .map(|version| version.replacen("bullmq:", "BullMQ ", 1)),
            };
            for ((_, _, state), answer) in COUNTS.iter().zip(&answers[1..]) {
                *queue.counts.entry(*state).or_insert(0) += number(answer).unwrap_or(0).unsigned_abs();
            }
            queue
        })
        .collect())
}

/// Names of the connections of all clients; none when the server does not tell, or has so many that it would take long.
async fn workers(link: &Link) -> Result<Option<Vec<String>>, Error> {
    let about = text(&ask(link, &["INFO", "clients"]).await?).unwrap_or_default();
    let clients = about.lines().find_map(|line| line.strip_prefix("connected_clients:")?.trim().parse().ok());
    let clients_max = CLIENTS_MAX.min(link.room().await?.budget() / CLIENT_BYTES);
    if clients.is_none_or(|clients: usize| clients > clients_max) {
        return Ok(None);
    }
    let clients = text(&ask(link, &["CLIENT", "LIST"]).await?);
    let name = |line: &str| line.split(' ').find_map(|fact| fact.strip_prefix("name=")).map(str::to_owned);
    Ok(clients.map(|clients| clients.lines().filter_map(name).collect()))
}

/// The answer to one question, which may be an error.
async fn ask(link: &Link, question: &[&str]) -> Result<Value, Error> {
    let mut command = Pipeline::new();
    command.cmd(question[0]).arg(&question[1..]);
    Ok(link.try_all(&command).await?.pop().unwrap_or_default())
}

/// How many of these connections are those of a queue's workers.
fn works_on(clients: &[String], names: &Names) -> u64 {
    let queue = names.queue();
    let worker = format!("{}:{}", queue.prefix.unwrap_or_default(), STANDARD.encode(queue.name));
    let is_worker =
        |name: &&String| name.strip_prefix(&worker).is_some_and(|rest| rest.is_empty() || rest.starts_with(":w:"));
    clients.iter().filter(is_worker).count() as u64
}

/// All queues.
pub struct Queues(pub Finder);

#[async_trait]
impl Pages<Queue> for Queues {
    async fn next(&mut self) -> Result<Option<Page<Queue>>, Error> {
        let Some((link, found)) = self.0.next().await? else { return Ok(None) };
        let rows = read(&link, &found).await.inspect_err(|_| self.0.begin_anew(&found))?;
        Ok(Some(Page { rows, scanned: self.0.seen, total: self.0.of }))
    }
}

/// Why no key was found.
pub async fn nothing(servers: &Servers, queue: Option<&str>) -> Result<String, Error> {
    if let Some(queue) = queue {
        return Ok(format!("No keys are held in {}.", named(servers, queue).await?.1.queue()));
    }
    let (mut finder, mut queues) = (Finder::new(servers.clone(), None), 0);
    while let Some((_, found)) = finder.next().await? {
        queues += found.len();
    }
    let links = servers.all().await?;
    let Some(link) = links.first() else { return Ok("No keys are held.".to_owned()) };
    let place = &link.address;
    match queues {
        0 => {}
        1 => return Ok(format!("No keys are held. {place} has 1 BullMQ queue.")),
        _ => return Ok(format!("No keys are held. {place} has {queues} BullMQ queues.")),
    }
    let mut command = Pipeline::new();
    command.cmd("INFO").arg("keyspace");
    let answer = link.try_all(&command).await?.first().and_then(text).unwrap_or_default();
    let here = format!("db{}", place.database());
    let others: Vec<&str> = answer
        .lines()
        .filter_map(|line| line.split_once(':'))
        .map(|(name, _)| name)
        .filter(|name| name.starts_with("db") && *name != here)
        .map(|name| &name[2..])
        .collect();
    let elsewhere = match &others[..] {
        [] => String::new(),
        [one] => format!(" Database {one} contains Redis keys. To use it, add /{one} to the address."),
        several => format!(
            " Databases {} contain Redis keys. To use one, add a slash and its number to the address.",
            several.join(", ")
        ),
    };
    Ok(format!("No BullMQ queues were found in database {} on {place}.{elsewhere}", place.database()))
}
