//! An open connection to a remote server. It responds to the UI's requests, and polls the server when the UI asks it to.

use crate::cache::{Cache, key_name};
use crate::edit::{self, LoadedPayloads};
use crate::jobs::{self, Search};
use crate::key_summary::{scan_status, stuck};
use crate::origin::Origin;
use crate::poller::{Poller, is_disconnected};
use crate::{adds, flow, history, job, keys, queues, requeue};
use onceover_actions::ui;
use onceover_actions::ui::add_form::add_options;
use onceover_actions::ui::details;
use onceover_activity::{Ending, Outcome};
use onceover_backend::response_time::ResponseTimer;
use onceover_backend::{
    Backend, BoxFuture, Capability, ErrorKind, Guarded, Instant, Key, KeyKind, Verdict, WriteAccess,
};
use onceover_engine::time::Millis;
use onceover_views::api::request::{ConnectionRequest, QueueAction, QueueQuery, Request};
use onceover_views::api::result::{bad_request, done};
use onceover_views::api::view::{
    Action, ActionResult, ActionStatus, ApiError, ApiErrorCode, BrokerState, CaptureStatus, ConnectionList,
    ConnectionProblem, ConnectionView, NavCounts, Overview, PollResult, Reply,
};
use onceover_views::compose::check::parse_command;
use onceover_views::query::limits::REMOTE_BATCH_SIZE;

use onceover_views::text::words::duration;
use parking_lot::{Mutex, MutexGuard};
use std::sync::Arc;
use std::time::Duration;

/// Poll interval, in ms, while another client is polling this connection.
const CONTENDED_POLL_MS: u32 = 500;
const CAPTURE_MAX_MS: u64 = 1_800_000;
/// How long the notice about a changed server is shown.
const NOTICE_TIME: Duration = Duration::from_secs(300);
/// Period over which the add rate is averaged, in ms.
const RATE_PERIOD_MS: i64 = 10_000;

/// One window's connection. Windows that need no password of their own share everything but their write access and live capture.
pub struct Connection {
    /// Without secrets.
    pub address: String,
    pub backend: Guarded,
    pub origin: Origin,
    /// How often this window has found another server at the address.
    pub epoch: u32,
    /// When this connection replaced one whose server had changed.
    replaced_at: Option<Instant>,
    pub plans: ui::Plans,
    /// When the live capture that this window started ends.
    own_capture: Mutex<Option<Instant>>,
    pub loaded_payloads: Mutex<LoadedPayloads>,
    cache: Arc<Mutex<Cache>>,
    /// `None` while a poll is in progress.
    poller: Arc<Mutex<Option<Poller>>>,
    /// Recent job searches, newest first, kept for their next pages.
    pub searches: Arc<Mutex<Vec<Search>>>,
    /// The finished jobs that were last read for the history charts.
    pub sample: Arc<Mutex<Option<Arc<history::Sample>>>>,
}

impl Connection {
    /// Creates a connection with an empty cache.
    pub fn new(address: String, backend: Guarded) -> Connection {
        Connection {
            address,
            backend,
            origin: Origin::Remote,
            epoch: 0,
            replaced_at: None,
            plans: ui::Plans::default(),
            own_capture: Mutex::default(),
            loaded_payloads: Mutex::default(),
            cache: Arc::default(),
            poller: Arc::new(Mutex::new(Some(Poller::default()))),
            searches: Arc::default(),
            sample: Arc::default(),
        }
    }

    /// Returns a read-only connection for another window, so that two windows do not read the server twice.
    pub fn share(&self) -> Connection {
        Connection {
            cache: Arc::clone(&self.cache),
            poller: Arc::clone(&self.poller),
            searches: Arc::clone(&self.searches),
            sample: Arc::clone(&self.sample),
            ..Connection::new(self.address.clone(), self.backend.share())
        }
    }

    /// Continues the epochs and revisions of the connection that this one replaces in a window.
    pub fn succeeding(self, previous: &Connection) -> Connection {
        let has_changed = previous.backend.has_server_changed();
        self.cache().revision = previous.cache().revision + 1;
        Connection {
            epoch: previous.epoch + u32::from(has_changed),
            replaced_at: has_changed.then(Instant::now),
            ..self
        }
    }

    /// Makes the connection read-only, and stops the live capture that it started.
    pub fn revoke_write_access(&self) {
        self.backend.set_write_access(WriteAccess::Denied);
        let own_capture = self.own_capture.lock().take();
        let mut cache = self.cache();
        if own_capture.is_some() && cache.capture_until == own_capture {
            cache.capture_until = None;
        }
        cache.revision += 1;
    }

    /// Locks the cache. Never hold the guard across a request to the server.
    pub fn cache(&self) -> MutexGuard<'_, Cache> {
        self.cache.lock()
    }

    /// Prepares the connection for reuse: makes it read-only again and schedules a key scan.
    pub fn reopen(&self) {
        self.revoke_write_access();
        self.cache().activity.invalidate();
        if let Some(poller) = self.poller.lock().as_mut() {
            poller.schedule_scan();
        }
    }

    /// Makes the next views read the server again.
    pub fn record_own_change(&self) {
        self.cache().activity.record_own_change();
        self.cache().log.rechecked_at.clear();
        self.refresh_alerts();
    }

    /// Handles a request that targets this connection. `plan` is the ID that its preview returned.
    pub fn handle<'a>(&'a self, request: Request, plan: Option<&'a str>) -> BoxFuture<'a, Result<Reply, ApiError>> {
        Box::pin(async move {
            let mut result = match request {
                Request::QueueQuery(query) => return self.query_within_budget(query).await,
                // Muting is no reason to read the server again.
                Request::QueueAction(action @ (QueueAction::MuteAlert { .. } | QueueAction::MuteQueue { .. })) => {
                    self.change_queues(action, plan).await?
                }
                Request::QueueAction(action) => {
                    let result = self.change_queues(action, plan).await;
                    self.record_own_change();
                    result?
                }
                Request::Connection(ConnectionRequest::Poll) => return Ok(Reply::Poll(self.poll().await)),
                Request::Connection(ConnectionRequest::Capture { for_ms }) => self.set_capture(for_ms)?,
                Request::Connection(ConnectionRequest::AllowChanges { allowed, for_ms }) => self.allow(allowed, for_ms),
                Request::BrokerQuery(_)
                | Request::BrokerAction(_)
                | Request::App(_)
                | Request::Activity(_)
                | Request::Saved(_) => {
                    let message = format!("This action is not supported on {}.", self.backend.title());
                    return Err(ApiError::new(ApiErrorCode::Refused, message));
                }
            };
            result.revision = self.cache().revision;
            Ok(result.into())
        })
    }

    pub(crate) fn query_queues(&self, query: QueueQuery) -> BoxFuture<'_, Result<Reply, ApiError>> {
        Box::pin(async move {
            self.finish_first_read().await;
            Ok(match query {
                QueueQuery::Overview => Reply::Overview(Box::new(self.overview())),
                QueueQuery::Keys(query) => Reply::Keys(keys::page(self, &query).await?),
                QueueQuery::Key { queue, key, job_id } => {
                    Reply::Key(Box::new(details::key::open(self, queue, key, job_id == Some(true)).await?))
                }
                QueueQuery::KeyHistory(query) => crate::key_history::view(self, query).await?,
                QueueQuery::KeyScenario(query) => crate::key_history::scenario(self, query).await?,
                QueueQuery::Why { queue, key } => Reply::Why(details::why::search(self, queue, key).await?),
                QueueQuery::ReleasePreview { queue, key } => {
                    Reply::ReleasePreview(ui::key_preview::preview_one(self, queue, key).await?)
                }
                QueueQuery::KeysPreview { keys } => Reply::KeysPreview(ui::key_preview::preview(self, keys).await?),
                QueueQuery::Adds(query) => {
                    self.recheck_late_for(&query).await;
                    Reply::Adds(adds::page(self, &query)?)
                }
                QueueQuery::Add { seq } => Reply::Add(Box::new(details::add::open(self, seq).await?)),
                QueueQuery::Jobs(query) => Reply::Jobs(jobs::page(self, &query).await?),
                QueueQuery::Job { id } => Reply::Job(Box::new(details::job::open(self, id).await?)),
                QueueQuery::JobData { id, part, plain: _ } => Reply::Text(job::data(self, &id, part).await?),
                QueueQuery::Draft { seq, id } => Reply::Draft(Box::new(ui::adds::draft(self, seq, id).await?)),
                QueueQuery::ReplayAddsPreview(request) => {
                    Reply::RecoveryPreview(ui::recovery::preview(self, &request).await?)
                }
                QueueQuery::ReplayFlowPreview { seq } => {
                    Reply::ChangePreview(ui::flow_replay::preview(self, seq).await?)
                }
                QueueQuery::JobsPreview { action: Action::Return, jobs } => {
                    Reply::JobsPreview(requeue::preview(self, jobs).await?)
                }
                QueueQuery::RemoveFlowPreview { id } => Reply::ChangePreview(ui::flows::preview(self, id).await?),
                QueueQuery::RunSchedulePreview(schedule) => {
                    Reply::ChangePreview(ui::run_schedule::preview(self, schedule).await?)
                }
                QueueQuery::JobsPreview { action: action @ (Action::Drain | Action::Obliterate), jobs } => {
                    Reply::JobsPreview(ui::purge::preview(self, action, jobs).await?)
                }
                QueueQuery::JobsPreview { action, jobs } => {
                    Reply::JobsPreview(ui::jobs::preview(self, action, jobs).await?)
                }
                QueueQuery::Flow { id } => Reply::Flow(flow::view(self, &id).await?),
                QueueQuery::History(query) => Reply::History(Box::new(history::charts(self, query).await?)),
                QueueQuery::Hotspots(query) => Reply::Hotspots(history::hotspots(self, query).await?),
                QueueQuery::ReadAdd { text, origin } => Reply::AddRead(parse_command(&text, origin).into()),
                QueueQuery::DryRun(add) => Reply::DryRun(Box::new(ui::adds::dry_run(self, &add).await?)),
                QueueQuery::CleanPreview(request) => {
                    Reply::CleanPreview(ui::queues::clean_preview(self, request).await?)
                }
                QueueQuery::Alerts => Reply::Alerts(Box::new(self.alerts())),
                QueueQuery::Queues => Reply::Queues(queues::view(self)),
                QueueQuery::Schedules(query) => Reply::Schedules(queues::schedules(self, query).await?),
            })
        })
    }

    async fn change_queues(&self, action: QueueAction, plan: Option<&str>) -> Result<ActionResult, ApiError> {
        Ok(match action {
            QueueAction::ReleaseKey(key) => ui::keys::release_one(self, key).await?,
            QueueAction::ReleaseKeys { keys, leave_out_active } => {
                ui::keys::release_many(self, keys, leave_out_active).await?
            }
            QueueAction::RestoreKeys { keys } => ui::keys::restore(self, keys).await?,
            QueueAction::RetryJob { id } => ui::jobs::apply_one(self, plan, Action::Retry, id).await?,
            QueueAction::PromoteJob { id } => ui::jobs::apply_one(self, plan, Action::Promote, id).await?,
            QueueAction::RemoveJob { id } => ui::jobs::apply_one(self, plan, Action::Remove, id).await?,
            QueueAction::ReturnJob { id } => requeue::apply(self, plan, id).await?,
            QueueAction::RemoveFlow { id } => ui::flows::remove(self, plan, id).await?,
            QueueAction::RunSchedule(schedule) => {
                let result = ui::run_schedule::apply(self, plan, schedule.clone()).await?;
                self.record_manual_run(schedule, &result);
                result
            }
            QueueAction::BulkJobs { action: Action::Return, .. } => {
                return Err(bad_request("action: must be retry, remove or promote"));
            }
            QueueAction::ReplayAdds(request) => {
                // The plan remains available until changes are allowed.
                self.backend.check_write(Capability::Replay)?;
                ui::recovery::apply(self, plan, &request).await?
            }
            QueueAction::ReplayFlow { seq } => ui::flow_replay::apply(self, plan, seq).await?,
            QueueAction::SendAdd(add) => ui::adds::send(self, &add, plan).await?,
            QueueAction::EditJobData { id, data_mark, data_text, generation: _ } => {
                edit::edit_data(self, id, &data_mark, &data_text).await?
            }
            QueueAction::PauseQueue { queue } => ui::queues::set_paused(self, &queue, true).await?,
            QueueAction::ResumeQueue { queue } => ui::queues::set_paused(self, &queue, false).await?,
            QueueAction::CleanQueue(request) => ui::queues::clean(self, plan, request).await?,
            QueueAction::BulkJobs { action, jobs } => ui::jobs::apply(self, plan, action, jobs).await?,
            QueueAction::MuteAlert { cause, muted } => self.mute_cause(cause, muted),
            QueueAction::MuteQueue { queue, kind, muted, for_ms } => self.mute_queue((queue, kind), muted, for_ms)?,
        })
    }

    async fn poll(&self) -> PollResult {
        self.cache().first_read.record_poll_request();
        let again_ms = self.try_poll().await.unwrap_or(CONTENDED_POLL_MS);
        let cache = self.cache();
        PollResult { revision: cache.revision, now: cache.now(), again_ms }
    }

    /// Polls, and returns the delay until the next poll in ms. Returns `None` if another request is polling.
    pub async fn try_poll(&self) -> Option<u32> {
        Some(PollGuard::take(self)?.read().await)
    }

    /// Rereads cached keys, and removes those that are no longer held.
    pub async fn refresh_keys(&self, keys: Vec<Key>) -> Result<(), onceover_backend::Error> {
        for batch in keys.chunks(REMOTE_BATCH_SIZE) {
            let fresh = self.backend.refresh_keys(batch).await?;
            let mut cache = self.cache();
            for (before, now) in batch.iter().zip(fresh) {
                // A job ID is listed only while its job is retained.
                match now.filter(|key| key.kind == KeyKind::Key || key.verdict() == Verdict::Retained) {
                    Some(key) => cache.insert_key(key),
                    None => cache.remove_key(&key_name(before), "no longer held"),
                }
            }
        }
        Ok(())
    }

    fn allow(&self, allowed: bool, for_ms: Option<u64>) -> ActionResult {
        let (allowed, period) = match (allowed, for_ms) {
            (false, _) => {
                self.revoke_write_access();
                return done("The connection is now read-only.".to_owned());
            }
            (true, None) => (WriteAccess::Always, String::new()),
            (true, Some(ms)) => {
                let until = Instant::now() + Duration::from_millis(ms);
                let ms = i64::try_from(ms).unwrap_or(i64::MAX);
                (WriteAccess::Until(until), format!(" for {}", duration(Millis(ms))))
            }
        };
        self.backend.set_write_access(allowed);
        self.cache().revision += 1;
        let ending = Ending { summary: Some(format!("Allowed changes{period}")), ..Ending::new(Outcome::Done) };
        ActionResult { ending: Some(ending), ..done(format!("Changes are allowed{period}.")) }
    }

    fn set_capture(&self, for_ms: Option<u64>) -> Result<ActionResult, ApiError> {
        let mut until = for_ms.map(|ms| Instant::now() + Duration::from_millis(ms.min(CAPTURE_MAX_MS)));
        if let Some(until) = &mut until {
            self.backend.capabilities().require(Capability::LiveCapture)?;
            match self.backend.write_access() {
                WriteAccess::Denied => {
                    let message = "Live capture slows the server, so it needs permission. Allow changes first.";
                    return Err(ApiError::new(ApiErrorCode::LookingOnly, message));
                }
                WriteAccess::Until(end) => *until = end.min(*until),
                WriteAccess::Always => {}
            }
        }
        *self.own_capture.lock() = until;
        let mut cache = self.cache();
        cache.capture_until = until;
        cache.capture_error = None;
        cache.revision += 1;
        Ok(done(if for_ms.is_some() { "Live capture is on." } else { "Live capture is off." }.to_owned()))
    }

    fn overview(&self) -> Overview {
        let cache = self.cache();
        let now = cache.now();
        let jobs = cache.queues.values().flat_map(|queue| queue.counts.values()).sum();
        let recent: u64 = cache.log.since(now - RATE_PERIOD_MS).map(|add| add.count).sum();
        let (view, (alerts, alarms)) = (self.view(&cache), cache.alert_summary());
        Overview {
            revision: cache.revision,
            now,
            // Visible rows are refreshed, and an outage is counted, once a second.
            stale_at: Some(now + 1_000),
            broker: BrokerState::Listening,
            counts: NavCounts {
                adds: cache.adds,
                logged: cache.log.len() as u64,
                keys: cache.keys.values().filter(|held| !held.whole().is_some_and(Key::is_unused_failed_id)).count()
                    as u64,
                jobs,
                queues: cache.queues.len() as u64,
                attention: view.stuck.as_ref().map_or(0, |stuck| stuck.keys),
                ..NavCounts::default()
            },
            adds_per_s: recent as f64 * 1_000.0 / RATE_PERIOD_MS as f64,
            alarms,
            alerts,
            ever_connected: true,
            other_libraries: onceover_backend::other_libraries::note(&cache.other_libraries),
            place: Some(Box::new(view)),
            ..onceover_views::api::result::placeholder()
        }
    }

    fn view(&self, cache: &Cache) -> ConnectionView {
        let change_ms_left = match self.backend.write_access() {
            WriteAccess::Until(end) => {
                Some(u64::try_from(end.saturating_duration_since(Instant::now()).as_millis()).unwrap_or(u64::MAX))
            }
            WriteAccess::Denied | WriteAccess::Always => None,
        };
        ConnectionView {
            address: self.address.clone(),
            title: self.backend.title().to_owned(),
            rule_set: self.backend.system().into(),
            epoch: self.epoch,
            may_change: self.backend.write_access() != WriteAccess::Denied,
            change_ms_left,
            capabilities: self.backend.capabilities().into(),
            add_options: add_options(self.backend.system()),
            can: self.can(),
            lists: self.lists(),
            unknown: self.unknown(),
            closely: self.backend.capabilities().supports(Capability::LiveCapture).then(|| CaptureStatus {
                ms_left: cache.capture_remaining().map(|left| u64::try_from(left.as_millis()).unwrap_or(u64::MAX)),
                trouble: cache.capture_error.clone(),
            }),
            warnings: self.server_change_notice().into_iter().chain(self.backend.warnings()).collect(),
            trouble: cache.outage().map(|outage| ConnectionProblem {
                since: outage.since,
                away: is_disconnected(&outage.error),
                password: outage.error.kind == ErrorKind::Unauthenticated,
                text: outage.error.message,
            }),
            stuck: stuck(cache),
            pass: scan_status(cache),
            incomplete: cache.incomplete_lists(),
            idle: cache.is_idle().then_some(true),
        }
    }

    fn server_change_notice(&self) -> Option<String> {
        let is_current =
            |at: &Instant| at.elapsed() < NOTICE_TIME && self.backend.write_access() == WriteAccess::Denied;
        let effects = "Open confirmations were canceled, the connection was set to read-only, and everything was read again. The \
            activity log has the result of any change that had started.";
        self.replaced_at.filter(is_current).map(|_| format!("{} {effects}", onceover_backend::Error::server_changed()))
    }

    /// Returns the actions that remote connections offer, each with the reason if this server does not support it.
    pub fn can(&self) -> Vec<ActionStatus> {
        let can = |action, capability| {
            let reason = self.backend.capabilities().reason(capability).map(str::to_owned);
            ActionStatus { action, allowed: reason.is_none(), reason }
        };
        vec![
            can(Action::Release, Capability::Release),
            can(Action::Retry, Capability::ChangeJobs),
            can(Action::Promote, Capability::ChangeJobs),
            can(Action::Remove, Capability::ChangeJobs),
            can(Action::Edit, Capability::EditData),
            can(Action::Pause, Capability::Pause),
            can(Action::Resume, Capability::Pause),
            can(Action::Clean, Capability::Clean),
        ]
    }

    fn lists(&self) -> Vec<ConnectionList> {
        let supports = |capability| self.backend.capabilities().supports(capability);
        let mut lists = vec![ConnectionList::Keys, ConnectionList::Jobs, ConnectionList::Queues];
        if supports(Capability::PastAdds) || supports(Capability::LiveAdds) {
            lists.push(ConnectionList::Adds);
        }
        if supports(Capability::Schedules) {
            lists.push(ConnectionList::Schedules);
        }
        lists
    }

    /// Explains which details of adds this server does not report.
    fn unknown(&self) -> Option<String> {
        let needed = [Capability::AddClient, Capability::DuplicatePayloads, Capability::LiveAdds];
        let reasons: Vec<String> = needed
            .into_iter()
            .filter_map(|capability| self.backend.capabilities().reason(capability).map(str::to_owned))
            .collect();
        (!reasons.is_empty()).then(|| reasons.join(" "))
    }
}

/// Exclusive use of the poller. If the poll is canceled, the next one starts with a new poller.
struct PollGuard<'a> {
    connection: &'a Connection,
    poller: Option<Poller>,
}

impl<'a> PollGuard<'a> {
    fn take(connection: &'a Connection) -> Option<PollGuard<'a>> {
        let poller = connection.poller.lock().take()?;
        Some(PollGuard { connection, poller: Some(poller) })
    }

    async fn read(mut self) -> u32 {
        let mut poller = self.poller.take().unwrap_or_default();
        let timer = ResponseTimer::start();
        self.connection.cache().poll_timer = Some(timer.clone());
        let again_ms = timer.watch(poller.poll(self.connection)).await;
        self.poller = Some(poller);
        again_ms
    }
}

impl Drop for PollGuard<'_> {
    fn drop(&mut self) {
        self.connection.cache().poll_timer = None;
        *self.connection.poller.lock() = Some(self.poller.take().unwrap_or_default());
    }
}

#[cfg(test)]
#[path = "connection_tests.rs"]
mod connection_tests;
