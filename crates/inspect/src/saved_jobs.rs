//! Answers the UI's requests about saved copies, for the local broker and for connections.

use crate::Inspector;
use crate::compose::add_saver::AddSaver;
use crate::inspector::error;
use crate::query::core_access::read_core;
use crate::running_changes::RunningChanges;
use onceover_actions::ActionError;
use onceover_actions::saved::{self, BringBack, Copies, Erasure, LocalReplay, storage};
use onceover_actions::ui::{self, Applied, RowSource};
use onceover_activity::Ending;
use onceover_activity::saved::{Archive, Erased, SavedJob, SavedJobs, Selection, ServerKey};
use onceover_backend::{
    AddJob, Backend, BoxFuture, Capability, Error, ErrorKind, Guarded, Plan, QueueName, QueueSystem, WriteAccess,
    broker_ids, interrupt,
};
use onceover_backend_view::Connection;
use onceover_broker::BrokerStatus;
use onceover_connect::ServerUrl;
use onceover_engine::time::Millis;
use onceover_views::api::request::SavedRequest;
use onceover_views::api::result::{Outcome, bad_request, done, ended_early, not_found, refused};
use onceover_views::api::view::{
    Action, ActionResult, ApiError, ApiErrorCode, ChangePreview, RefusalCode, Reply, Text,
};
use onceover_views::query::plan_store::{PlanStore, Subject};
use onceover_views::rows::flow::node;
use onceover_views::text::plan::joined;
use onceover_views::text::words::{ago, code, plural};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// Starts the ID of a copy, and the cursor of their list.
pub(crate) const PREFIX: &str = "saved:";
const REDIS_DATABASES: i64 = 16;

/// Clones share the plans and the running changes.
#[derive(Clone, Default)]
pub(crate) struct SavedState {
    pub store: SavedJobs,
    pub logged: crate::saved_list::LoggedCopies,
    /// Each with the IDs of the server that it was made for.
    plans: PlanStore<(BringBack, Vec<String>)>,
    /// Each plan with the ID of its source job.
    local_plans: PlanStore<(QueueSystem, String, Plan<AddJob>)>,
    erasures: PlanStore<Selection>,
    pub running: RunningChanges,
    replacing: Arc<tokio::sync::Mutex<()>>,
}

/// The server of one request, and its copies.
#[derive(Clone, Copy)]
pub(crate) struct SavedSource<'a> {
    pub inspector: &'a Inspector,
    /// `None` for the local broker.
    pub connection: Option<&'a Connection>,
    pub archive: &'a Arc<Archive>,
}

impl Inspector {
    /// Prepares the copies of one request.
    pub(crate) fn open_archive(&self, at: Option<&str>, may_save: bool) -> Arc<Archive> {
        let is_off = may_save && at.is_some_and(|address| !self.connections().saves_jobs(address));
        Archive::new(&self.saved.store.clone().turned_off(is_off))
    }

    pub(crate) async fn add_saver(&self) -> Result<AddSaver, ApiError> {
        let archive = Archive::new(&self.saved.store);
        archive.set_server(self.local_key().await?);
        Ok(AddSaver {
            broker: self.broker()?.clone(),
            backend: self.local_backend(QueueSystem::Bunqueue).await?,
            archive,
            replacing: Arc::clone(&self.saved.replacing),
        })
    }

    pub(crate) async fn local_key(&self) -> Result<ServerKey, ApiError> {
        let broker = self.broker()?;
        if self.saved.store.is_in_memory() {
            // A reset leaves nothing of an ephemeral broker's jobs.
            return Ok(ServerKey { address: broker.data_id(), database: 0, ids: vec![broker.data_id()] });
        }
        Ok(ServerKey { address: self.logged_server().address, database: 0, ids: self.broker_ids().await? })
    }

    async fn broker_ids(&self) -> Result<Vec<String>, ApiError> {
        read_core(self.broker()?, |core| broker_ids(&core.server_id(), core.location_id().as_deref())).await
    }

    /// Erases the local broker's copies with its add log. If that fails, the result still says that the log was cleared.
    pub(crate) fn after_clearing_log(&self, archive: &Archive, cleared: ActionResult) -> ActionResult {
        let erased =
            self.erase_local_copies(archive).unwrap_or_else(|error| Erased { jobs: 0, error: Some(error.message) });
        let Some(error) = &erased.error else { return cleared };
        let stop = format!("{} {error}", saved::text::erased(&erased));
        let message = format!("{} {stop}", cleared.message);
        let ending = Ending { is_detail_safe: true, ..Ending::new(onceover_activity::Outcome::Partial) };
        let ending = Some(ending.because(stop));
        ActionResult { ending, ..refused(RefusalCode::NotPossible, message) }
    }

    /// Erases the copies of the local broker's jobs, including those that a command has removed through a `redis://` address.
    fn erase_local_copies(&self, archive: &Archive) -> Result<Erased, ApiError> {
        let mut selection = saved::select(archive, None)?;
        if let BrokerStatus::Listening { addr } = self.broker()?.status()
            && let Ok(url) = ServerUrl::parse(&format!("redis://127.0.0.1:{}", addr.port()))
        {
            for database in 0..REDIS_DATABASES {
                let key = ServerKey { database, ..saved::server_key(&url, Vec::new()) };
                selection.queues.extend(archive.queues_of(&key).map_err(storage)?);
            }
        }
        Ok(archive.erase(&selection))
    }

    async fn local_backend(&self, system: QueueSystem) -> Result<Guarded, ApiError> {
        let backend = match system {
            QueueSystem::Bunqueue => self.rows()?.backend().share(),
            QueueSystem::BullMq { database } => self.local_server()?.database(database).await?.backend.share(),
        };
        if self.writable_broker().is_ok() {
            backend.set_write_access(WriteAccess::Always);
        }
        Ok(backend)
    }
}

/// Completes the result of a change with what it has saved.
pub(crate) fn add_receipt(result: &mut ActionResult, archive: &Archive) {
    let receipt = archive.receipt();
    result.saved_change = (receipt.saved > 0).then(|| archive.change.clone());
    result.can_bring_back = saved::last_saved(archive).map(|(_, can_return)| can_return);
    if receipt.unsaved > 0 {
        result.is_warning = Some(true);
    }
    let tied = if result.can_bring_back == Some(true) { saved::text::tied_note(archive) } else { None };
    result.detail = joined(result.detail.take().into_iter().chain(tied).chain(saved::text::receipt_warning(&receipt)));
}

fn whole(text: String) -> Reply {
    Reply::Text(Text { bytes: text.len() as u64, text, complete: true })
}

fn require_copy(copies: &Copies) -> Result<SavedJob, ApiError> {
    copies.newest()?.ok_or_else(|| not_found("The saved copy has expired or was erased.".to_owned()))
}

fn missing_plan() -> ApiError {
    bad_request("plan: must be the ID that a preview returned")
}

impl<'a> SavedSource<'a> {
    pub fn handle(self, request: SavedRequest, plan: Option<&'a str>) -> BoxFuture<'a, Result<Reply, ApiError>> {
        Box::pin(async move {
            let mut result = match request {
                SavedRequest::SavedCopy { id } => {
                    let copies = self.select(&id).await?;
                    let saved = require_copy(&copies)?;
                    return Ok(Reply::Job(Box::new(self.detail(&saved, copies.notes(&saved).await)?)));
                }
                SavedRequest::SavedCopyData { id } => {
                    return Ok(whole(self.find(&id).await?.copy.job.data.known_text().to_owned()));
                }
                SavedRequest::BringBackPreview { id } => return self.preview(&id).await.map(Reply::ChangePreview),
                SavedRequest::ReplayLocallyPreview { id } => {
                    return self.preview_local(&id).await.map(Reply::ChangePreview);
                }
                SavedRequest::ErasePreview { queue, change } => {
                    return self.preview_erasure(queue.as_deref(), change).map(Reply::ChangePreview);
                }
                SavedRequest::ChangeProgress { of } => return Ok(whole(self.inspector.saved.running.progress(&of))),
                // Only the window that started a change knows its plan, and it can have become read-only since.
                SavedRequest::StopChange { of } => {
                    self.inspector.saved.running.stop(&of);
                    return Ok(whole(self.inspector.saved.running.progress(&of)));
                }
                _ if self.inspector.settings.read_only() => {
                    return Err(error(ApiErrorCode::ReadOnly, "Changes are not allowed in read-only mode."));
                }
                SavedRequest::BringBack { id } => self.bring_back(&id, plan).await?,
                SavedRequest::ReplayLocally { id } => self.replay_locally(&id, plan).await?,
                SavedRequest::EraseSavedJobs { queue, change } => self.erase(queue, change, plan)?,
            };
            if let Some(connection) = self.connection {
                connection.cache().revision += 1;
            }
            result.revision = self.rows()?.snapshot().revision;
            Ok(result.into())
        })
    }

    pub fn rows(self) -> Result<&'a dyn RowSource, ApiError> {
        match self.connection {
            Some(connection) => Ok(connection),
            None => Ok(self.inspector.rows()?),
        }
    }

    pub async fn open(self, selection: Selection) -> Result<Copies, ApiError> {
        let mut backends = BTreeMap::new();
        if let Some(connection) = self.connection {
            let backend = connection.backend.share();
            backend.set_write_access(connection.backend.write_access());
            backends.insert(QueueSystem::default(), backend);
        } else {
            let systems: BTreeSet<_> = selection.queues.iter().map(|queue| saved::system_of(&queue.name)).collect();
            for system in systems {
                backends.insert(system, self.inspector.local_backend(system).await?);
            }
        }
        let copies = Copies { archive: Arc::clone(self.archive), selection, backends };
        copies.check_unsettled().await?;
        Ok(copies)
    }

    /// Selects one copy, or those of a change.
    async fn select(self, id: &str) -> Result<Copies, ApiError> {
        let mut selection = saved::select(self.archive, None)?;
        match id.strip_prefix(PREFIX).and_then(|number| number.parse().ok()) {
            Some(number) => selection.number = Some(number),
            None => selection.change = Some(id.to_owned()),
        }
        self.open(selection).await
    }

    async fn find(self, id: &str) -> Result<SavedJob, ApiError> {
        require_copy(&self.select(id).await?)
    }

    async fn preview(self, id: &str) -> Result<ChangePreview, ApiError> {
        let copies = self.select(id).await?;
        let plan = BringBack::plan(&copies, copies.selection.number.is_some()).await?;
        if plan.total() == 0 {
            let mut sentences = [vec![plan.summary()], plan.warnings()].concat();
            // The Removed tab keeps offering a change whose jobs may come back later.
            if copies.selection.change.is_some() && !plan.skipped.is_empty() {
                sentences
                    .push("To undo another removal, use the menu of one of its jobs on the Removed tab.".to_owned());
            }
            return Err(error(ApiErrorCode::Refused, sentences.join(" ")));
        }
        let server = self.rows()?.backend().server_ids();
        let now = self.rows()?.snapshot().now;
        let age = plan.removed_at.map(|at| ago(Millis(now.saturating_sub(at))));
        let removal = age.map(|age| format!("Removed {age}. ")).unwrap_or_default();
        Ok(ChangePreview {
            text: removal + &plan.summary(),
            deleted: plan.sample.iter().map(|job| node(job, self.job_id(job), job.queue.id().into_owned())).collect(),
            deleted_total: plan.total(),
            warning: Some(plan.warnings().join("\n")).filter(|text| !text.is_empty()),
            plan: Some(self.inspector.saved.plans.insert(
                Subject::job(Action::Replay, id),
                plan.total() as usize,
                (plan, server),
            )),
        })
    }

    async fn bring_back(self, id: &str, plan: Option<&str>) -> Outcome {
        let rows = self.rows()?;
        // The plan remains available until changes are allowed.
        rows.backend().check_write(Capability::Add)?;
        let (mut plan, server) =
            self.inspector.saved.plans.take(plan, &Subject::job(Action::Replay, id))?.ok_or_else(missing_plan)?;
        let current = rows.backend().server_ids();
        if server != current {
            // A connection remembers the nodes that it has reached.
            let has_new_node = !server.is_empty() && server.iter().all(|id| current.contains(id));
            let error = if has_new_node { saved::failover_since_preview() } else { Error::server_changed() };
            return Err(error.into());
        }
        let copies = self.select(id).await?;
        match interrupt::cancelable(plan.recheck(&copies)).await {
            // The first add notices the interrupt too, and reports it.
            Err(error) if error.kind == ErrorKind::Interrupted => {}
            result => result?,
        }
        let queues = plan.queues.clone();
        let target = plan.sample.first().filter(|_| copies.selection.number.is_some()).map(|job| job.id.clone());
        let unsaved = plan.unsaved.clone();
        let progress = plan.apply(&copies, &|_, _| {}).await;
        if let Some(connection) = self.connection {
            for queue in &queues {
                connection.refresh(Applied::Queue(queue)).await;
            }
            connection.record_own_change();
        } else {
            self.inspector.local_server()?.invalidate();
        }
        let result = match &progress.error {
            Some(error) => ended_early(error, format!("{} {error}", progress.message())),
            None if progress.is_all_back() => done(progress.message()),
            None if progress.added == 0 || progress.skipped > 0 || progress.is_partial => {
                refused(RefusalCode::Changed, progress.message())
            }
            None => done(progress.message()),
        };
        let is_unconfirmed = progress.error.as_ref().is_some_and(|error| error.kind == ErrorKind::Unconfirmed);
        let queue = queues.first().filter(|_| queues.len() == 1).map(QueueName::short);
        let mut ending =
            Ending { queue, target, ..Ending::of_items(progress.added, !progress.is_complete(), is_unconfirmed) };
        let detail = match &progress.error {
            Some(error) => (!error.may_quote_input()).then(|| error.to_string()),
            None => progress.omission_note(),
        };
        if let Some(detail) = detail {
            ending = Ending { is_detail_safe: true, ..ending.because(detail) };
        }
        let is_warning = (result.ok && (!progress.is_all_back() || unsaved.is_some())).then_some(true);
        let detail = joined(result.detail.clone().into_iter().chain(unsaved));
        Ok(ActionResult { ending: Some(ending), is_warning, detail, ..result })
    }

    async fn preview_local(self, id: &str) -> Result<ChangePreview, ApiError> {
        self.inspector.writable_broker()?;
        let connection = self.connection.ok_or_else(|| bad_request("at: must be a server address"))?;
        let gone = || not_found("The job no longer exists.".to_owned());
        let copy = if id.starts_with(PREFIX) && !id.contains('/') {
            self.find(id).await?.copy
        } else {
            let job = connection.find_jobs(vec![id.to_owned()], true).await?.jobs.pop().ok_or_else(gone)?;
            connection.backend.read_copy(&job).await?.ok_or_else(gone)?
        };
        let system = saved::system_of(&saved::local_queue(&copy.job.queue));
        let local = self.inspector.local_backend(system).await?;
        if saved::is_local_source(&connection.backend.server_ids(), &self.inspector.broker_ids().await?, &local) {
            return Err(error(ApiErrorCode::Refused, "The job is already on the local broker."));
        }
        let job = copy.job.id.clone();
        let LocalReplay { plan, mut summary, warnings } = match LocalReplay::plan(&local, copy).await {
            Ok(replay) => replay,
            Err(ActionError::Backend(cause)) => return Err(cause.into()),
            Err(refusal) => return Err(error(ApiErrorCode::Refused, refusal)),
        };
        if let BrokerStatus::Listening { addr } = self.inspector.broker()?.status() {
            summary += &format!(
                " To run the job, a {} worker must be connected to `{addr}`.",
                if local.system().is_on_redis() { "BullMQ or Bull" } else { "bunqueue" }
            );
        }
        let plan = self.inspector.saved.local_plans.insert(Subject::job(Action::Replay, id), 1, (system, job, plan));
        Ok(ChangePreview {
            text: summary,
            warning: Some(warnings.join("\n")),
            plan: Some(plan),
            ..ChangePreview::default()
        })
    }

    async fn replay_locally(self, id: &str, plan: Option<&str>) -> Outcome {
        let stored = self.inspector.saved.local_plans.take(plan, &Subject::job(Action::Replay, id))?;
        let (system, job, plan) = stored.ok_or_else(missing_plan)?;
        let queue = Some(plan.request.queue.short());
        let sent = onceover_actions::adds::send(&self.inspector.local_backend(system).await?, plan).await;
        self.inspector.local_server()?.invalidate();
        sent.map_or_else(ui::failed_change, |report| {
            let ending = Some(Ending { queue, target: Some(job), ..Ending::of_add(&report.result) });
            Ok(ActionResult { ending, ..done(format!("Sent to the local broker. {}", report.message)) })
        })
    }

    fn preview_erasure(self, queue: Option<&str>, change: Option<String>) -> Result<ChangePreview, ApiError> {
        let scope = queue.map_or_else(|| if change.is_some() { "one change" } else { "all queues" }.to_owned(), code);
        let subject = Subject::Erasure { queue: queue.map(str::to_owned), change: change.clone() };
        let erasure = Erasure::plan(self.archive, self.listed(queue, change)?)?;
        let jobs = plural(erasure.jobs, "saved job");
        let remaining = erasure.note.map(|note| format!(" {note}")).unwrap_or_default();
        let mut text =
            format!("{jobs} from {scope} will be erased from this computer.{remaining} This cannot be undone.");
        if self.connection.is_none() {
            text += " The add log keeps its own records until you clear it.";
        }
        let plan = Some(self.inspector.saved.erasures.insert(subject, 0, erasure.selection));
        Ok(ChangePreview { text, warning: erasure.warning, plan, ..ChangePreview::default() })
    }

    fn erase(self, queue: Option<String>, change: Option<String>, plan: Option<&str>) -> Outcome {
        let subject = Subject::Erasure { queue: queue.clone(), change: change.clone() };
        let selection = match self.inspector.saved.erasures.take(plan, &subject)? {
            Some(selection) => selection,
            None => Erasure::plan(self.archive, self.listed(queue.as_deref(), change)?)?.selection,
        };
        let erased = self.archive.erase(&selection);
        let message = saved::text::erased(&erased);
        let ending = Ending::of_items(erased.jobs, erased.error.is_some(), false);
        let ending = Some(Ending { detail: erased.error.clone(), is_detail_safe: true, ..ending });
        let result = match erased.error {
            Some(error) => refused(RefusalCode::NotPossible, format!("{message} {error}")),
            None => done(message),
        };
        Ok(ActionResult { ending, ..result })
    }

    /// Selects the copies that the Removed tab lists for a queue's ID and a change.
    pub fn listed(self, id: Option<&str>, change: Option<String>) -> Result<Selection, ApiError> {
        let mut selection = Selection { change, ..saved::select(self.archive, None)? };
        selection.queues.retain(|queue| id.is_none_or(|id| id == queue.name.id() || id == queue.name.to_string()));
        Ok(selection)
    }
}
