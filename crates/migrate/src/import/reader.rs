//! Reads a bunqueue database in batches, in an order that is safe while workers are connected.

use super::database::{BunqueueError, BunqueueFile, Row, Table};
use super::queue_names::QueueNames;
use super::record::{EncodedRow, text_column};
use super::report::{Note, Subject};
use super::{jobs, schedules, settings};
use onceover_engine::api::command::{ImportItem, ImportedState};
use onceover_engine::model::ids::JobId;
use onceover_engine::model::import_log::{ImportKind, ImportLogChange};
use onceover_engine::time::Timestamp;
use tokio::sync::mpsc;

/// Limits of one batch, which is one command. Dependencies count as items.
const BATCH_ITEMS_MAX: usize = 500;
const BATCH_BYTES_MAX: usize = 4 * 1024 * 1024;

/// One job, schedule or other part of the database.
pub struct Entry {
    /// `None` for bookkeeping that the report does not mention.
    pub subject: Option<Subject>,
    pub content: Content,
}

pub enum Content {
    /// An item to import, and the adjustments that were made to it.
    Item(ImportItem, Vec<Note>),
    Skipped(Note),
    /// The import log already has it.
    Logged,
}

impl Entry {
    pub fn is_job(&self) -> bool {
        self.subject.as_ref().is_some_and(|subject| subject.kind == ImportKind::Job)
    }

    fn bookkeeping(item: ImportItem) -> Entry {
        Entry { subject: None, content: Content::Item(item, Vec::new()) }
    }

    fn is_blocked_job(&self) -> bool {
        matches!(&self.content, Content::Item(ImportItem::Job(job), _) if matches!(job.state, ImportedState::Blocked(_)))
    }

    /// Returns its size as (items, bytes).
    fn size(&self) -> (usize, usize) {
        let bytes = |payload: &Option<_>| payload.as_deref().map_or(0, <[u8]>::len);
        match &self.content {
            Content::Item(ImportItem::Job(job), _) => match &job.state {
                ImportedState::Blocked(dependencies) => (1 + dependencies.len(), bytes(&job.add.data)),
                ImportedState::Completed { result, .. } => (1, bytes(&job.add.data) + bytes(result)),
                _ => (1, bytes(&job.add.data)),
            },
            Content::Item(ImportItem::Schedule(schedule), _) => (1, bytes(&schedule.save.data)),
            Content::Item(..) | Content::Skipped(_) | Content::Logged => (1, 0),
        }
    }
}

/// Why reading stopped early.
pub enum Stop {
    Failed(BunqueueError),
    /// The receiver was dropped.
    Abandoned,
}

impl From<BunqueueError> for Stop {
    fn from(error: BunqueueError) -> Stop {
        Stop::Failed(error)
    }
}

/// What is needed to convert a row.
pub struct Source<'a> {
    pub file: &'a BunqueueFile,
    pub names: &'a QueueNames,
    pub now: Timestamp,
}

/// Sends the whole database to `sender`. Blocks the thread.
pub fn read(
    file: &BunqueueFile,
    names: &QueueNames,
    now: Timestamp,
    sender: mpsc::Sender<Vec<Entry>>,
) -> Result<(), Stop> {
    let mut batch = Batch { file, sender, entries: Vec::new(), items: 0, bytes: 0 };
    let result = read_all(&Source { file, names, now }, &mut batch).and_then(|()| batch.send());
    if matches!(result, Err(Stop::Failed(_))) {
        // A database that is being overwritten looks damaged.
        file.check_unchanged()?;
    }
    result
}

fn read_all(source: &Source<'_>, batch: &mut Batch<'_>) -> Result<(), Stop> {
    let file = source.file;
    for entry in source.names.log_entries(source.now) {
        batch.push(Entry::bookkeeping(ImportItem::Log(ImportLogChange::Add(entry))))?;
    }
    // Settings come first, so that a paused queue hands out none of its jobs.
    for entry in settings::read(source)? {
        batch.push(entry)?;
    }
    file.read(Table::CompletedIds, |row| {
        batch.push(Entry::bookkeeping(ImportItem::CompletedId(JobId::parse(text_column(&row, "id")))))
    })?;
    file.read(Table::CompletedJobs, |row| batch.push(job_entry(source, &row)?))?;
    // Waiting parents come before any job that can run, so that they see each child's result or failure.
    file.read(Table::WaitingParents, |row| {
        let entry = job_entry(source, &row)?;
        if entry.is_blocked_job() { batch.push(entry) } else { Ok(()) }
    })?;
    file.read(Table::UnfinishedJobs, |row| {
        let entry = job_entry(source, &row)?;
        if entry.is_blocked_job() { Ok(()) } else { batch.push(entry) }
    })?;
    // If a dead letter and an unfinished job share an ID, the unfinished job gets it.
    file.read(Table::DeadLetters, |row| {
        let content = jobs::dead_letter(source, &EncodedRow::new(&row));
        batch.push(entry(ImportKind::Job, "id", &row, content))
    })?;
    // Schedules come last, so that their waiting jobs already hold the keys that prevent overlapping runs.
    file.read(Table::Schedules, |row| {
        let content = schedules::schedule(source, &EncodedRow::new(&row));
        batch.push(entry(ImportKind::Schedule, "name", &row, content))
    })
}

fn job_entry(source: &Source<'_>, row: &Row) -> Result<Entry, BunqueueError> {
    Ok(entry(ImportKind::Job, "id", row, jobs::job(source, &EncodedRow::new(row))?))
}

fn entry(kind: ImportKind, name_column: &str, row: &Row, content: Content) -> Entry {
    let (name, queue) = (text_column(row, name_column).to_owned(), text_column(row, "queue").to_owned());
    Entry { subject: Some(Subject { kind, name, queue }), content }
}

struct Batch<'a> {
    file: &'a BunqueueFile,
    sender: mpsc::Sender<Vec<Entry>>,
    entries: Vec<Entry>,
    items: usize,
    bytes: usize,
}

impl Batch<'_> {
    fn push(&mut self, entry: Entry) -> Result<(), Stop> {
        let (items, bytes) = entry.size();
        (self.items, self.bytes) = (self.items + items, self.bytes + bytes);
        self.entries.push(entry);
        if self.items >= BATCH_ITEMS_MAX || self.bytes >= BATCH_BYTES_MAX { self.send() } else { Ok(()) }
    }

    fn send(&mut self) -> Result<(), Stop> {
        if self.entries.is_empty() {
            return Ok(());
        }
        self.file.check_unchanged()?;
        (self.items, self.bytes) = (0, 0);
        self.sender.blocking_send(std::mem::take(&mut self.entries)).map_err(|_| Stop::Abandoned)
    }
}
