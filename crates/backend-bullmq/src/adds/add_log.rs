//! Reads the add log of an Onceover broker's Redis port, which has the exact request and decision of every add.

use crate::BullMq;
use crate::layout::flavor;
use crate::queues::queue_list;
use crate::transport::connection::Connection;
use crate::transport::keyspace::{Flavor, Keyspace};
use crate::transport::servers::Servers;
use crate::transport::value::{list, number, text};

use onceover_backend::record::{Flush, LogGap};
use onceover_backend::scripted;
use onceover_backend::{
    Add, AddsMode, Content, Decision, Error, ErrorKind, JobState, KeyKind, LogSelection, Omission, Page, Pages,
    async_trait,
};
use redis::{Pipeline, Value, cmd};
use std::collections::BTreeSet;

/// The server also ends a page after 1 MiB.
const PAGE_ADDS_MAX: usize = 1_000;
/// How many pages of new adds one call reads to catch up.
const LIVE_PAGES_MAX: usize = 10;

/// Past adds, newest first, or new adds, oldest first.
pub struct LoggedAdds {
    backend: BullMq,
    queue: Option<String>,
    keyspace: Option<Keyspace>,
    mode: AddsMode,
    /// The number that the next page starts from.
    cursor: Option<i64>,
    /// Whether the server has dropped new adds before they were read.
    has_gap: bool,
    losses: Vec<Omission>,
}

struct Response {
    /// The numbers of the last record that the server has dropped, and of its newest one.
    dropped: i64,
    newest: i64,
    adds: Vec<Add>,
}

impl LoggedAdds {
    pub fn new(backend: BullMq, queue: Option<&str>, mode: AddsMode) -> LoggedAdds {
        LoggedAdds {
            backend,
            queue: queue.map(str::to_owned),
            keyspace: None,
            mode,
            cursor: None,
            has_gap: false,
            losses: Vec::new(),
        }
    }

    /// Returns the adds after the cursor, and the next cursor. The first call only finds the end of the log.
    async fn read_new(&mut self, conn: &Connection) -> Result<(Vec<Add>, i64), Error> {
        let Some(mut cursor) = self.cursor else {
            return Ok((Vec::new(), fetch(conn, None, "AFTER", 0, 0).await?.newest));
        };
        let direction = if conn.address.is_local { "FOLLOW" } else { "AFTER" };
        let mut found = Vec::new();
        for _ in 0..LIVE_PAGES_MAX {
            let Response { dropped, newest, adds } =
                fetch(conn, self.keyspace.as_ref(), direction, cursor, PAGE_ADDS_MAX).await?;
            self.has_gap |= dropped > cursor;
            cursor = adds.last().and_then(position).unwrap_or(newest);
            found.extend(adds);
            if cursor == newest {
                break;
            }
        }
        Ok((found, cursor))
    }

    /// Sets [`Add::held_key`] for the duplicates whose key or job ID is still held by the same job.
    async fn attach_keys(&self, conn: &Connection, adds: &mut [Add]) -> Result<(), Error> {
        for key in scripted::attach_keys(&self.backend, adds.iter_mut().collect()).await? {
            let keyspace = Keyspace::from(&key.queue);
            // Bull leaves no trace of a duplicate, so its key list depends on the adds that were seen.
            if key.kind == KeyKind::JobId && flavor::of(conn, &keyspace).await? == Flavor::Bull {
                self.backend.bull.lock().record_blocking_id(&keyspace, &key.key);
            }
        }
        Ok(())
    }
}

#[async_trait]
impl Pages<Add> for LoggedAdds {
    async fn next(&mut self) -> Result<Option<Page<Add>>, Error> {
        if let (Some(queue), None) = (&self.queue, &self.keyspace) {
            self.keyspace = Some(queue_list::resolve(&self.backend.servers, queue).await?.1);
        }
        let conn = self.backend.servers.any().await?;
        if self.mode == AddsMode::Past && self.cursor.is_none() {
            self.losses = fetch_losses(&conn).await?;
        }
        let (mut rows, cursor) = if self.mode == AddsMode::Past {
            let before = self.cursor.unwrap_or(i64::MAX);
            let adds = fetch(&conn, self.keyspace.as_ref(), "BEFORE", before, PAGE_ADDS_MAX).await?.adds;
            let Some(oldest) = adds.last().and_then(position) else { return Ok(None) };
            (adds, oldest)
        } else {
            self.read_new(&conn).await?
        };
        self.attach_keys(&conn, &mut rows).await?;
        self.cursor = Some(cursor);
        Ok(Some(Page { rows, scanned: 0, total: None }))
    }

    fn omissions(&self) -> Vec<Omission> {
        let error = Error::new(ErrorKind::Other, "The server dropped them from its add log before they were read.");
        self.has_gap
            .then(|| Omission::Unreadable { part: "some adds".to_owned(), error })
            .into_iter()
            .chain(self.losses.clone())
            .collect()
    }
}

/// Reads one add again, unless the server has dropped it.
pub async fn load(servers: &Servers, add: &Add) -> Result<Option<Add>, Error> {
    let Some(number) = position(add) else { return Ok(None) };
    let mut adds = fetch(&servers.any().await?, None, "AFTER", number - 1, 1).await?.adds;
    Ok(adds
        .pop()
        .filter(|found| found.id == add.id && Keyspace::from(&found.queue).base() == Keyspace::from(&add.queue).base()))
}

/// Reads a page of the selected adds, oldest first.
pub async fn select(servers: &Servers, selection: LogSelection<'_>) -> Result<Vec<Add>, Error> {
    let conn = servers.any().await?;
    match selection {
        LogSelection::Range(first, last) => {
            let mut adds =
                fetch(&conn, None, "AFTER", first.cast_signed() - 1, (last - first + 1) as usize).await?.adds;
            adds.retain(|add| add.seq() <= Some(last));
            Ok(adds)
        }
        LogSelection::CreatorOf(job) => {
            let mut command = Pipeline::new();
            command.cmd("ONCEOVER").arg(&["ADDS", "AFTER", "0", "1", Keyspace::from(&job.queue).base(), &job.id]);
            match read_page(&conn, command.arg(job.added_at.unwrap_or(0))).await {
                // An older broker cannot confirm which add created a job.
                Err(error) if error.message.contains("wrong number of arguments") => Ok(Vec::new()),
                response => Ok(response?.adds),
            }
        }
    }
}

/// Returns the log's gaps and flushes. An older broker does not report them.
async fn fetch_losses(conn: &Connection) -> Result<Vec<Omission>, Error> {
    let response = conn.query_one(cmd("ONCEOVER").arg("ADDS").arg("BEFORE").arg(0).arg(0)).await?;
    let json = |index: usize| list(&response).get(index).and_then(text).unwrap_or_default();
    let gaps: Vec<LogGap> = serde_json::from_str(&json(3)).unwrap_or_default();
    let flushes: Vec<Flush> = serde_json::from_str(&json(4)).unwrap_or_default();
    Ok(Omission::log_gaps(&gaps).into_iter().chain(Omission::flushes(&flushes)).collect())
}

async fn fetch(
    conn: &Connection,
    queue: Option<&Keyspace>,
    direction: &str,
    start: i64,
    count: usize,
) -> Result<Response, Error> {
    let mut command = Pipeline::new();
    command.cmd("ONCEOVER").arg("ADDS").arg(direction).arg(start).arg(count).arg(queue.map(Keyspace::base));
    read_page(conn, &command).await
}

async fn read_page(conn: &Connection, command: &Pipeline) -> Result<Response, Error> {
    let invalid = || Error::new(ErrorKind::Other, "The server's add log has an unknown format.");
    let responses = conn.query(command).await?;
    let Some([dropped, newest, records]) = responses.first().map(list) else { return Err(invalid()) };
    let records: Vec<Record> = list(records).iter().map(|record| Record(list(record))).collect();
    // Only a detected queue knows whether a colon is part of its name.
    let bases: BTreeSet<String> = records.iter().filter_map(|record| record.text("queue")).collect();
    flavor::queues(conn, &bases.iter().map(String::as_str).collect::<Vec<_>>()).await?;
    let adds = records.iter().map(|record| record.parse(conn)).collect::<Option<_>>().ok_or_else(invalid)?;
    let (dropped, newest) = number(dropped).zip(number(newest)).ok_or_else(invalid)?;
    Ok(Response { dropped, newest, adds })
}

/// Alternating names and values.
struct Record<'a>(&'a [Value]);

impl Record<'_> {
    fn field(&self, name: &str) -> Option<&Value> {
        let has_name = |pair: &&[Value; 2]| matches!(&pair[0], Value::BulkString(found) if found == name.as_bytes());
        self.0.as_chunks::<2>().0.iter().find(has_name).map(|pair| &pair[1])
    }

    /// A number stands for a value of that many bytes, which was too large to record.
    fn content(&self, name: &str) -> Option<Content> {
        match self.field(name)? {
            Value::BulkString(bytes) => Some(Content::from(&*String::from_utf8_lossy(bytes))),
            size => Some(Content::not_loaded(number(size).and_then(|size| size.try_into().ok()))),
        }
    }

    fn text(&self, name: &str) -> Option<String> {
        self.content(name)?.text().map(str::to_owned)
    }

    fn parse(&self, conn: &Connection) -> Option<Add> {
        let (id, at) = (text(self.field("number")?)?, number(self.field("at")?)?);
        let (queue, decision) =
            (flavor::keyspace(conn, &self.text("queue")?), Decision::parse(&self.text("decision")?));
        let (job, data, address) = (self.text("job"), self.content("data"), self.text("client")?);
        let differs = |existing: &Content| !data.as_ref().is_some_and(|data| existing.is_same_json(data));
        let add = Add {
            unused_id: self.text("customId").filter(|id| job.as_ref() != Some(id)),
            job,
            key: self.text("key"),
            replaced_job: self.text("replacedJob"),
            existing_data: self.content("existingData").filter(differs),
            data,
            options: self.content("options"),
            existing_state: self.text("existingState").map(|state| JobState::parse(&state).unwrap_or(JobState::Gone)),
            client: Some(scripted::client_label(address, self.text("clientName").as_deref())),
            fault: self.text("fault"),
            trace: self.text("trace").and_then(|json| serde_json::from_str(&json).ok()).unwrap_or_default(),
            ..Add::new(queue.queue(), at, id, decision)
        };
        Some(scripted::complete(
            add,
            self.content("name"),
            self.field("hasChildren").is_some(),
            self.text("error").as_deref(),
        ))
    }
}

fn position(add: &Add) -> Option<i64> {
    add.id.parse().ok()
}
