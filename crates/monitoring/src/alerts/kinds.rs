//! The name of each kind of alert, and the button of each finding.

use onceover_broker::alert_store::LoggedAlert;
use onceover_views::api::view::{
    AlertCause, AlertEnd, AlertFix, AlertFixAction, AlertKind, KeyAlertCode, PastAlert, Severity,
};
use onceover_views::query::filter::quoted;
use onceover_views::rows::finding::{Code, Finding, NextStep};
use onceover_views::text::words::{plural, queue_name, visible};

pub trait AlertKindExt: Copy {
    /// Returns the name in the alert file.
    fn as_str(self) -> &'static str;
    /// Returns the alerts that the Keys screen shows for the stuck keys of this kind.
    fn key_codes(self) -> &'static [KeyAlertCode];
    fn cause(self) -> Option<AlertCause>;
    /// Returns the usual severity, for the alert log.
    fn severity(self) -> Severity;
    fn label(self) -> &'static str;
    /// `affected` is the number of jobs or keys.
    fn title(self, queue: &str, affected: u64) -> String;
    fn peak(self, affected: u64) -> String;
}

/// Returns a kind's label, what it counts, and its usual severity.
fn entry(kind: AlertKind) -> (&'static str, &'static str, Severity) {
    match kind {
        AlertKind::RejectedAdds => ("The server rejects adds", "", Severity::Error),
        AlertKind::NoWorker => ("No workers", "job", Severity::Error),
        AlertKind::NoCompletions => ("No jobs complete", "", Severity::Error),
        AlertKind::StuckKeys => ("Stuck keys", "key", Severity::Error),
        AlertKind::StuckJobIds => ("Stuck job IDs", "job ID", Severity::Error),
        AlertKind::BlockedKeys => ("Blocked flows", "key", Severity::Error),
        AlertKind::RenewedKeys => ("Keys kept alive by duplicates", "key", Severity::Error),
        AlertKind::StarvedKey => ("Adds blocked by an unfinished job", "key", Severity::Error),
        AlertKind::StoppedSchedules => ("Stopped schedules", "schedule", Severity::Error),
        AlertKind::LongWait => ("Long wait time", "job", Severity::Error),
        AlertKind::StuckQueue => ("Work held up", "", Severity::Error),
        AlertKind::ThrownAdd => ("Adds that threw an error", "add", Severity::Error),
        AlertKind::MissingValue => ("Missing value", "key", Severity::Error),
        AlertKind::FailuresRise => ("High failure rate", "job", Severity::Warn),
        AlertKind::PostponedJobs => ("Endless debouncing", "job", Severity::Warn),
        AlertKind::WorkerGone => ("Worker disconnected", "job", Severity::Warn),
        AlertKind::LeaseLost => ("Stalled jobs", "job", Severity::Warn),
        AlertKind::Twin => ("Queued copies", "key", Severity::Warn),
        AlertKind::QueuedCopies => ("Queued copies", "job", Severity::Warn),
        AlertKind::CompletedId => ("Adds blocked by a completed job", "job", Severity::Warn),
        AlertKind::LostChange => ("Lost changes", "add", Severity::Warn),
        AlertKind::UnknownOption => ("Unknown option", "add", Severity::Warn),
        AlertKind::UnusedOption => ("Option without effect", "add", Severity::Warn),
        AlertKind::DuplicateSchedule => ("Duplicate schedules", "schedule", Severity::Warn),
        AlertKind::LongPause => ("Long pause", "job", Severity::Warn),
        AlertKind::FarFuture => ("Very long delay or TTL", "", Severity::Warn),
        AlertKind::UnverifiedJobId => ("Failed jobs with custom IDs", "job", Severity::Warn),
    }
}

impl AlertKindExt for AlertKind {
    fn as_str(self) -> &'static str {
        self.into()
    }

    fn key_codes(self) -> &'static [KeyAlertCode] {
        match self {
            AlertKind::StuckKeys => &[KeyAlertCode::OwnerMissing, KeyAlertCode::OwnerEnded],
            AlertKind::StuckJobIds => &[KeyAlertCode::Retained],
            AlertKind::BlockedKeys => &[KeyAlertCode::Blocked],
            AlertKind::RenewedKeys => &[KeyAlertCode::Renewed],
            _ => &[],
        }
    }

    fn cause(self) -> Option<AlertCause> {
        match self {
            AlertKind::NoWorker => Some(AlertCause::NoWorker),
            AlertKind::StuckKeys | AlertKind::StuckJobIds | AlertKind::BlockedKeys | AlertKind::RenewedKeys => {
                Some(AlertCause::StuckKeys)
            }
            AlertKind::FailuresRise => Some(AlertCause::FailuresRise),
            AlertKind::LongWait => Some(AlertCause::LongWait),
            AlertKind::PostponedJobs => Some(AlertCause::PostponedJobs),
            AlertKind::NoCompletions | AlertKind::StarvedKey => Some(AlertCause::NoCompletions),
            _ => None,
        }
    }

    fn severity(self) -> Severity {
        entry(self).2
    }

    fn label(self) -> &'static str {
        entry(self).0
    }

    fn title(self, queue: &str, affected: u64) -> String {
        let queue = format!("queue \"{}\"", visible(queue_name(queue)));
        let (label, noun, _) = entry(self);
        match self {
            AlertKind::RejectedAdds => label.to_owned(),
            AlertKind::NoWorker | AlertKind::FailuresRise | AlertKind::LongWait | AlertKind::PostponedJobs => {
                format!("{label} on {queue}")
            }
            AlertKind::StuckKeys | AlertKind::StuckJobIds => {
                format!("{} in {queue}", plural(affected, &format!("stuck {noun}")))
            }
            AlertKind::StoppedSchedules => format!("{} in {queue}", plural(affected, "stopped schedule")),
            _ => format!("{label} in {queue}"),
        }
    }

    fn peak(self, affected: u64) -> String {
        match (self, entry(self).1) {
            (_, "") => String::new(),
            (AlertKind::NoWorker | AlertKind::LongWait, noun) => format!("peak backlog: {}", plural(affected, noun)),
            (_, noun) => format!("peak: {}", plural(affected, noun)),
        }
    }
}

pub(super) fn fix(finding: &Finding, queue: &str) -> AlertFix {
    let of_queue = |filter: &str| Some(format!("queue:={} {filter}", quoted(queue)));
    let (action, label, filter) = match &finding.next {
        NextStep::None | NextStep::Resume => (AlertFixAction::ViewQueue, "View queue", None),
        NextStep::Jobs(filter) => (AlertFixAction::ViewQueue, "View jobs", Some(filter.clone())),
        NextStep::FailedJobs => (AlertFixAction::ViewFailedJobs, "View failed jobs", None),
        NextStep::Adds(filter) => (AlertFixAction::ViewAdds, "View adds", Some(filter.clone())),
        NextStep::Keys(filter) => (AlertFixAction::ViewJobIds, "View job IDs", of_queue(filter)),
        NextStep::Schedules | NextStep::RemoveScheduled(_) => (AlertFixAction::ViewSchedules, "View schedules", None),
        NextStep::Why => return key_fix(finding, queue),
    };
    AlertFix { action, label: label.to_owned(), filter, key: None }
}

fn key_fix(finding: &Finding, queue: &str) -> AlertFix {
    let codes: Vec<&str> = finding.kind.key_codes().iter().map(Into::into).collect();
    let is_one = finding.count == 1 || codes.is_empty();
    let (action, label) = match (finding.code, is_one) {
        (Code::StuckKey | Code::RenewedKey, true) => (AlertFixAction::ReleaseKeys, "Release key…"),
        (Code::StuckKey | Code::RenewedKey, false) => (AlertFixAction::ReleaseKeys, "Release stuck keys…"),
        (Code::StuckJobId | Code::CompletedId, true) => (AlertFixAction::ViewJobIds, "View job ID"),
        (Code::StuckJobId, false) => (AlertFixAction::ViewJobIds, "View job IDs"),
        (_, true) => (AlertFixAction::ViewKeys, "View key"),
        (_, false) => (AlertFixAction::ViewKeys, "View keys"),
    };
    let filter = (!codes.is_empty()).then(|| format!("queue:={} alert:{}", quoted(queue), codes.join(",")));
    AlertFix { action, label: label.to_owned(), filter, key: if is_one { finding.example.clone() } else { None } }
}

/// Returns `None` for a kind that only another version of Onceover knows.
pub(super) fn past_alert(alert: LoggedAlert, is_active: bool) -> Option<PastAlert> {
    let kind = alert.kind.parse::<AlertKind>().ok()?;
    Some(PastAlert {
        kind,
        severity: kind.severity(),
        title: kind.title(&alert.queue, alert.peak),
        label: kind.label().to_owned(),
        peak: kind.peak(alert.peak),
        started_at: alert.started_at,
        start_known: alert.is_start_known,
        ended_at: alert.ended_at,
        end: match (is_active, alert.is_resolved) {
            (true, _) => AlertEnd::Active,
            (false, true) => AlertEnd::Resolved,
            (false, false) => AlertEnd::LastSeen,
        },
        queue: alert.queue,
    })
}
