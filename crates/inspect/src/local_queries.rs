//! Sends each query to the part of the local server that has its queue, or to all parts, and merges their responses.

use crate::Inspector;
use crate::admin::queues;
use crate::admin::schedules;
use crate::jobs::removed::{self, Overlap};
use crate::query::core_access::read_core;
use crate::server::merge::{self, List, PerSource};
use crate::server::{Databases, combine};
use onceover_actions::why::search_result;
use onceover_backend::QueueSystem::{self, Bunqueue};
use onceover_broker::CoreView;
use onceover_views::api::request::{HistoryQuery, HotspotsQuery, JobsQuery, KeyHistoryQuery, QueueQuery, Request};
use onceover_views::api::view::{
    ApiError, ApiErrorCode, JobState, KeyKind, KeyRow, LastDecision, QueuesView, Reply, WhySearch,
};
use onceover_views::query::limits::PAGE_ROWS_MAX;
use onceover_views::rows::add::client_name;
use onceover_views::rows::values::split_qualified_id;
use onceover_views::text::words::chip;
use std::sync::Arc;

pub(crate) fn system_of(queue: &str) -> QueueSystem {
    QueueSystem::split_local_id(queue).0
}

pub(crate) fn unexpected_reply() -> ApiError {
    ApiError::new(ApiErrorCode::Internal, "The response has the wrong type.")
}

impl Inspector {
    pub(crate) async fn query_queues(&self, mut query: QueueQuery) -> Result<Reply, ApiError> {
        let Ok(server) = self.local_server() else { return self.query_part(Bunqueue, query).await };
        // People type these names, or keep them in links. Other requests have the ID from a row.
        if let QueueQuery::Jobs(JobsQuery { queue: Some(queue), .. })
        | QueueQuery::History(HistoryQuery { queue: Some(queue), .. })
        | QueueQuery::Hotspots(HotspotsQuery { queue: Some(queue), .. }) = &mut query
        {
            *queue = server.resolve(queue).await?;
        }
        let system = match query {
            QueueQuery::Keys(query) => return Box::pin(self.merged(&query)).await.map(Reply::Keys),
            QueueQuery::Jobs(query @ JobsQuery { queue: None, .. }) => {
                return Box::pin(self.merged(&query)).await.map(Reply::Jobs);
            }
            QueueQuery::Schedules(query) => return Box::pin(self.merged(&query)).await.map(Reply::Schedules),
            QueueQuery::Queues => return Box::pin(self.all_queues()).await,
            QueueQuery::Adds(_) => return Box::pin(self.all_adds(query)).await,
            QueueQuery::Why { queue: None, key } => return Box::pin(self.search_all(key)).await,
            QueueQuery::Why { queue: Some(queue), key } => return Box::pin(self.ask_namesakes(&queue, key)).await,
            QueueQuery::KeysPreview { keys } => return Box::pin(self.preview_keys(keys)).await,
            QueueQuery::JobsPreview { action, jobs } => {
                return Box::pin(self.preview_jobs(action, jobs)).await;
            }
            QueueQuery::Add { seq }
            | QueueQuery::Draft { seq: Some(seq), .. }
            | QueueQuery::ReplayFlowPreview { seq } => server.system_of_add(seq).await?,
            QueueQuery::Jobs(JobsQuery { queue: Some(ref queue), .. })
            | QueueQuery::Key { ref queue, .. }
            | QueueQuery::KeyHistory(KeyHistoryQuery { ref queue, .. })
            | QueueQuery::KeyScenario(KeyHistoryQuery { ref queue, .. })
            | QueueQuery::ReleasePreview { ref queue, .. } => system_of(queue),
            QueueQuery::CleanPreview(ref request) => system_of(&request.queue),
            QueueQuery::RunSchedulePreview(ref schedule) => system_of(&schedule.queue),
            QueueQuery::DryRun(ref add) => system_of(&add.queue),
            QueueQuery::Job { ref id }
            | QueueQuery::Draft { id: Some(ref id), .. }
            | QueueQuery::JobData { ref id, .. }
            | QueueQuery::Flow { ref id }
            | QueueQuery::RemoveFlowPreview { ref id } => server.system_of_job(id).await?,
            // The broker answers these for all queues.
            QueueQuery::Overview
            | QueueQuery::Alerts
            | QueueQuery::ReplayAddsPreview(_)
            | QueueQuery::History(_)
            | QueueQuery::Hotspots(_)
            | QueueQuery::Draft { .. }
            | QueueQuery::ReadAdd { .. } => Bunqueue,
        };
        self.query_part(system, query).await
    }

    pub(crate) async fn query_part(&self, system: QueueSystem, query: QueueQuery) -> Result<Reply, ApiError> {
        let QueueSystem::BullMq { database } = system else { return Box::pin(self.query_core(query)).await };
        let server = self.local_server()?;
        // The response must not claim a revision whose changes it could lack.
        let revision = read_core(server.broker(), |core| core.revision).await?;
        let connection = server.database(database).await?;
        let names: Vec<String> = connection.cache().queues.keys().map(|queue| queue.id().into_owned()).collect();
        let shared =
            read_core(server.broker(), |core| names.into_iter().filter(|name| core.engine.lists_queue(name)).collect())
                .await?;
        connection.cache().names.bunqueue_names = shared;
        let mut reply = connection.handle(Request::QueueQuery(query), None).await?;
        if let Reply::Keys(page) = &mut reply {
            page.note = combine::join_notes([page.note.take(), connection.incomplete_keys_note()]);
        }
        read_core(server.broker(), move |core| complete(core, reply, revision)).await
    }

    /// Returns the Redis databases, or else why a list lacks them.
    pub(crate) async fn readable_databases(&self) -> Result<(Databases, Vec<String>), ApiError> {
        Ok(match self.local_server()?.databases().await {
            Ok(databases) => (databases, Vec::new()),
            Err(error) => (Databases::new(), vec![error.message]),
        })
    }

    /// Returns `None`, with a note, if the filter uses a field that only bunqueue's rows have.
    pub(crate) async fn query_if_supported(
        &self,
        system: QueueSystem,
        query: QueueQuery,
        notes: &mut Vec<String>,
    ) -> Result<Option<Reply>, ApiError> {
        match self.query_part(system, query).await {
            Err(error) if error.code == ApiErrorCode::BadFilter && system != Bunqueue => {
                let field =
                    error.field.map_or_else(|| "this filter".to_owned(), |field| format!("this `{field}` filter"));
                notes.push(format!("BullMQ queues were not searched, because they do not support {field}."));
                Ok(None)
            }
            reply => reply.map(Some),
        }
    }

    /// Reads a page from each source. The cursor has the position of each source that has more rows.
    async fn merged<L: List>(&self, list: &L) -> Result<L::Page, ApiError> {
        let ((databases, mut notes), (after, limit)) = (self.readable_databases().await?, list.position());
        let (cursors, limit) =
            (after.map(PerSource::parse).transpose()?.map(PerSource::into_map), limit.min(PAGE_ROWS_MAX as u32));
        let (mut sources, mut pages) = (Vec::new(), Vec::new());
        for system in [Bunqueue].into_iter().chain(databases.into_keys()) {
            let cursor = cursors.as_ref().map_or(Some(None), |cursors| cursors.get(&system).cloned());
            // A source without further rows still has counts.
            let query = list.at(cursor.clone().flatten(), if cursor.is_some() { limit } else { 0 });
            if let Some(reply) = self.query_if_supported(system, query, &mut notes).await? {
                sources.push((system, cursor));
                pages.push(L::page(reply).ok_or_else(unexpected_reply)?);
            }
        }
        if pages.len() == 1 && notes.is_empty() {
            return Ok(pages.remove(0));
        }
        let (order, mut next) = (list.order()?, PerSource::default());
        let sequence = merge::interleave(
            &pages.iter_mut().map(|page| L::parts(page).0.as_slice()).collect::<Vec<_>>(),
            limit as usize,
            &order,
        );
        for (index, ((system, cursor), page)) in sources.into_iter().zip(&mut pages).enumerate() {
            let Some(cursor) = cursor else { continue };
            let shown = sequence.iter().filter(|source| **source == index).count();
            if shown == 0 && !L::parts(page).0.is_empty() {
                L::parts(page).0.clear();
                next.insert(system, cursor);
                continue;
            }
            if shown < L::parts(page).0.len() {
                // Only the source knows the cursor after a part of its page.
                *page = L::page(self.query_part(system, list.at(cursor, shown as u32)).await?)
                    .ok_or_else(unexpected_reply)?;
            }
            if let Some(cursor) = L::parts(page).1.take() {
                next.insert(system, Some(cursor));
            }
        }
        Ok(merge::join::<L>(pages, next.encode(), notes, &order))
    }

    /// Answers a query that asks for the add log's removed jobs or their number.
    pub(crate) async fn with_removed(&self, mut query: JobsQuery, overlap: Arc<Overlap>) -> Result<Reply, ApiError> {
        let Ok(server) = self.local_server() else { return self.query_part(Bunqueue, QueueQuery::Jobs(query)).await };
        if let Some(queue) = &mut query.queue {
            *queue = server.resolve(queue).await?;
        }
        let existing = removed::existing_query(&query);
        let page = match &existing.queue {
            Some(queue) => {
                JobsQuery::page(self.query_part(system_of(queue), QueueQuery::Jobs(existing.clone())).await?)
                    .ok_or_else(unexpected_reply)?
            }
            None => self.merged(&existing).await?,
        };
        removed::complete(server.broker(), query, overlap, page).await.map(Reply::Jobs)
    }

    async fn all_queues(&self) -> Result<Reply, ApiError> {
        let mut view = read_core(self.local_server()?.broker(), queues::view).await?;
        for system in self.readable_databases().await?.0.into_keys() {
            let Reply::Queues(QueuesView { rows, .. }) = self.query_part(system, QueueQuery::Queues).await? else {
                return Err(unexpected_reply());
            };
            view.rows.extend(rows);
            view.rows.sort_by_cached_key(|row| {
                let (system, name) = QueueSystem::split_local_id(&row.name);
                (name.to_owned(), system)
            });
        }
        Ok(Reply::Queues(view))
    }

    async fn all_adds(&self, query: QueueQuery) -> Result<Reply, ApiError> {
        let Reply::Adds(mut page) = self.query_part(Bunqueue, query).await? else { return Err(unexpected_reply()) };
        let (databases, _) = self.readable_databases().await?;
        for (system, connection) in databases {
            let rows = page.rows.iter_mut().filter(|row| system_of(&row.queue) == system).collect();
            connection.warn_if_stuck(rows).await?;
        }
        Ok(Reply::Adds(page))
    }

    /// Answers for each queue with this name, as `onceoverd why` does.
    async fn ask_namesakes(&self, typed: &str, key: String) -> Result<Reply, ApiError> {
        let mut searches = Vec::new();
        for id in self.local_server()?.namesakes(typed).await?.all() {
            let query = QueueQuery::Why { queue: Some(id.clone()), key: key.clone() };
            let Reply::Why(search) = self.query_part(system_of(id), query).await? else {
                return Err(unexpected_reply());
            };
            searches.push(search);
        }
        Ok(Reply::Why(combine::why_searches(searches, None)))
    }

    async fn search_all(&self, key: String) -> Result<Reply, ApiError> {
        let (databases, notes) = self.readable_databases().await?;
        let mut searches: Vec<_> =
            notes.into_iter().map(|note| WhySearch { answers: Vec::new(), note: Some(note) }).collect();
        for system in [Bunqueue].into_iter().chain(databases.into_keys()) {
            let Reply::Why(search) = self.query_part(system, QueueQuery::Why { queue: None, key: key.clone() }).await?
            else {
                return Err(unexpected_reply());
            };
            searches.push(search);
        }
        Ok(Reply::Why(combine::why_searches(searches, search_result(&key, Vec::new(), 0, 0).note)))
    }
}

/// Gives the response of a Redis database the broker's revision, and the facts that the broker has recorded about its rows.
fn complete(core: &CoreView<'_>, mut reply: Reply, revision: u64) -> Reply {
    match &mut reply {
        Reply::Keys(page) => page.rows.iter_mut().for_each(|row| row.last_decision = last_decision(core, row)),
        Reply::Queues(view) => view.rows.iter_mut().for_each(|row| queues::add_last_minute(core, row)),
        Reply::Key(detail) => {
            (detail.revision, detail.row.last_decision) = (revision, last_decision(core, &detail.row))
        }
        Reply::Add(detail) => {
            let add = core.add_log.get(detail.row.seq).and_then(|entry| entry.scripted());
            (detail.revision, detail.row.replay_of) = (revision, add.and_then(|add| add.replay_of));
        }
        Reply::Jobs(page) => {
            page.revision = revision;
            for row in page.rows.iter_mut().filter(|row| row.state == JobState::Active) {
                row.disconnected_at = disconnected_at(core, &row.id);
            }
        }
        Reply::Job(detail) => {
            detail.revision = revision;
        }
        Reply::Schedules(view) => schedules::add_last_runs(core.add_log, &mut view.rows),
        Reply::JobsPreview(preview) => preview.revision = revision,
        Reply::KeysPreview(preview) => preview.revision = revision,
        Reply::CleanPreview(preview) => preview.revision = revision,
        Reply::DryRun(run) => run.revision = revision,
        _ => {}
    }
    reply
}

fn disconnected_at(core: &CoreView<'_>, job: &str) -> Option<i64> {
    let (queue, id) = split_qualified_id(job)?;
    core.add_log.scripted_creator(&queue, id)?.record.as_ref()?.current_run()?.disconnected_at
}

fn last_decision(core: &CoreView<'_>, row: &KeyRow) -> Option<LastDecision> {
    let entry = core.add_log.newest_scripted(&row.queue, &row.key).filter(|_| row.kind != KeyKind::JobId)?;
    let decision = entry.scripted()?.decision?;
    Some(LastDecision { decision, chip: chip(decision), at: entry.at().0, client: client_name(entry.client_label()) })
}
