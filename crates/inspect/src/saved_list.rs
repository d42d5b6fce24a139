//! Shows saved copies on the Removed tab and in the job drawer. On the local broker, they come before the add log's records.

use crate::jobs::removed::{Overlap, existing_query};
use crate::local_queries::unexpected_reply;
use crate::query::core_access::read_core;
use crate::saved_jobs::{PREFIX, SavedSource};
use onceover_actions::saved::{self, storage, text};
use onceover_actions::ui::details::job::{OpenedJob, describe};
use onceover_actions::ui::details::job_values::JobValues;
use onceover_actions::ui::details::lifecycle::FirstWait;
use onceover_activity::saved::{SavedJob, Selection};
use onceover_backend::{BoxFuture, Job, JobState, QueueName, QueueSystem};
use onceover_broker::add_log::AddEntry;
use onceover_views::api::request::{BrokerQuery, JobsQuery, QueueQuery, RemovedJobs, Request};
use onceover_views::api::result::bad_request;
use onceover_views::api::view::{Action, ActionStatus, ApiError, JobDetail, JobRow, Removal, Reply, SavedCopy};
use onceover_views::query::limits::PAGE_ROWS_MAX;
use onceover_views::rows::job::{JobFacts, parse_filter};
use onceover_views::rows::remote::job_facts;
use onceover_views::rows::values::{Queue, qualified_id, split_qualified_id};
use onceover_views::text::plan::joined;
use onceover_views::text::words::backend_state_view;
use parking_lot::Mutex;
use std::collections::HashSet;
use std::sync::Arc;

/// The bytes of copies that one request searches.
const SEARCH_BYTES_MAX: u64 = 64 * 1024 * 1024;

/// The last overlap, with a hash of what it was computed from.
pub(crate) type LoggedCopies = Arc<Mutex<(u64, Arc<Overlap>)>>;

#[derive(Default)]
struct Found {
    rows: Vec<JobRow>,
    /// The number of the last copy that was read, if more remain.
    next: Option<i64>,
    /// The listed copies in the selected queue.
    in_queue: u64,
    /// `None` if the matches have not all been counted.
    total: Option<u64>,
    last_change: Option<String>,
    can_bring_back: Option<bool>,
    missing_copies: Option<String>,
    /// See [`saved::text::unsaved_note`].
    unsaved: Option<String>,
    overlap: Arc<Overlap>,
}

impl<'a> SavedSource<'a> {
    /// Answers a query that asks for removed jobs or their number.
    pub fn jobs(self, query: JobsQuery) -> BoxFuture<'a, Result<Reply, ApiError>> {
        Box::pin(async move {
            let is_shown = query.removed == Some(RemovedJobs::Only);
            let (found, mut note) = match self.search(&query).await {
                Ok(found) => (found, None),
                Err(error) if is_shown && self.connection.is_some() => return Err(error),
                // The other jobs can still be listed.
                Err(error) => (Found::default(), Some(error.message)),
            };
            let has_log = self.connection.is_none() && query.change.is_none();
            let mut rest = if has_log { query } else { existing_query(&query) };
            rest.after.take_if(|after| after.starts_with(PREFIX));
            rest.limit = if found.next.is_some() { 0 } else { rest.limit.saturating_sub(found.rows.len() as u32) };
            let reply = match self.connection {
                Some(connection) => connection.handle(Request::QueueQuery(QueueQuery::Jobs(rest)), None).await?,
                None if has_log => Box::pin(self.inspector.with_removed(rest, found.overlap)).await?,
                None => self.inspector.query_queues(QueueQuery::Jobs(rest)).await?,
            };
            let Reply::Jobs(mut page) = reply else { return Err(unexpected_reply()) };
            page.removed = Some(page.removed.unwrap_or(0) + found.in_queue);
            for row in &mut page.rows {
                if has_log && note.is_none() {
                    note = self.link_copy(row).err().map(|error| error.message);
                }
            }
            if !is_shown {
                return Ok(Reply::Jobs(page));
            }
            if !has_log {
                page.hidden += std::mem::take(&mut page.total);
                page.rows.clear();
                page.next = None;
                page.counted = true;
            }
            page.note = joined(page.note.take().into_iter().chain(note).chain(found.unsaved));
            page.counted &= found.total.is_some();
            page.total += found.total.unwrap_or(found.rows.len() as u64);
            page.next = found.next.map(|number| format!("{PREFIX}{number}")).or(page.next);
            page.rows.splice(..0, found.rows);
            page.saved_change = found.last_change;
            page.can_bring_back = found.can_bring_back;
            page.missing_copies = found.missing_copies;
            Ok(Reply::Jobs(page))
        })
    }

    async fn search(self, query: &JobsQuery) -> Result<Found, ApiError> {
        let mut selection = self.listed(query.queue.as_deref(), query.change.clone())?;
        let is_shown = query.removed == Some(RemovedJobs::Only);
        if is_shown {
            selection = self.open(selection).await?.selection;
        }
        let missing_copies = match selection.change {
            Some(_) => saved::explain_missing(self.archive, &selection)?,
            None => None,
        };
        if selection.queues.is_empty() || missing_copies.is_some() {
            return Ok(Found { total: Some(0), missing_copies, ..Found::default() });
        }
        let copies = self.archive.count(&selection).map_err(storage)?;
        let overlap = self.overlap(&selection, copies).await?;
        let in_queue = copies.saturating_sub(overlap.copies.len() as u64);
        let mut found = Found { in_queue, overlap, ..Found::default() };
        if is_shown {
            if let Some(newest) = self.archive.page(&selection, i64::MAX).map_err(storage)?.first() {
                let undoable = self.archive.last_undoable_change(&selection).map_err(storage)?;
                found.can_bring_back = Some(undoable.is_some());
                found.last_change = undoable.or_else(|| Some(newest.change.clone()));
            }
            if let Some(change) = &selection.change {
                found.unsaved = saved::text::unsaved_note(self.archive, change)?;
            }
            self.read_rows(query, &selection, &mut found).await?;
        }
        Ok(found)
    }

    async fn read_rows(self, query: &JobsQuery, selection: &Selection, found: &mut Found) -> Result<(), ApiError> {
        let filter = parse_filter(query)?;
        let now = self.rows()?.snapshot().now;
        found.total = (filter.is_empty() && query.state.is_none()).then_some(found.in_queue);
        let mut before = match query.after.as_deref().map(|after| after.strip_prefix(PREFIX)) {
            None => i64::MAX,
            Some(Some(number)) => number.parse().map_err(|_| bad_request("after: invalid cursor for this list"))?,
            // The list has reached the add log.
            Some(None) => return Ok(()),
        };
        let mut bytes = 0;
        loop {
            let page = self.archive.page(selection, before).map_err(storage)?;
            if page.is_empty() || found.in_queue == 0 {
                found.total = found.total.or(query.after.is_none().then_some(found.rows.len() as u64));
                return Ok(());
            }
            for saved in page {
                if found.rows.len() >= PAGE_ROWS_MAX.min(query.limit as usize) || bytes > SEARCH_BYTES_MAX {
                    found.next = Some(before);
                    return Ok(());
                }
                before = saved.number;
                bytes += saved.copy.bytes();
                let queue = saved.copy.job.queue.id();
                let facts = job_facts(&saved.copy.job, Queue::local(&queue, |_| false), now);
                let has_state = query.state.is_none_or(|state| state == backend_state_view(facts.state));
                if has_state && !found.overlap.copies.contains(&saved.number) && filter.accepts(&facts) {
                    found.rows.push(JobRow { found: facts.excerpt(&filter), ..self.row(&saved, &facts) });
                }
            }
            tokio::task::yield_now().await;
        }
    }

    async fn overlap(self, selection: &Selection, copies: u64) -> Result<Arc<Overlap>, ApiError> {
        if self.connection.is_some() || selection.change.is_some() {
            return Ok(Arc::default());
        }
        let queues: Vec<String> = selection.queues.iter().map(|queue| queue.name.name.clone()).collect();
        let (known, overlap) = self.inspector.saved.logged.lock().clone();
        let changed = read_core(self.inspector.broker()?, move |core| {
            let may_have_copy = |entry: &&AddEntry| {
                entry.record.as_ref().is_some_and(|record| record.state != JobState::Completed)
                    && queues.iter().any(|queue| entry.queue() == Some(queue.as_str()))
            };
            let entries: Vec<&AddEntry> = core.add_log.removed_before(u64::MAX).filter(may_have_copy).collect();
            let version =
                onceover_backend::hash_of(&(&queues, copies, entries.len(), entries.first().map(|entry| entry.seq)));
            (version != known).then(|| (version, entries.into_iter().cloned().collect::<Vec<AddEntry>>()))
        });
        let Some((version, entries)) = changed.await? else { return Ok(overlap) };
        let mut replayable = Vec::new();
        let mut records = HashSet::new();
        for entry in &entries {
            let Some(job) = entry.recorded_job().map(|recorded| recorded.to_job()) else { continue };
            let is_edited = entry.record.as_ref().is_some_and(|record| record.edited_data.is_some());
            if job.data.is_loaded() && !is_edited {
                replayable.push(job);
            } else if saved::has_copy_of_logged(self.archive, selection, &job)? {
                records.insert(entry.seq);
            }
        }
        let copies = self.archive.numbers_of(selection, &replayable).map_err(storage)?;
        let overlap = Arc::new(Overlap { copies, records });
        *self.inspector.saved.logged.lock() = (version, Arc::clone(&overlap));
        Ok(overlap)
    }

    /// Returns the add log's record of a removed job, and says whether it was brought back or replayed.
    pub async fn record(self, query: BrokerQuery) -> Result<Reply, ApiError> {
        let Reply::Job(mut detail) = self.inspector.query_broker(query).await? else { return Err(unexpected_reply()) };
        let note = self.link_copy(&mut detail.row).unwrap_or_else(|error| Some(error.message));
        let replay = detail.row.removed.as_ref().and_then(|removal| removal.replayed_by);
        detail.note = note.or(replay.map(text::replayed_by)).or(detail.note.take());
        Ok(Reply::Job(detail))
    }

    /// Adds the facts of its copy to a row from the add log. Returns a note if the job was brought back.
    fn link_copy(self, row: &mut JobRow) -> Result<Option<String>, ApiError> {
        let Some(removal) = &mut row.removed else { return Ok(None) };
        if row.state == backend_state_view(JobState::Completed) {
            return Ok(None);
        }
        let queue = QueueName { prefix: None, name: row.queue.clone() };
        let id = match split_qualified_id(&row.id) {
            Some((_, id)) if saved::system_of(&queue) != QueueSystem::Bunqueue => id,
            _ => &row.id,
        };
        let selection = self.listed(Some(&row.queue), None)?;
        let job =
            Job { id: id.to_owned(), queue, added_at: row.created_at, removed_at: Some(removal.at), ..Job::default() };
        let Some(copy) = saved::copies_of_logged(self.archive, &selection, &job)?.pop() else { return Ok(None) };
        removal.change = Some(copy.change.clone());
        removal.is_brought_back = copy.replayed_as.is_some().then_some(true);
        removal.may_be_back = copy.may_be_back().then_some(true);
        Ok(text::replayed(&copy))
    }

    pub fn job_id(self, job: &Job) -> String {
        let is_plain = self.connection.is_none() && saved::system_of(&job.queue) == QueueSystem::Bunqueue;
        if is_plain { job.id.clone() } else { qualified_id(&job.queue.id(), &job.id) }
    }

    fn row(self, saved: &SavedJob, facts: &JobFacts<'_>) -> JobRow {
        let job = &saved.copy.job;
        let copy = SavedCopy {
            id: format!("{PREFIX}{}", saved.number),
            is_confirmed: saved.is_confirmed,
            is_same_server: saved.is_verified,
        };
        let removal = Removal {
            at: job.removed_at.unwrap_or(0),
            seq: 0,
            is_lost: None,
            is_brought_back: saved.replayed_as.is_some().then_some(true),
            may_be_back: saved.may_be_back().then_some(true),
            replayed_by: None,
            change: Some(saved.change.clone()),
            copy: Some(copy),
        };
        JobRow {
            id: self.job_id(job),
            removed: Some(removal),
            ..facts.row(facts.key.map(crate::jobs::removed::former_key))
        }
    }

    pub fn detail(self, saved: &SavedJob, note: Option<String>) -> Result<JobDetail, ApiError> {
        let snapshot = self.rows()?.snapshot();
        let detail = saved::detail(saved);
        let queue = saved.copy.job.queue.id();
        let opened = OpenedJob {
            row: self.row(saved, &job_facts(&saved.copy.job, Queue::local(&queue, |_| false), snapshot.now)),
            values: JobValues::from_json(&detail),
            first_wait: FirstWait::from_options(&detail),
            add_seq: None,
            queue: None,
            heartbeat_at: None,
            generation: 0,
            data_mark: String::new(),
            own_actions: vec![ActionStatus::new(Action::Replay, saved.copy.tie.map(text::tie_refusal))],
            detail,
        };
        Ok(JobDetail { note, ..describe(opened, &snapshot) })
    }
}
