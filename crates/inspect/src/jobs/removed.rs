//! Lists and describes the removed jobs of every library, from their records in the add log.

use crate::jobs::detail::job_not_found;
use crate::query::core_access::{read_core, run_search};
use onceover_actions::ui::Snapshot;
use onceover_actions::ui::details::job::{OpenedJob, describe};
use onceover_actions::ui::details::job_values::JobValues;
use onceover_actions::ui::details::lifecycle::FirstWait;
use onceover_backend::Content;
use onceover_backend::record::RunOutcome;
use onceover_broker::add_log::{AddEntry, LoggedAdd};
use onceover_broker::{BrokerHandle, CoreView};
use onceover_engine::model::ids::JobId;
use onceover_views::api::request::{JobsQuery, RemovedJobs};
use onceover_views::api::result::bad_request;
use onceover_views::api::view::{Action, ActionStatus, ApiError, JobDetail, JobKey, JobRow, JobsPage, Removal};
use onceover_views::query::filter::Filter;
use onceover_views::query::limits::{LOG_STEP_MAX, PAGE_ROWS_MAX, SEARCH_BYTES_MAX};
use onceover_views::rows::job::{Field, JobFacts, parse_filter};
use onceover_views::rows::values::{Data, Id, Queue, split_qualified_id};
use onceover_views::text::options::options;
use onceover_views::text::words::backend_state_view;
use std::cell::Cell;
use std::collections::HashSet;
use std::sync::Arc;

/// Starts the cursor of a list, or the ID of a job, that goes by an add's sequence number.
pub const PREFIX: &str = "removed:";
const TRUNCATED: &str =
    "The payload was too large for the add log. If the job has a saved copy, the Removed tab lists it.";

/// The removed jobs that have both a copy and a record in the add log. Only one of the two is listed.
#[derive(Default)]
pub struct Overlap {
    /// The numbers of the copies to leave out. Their records have the whole payload, and also the runs.
    pub copies: HashSet<i64>,
    /// The sequence numbers of the records to leave out, because a replay of their adds would lack the payload or lose an edit.
    pub records: HashSet<u64>,
}

/// Returns the query for the jobs that exist. If none of them is listed any more, it only counts them.
pub fn existing_query(query: &JobsQuery) -> JobsQuery {
    let existing = JobsQuery { removed: None, ..query.clone() };
    if query.removed == Some(RemovedJobs::Only) {
        JobsQuery { queue: existing.queue, ..JobsQuery::default() }
    } else if is_past_existing(query) {
        JobsQuery { after: None, limit: 0, ..existing }
    } else {
        existing
    }
}

fn is_past_existing(query: &JobsQuery) -> bool {
    query.removed == Some(RemovedJobs::Only) || query.after.as_ref().is_some_and(|after| after.starts_with(PREFIX))
}

/// Adds the removed jobs to the page that [`existing_query`] has returned.
pub async fn complete(
    broker: &BrokerHandle,
    query: JobsQuery,
    overlap: Arc<Overlap>,
    mut page: JobsPage,
) -> Result<JobsPage, ApiError> {
    let cursor = query.after.as_deref().and_then(|after| after.strip_prefix(PREFIX)).map(str::parse).transpose();
    let cursor = cursor.map_err(|_| bad_request("after: invalid cursor for this list"))?.unwrap_or(u64::MAX);
    if is_past_existing(&query) {
        page.next = None;
    }
    if query.removed == Some(RemovedJobs::Only) {
        page.hidden += std::mem::take(&mut page.total);
    }
    let room =
        if page.next.is_some() { 0 } else { (query.limit as usize).min(PAGE_ROWS_MAX).saturating_sub(page.rows.len()) };
    let search = Search {
        filter: parse_filter(&query)?,
        query,
        overlap,
        cursor,
        room,
        scanned_to: Some(u64::MAX),
        in_queue: 0,
        matched: 0,
        rows: Vec::new(),
        has_more: false,
    };
    let search = run_search(broker, search, Search::step, |search| search.scanned_to.is_none()).await?;
    page.removed = Some(search.in_queue);
    page.total += search.matched;
    if search.scanned_to.is_some() && search.query.removed != Some(RemovedJobs::Hide) {
        page.counted = false;
        page.note = Some("Older removed jobs were not searched.".to_owned());
    }
    if search.has_more && page.next.is_none() {
        let last = search.rows.last().and_then(|row| row.removed.as_ref());
        page.next = Some(format!("{PREFIX}{}", last.map_or(cursor, |removal| removal.seq)));
    }
    page.rows.extend(search.rows);
    Ok(page)
}

/// Counts all matches, and collects those of one page.
struct Search {
    query: JobsQuery,
    overlap: Arc<Overlap>,
    filter: Filter<Field>,
    /// The page starts below this sequence number.
    cursor: u64,
    room: usize,
    /// `None` once all removed jobs have been read.
    scanned_to: Option<u64>,
    in_queue: u64,
    matched: u64,
    rows: Vec<JobRow>,
    has_more: bool,
}

impl Search {
    fn step(mut self, core: &CoreView<'_>) -> Search {
        let Some(before) = self.scanned_to.take() else { return self };
        let is_hidden = self.query.removed == Some(RemovedJobs::Hide);
        if is_hidden && self.query.queue.is_none() {
            self.in_queue = core.add_log.removed_count().saturating_sub(self.overlap.records.len()) as u64;
            return self;
        }
        let budget = Cell::new(SEARCH_BYTES_MAX);
        for (index, entry) in core.add_log.removed_before(before).enumerate() {
            if index == LOG_STEP_MAX || budget.get() == 0 {
                self.scanned_to = Some(entry.seq + 1);
                break;
            }
            if self.query.queue.as_deref().is_some_and(|queue| entry.queue() != Some(queue)) {
                continue;
            }
            let has_copy = self.overlap.records.contains(&entry.seq);
            self.in_queue += u64::from(!has_copy);
            // A search of the other tabs appends no copies, so it still needs the record.
            let is_copy_listed = has_copy && self.query.removed == Some(RemovedJobs::Only);
            if !is_hidden && !is_copy_listed {
                self.check(core, entry, &budget);
            }
        }
        self
    }

    fn check(&mut self, core: &CoreView<'_>, entry: &AddEntry, budget: &Cell<usize>) {
        let edited = edited_json(entry);
        let Some(mut facts) = facts(core, entry, edited.as_ref(), Some(budget)) else { return };
        if self.filter.uses(Field::Priority) {
            facts.priority = entry.priority();
        }
        if self.query.state.is_some_and(|state| state != backend_state_view(facts.state))
            || !self.filter.accepts(&facts)
        {
            return;
        }
        self.matched += 1;
        if entry.seq >= self.cursor {
            return;
        }
        if self.rows.len() < self.room {
            self.rows.push(JobRow { found: facts.excerpt(&self.filter), ..row(core, entry, &facts) });
        } else {
            self.has_more = true;
        }
    }
}

/// Returns the payload if it is not the add's own.
fn edited_json(entry: &AddEntry) -> Option<Content> {
    entry.record.as_ref()?.edited_data.as_ref()?;
    Some(entry.recorded_job()?.data)
}

fn facts<'a>(
    core: &CoreView<'_>,
    entry: &'a AddEntry,
    edited: Option<&'a Content>,
    budget: Option<&'a Cell<usize>>,
) -> Option<JobFacts<'a>> {
    let record = entry.record.as_ref()?;
    let add = crate::adds::row::facts(entry, core.now, budget, |name| core.engine.lists_queue(name));
    let queue: Queue<'a> = add.queue?;
    Some(JobFacts {
        id: entry.deferred_job().map(|id| Id::Remote { queue, id }).or(add.job)?,
        queue,
        name: add.name.unwrap_or_default(),
        state: record.state,
        key: add.key,
        error: record.last_error(),
        is_error_partial: false,
        reason: None,
        started_attempts: Some(record.run_count()),
        priority: entry.decided().map(|add| add.add.spec.priority.into()),
        added_at: Some(add.at),
        runs_at: None,
        started_at: record.runs.last().map(|run| run.started_at),
        finished_at: record.finished_at,
        data: edited.map(Data::Json).or(add.data),
        now: core.now.0,
    })
}

/// Describes the key of a job that no longer exists.
pub fn former_key(key: &str) -> JobKey {
    JobKey {
        key: key.to_owned(),
        held: false,
        is_unknown: false,
        holder_id: None,
        ttl_ms: None,
        expires_at: None,
        ttl_is_minimum: false,
        strategy: None,
        absorbed: 0,
    }
}

fn row(core: &CoreView<'_>, entry: &AddEntry, facts: &JobFacts<'_>) -> JobRow {
    let key = facts.key.map(former_key);
    let runs = entry.record.iter().flat_map(|record| &record.runs);
    JobRow {
        custom_id: !matches!(&entry.add, LoggedAdd::Decided(record) if record.add.custom_id.is_none()),
        stalls: runs.filter(|run| run.outcome == RunOutcome::Stalled).count() as u32,
        removed: entry.removed_at().map(|at| Removal {
            at,
            change: None,
            copy: None,
            is_brought_back: None,
            may_be_back: None,
            replayed_by: core.add_log.replayed_by(entry),
            seq: entry.seq,
            is_lost: entry.is_lost().then_some(true),
        }),
        ..facts.row(key)
    }
}

/// Returns the details of the newest removed job with this ID, or of `removed:SEQ`.
pub async fn detail(broker: &BrokerHandle, id: String) -> Result<JobDetail, ApiError> {
    let missing = job_not_found(&id);
    let (job, row, spec, own_actions, trace, snapshot) = read_core(broker, move |core| {
        let entry = find(core, &id)?;
        let row = row(core, entry, &facts(core, entry, None, None)?);
        let spec = entry.decided().map(|record| record.add.spec.clone());
        let trace = entry.trace();
        let mut can = Vec::from_iter(onceover_actions::ui::flow_replay::status(&trace));
        if !can.is_empty() {
            can.push(ActionStatus::new(
                Action::Replay,
                Some("The job belongs to a flow. Replay the whole flow instead.".to_owned()),
            ));
        } else if entry.is_truncated() {
            can.push(ActionStatus::new(Action::Replay, Some(TRUNCATED.to_owned())));
        }
        Some((entry.recorded_job()?, row, spec, can, trace, Snapshot { revision: core.revision, now: core.now.0 }))
    })
    .await?
    .ok_or(missing)?;
    let detail = job.to_detail();
    let mut opened = OpenedJob {
        row,
        values: JobValues::from_record(&job, &detail),
        first_wait: FirstWait::from_options(&detail),
        add_seq: Some(job.seq),
        queue: None,
        heartbeat_at: None,
        generation: 0,
        data_mark: String::new(),
        own_actions,
        detail,
    };
    if let Some(spec) = spec {
        opened.detail.job.priority = Some(spec.priority.into());
        opened.values.options = options(&spec, job.key.as_deref());
        if spec.delay.0 > 0 {
            opened.first_wait = FirstWait::Delay { ms: spec.delay.0 };
        }
    }
    let mut view = describe(opened, &snapshot);
    view.callers = trace.callers().to_vec();
    if !job.data.is_loaded() {
        view.note = Some(TRUNCATED.to_owned());
    }
    if job.is_lost {
        // The job may have run during what looks like its last wait.
        view.life.retain(|span| span.to != job.removed_at);
    }
    Ok(view)
}

fn find<'a>(core: &'a CoreView<'_>, id: &str) -> Option<&'a AddEntry> {
    let log = core.add_log;
    let by_number = id.strip_prefix(PREFIX).and_then(|seq| log.get(seq.parse().ok()?));
    let scripted = || split_qualified_id(id).and_then(|(queue, id)| log.scripted_creator(&queue, id));
    let own = || {
        let id = JobId::parse(id);
        log.removed_before(u64::MAX)
            .find(|entry| entry.decided().is_some_and(|record| record.decision.job.as_ref() == Some(&id)))
    };
    by_number.or_else(scripted).or_else(own).filter(|entry| entry.removed_at().is_some())
}
