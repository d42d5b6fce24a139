//! The alerts, mutes and queue samples of one server, and when they are saved.

use crate::alerts::kinds::{AlertKindExt, fix, past_alert};
use crate::alerts::log::{AlertLog, OpenAlert, PAUSE_MAX};
use crate::alerts::metrics;
use crate::alerts::monitor::{Check, MINUTE};
use crate::alerts::mutes::{MuteTarget, Mutes};
use crate::alerts::notifications::{AlertCauseExt, AlertsByCause, Notifications};
use crate::alerts::sampler::Sampler;
use crate::history::charts::{add_samples, period};
use onceover_broker::alert_store::{AlertFile, AlertFileError, LoggedAlert, Mute, MuteScope, Samples};
use onceover_views::api::request::HistoryQuery;
use onceover_views::api::result::{Outcome, done, refused};
use onceover_views::api::view::{
    ActionResult, ActiveAlert, Alert, AlertCause, AlertSummary, AlertedQueue, AlertsView, HistoryView, MutedCause,
    MutedQueue, RefusalCode,
};
use onceover_views::rows::finding::Finding;
use parking_lot::{Mutex, MutexGuard};
use std::collections::{BTreeSet, HashSet};
use std::sync::Arc;
use strum::VariantArray;

/// Checks that are further apart than this have missed what happened in between.
const PAUSE_MIN: i64 = 30_000;
/// A remote server's time is estimated, and can step back this far without its clock having been changed.
const CLOCK_TOLERANCE: i64 = 5_000;
/// How often samples are saved while queues change or an alert is active, and while jobs only wait. Otherwise they are saved on exit.
const SAVE_INTERVAL: i64 = MINUTE;
const QUIET_SAVE_INTERVAL: i64 = 15 * MINUTE;
const RESOLVED_PERIOD: i64 = 7 * 24 * 60 * MINUTE;
/// Alerts per list in a response.
const LISTED_MAX: usize = 200;
/// Queues per cause in the overview.
const QUEUES_LISTED_MAX: usize = 10;

/// A tracker's methods may wait for the disk, so never lock it on the core thread.
#[derive(Clone, Debug, Default)]
pub struct SharedTracker(Arc<Mutex<Tracker>>);

impl SharedTracker {
    pub fn new(tracker: Tracker) -> SharedTracker {
        SharedTracker(Arc::new(Mutex::new(tracker)))
    }

    pub fn lock(&self) -> MutexGuard<'_, Tracker> {
        self.0.lock()
    }

    pub fn is_shared(&self) -> bool {
        Arc::strong_count(&self.0) > 1
    }
}

#[derive(Debug, Default)]
pub struct Tracker {
    file: AlertFile,
    /// The local broker counts its finished jobs itself, and keeps its muted causes in its database.
    is_local: bool,
    /// The queue names that a remote server's part of the file had before the first check.
    stored_queues: HashSet<String>,
    /// Whether the last check had read the whole server, and the queues that it could not judge.
    has_read_all: bool,
    unjudged: Vec<AlertedQueue>,
    log: AlertLog,
    sampler: Sampler,
    mutes: Mutes,
    notifications: Notifications,
    summary: AlertSummary,
    checked_at: Option<i64>,
    /// When the last save was attempted.
    saved_at: i64,
    /// The error of the last save, or of the last read.
    save_error: Option<String>,
    read_error: Option<String>,
}

/// The effects of a check.
#[derive(Debug, Default)]
pub struct Changes {
    /// The alerts to announce.
    pub raised: AlertsByCause,
    /// Whether the UI should refresh.
    pub is_visible: bool,
}

impl Tracker {
    pub fn local(file: AlertFile) -> Tracker {
        Tracker { file, is_local: true, ..Tracker::default() }
    }

    pub fn remote(mut file: AlertFile) -> Tracker {
        // Reading the alerts reports any error.
        Tracker { stored_queues: file.queues().unwrap_or_default(), file, ..Tracker::default() }
    }

    /// Processes a check, and saves if an alert started or ended or a save is due.
    pub fn observe(&mut self, mut check: Check) -> Changes {
        let before = self.visible_state();
        self.end_series_if_interrupted(check.now);
        check.now = check.now.max(self.checked_at.unwrap_or(i64::MIN));
        let now = check.now;
        let previous_check = self.checked_at.replace(now);
        if previous_check.is_none() {
            self.begin_series(now);
        }
        let previous_check = previous_check.filter(|at| now - at <= PAUSE_MIN);
        self.log.continue_missing_workers(&mut check);
        let has_changed = self.log.update(&check, previous_check.is_none());
        self.has_read_all = !(check.lacks_queues || check.lacks_keys || check.lacks_findings);
        let doubts = check
            .queues
            .iter()
            .filter_map(|queue| Some(AlertedQueue { text: queue.doubt.clone()?, queue: queue.queue.clone() }));
        self.unjudged = doubts.collect();
        self.sampler.record(&check, previous_check.filter(|_| !self.is_local));
        let is_busy = self.sampler.has_activity || !self.log.active.is_empty() || !self.is_local;
        let interval = if is_busy { SAVE_INTERVAL } else { QUIET_SAVE_INTERVAL };
        if has_changed || ((is_busy || self.sampler.has_waiting_jobs) && now - self.saved_at >= interval) {
            self.save();
            // Another process may have changed them.
            self.load_mutes();
        }
        self.apply_mutes(now);
        let raised = self.notifications.update(now, unmuted(&self.log, &self.mutes));
        Changes { raised, is_visible: self.visible_state() != before }
    }

    /// Returns whether the last check was so recent that another one would continue its series without a pause.
    pub fn is_current(&self, now: i64) -> bool {
        self.checked_at.is_some_and(|at| now - at <= PAUSE_MIN)
    }

    /// Ends the active alerts if the checks have stopped or the clock was set back, because nothing is known about them anymore.
    pub fn end_series_if_interrupted(&mut self, now: i64) {
        if self.checked_at.is_some_and(|at| !(-CLOCK_TOLERANCE..=PAUSE_MAX).contains(&(now - at))) {
            self.log.interrupt();
            self.save();
            self.has_read_all = false;
            self.checked_at = None;
            self.apply_mutes(now);
        }
    }

    /// Saves the alerts of a database that has been replaced, but not its samples.
    pub fn save_without_samples(&mut self) {
        self.sampler = Sampler::default();
        self.save();
    }

    /// Writes everything that is not in the file yet. After an error, it stays in memory for the next attempt.
    pub fn save(&mut self) {
        self.saved_at = self.checked_at.unwrap_or(self.saved_at);
        let alerts = self.log.to_save();
        if alerts.is_empty() && self.sampler.unsaved.is_empty() {
            return;
        }
        self.save_error = self.file.save(&alerts, &self.sampler.unsaved).err().map(|error| error.to_string());
        if self.save_error.is_none() {
            self.log.mark_saved();
            self.sampler.mark_saved();
        }
    }

    /// Saves the last checks of a connection that is no longer polled.
    pub fn save_if_behind(&mut self) {
        if self.checked_at.is_some_and(|at| at > self.saved_at) {
            self.save();
        }
    }

    /// Adds and saves what was learned about finished jobs outside of a check.
    pub fn add_samples(&mut self, samples: &Samples) {
        if !samples.is_empty() {
            self.sampler.unsaved.merge(samples);
            self.save();
        }
    }

    /// Moves saved alerts, mutes and samples from each former queue name to the current one. If both names were in the file, they
    /// belong to different queues.
    pub fn rename_queues(&mut self, names: &[(String, String)]) {
        let stored = std::mem::take(&mut self.stored_queues);
        for (old, new) in names.iter().filter(|(old, new)| stored.contains(old) && !stored.contains(new)) {
            self.save_error = self.file.rename_queue(old, new).err().map(|error| error.to_string());
            self.load_mutes();
        }
    }

    pub fn summary(&self) -> AlertSummary {
        self.summary
    }

    /// Returns one entry per cause, whether active or not.
    pub fn by_cause(&self) -> Vec<Alert> {
        let alert = |cause: AlertCause| {
            let queues = self.notifications.active.get(&cause).map_or(&[][..], Vec::as_slice);
            let (listed, more) = queues.split_at(queues.len().min(QUEUES_LISTED_MAX));
            let (title, muted) = (cause.title().to_owned(), self.mutes.causes.contains(&cause));
            Alert { cause, title, muted, queues: listed.to_vec(), more: more.len() as u64, unknown: None }
        };
        AlertCause::VARIANTS.iter().copied().map(alert).collect()
    }

    pub fn view(&mut self, revision: u64, now: i64) -> AlertsView {
        self.load_mutes();
        self.apply_mutes(now);
        let mut findings = Vec::new();
        for open in self.log.active.values() {
            findings.extend(open.problem.findings.iter().map(|finding| (open, finding)));
        }
        findings.sort_by_cached_key(|(open, finding)| (self.mutes.covers(&open.problem), finding.rank(now)));
        let more_active = findings.len().saturating_sub(LISTED_MAX) as u64;
        let active =
            findings.into_iter().take(LISTED_MAX).map(|(open, finding)| self.active_alert(open, finding)).collect();
        let resolved = self.past_alerts(now - RESOLVED_PERIOD);
        let muted_queue = |((queue, kind), until): (&MuteTarget, &Option<i64>)| MutedQueue {
            queue: queue.clone(),
            only: kind.map(|kind| (kind, kind.label().to_owned())),
            until: *until,
        };
        let muted_cause = |cause: &AlertCause| MutedCause { cause: *cause, title: cause.title().to_owned() };
        AlertsView {
            revision,
            now,
            checking: !self.has_read_all,
            unjudged: self.unjudged().take(QUEUES_LISTED_MAX).cloned().collect(),
            active,
            more_active,
            more_resolved: resolved.len().saturating_sub(LISTED_MAX) as u64,
            resolved: resolved.into_iter().take(LISTED_MAX).filter_map(|alert| past_alert(alert, false)).collect(),
            muted_queues: self.mutes.queues.iter().map(muted_queue).collect(),
            muted_causes: self.mutes.causes.iter().map(muted_cause).collect(),
            undetected: Vec::new(),
            note: None,
            storage_error: self.storage_error(),
        }
    }

    /// Returns the gauges for Prometheus. `has_whole_lists` is false if part of the server cannot be read.
    pub fn metrics(&mut self, has_whole_lists: bool, now: i64) -> String {
        self.load_mutes();
        self.apply_mutes(now);
        let is_complete =
            has_whole_lists && self.has_read_all && self.is_current(now) && self.unjudged().next().is_none();
        metrics::status(true, is_complete)
            + &metrics::findings(unmuted(&self.log, &self.mutes).map(|open| &open.problem))
    }

    fn unjudged(&self) -> impl Iterator<Item = &AlertedQueue> {
        self.unjudged.iter().filter(|doubt| !self.mutes.queues.contains_key(&(doubt.queue.clone(), None)))
    }

    /// Returns the saved and unsaved samples for a chart.
    pub fn samples(&mut self, query: &HistoryQuery) -> Samples {
        let stored = self.file.samples(period(query.period), query.queue.as_deref());
        let mut samples = self.read_or_default(stored);
        samples.merge(&self.sampler.unsaved);
        samples
    }

    /// Adds the queue depth, the gaps and the alerts to a chart. See [`add_samples`] for `adds_since`.
    pub fn complete_history(
        &mut self,
        view: &mut HistoryView,
        query: &HistoryQuery,
        samples: &Samples,
        adds_since: Option<i64>,
    ) {
        let (read_error, from) = (self.read_error.clone(), view.total.at);
        add_samples(view, query, samples, adds_since);
        view.depth_now = self.sampler.depth(query.queue.as_deref()).filter(|_| self.is_current(view.now));
        let past = self.past_alerts(from).into_iter().map(|alert| (alert, false));
        let alerts = self.log.active.values().map(|open| (open.record.clone(), true)).chain(past);
        let alerts = alerts.filter(|(alert, _)| {
            alert.started_at <= view.now + CLOCK_TOLERANCE
                && query.queue.as_ref().is_none_or(|queue| *queue == alert.queue)
        });
        view.alerts = alerts.take(LISTED_MAX).filter_map(|(alert, is_active)| past_alert(alert, is_active)).collect();
        view.alerts.sort_by_key(|alert| alert.started_at);
        view.notes.extend(read_error.map(|error| format!("Earlier queue depths and alerts are missing. {error}")));
    }

    pub fn mute_queue(&mut self, target: MuteTarget, muted: bool, for_ms: Option<u64>, now: i64) -> Outcome {
        self.load_mutes();
        self.mutes.expire(now);
        let (mute, message) = self.mutes.plan(&target, muted, for_ms, now)?;
        if let Err(error) = self.file.set_mute(&mute, now) {
            return Ok(not_saved(&error));
        }
        self.mutes.queues.insert(target, mute.until);
        self.apply_mutes(now);
        Ok(done(message))
    }

    /// For the local broker, the caller has already saved the change.
    pub fn mute_cause(&mut self, cause: AlertCause, muted: bool, now: i64) -> ActionResult {
        let mute = Mute { scope: MuteScope::Cause, name: cause.as_str().to_owned(), until: (!muted).then_some(now) };
        if !self.is_local
            && let Err(error) = self.file.set_mute(&mute, now)
        {
            return not_saved(&error);
        }
        let message = self.mutes.set_cause(cause, muted);
        self.apply_mutes(now);
        done(message)
    }

    /// Takes the local broker's muted causes from its database. Returns whether they have changed.
    pub fn set_muted_causes(&mut self, names: &[String]) -> bool {
        let causes: BTreeSet<_> = names.iter().filter_map(|name| name.parse().ok()).collect();
        std::mem::replace(&mut self.mutes.causes, causes) != self.mutes.causes
    }

    fn begin_series(&mut self, now: i64) {
        self.saved_at = now;
        self.load_mutes();
        let recent = self.past_alerts(now - PAUSE_MAX).into_iter();
        self.log.allow_resuming(recent.filter(|alert| alert.ended_at <= now + CLOCK_TOLERANCE));
    }

    fn load_mutes(&mut self) {
        // If the file cannot be read, the known mutes remain. Reading the alerts reports the error.
        let Ok(stored) = self.file.mutes().map(Mutes::from_stored) else { return };
        self.mutes.queues = stored.queues;
        if !self.is_local {
            self.mutes.causes = stored.causes;
        }
    }

    fn apply_mutes(&mut self, now: i64) {
        self.mutes.expire(now);
        // An alert that was muted may never have been announced.
        self.log.active.values_mut().for_each(|open| open.is_resumed &= !self.mutes.covers(&open.problem));
        let alerts = || unmuted(&self.log, &self.mutes);
        let severity = alerts().filter_map(|open| open.problem.severity()).max();
        let findings = || alerts().flat_map(|open| &open.problem.findings);
        // The dormant ones share one row.
        let count = findings().filter(|finding| !finding.is_dormant).count() as u64
            + u64::from(findings().any(|finding| finding.is_dormant));
        self.summary = AlertSummary { count, severity };
        self.notifications.list(alerts());
    }

    /// Muted alerts are left out, so that they do not wake an idle UI.
    fn visible_state(&self) -> impl PartialEq + use<> {
        let alerts = unmuted(&self.log, &self.mutes).map(|open| {
            (open.problem.kind, open.problem.queue.clone(), open.problem.count(), open.problem.findings.len())
        });
        (alerts.collect::<Vec<_>>(), self.mutes.clone(), self.save_error.clone(), self.summary, self.unjudged().count())
    }

    fn active_alert(&self, OpenAlert { problem, record, .. }: &OpenAlert, finding: &Finding) -> ActiveAlert {
        ActiveAlert {
            kind: problem.kind,
            code: finding.code.as_str().to_owned(),
            queue: problem.queue.clone(),
            cause: problem.kind.cause(),
            severity: finding.severity(),
            title: problem.kind.title(&problem.queue, finding.count),
            text: format!("{} {}", finding.problem, finding.fix),
            started_at: finding.span.began_at.unwrap_or(record.started_at),
            start_known: finding.span.began_at.is_some(),
            last_at: finding.span.last_at,
            dormant: finding.is_dormant,
            muted: self.mutes.covers(problem),
            fix: fix(finding, &problem.queue),
        }
    }

    fn past_alerts(&mut self, since: i64) -> Vec<LoggedAlert> {
        let stored = self.file.alerts(since);
        let stored = self.read_or_default(stored);
        let mut alerts = self.log.past(stored);
        alerts.retain(|alert| alert.ended_at >= since);
        alerts
    }

    fn read_or_default<T: Default>(&mut self, result: Result<T, AlertFileError>) -> T {
        self.read_error = result.as_ref().err().map(ToString::to_string);
        result.unwrap_or_default()
    }

    fn storage_error(&self) -> Option<String> {
        let damaged = self.file.damaged_copy().map(|copy| {
            format!("The alert log was damaged, so a new one was started. The old file is {}.", copy.display())
        });
        let unsaved =
            self.save_error.as_ref().map(|error| format!("Alerts are kept only until Onceover stops. {error}"));
        unsaved.or_else(|| Some(format!("Earlier alerts are missing. {}", self.read_error.as_ref()?))).or(damaged)
    }
}

fn unmuted<'a>(log: &'a AlertLog, mutes: &'a Mutes) -> impl Iterator<Item = &'a OpenAlert> {
    log.active.values().filter(|open| !mutes.covers(&open.problem))
}

pub fn not_saved(error: &impl std::fmt::Display) -> ActionResult {
    refused(RefusalCode::NotPossible, format!("The alert setting was not saved. {error}"))
}
