//! The catalog of findings, which serves `onceoverd check`, MCP, the alerts and the metrics (docs/check.md).

use crate::api::view::{AlertKind, Severity};
use std::cmp::Reverse;

const HOUR_MS: i64 = 3_600_000;
const DAY_MS: i64 = 24 * HOUR_MS;

/// What was found, most serious first. Scripts rely on these names.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, strum::IntoStaticStr, strum::EnumString, strum::VariantNames,
)]
#[strum(serialize_all = "kebab-case")]
pub enum Code {
    RejectedAdds,
    NoWorkers,
    NotMoving,
    NoCompletions,
    PartlyResumed,
    StuckKey,
    StuckJobId,
    BlockedFlow,
    RenewedKey,
    StarvedKey,
    PostponedJob,
    StoppedSchedule,
    Stalling,
    LongRunning,
    Overtaken,
    FailureRate,
    ThrownAdd,
    MissingValue,
    CompletedId,
    LostChange,
    WorkerDisconnected,
    StalledJob,
    DuplicateSchedule,
    QueuedCopies,
    UnknownOption,
    UnusedOption,
    LongPause,
    FarFuture,
    UnverifiedJobId,
    /// Stands for missing evidence about a queue. No finding has this code.
    Unknown,
}

impl Code {
    pub const NAMES: &[&str] = <Code as strum::VariantNames>::VARIANTS;

    pub fn as_str(self) -> &'static str {
        self.into()
    }

    pub fn category(self) -> &'static str {
        self.entry().0
    }

    pub fn kind(self) -> AlertKind {
        self.entry().1
    }

    /// Returns the category, and the kind under which alerts are logged and muted.
    fn entry(self) -> (&'static str, AlertKind) {
        match self {
            Code::RejectedAdds => ("server", AlertKind::RejectedAdds),
            Code::NoWorkers => ("queue", AlertKind::NoWorker),
            Code::NotMoving
            | Code::PartlyResumed
            | Code::Stalling
            | Code::LongRunning
            | Code::Overtaken
            | Code::Unknown => ("queue", AlertKind::LongWait),
            Code::NoCompletions => ("queue", AlertKind::NoCompletions),
            Code::StoppedSchedule => ("queue", AlertKind::StoppedSchedules),
            Code::FailureRate => ("queue", AlertKind::FailuresRise),
            Code::LongPause => ("queue", AlertKind::LongPause),
            Code::WorkerDisconnected => ("queue", AlertKind::WorkerGone),
            Code::StalledJob => ("queue", AlertKind::LeaseLost),
            Code::StuckKey => ("key", AlertKind::StuckKeys),
            Code::StuckJobId => ("key", AlertKind::StuckJobIds),
            Code::BlockedFlow => ("key", AlertKind::BlockedKeys),
            Code::RenewedKey => ("key", AlertKind::RenewedKeys),
            Code::StarvedKey => ("key", AlertKind::StarvedKey),
            Code::PostponedJob => ("key", AlertKind::PostponedJobs),
            Code::UnverifiedJobId => ("key", AlertKind::UnverifiedJobId),
            Code::ThrownAdd => ("pattern", AlertKind::ThrownAdd),
            Code::MissingValue => ("pattern", AlertKind::MissingValue),
            Code::CompletedId => ("pattern", AlertKind::CompletedId),
            Code::LostChange => ("pattern", AlertKind::LostChange),
            Code::DuplicateSchedule => ("pattern", AlertKind::DuplicateSchedule),
            Code::QueuedCopies => ("pattern", AlertKind::QueuedCopies),
            Code::UnknownOption => ("pattern", AlertKind::UnknownOption),
            Code::UnusedOption => ("pattern", AlertKind::UnusedOption),
            Code::FarFuture => ("pattern", AlertKind::FarFuture),
        }
    }
}

/// What to open or do next. The command line prints it as a command, and the UI as a button.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum NextStep {
    None,
    /// List the queue's jobs that match this filter.
    Jobs(String),
    FailedJobs,
    Adds(String),
    /// Explain the key or job ID that is the example.
    Why,
    Keys(String),
    Schedules,
    /// Remove the job with this ID, which is in the way of its schedule.
    RemoveScheduled(String),
    Resume,
}

/// When something began, and when it last affected an add or a job. Either is `None` if the server does not show it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Span {
    pub began_at: Option<i64>,
    pub last_at: Option<i64>,
}

impl Span {
    pub fn of(times: impl IntoIterator<Item = i64>) -> Span {
        let mut span = Span::default();
        for at in times {
            span.include(at);
        }
        span
    }

    pub fn include(&mut self, at: i64) {
        self.began_at = Some(self.began_at.map_or(at, |known| known.min(at)));
        self.last_at = self.last_at.max(Some(at));
    }

    pub fn times(self) -> impl Iterator<Item = i64> {
        self.began_at.into_iter().chain(self.last_at)
    }
}

/// One problem of a server, of a queue, or of those of its keys, job IDs or job names that have one pattern.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Finding {
    pub code: Code,
    pub kind: AlertKind,
    pub is_error: bool,
    /// Whether nothing has touched the queue or the keys for a week.
    pub is_dormant: bool,
    /// Whether a correct program can get this error. That is true of every warning.
    pub may_be_intended: bool,
    /// For example `sync-*`.
    pub pattern: Option<String>,
    /// The number of keys, IDs, jobs, runs or adds.
    pub count: u64,
    /// Whether only part of them was read.
    pub is_minimum: bool,
    /// A key, a job ID, a schedule or an option.
    pub example: Option<String>,
    pub span: Span,
    pub problem: String,
    pub fix: String,
    pub next: NextStep,
}

impl Finding {
    pub fn warning(code: Code, problem: String, fix: impl Into<String>) -> Finding {
        Finding {
            code,
            kind: code.kind(),
            is_error: false,
            is_dormant: false,
            may_be_intended: false,
            pattern: None,
            count: 1,
            is_minimum: false,
            example: None,
            span: Span::default(),
            problem,
            fix: fix.into(),
            next: NextStep::None,
        }
    }

    pub fn error(code: Code, problem: String, fix: impl Into<String>) -> Finding {
        Finding { is_error: true, ..Finding::warning(code, problem, fix) }
    }

    pub fn severity(&self) -> Severity {
        if self.is_error { Severity::Error } else { Severity::Warn }
    }

    /// Returns the severity as the command line and the metrics name it.
    pub fn severity_name(&self) -> &'static str {
        if self.is_error { "error" } else { "warning" }
    }

    /// Orders findings by their current harm, the greatest first. An unknown time counts as recent.
    pub fn rank(&self, now: i64) -> impl Ord + use<> {
        let is_older = |at: Option<i64>, ms| at.is_some_and(|at| now.saturating_sub(at) > ms);
        let Span { began_at, last_at } = self.span;
        let age = [is_older(last_at, DAY_MS), is_older(began_at, DAY_MS), is_older(last_at, HOUR_MS)];
        (self.is_dormant, !self.is_error, age, self.code, Reverse(self.count))
    }
}

/// Returns whether a pattern or a job name says anything about its jobs.
pub fn is_named(pattern: &str) -> bool {
    !["", "*", "__default__"].contains(&pattern)
}
