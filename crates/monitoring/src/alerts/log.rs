//! Turns the problems of each check into alerts with a start, an end and a peak.

use crate::alerts::kinds::AlertKindExt;
use crate::alerts::monitor::{Check, MINUTE, Problem};
use onceover_broker::alert_store::{ALERTS_MAX, LoggedAlert};
use onceover_views::api::view::AlertKind;
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use strum::VariantArray;

/// Active alerts that are saved, most severe first. The limit leaves room in the file for past alerts.
const ACTIVE_SAVED_MAX: usize = ALERTS_MAX / 2;
/// An alert keeps its start if a check finds it again within this time, and none in between has shown that it was resolved.
pub(super) const PAUSE_MAX: i64 = 5 * MINUTE;

type AlertId = (AlertKind, String);

#[derive(Debug)]
pub(super) struct OpenAlert {
    pub problem: Problem,
    /// Ends at the last check that saw the problem.
    pub record: LoggedAlert,
    /// Whether it was already active before an interruption of the checks.
    pub is_resumed: bool,
}

#[derive(Debug, Default)]
pub(super) struct AlertLog {
    pub active: BTreeMap<AlertId, OpenAlert>,
    /// Alerts that were active shortly before the current series of checks, and that continue if their problem is still there.
    resumable: BTreeMap<AlertId, LoggedAlert>,
    /// Alerts that have ended and are not in the file yet.
    unsaved: Vec<LoggedAlert>,
}

impl AlertLog {
    /// Keeps each alert about missing workers active if no job can have run. Removing the oldest jobs starts the restart time again,
    /// although no worker has returned.
    pub fn continue_missing_workers(&self, check: &mut Check) {
        for queue in &mut check.queues {
            let Some(finding) = queue.missing_workers.take() else { continue };
            let Some(open) = self.active.get(&(finding.kind, queue.queue.clone())) else { continue };
            let began_at = open.problem.began_at();
            if queue.moved_at > began_at {
                continue;
            }
            if queue.unrecorded_until > began_at {
                queue.unjudged_kinds.push(finding.kind);
            } else {
                queue.findings.push(finding);
            }
        }
    }

    /// Starts, updates and ends alerts, and returns whether any started or ended. After a pause in the checks, nobody knows when a
    /// problem went away, so its alert ends when it was last seen.
    pub fn update(&mut self, check: &Check, was_paused: bool) -> bool {
        let (mut previous, mut has_changed) = (std::mem::take(&mut self.active), false);
        for problem in check.problems() {
            let id = (problem.kind, problem.queue.clone());
            let mut record = LoggedAlert {
                kind: problem.kind.as_str().to_owned(),
                queue: problem.queue.clone(),
                started_at: problem.began_at().map_or(check.now, |at| at.min(check.now)),
                is_start_known: problem.began_at().is_some(),
                ended_at: check.now,
                is_resolved: false,
                peak: problem.count(),
            };
            let (open, resumed) = (previous.remove(&id), self.resumable.remove(&id));
            let is_resumed = open.as_ref().map_or(resumed.is_some(), |open| open.is_resumed);
            let is_new = open.is_none();
            if let Some(earlier) = open.map(|open| open.record).or(resumed) {
                record.merge(&earlier);
            }
            has_changed |= is_new;
            self.active.insert(id, OpenAlert { problem, record, is_resumed });
        }
        let unjudged = unjudged_alerts(check);
        let is_unread = |kind: AlertKind| {
            check.lacks_queues
                || (check.lacks_keys && !kind.key_codes().is_empty())
                || (check.lacks_findings && needs_search(kind))
        };
        self.resumable
            .retain(|id, alert| is_unread(id.0) || (unjudged.contains(id) && check.now - alert.ended_at <= PAUSE_MAX));
        for (id, OpenAlert { record, .. }) in previous {
            has_changed = true;
            if is_unread(id.0) || unjudged.contains(&id) {
                self.resumable.insert(id, record.clone());
                self.end(record);
            } else if was_paused {
                self.end(record);
            } else {
                self.end(LoggedAlert { ended_at: check.now, is_resolved: true, ..record });
            }
        }
        has_changed
    }

    /// Ends all alerts at the time they were last seen.
    pub fn interrupt(&mut self) {
        self.resumable.clear();
        std::mem::take(&mut self.active).into_values().for_each(|open| self.end(open.record));
    }

    /// Lets the unresolved ones among these alerts continue.
    pub fn allow_resuming(&mut self, alerts: impl Iterator<Item = LoggedAlert>) {
        let with_id = |alert: LoggedAlert| Some(((alert.kind.parse::<AlertKind>().ok()?, alert.queue.clone()), alert));
        self.resumable = alerts.filter(|alert| !alert.is_resolved).filter_map(with_id).collect();
    }

    pub fn to_save(&self) -> Vec<LoggedAlert> {
        let active = self.active.values().take(ACTIVE_SAVED_MAX).map(|open| &open.record);
        self.unsaved.iter().chain(active).cloned().collect()
    }

    pub fn mark_saved(&mut self) {
        self.unsaved.clear();
    }

    /// Combines the alerts from the file with the unsaved ones, and leaves out those that are still active. The newest end comes first.
    pub fn past(&self, mut alerts: Vec<LoggedAlert>) -> Vec<LoggedAlert> {
        for unsaved in &self.unsaved {
            match alerts.iter_mut().find(|alert| alert.overlaps(unsaved)) {
                Some(alert) => alert.merge(unsaved),
                None => alerts.push(unsaved.clone()),
            }
        }
        let active =
            |alert: &LoggedAlert| self.active.get(&(alert.kind.parse::<AlertKind>().ok()?, alert.queue.clone()));
        alerts.retain(|alert| !active(alert).is_some_and(|open| open.record.overlaps(alert)));
        alerts.sort_by_key(|alert| Reverse(alert.ended_at));
        alerts
    }

    fn end(&mut self, alert: LoggedAlert) {
        if self.unsaved.len() >= ALERTS_MAX {
            self.unsaved.drain(..ALERTS_MAX / 10);
        }
        self.unsaved.push(alert);
    }
}

/// Returns whether an alert comes from the search of a queue's adds and runs.
fn needs_search(kind: AlertKind) -> bool {
    kind.key_codes().is_empty() && !matches!(kind, AlertKind::NoWorker | AlertKind::LongWait)
}

/// Returns the alerts that a check can neither raise nor rule out in a queue that it has read.
fn unjudged_alerts(check: &Check) -> BTreeSet<AlertId> {
    let mut alerts = BTreeSet::new();
    for queue in &check.queues {
        let unsearched = AlertKind::VARIANTS.iter().filter(|kind| queue.lacks_findings && needs_search(**kind));
        for kind in queue.unjudged_kinds.iter().chain(unsearched) {
            alerts.insert((*kind, queue.queue.clone()));
        }
    }
    alerts
}
