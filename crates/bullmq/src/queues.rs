//! Resolves queue names, and reads each queue's job counts and workers.

use crate::bull;
use crate::connection::Connection;
use crate::discovery::Discovery;
use crate::flavor::marked_base;
use crate::keyspace::{DEFAULT_PREFIX, Keyspace, escape_glob};
use crate::owners::BATCH_SIZE;
use crate::scan::{Scanner, are_queues};
use crate::servers::Servers;
use crate::value::{list, number, text};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use onceover_backend::{Error, ErrorKind, JobState, Page, Pages, Queue, async_trait};
use redis::{Pipeline, Value};

/// The command and key that count the jobs in each state. A paused queue can keep its waiting jobs in `paused`.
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
/// Maximum number of clients for which `CLIENT LIST` is sent, which then takes about 1ms.
const CLIENTS_MAX: usize = 500;
/// Bytes that `CLIENT LIST` returns per client, roughly.
const CLIENT_BYTES: usize = 400;

/// Looks up a queue by its full name, or under the default prefix, without scanning.
pub async fn find_exact(conn: &Connection, queue: &str) -> Result<Option<Keyspace>, Error> {
    let prefixed = format!("{DEFAULT_PREFIX}:{queue}");
    let exact = if queue.contains(':') { queue } else { &prefixed };
    let exists = are_queues(conn, &[exact]).await? == [true];
    Ok(exists.then(|| Keyspace::new(exact)))
}

/// Resolves the name of a queue that must exist.
pub async fn resolve(servers: &Servers, queue: &str) -> Result<(Connection, Keyspace), Error> {
    let missing = || format!("BullMQ queue `{queue}` was not found on {}.", servers.info.title);
    find(servers, queue).await?.ok_or_else(|| Error::new(ErrorKind::InvalidInput, missing()))
}

/// Resolves `PREFIX:QUEUE` or a bare queue name to its server and keyspace. A bare name is tried under the default
/// prefix first, because other prefixes require a scan.
pub async fn find(servers: &Servers, queue: &str) -> Result<Option<(Connection, Keyspace)>, Error> {
    let has_prefix = queue.contains(':');
    let exact = if has_prefix { Keyspace::new(queue) } else { Keyspace::new(&format!("{DEFAULT_PREFIX}:{queue}")) };
    let conn = servers.for_queue(&exact).await?;
    if let Some(keyspace) = find_exact(&conn, queue).await? {
        return Ok(Some((conn, keyspace)));
    }
    let mut found = Vec::new();
    if !has_prefix {
        for conn in servers.all().await? {
            let mut scanner = Scanner::new(conn.clone(), format!("*:{}:[mi][ed]*", escape_glob(queue)));
            while let Some(redis_keys) = scanner.next().await? {
                let bases = redis_keys.iter().filter_map(|key| marked_base(key));
                let candidates: Vec<&str> = bases.filter(|base| base.rsplit(':').next() == Some(queue)).collect();
                let is_queue = are_queues(&conn, &candidates).await?;
                let queues = candidates
                    .iter()
                    .zip(is_queue)
                    .filter(|(_, is_queue)| *is_queue)
                    .map(|(base, _)| Keyspace::new(base));
                found.extend(queues.map(|keyspace| (conn.clone(), keyspace)));
            }
        }
    }
    found.sort_by(|(_, a), (_, b)| a.cmp(b));
    found.dedup_by(|(_, a), (_, b)| a == b);
    let fail = |text| Err(Error::new(ErrorKind::InvalidInput, text));
    match &found[..] {
        [] => Ok(None),
        [only] => Ok(Some(only.clone())),
        [(_, first), (_, second), ..] => fail(format!(
            "More than one queue is named `{queue}`, including {} and {}. Use the full name with its prefix.",
            first.queue(),
            second.queue()
        )),
    }
}

/// Reads the counts and settings of queues on one server.
pub async fn read(conn: &Connection, queues: &[Keyspace]) -> Result<Vec<Queue>, Error> {
    if queues.is_empty() {
        return Ok(Vec::new());
    }
    let mut responses = Vec::new();
    for batch in queues.chunks(BATCH_SIZE) {
        let mut commands = Pipeline::new();
        for keyspace in batch {
            commands.cmd("HMGET").arg(keyspace.key("meta")).arg(&["paused", "version", "library"]);
            for (command, name, _) in COUNTS {
                commands.cmd(command).arg(keyspace.key(name));
            }
        }
        responses.extend(conn.query(&commands).await?);
    }
    let clients = client_names(conn).await?;
    let mut found: Vec<Queue> = queues
        .iter()
        .zip(responses.chunks(COUNTS.len() + 1))
        .map(|(keyspace, responses)| {
            let settings: Vec<Option<String>> = list(&responses[0]).iter().map(text).collect();
            let mut queue = Queue {
                name: keyspace.queue(),
                counts: Default::default(),
                limits: Default::default(),
                is_paused: settings.first().map(Option::is_some),
                workers: clients.as_ref().map(|clients| count_workers(clients, keyspace)),
                written_by: settings
                    .iter()
                    .skip(1)
                    .flatten()
                    .next()
                    .map(|version| version.replacen("bullmq:", "BullMQ ", 1)),
            };
            for ((_, _, state), response) in COUNTS.iter().zip(&responses[1..]) {
                *queue.counts.entry(*state).or_insert(0) += number(response).unwrap_or(0).unsigned_abs();
            }
            queue
        })
        .collect();
    bull::complete_queues(conn, &mut found).await?;
    Ok(found)
}

/// Returns the names of all client connections, or `None` if the server does not report them or has too many.
async fn client_names(conn: &Connection) -> Result<Option<Vec<String>>, Error> {
    let info = text(&try_command(conn, &["INFO", "clients"]).await?).unwrap_or_default();
    let clients = info.lines().find_map(|line| line.strip_prefix("connected_clients:")?.trim().parse().ok());
    let clients_max = CLIENTS_MAX.min(conn.headroom().await?.budget() / CLIENT_BYTES);
    if clients.is_none_or(|clients: usize| clients > clients_max) {
        return Ok(None);
    }
    let clients = text(&try_command(conn, &["CLIENT", "LIST"]).await?);
    let name = |line: &str| line.split(' ').find_map(|field| field.strip_prefix("name=")).map(str::to_owned);
    Ok(clients.map(|clients| clients.lines().filter_map(name).collect()))
}

/// Sends one command. The response can be an error.
async fn try_command(conn: &Connection, args: &[&str]) -> Result<Value, Error> {
    let mut command = Pipeline::new();
    command.cmd(args[0]).arg(&args[1..]);
    Ok(conn.try_query(&command).await?.pop().unwrap_or_default())
}

/// Counts the connection names that belong to a queue's workers.
fn count_workers(clients: &[String], keyspace: &Keyspace) -> u64 {
    let queue = keyspace.queue();
    let worker = format!("{}:{}", queue.prefix.unwrap_or_default(), STANDARD.encode(queue.name));
    let is_worker =
        |name: &&String| name.strip_prefix(&worker).is_some_and(|rest| rest.is_empty() || rest.starts_with(":w:"));
    clients.iter().filter(is_worker).count() as u64
}

/// Pages through all queues.
pub struct Queues(pub Discovery);

#[async_trait]
impl Pages<Queue> for Queues {
    async fn next(&mut self) -> Result<Option<Page<Queue>>, Error> {
        let Some((conn, found)) = self.0.next().await? else { return Ok(None) };
        let rows = read(&conn, &found).await.inspect_err(|_| self.0.restart(&found))?;
        Ok(Some(Page { rows, scanned: self.0.scanned, total: self.0.total }))
    }
}

/// Explains an empty key list, for example a wrong database number.
pub async fn explain_empty(servers: &Servers, queue: Option<&str>) -> Result<String, Error> {
    if let Some(queue) = queue {
        return Ok(format!("No keys are held in {}.", resolve(servers, queue).await?.1.queue()));
    }
    let (mut discovery, mut queues) = (Discovery::new(servers.clone(), None), 0);
    while let Some((_, found)) = discovery.next().await? {
        queues += found.len();
    }
    let conns = servers.all().await?;
    let Some(conn) = conns.first() else { return Ok("No keys are held.".to_owned()) };
    let address = &conn.address;
    match queues {
        0 => {}
        1 => return Ok(format!("No keys are held. {address} has 1 BullMQ queue.")),
        _ => return Ok(format!("No keys are held. {address} has {queues} BullMQ queues.")),
    }
    let mut command = Pipeline::new();
    command.cmd("INFO").arg("keyspace");
    let response = conn.try_query(&command).await?.first().and_then(text).unwrap_or_default();
    let current = format!("db{}", address.database());
    let others: Vec<&str> = response
        .lines()
        .filter_map(|line| line.split_once(':'))
        .map(|(name, _)| name)
        .filter(|name| name.starts_with("db") && *name != current)
        .map(|name| &name[2..])
        .collect();
    let hint = match &others[..] {
        [] => String::new(),
        [database] => format!(" Database {database} contains Redis keys. To use it, add /{database} to the address."),
        several => format!(
            " Databases {} contain Redis keys. To use one, add a slash and its number to the address.",
            several.join(", ")
        ),
    };
    Ok(format!("No BullMQ queues were found in database {} on {address}.{hint}", address.database()))
}
