//! The names, severity, text and fix of each kind of alert.

use crate::alerts::monitor::{Problem, RECENT_PERIOD};
use onceover_backend::MAX_WAIT_MS;
use onceover_broker::alert_store::LoggedAlert;
use onceover_engine::time::Millis;
use onceover_explain::api::view::{
    ActiveAlert, AlertCause, AlertEnd, AlertFix, AlertFixAction, AlertKind, KeyAlertCode, PastAlert, Severity,
};
use onceover_explain::rows::finding::{Evidence, Finding};
use onceover_explain::text::words::{code, count, period, plural, queue_name, spelled_duration, visible};
use strum::VariantArray;

pub trait AlertKindExt: Copy {
    /// Returns the name in the alert file.
    fn as_str(self) -> &'static str;

    /// Returns `None` for codes that describe intended behavior, or that the queue's own alert covers.
    fn of_key(code: KeyAlertCode) -> Option<AlertKind>;
    fn key_codes(self) -> &'static [KeyAlertCode];
    fn cause(self) -> Option<AlertCause>;
    fn severity(self) -> Severity;
    fn label(self) -> &'static str;
    /// `affected` is the number of jobs or keys.
    fn title(self, queue: &str, affected: u64) -> String;
    fn peak(self, affected: u64) -> String;
}

impl AlertKindExt for AlertKind {
    fn as_str(self) -> &'static str {
        self.into()
    }

    fn of_key(code: KeyAlertCode) -> Option<AlertKind> {
        AlertKind::VARIANTS.iter().copied().find(|kind| kind.key_codes().contains(&code))
    }

    fn key_codes(self) -> &'static [KeyAlertCode] {
        match self {
            AlertKind::NoWorker
            | AlertKind::FailuresRise
            | AlertKind::LongWait
            | AlertKind::StoppedSchedules
            | AlertKind::StuckQueue
            | AlertKind::MissingValue
            | AlertKind::CompletedId
            | AlertKind::LostChange
            | AlertKind::QueuedCopies
            | AlertKind::UnknownOption => &[],
            AlertKind::StuckKeys => &[KeyAlertCode::OwnerMissing, KeyAlertCode::OwnerEnded],
            AlertKind::StuckJobIds => &[KeyAlertCode::Retained],
            AlertKind::BlockedKeys => &[KeyAlertCode::Blocked],
            AlertKind::RenewedKeys => &[KeyAlertCode::Renewed],
            AlertKind::PostponedJobs => &[KeyAlertCode::Starving],
            AlertKind::WorkerGone => &[KeyAlertCode::WorkerGone],
            AlertKind::LeaseLost => &[KeyAlertCode::LeaseLost],
            AlertKind::Twin => &[KeyAlertCode::Twin],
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
            AlertKind::WorkerGone
            | AlertKind::LeaseLost
            | AlertKind::Twin
            | AlertKind::StoppedSchedules
            | AlertKind::StuckQueue
            | AlertKind::MissingValue
            | AlertKind::CompletedId
            | AlertKind::LostChange
            | AlertKind::QueuedCopies
            | AlertKind::UnknownOption => None,
        }
    }

    fn severity(self) -> Severity {
        if self <= AlertKind::FailuresRise || self == AlertKind::MissingValue {
            Severity::Error
        } else {
            Severity::Warn
        }
    }

    fn label(self) -> &'static str {
        match self {
            AlertKind::NoWorker => "No workers",
            AlertKind::StuckKeys => "Stuck keys",
            AlertKind::StuckJobIds => "Stuck job IDs",
            AlertKind::BlockedKeys => "Blocked flows",
            AlertKind::StoppedSchedules => "Stopped schedules",
            AlertKind::FailuresRise => "High failure rate",
            AlertKind::RenewedKeys => "Keys kept alive by duplicates",
            AlertKind::LongWait => "Long wait time",
            AlertKind::PostponedJobs => "Endless debouncing",
            AlertKind::WorkerGone => "Worker disconnected",
            AlertKind::LeaseLost => "Repeated stalls",
            AlertKind::Twin => "Shared keys",
            AlertKind::StuckQueue => "Work held up",
            AlertKind::MissingValue => "Missing value",
            AlertKind::CompletedId => "Adds blocked by a completed job",
            AlertKind::LostChange => "Lost changes",
            AlertKind::QueuedCopies => "Queued copies",
            AlertKind::UnknownOption => "Unknown option",
        }
    }

    fn title(self, queue: &str, affected: u64) -> String {
        let (queue, keys) = (format!("queue \"{}\"", visible(queue_name(queue))), plural(affected, "key"));
        match self {
            AlertKind::NoWorker | AlertKind::FailuresRise | AlertKind::LongWait | AlertKind::PostponedJobs => {
                format!("{} on {queue}", self.label())
            }
            AlertKind::StuckQueue
            | AlertKind::MissingValue
            | AlertKind::CompletedId
            | AlertKind::LostChange
            | AlertKind::QueuedCopies
            | AlertKind::UnknownOption => format!("{} in {queue}", self.label()),
            AlertKind::StuckKeys => format!("{} in {queue}", plural(affected, "stuck key")),
            AlertKind::StuckJobIds => format!("{} in {queue}", plural(affected, "stuck job ID")),
            AlertKind::StoppedSchedules => format!("{} in {queue}", plural(affected, "stopped schedule")),
            AlertKind::BlockedKeys if affected == 1 => format!("A key is held by a blocked flow in {queue}"),
            AlertKind::BlockedKeys => format!("{keys} held by blocked flows in {queue}"),
            AlertKind::RenewedKeys if affected == 1 => format!("Duplicates are keeping a key alive in {queue}"),
            AlertKind::RenewedKeys => format!("{keys} kept alive by duplicates in {queue}"),
            AlertKind::WorkerGone if affected == 1 => format!("Worker disconnected while running a job in {queue}"),
            AlertKind::WorkerGone => {
                format!("Worker disconnected while running {} in {queue}", plural(affected, "job"))
            }
            AlertKind::LeaseLost if affected == 1 => format!("A job stalled repeatedly in {queue}"),
            AlertKind::LeaseLost => format!("{} stalled repeatedly in {queue}", plural(affected, "job")),
            AlertKind::Twin if affected == 1 => format!("Multiple jobs share a key in {queue}"),
            AlertKind::Twin => format!("Multiple jobs share {keys} in {queue}"),
        }
    }

    fn peak(self, affected: u64) -> String {
        let (jobs, keys) = (plural(affected, "job"), plural(affected, "key"));
        match self {
            AlertKind::NoWorker | AlertKind::LongWait => format!("peak backlog: {jobs}"),
            AlertKind::FailuresRise => format!("{jobs} failed"),
            AlertKind::PostponedJobs => format!("{jobs} postponed"),
            AlertKind::StuckKeys | AlertKind::BlockedKeys | AlertKind::RenewedKeys => format!("peak: {keys}"),
            AlertKind::StuckJobIds => format!("peak: {}", plural(affected, "job ID")),
            AlertKind::WorkerGone | AlertKind::LeaseLost => format!("{jobs} interrupted"),
            AlertKind::Twin => format!("{keys} shared"),
            AlertKind::StuckQueue => String::new(),
            AlertKind::MissingValue => format!("peak: {keys}"),
            AlertKind::CompletedId | AlertKind::QueuedCopies => format!("peak: {jobs}"),
            AlertKind::LostChange | AlertKind::UnknownOption => format!("peak: {}", plural(affected, "add")),
            AlertKind::StoppedSchedules => format!("peak: {}", plural(affected, "schedule")),
        }
    }
}

impl Problem {
    pub(super) fn severity(&self) -> Severity {
        if self.findings.iter().any(Finding::is_error) { Severity::Error } else { self.kind.severity() }
    }

    /// States the consequence and the fix.
    pub(super) fn text(&self) -> String {
        let jobs = plural(self.count, "job");
        let key = self.key.as_deref().map(code).unwrap_or_default();
        let pick = |one: &str, many: &str| if self.count == 1 { one } else { many }.replace("{key}", &key);
        match self.kind {
            // Each finding has its own text.
            AlertKind::StuckQueue
            | AlertKind::MissingValue
            | AlertKind::CompletedId
            | AlertKind::LostChange
            | AlertKind::QueuedCopies
            | AlertKind::UnknownOption => self.cause.clone().unwrap_or_default(),
            AlertKind::NoWorker => format!("{jobs} {} waiting. Start a worker for this queue.", pick("is", "are")),
            AlertKind::FailuresRise => format!(
                "{jobs} failed permanently in the last {}. Check their errors before you retry them.",
                period(Millis(RECENT_PERIOD))
            ),
            AlertKind::LongWait => format!(
                "A job has been waiting for more than {}. {}",
                spelled_duration(Millis(MAX_WAIT_MS)),
                self.cause.as_deref().unwrap_or_default()
            ),
            AlertKind::StoppedSchedules => {
                let subject = pick("Schedule {key} will", "One of them, {key}, will");
                format!("{subject} not run again. {}", self.cause.as_deref().unwrap_or_default())
            }
            AlertKind::StuckKeys => pick(
                "{key} never expires and blocks new jobs. Release the key.",
                "The keys never expire and block new jobs. Release them.",
            ),
            AlertKind::StuckJobIds => pick(
                "A job that will not run still holds the ID {key}. Remove the job to free the ID.",
                "Jobs that will not run still hold the IDs. Remove the jobs to free the IDs.",
            ),
            AlertKind::BlockedKeys => pick(
                "The job that holds the key {key} depends on a job that failed or no longer exists. Retry the failed job, or release the key.",
                "The jobs that hold these keys depend on jobs that failed or no longer exist. Retry the failed jobs, or release the keys.",
            ),
            AlertKind::RenewedKeys => pick(
                "Duplicates keep renewing the TTL of {key} although its job has finished. Release the key.",
                "Duplicates keep renewing the TTLs although the jobs have finished. Release the keys.",
            ),
            AlertKind::PostponedJobs => pick(
                "New adds keep replacing the job that holds the key {key} before it runs. Run the job now, or shorten its delay.",
                &format!("New adds keep replacing {jobs} before they run. Run them now, or shorten their delay."),
            ),
            AlertKind::WorkerGone => pick(
                "The job is still active and holds the key {key}. If the worker does not reconnect, requeue the job.",
                "The jobs are still active and hold their keys. If the workers do not reconnect, requeue the jobs.",
            ),
            AlertKind::LeaseLost => pick(
                "The job that holds the key {key} keeps losing its worker. Check whether the worker is crashing or hanging.",
                "The jobs keep losing their workers. Check whether the workers are crashing or hanging.",
            ),
            AlertKind::Twin => pick(
                "Several unfinished jobs have the key {key} and may run at the same time. Remove any that should not run.",
                "Each key is shared by unfinished jobs that may run at the same time. Remove any jobs that should not run.",
            ),
        }
    }

    pub(super) fn fix(&self) -> AlertFix {
        let is_one = self.count == 1;
        let (action, label) = match self.kind {
            AlertKind::NoWorker | AlertKind::StuckQueue => (AlertFixAction::ViewQueue, "View queue"),
            AlertKind::QueuedCopies => (AlertFixAction::ViewQueue, "View jobs"),
            AlertKind::MissingValue | AlertKind::LostChange | AlertKind::UnknownOption => {
                (AlertFixAction::ViewAdds, "View adds")
            }
            AlertKind::CompletedId => (AlertFixAction::ViewKeys, "View job ID"),
            AlertKind::FailuresRise => (AlertFixAction::ViewFailedJobs, "View failed jobs"),
            AlertKind::LongWait => (AlertFixAction::ViewWaitingJobs, "View waiting jobs"),
            AlertKind::StuckKeys | AlertKind::RenewedKeys if is_one => (AlertFixAction::ReleaseKeys, "Release key…"),
            AlertKind::StuckKeys | AlertKind::RenewedKeys => {
                (AlertFixAction::ReleaseKeys, &*format!("Release {} keys…", count(self.count)))
            }
            AlertKind::StoppedSchedules => (AlertFixAction::ViewSchedules, "View schedules"),
            AlertKind::StuckJobIds => (AlertFixAction::ViewJobIds, if is_one { "View job ID" } else { "View job IDs" }),
            AlertKind::BlockedKeys
            | AlertKind::PostponedJobs
            | AlertKind::WorkerGone
            | AlertKind::LeaseLost
            | AlertKind::Twin => (AlertFixAction::ViewKeys, if is_one { "View key" } else { "View keys" }),
        };
        let codes: Vec<&str> = self.kind.key_codes().iter().map(Into::into).collect();
        let queue = self.queue.replace('\\', "\\\\").replace('"', "\\\"");
        let filter = (!codes.is_empty()).then(|| format!("queue:=\"{queue}\" alert:{}", codes.join(",")));
        AlertFix { action, label: label.to_owned(), filter, key: self.key.clone().filter(|_| is_one) }
    }
}

/// Turns the alert about all findings of one kind into the row of one finding.
pub(super) fn finding_alert(finding: &Finding, alert: ActiveAlert) -> ActiveAlert {
    let fix = match finding.evidence {
        Evidence::QueuedCopies { .. } => AlertFix { filter: Some(finding.copies_filter()), key: None, ..alert.fix },
        Evidence::CompletedId { .. } => AlertFix { key: Some(finding.example.clone()), ..alert.fix },
        Evidence::LostChange => AlertFix { filter: Some("late:true".to_owned()), ..alert.fix },
        Evidence::UnknownOption { .. } => alert.fix,
        Evidence::MissingValue { has_adds: true, .. } => AlertFix { filter: Some(finding.search_text()), ..alert.fix },
        Evidence::MissingValue { has_adds: false, .. } => AlertFix {
            action: AlertFixAction::ViewQueue,
            label: "View jobs".to_owned(),
            filter: Some(finding.search_text()),
            key: None,
        },
    };
    ActiveAlert {
        severity: if finding.is_error() { Severity::Error } else { Severity::Warn },
        text: format!("{} {}", finding.problem(), finding.fix()),
        fix,
        ..alert
    }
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
