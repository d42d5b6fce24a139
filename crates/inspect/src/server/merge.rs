//! Merges the pages of bunqueue's queues and of each Redis database into one list.

use super::combine::{add_job_counts, join_notes};
use onceover_backend::QueueSystem;
use onceover_views::api::request::{JobsQuery, JobsSort, KeysQuery, QueueQuery, SchedulesQuery, SchedulesSort};
use onceover_views::api::result::bad_request;
use onceover_views::api::view::{
    ApiError, JobRow, JobState, JobsPage, KeyRow, KeysPage, Reply, ScheduleRow, SchedulesView,
};
use onceover_views::rows::key::{parse_query, rank_row};
use onceover_views::text::words::backend_state_view;
use serde::{Deserialize, Serialize};
use std::cmp::{Ordering, Reverse};
use std::collections::BTreeMap;

/// One value for each source, such as its cursor or its plan, in one opaque text.
#[derive(Default, Serialize, Deserialize)]
#[serde(transparent)]
pub struct PerSource(BTreeMap<String, Option<String>>);

impl PerSource {
    const PREFIX: &str = "merged:";

    /// Any other text is bunqueue's own value.
    pub fn parse(text: &str) -> Result<PerSource, ApiError> {
        match text.strip_prefix(Self::PREFIX) {
            Some(json) => serde_json::from_str(json)
                .map_err(|_| bad_request("after, plan: must be a value that a response returned")),
            None => Ok(PerSource(BTreeMap::from([(String::new(), Some(text.to_owned()))]))),
        }
    }

    pub fn insert(&mut self, system: QueueSystem, value: Option<String>) {
        self.0.insert(system.local_id("".into()).into_owned(), value);
    }

    pub fn into_map(self) -> BTreeMap<QueueSystem, Option<String>> {
        self.0.into_iter().map(|(suffix, value)| (QueueSystem::split_local_id(&suffix).0, value)).collect()
    }

    /// Returns `None` without any source.
    pub fn encode(&self) -> Option<String> {
        serde_json::to_string(self).ok().filter(|_| !self.0.is_empty()).map(|json| format!("{}{json}", Self::PREFIX))
    }
}

/// The query of a list that each source answers in the same order.
pub trait List: Sync {
    type Page: Send;
    type Row: Send;

    /// Returns the cursor and the limit.
    fn position(&self) -> (Option<&str>, u32);
    fn at(&self, after: Option<String>, limit: u32) -> QueueQuery;
    fn page(reply: Reply) -> Option<Self::Page>;
    /// Returns a page's rows, cursor and note.
    fn parts(page: &mut Self::Page) -> (&mut Vec<Self::Row>, &mut Option<String>, &mut Option<String>);
    fn add_totals(page: &mut Self::Page, other: Self::Page);
    fn order(&self) -> Result<impl Fn(&Self::Row, &Self::Row) -> Ordering + Send, ApiError>;
}

/// Returns the source of each of the first `limit` rows. Each source keeps its own order.
pub fn interleave<R>(sources: &[&[R]], limit: usize, order: &impl Fn(&R, &R) -> Ordering) -> Vec<usize> {
    let mut taken = vec![0; sources.len()];
    let next = || {
        let heads = sources.iter().enumerate().filter_map(|(source, rows)| Some((source, rows.get(taken[source])?)));
        let (source, _) = heads.min_by(|a, b| order(a.1, b.1))?;
        taken[source] += 1;
        Some(source)
    };
    std::iter::from_fn(next).take(limit).collect()
}

/// Joins pages whose rows all belong on the merged page. There must be at least one.
pub fn join<L: List>(
    mut pages: Vec<L::Page>,
    next: Option<String>,
    notes: Vec<String>,
    order: &impl Fn(&L::Row, &L::Row) -> Ordering,
) -> L::Page {
    let rows: Vec<Vec<L::Row>> = pages.iter_mut().map(|page| std::mem::take(L::parts(page).0)).collect();
    let sequence = interleave(&rows.iter().map(Vec::as_slice).collect::<Vec<_>>(), usize::MAX, order);
    let mut rows: Vec<_> = rows.into_iter().map(Vec::into_iter).collect();
    let note = join_notes(pages.iter_mut().map(|page| L::parts(page).2.take()).chain(notes.into_iter().map(Some)));
    let mut page = pages.remove(0);
    pages.into_iter().for_each(|other| L::add_totals(&mut page, other));
    let parts = L::parts(&mut page);
    (*parts.0, *parts.1, *parts.2) =
        (sequence.into_iter().filter_map(|source| rows[source].next()).collect(), next, note);
    page
}

fn directed(order: Ordering, reverse: bool) -> Ordering {
    if reverse { order.reverse() } else { order }
}

impl List for KeysQuery {
    type Page = KeysPage;
    type Row = KeyRow;

    fn position(&self) -> (Option<&str>, u32) {
        (self.after.as_deref(), self.limit)
    }

    fn at(&self, after: Option<String>, limit: u32) -> QueueQuery {
        QueueQuery::Keys(KeysQuery { after, limit, ..self.clone() })
    }

    fn page(reply: Reply) -> Option<KeysPage> {
        if let Reply::Keys(page) = reply { Some(page) } else { None }
    }

    fn parts(page: &mut KeysPage) -> (&mut Vec<KeyRow>, &mut Option<String>, &mut Option<String>) {
        (&mut page.rows, &mut page.next, &mut page.note)
    }

    fn add_totals(page: &mut KeysPage, other: KeysPage) {
        page.total += other.total;
        page.hidden += other.hidden;
        page.ended.extend(other.ended);
        page.counts.all += other.counts.all;
        page.counts.attention += other.counts.attention;
        page.counts.stuck += other.counts.stuck;
        page.counts.expiring += other.counts.expiring;
        page.counts.no_ttl += other.counts.no_ttl;
        page.counts.hot += other.counts.hot;
        page.counts.job_ids += other.counts.job_ids;
    }

    fn order(&self) -> Result<impl Fn(&KeyRow, &KeyRow) -> Ordering + Send, ApiError> {
        let parsed = parse_query(&KeysQuery { after: None, ..self.clone() })?;
        Ok(move |a: &KeyRow, b: &KeyRow| directed(rank_row(a, &parsed).cmp(&rank_row(b, &parsed)), self.reverse))
    }
}

impl List for JobsQuery {
    type Page = JobsPage;
    type Row = JobRow;

    fn position(&self) -> (Option<&str>, u32) {
        (self.after.as_deref(), self.limit)
    }

    fn at(&self, after: Option<String>, limit: u32) -> QueueQuery {
        QueueQuery::Jobs(JobsQuery { after, limit, ..self.clone() })
    }

    fn page(reply: Reply) -> Option<JobsPage> {
        if let Reply::Jobs(page) = reply { Some(page) } else { None }
    }

    fn parts(page: &mut JobsPage) -> (&mut Vec<JobRow>, &mut Option<String>, &mut Option<String>) {
        (&mut page.rows, &mut page.next, &mut page.note)
    }

    fn add_totals(page: &mut JobsPage, other: JobsPage) {
        page.total += other.total;
        page.hidden += other.hidden;
        page.counted &= other.counted;
        page.counts_unknown |= other.counts_unknown;
        page.unsorted = page.unsorted.take().or(other.unsorted);
        add_job_counts(&mut page.counts, other.counts);
    }

    fn order(&self) -> Result<impl Fn(&JobRow, &JobRow) -> Ordering + Send, ApiError> {
        Ok(move |a: &JobRow, b: &JobRow| directed(job_rank(a, self.sort).cmp(&job_rank(b, self.sort)), self.reverse))
    }
}

impl List for SchedulesQuery {
    type Page = SchedulesView;
    type Row = ScheduleRow;

    fn position(&self) -> (Option<&str>, u32) {
        (self.after.as_deref(), self.limit)
    }

    fn at(&self, after: Option<String>, limit: u32) -> QueueQuery {
        QueueQuery::Schedules(SchedulesQuery { after, limit, ..self.clone() })
    }

    fn page(reply: Reply) -> Option<SchedulesView> {
        if let Reply::Schedules(page) = reply { Some(page) } else { None }
    }

    fn parts(page: &mut SchedulesView) -> (&mut Vec<ScheduleRow>, &mut Option<String>, &mut Option<String>) {
        (&mut page.rows, &mut page.next, &mut page.note)
    }

    fn add_totals(page: &mut SchedulesView, other: SchedulesView) {
        page.total += other.total;
        page.hidden += other.hidden;
        page.all += other.all;
    }

    fn order(&self) -> Result<impl Fn(&ScheduleRow, &ScheduleRow) -> Ordering + Send, ApiError> {
        Ok(move |a: &ScheduleRow, b: &ScheduleRow| {
            directed(schedule_rank(a, self.sort).cmp(&schedule_rank(b, self.sort)), self.reverse)
        })
    }
}

/// Without a column, jobs are in processing order: by state, then by queue, and finished ones newest first.
fn job_rank(row: &JobRow, sort: Option<JobsSort>) -> (Option<usize>, &str, Reverse<Option<i64>>) {
    let state = onceover_backend::JobState::LISTED.into_iter().position(|state| backend_state_view(state) == row.state);
    match sort {
        None if row.finished_at.is_some() => (state, "", Reverse(row.finished_at)),
        None => (state, &row.queue, Reverse(None)),
        Some(JobsSort::State) => (state, "", Reverse(row.created_at)),
        Some(JobsSort::Queue) => (None, &row.queue, Reverse(row.created_at)),
        Some(JobsSort::Failed) if row.state == JobState::Failed => (None, "", Reverse(row.finished_at)),
        Some(JobsSort::Created | JobsSort::Failed) => (None, "", Reverse(row.created_at)),
    }
}

fn schedule_rank(row: &ScheduleRow, sort: SchedulesSort) -> (i64, &str, &str) {
    match sort {
        SchedulesSort::Name => (0, "", &row.name),
        SchedulesSort::Queue => (0, &row.queue, &row.name),
        SchedulesSort::Next => (row.next_run, "", &row.name),
        SchedulesSort::Executions => (-row.executions.cast_signed(), "", &row.name),
    }
}
