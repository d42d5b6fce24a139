//! Resolves queue names, and lists queues.

use crate::layout::flavor;
use crate::queues::discovery::Discovery;
use crate::queues::namesakes::NameScan;
use crate::queues::workers::{CLIENTS_ONCE_MAX, Workers};
use crate::queues::{counts, other_data, timing};
use crate::transport::connection::Connection;
use crate::transport::keyspace::{DEFAULT_PREFIX, Keyspace};
use crate::transport::servers::Servers;
use crate::transport::value::number;

use onceover_backend::{Error, ErrorKind, Omission, Page, Pages, Queue, async_trait, resolve_queue};
use redis::{Pipeline, cmd};

/// Looks up a queue by its full name, or under the default prefix, without scanning.
pub async fn find_exact(servers: &Servers, queue: &str) -> Result<Option<(Connection, Keyspace)>, Error> {
    for base in exact_bases(queue) {
        let candidate = Keyspace::new(&base);
        let conn = servers.for_queue(&candidate).await?;
        if flavor::detect_one(&conn, &candidate).await?.is_some() {
            let keyspace = flavor::keyspace(&conn, &base);
            return Ok(Some((conn, keyspace)));
        }
    }
    Ok(None)
}

/// Returns the bases that a name can stand for without a scan. A colon can follow a prefix or be part of the name.
fn exact_bases(queue: &str) -> Vec<String> {
    queue.contains(':').then(|| queue.to_owned()).into_iter().chain([format!("{DEFAULT_PREFIX}:{queue}")]).collect()
}

/// Fails if this user may not read a queue's keys, which makes the queue look as if it did not exist.
async fn check_access(conn: &Connection, base: &str) -> Result<(), Error> {
    let mut command = Pipeline::new();
    command.cmd("HMGET").arg(Keyspace::new(base).key("meta")).arg("version");
    match conn.query(&command).await {
        Err(error) if error.kind == ErrorKind::Forbidden => Err(Error::new(
            ErrorKind::Forbidden,
            format!(
                "This Redis user does not have permission to read `{base}:*`. Add these keys to the user's key patterns."
            ),
        )),
        _ => Ok(()),
    }
}

/// Resolves the name of a queue that must exist.
pub async fn resolve(servers: &Servers, queue: &str) -> Result<(Connection, Keyspace), Error> {
    find(servers, queue).await?.ok_or_else(|| not_found(servers, queue))
}

pub fn not_found(servers: &Servers, queue: &str) -> Error {
    let name = if servers.info.is_local { Keyspace::new(queue).queue().short() } else { queue.to_owned() };
    Error::new(ErrorKind::InvalidInput, format!("BullMQ queue `{name}` was not found on {}.", servers.info.title))
}

/// Locates a queue that no longer exists. Fails unless `key` has outlived it under the library's own prefix.
pub async fn of_leftover_key(servers: &Servers, queue: &str, key: &str) -> Result<(Connection, Keyspace), Error> {
    let keyspace = Keyspace::new(&exact_bases(queue).swap_remove(0));
    if !keyspace.has_library_prefix() {
        return Err(not_found(servers, queue));
    }
    let conn = servers.for_queue(&keyspace).await?;
    let exists = conn.try_query_one(cmd("EXISTS").arg(keyspace.dedup_key(key))).await?;
    if number(&exists) == Some(1) { Ok((conn, keyspace)) } else { Err(not_found(servers, queue)) }
}

/// Resolves `PREFIX:QUEUE` or a bare queue name to its server and keyspace. A bare name is tried under the default
/// prefix first, because other prefixes require a scan.
pub async fn find(servers: &Servers, queue: &str) -> Result<Option<(Connection, Keyspace)>, Error> {
    if let Some(found) = find_exact(servers, queue).await? {
        return Ok(Some(found));
    }
    let exact = exact_bases(queue).swap_remove(0);
    let conn = servers.for_queue(&Keyspace::new(&exact)).await?;
    let (mut found, mut others) = (Vec::new(), Vec::new());
    if queue.contains(':') {
        others.push((conn.clone(), exact));
    } else {
        let mut scan = NameScan::new(servers, queue);
        while let Some(queues) = scan.step().await? {
            found.extend(queues);
        }
        others = scan.candidates;
    }
    for (conn, base) in others.iter().filter(|_| found.is_empty()) {
        check_access(conn, base).await?;
    }
    let closest = resolve_queue(queue, found.iter().map(|(_, keyspace)| keyspace.queue()));
    found.retain(|(_, keyspace)| closest.contains(&keyspace.queue()));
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

/// Reads queues of one server.
pub async fn read(conn: &Connection, queues: &[Keyspace]) -> Result<Vec<Queue>, Error> {
    if queues.is_empty() {
        return Ok(Vec::new());
    }
    let mut readings = counts::read(conn, queues, &Workers::read_up_to(conn, CLIENTS_ONCE_MAX).await?).await?;
    timing::read(conn, readings.iter_mut().collect()).await?;
    Ok(readings.into_iter().map(|reading| reading.queue).collect())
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

    fn omissions(&self) -> Vec<Omission> {
        self.0.omissions()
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
        1 => return Ok(format!("No keys are held. {address} has 1 queue.")),
        _ => return Ok(format!("No keys are held. {address} has {queues} queues.")),
    }
    if let Some((conn, base)) = &discovery.likely_queue {
        check_access(conn, base).await?;
    }
    let hint = other_data::describe(servers).await?.map(|text| format!(" {text}")).unwrap_or_default();
    Ok(format!("No BullMQ queues were found in database {} on {address}.{hint}", address.database()))
}
