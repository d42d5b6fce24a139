//! The UI's requests. Each is a JSON object with a `type`, and is answered with a view or a `view::ApiError`.
//!
//! `cargo test -p onceover-inspect` generates the TypeScript types in `ui/src/bindings` from these.

use serde::{Deserialize, Serialize};

pub(crate) mod compose;
mod envelope;
mod groups;
pub(crate) mod history;
pub(crate) mod limits;
pub(crate) mod lists;
pub(crate) mod rules;
pub(crate) mod schedules;
pub(crate) mod webhooks;

pub use crate::api::new_add::NewAdd;
pub use compose::{ExportAdds, ExportFormat, StartRun};
pub use envelope::{Envelope, Request};
pub use groups::{AppRequest, BrokerAction, BrokerQuery, ConnectionRequest, QueueAction, QueueQuery};
pub use history::{HistoryPeriod, HistoryQuery, HotspotsQuery};
pub use limits::{GroupPause, LimitChange, OfQueue};
pub use lists::{
    AddsChip, AddsQuery, Exactly, JobsChosen, JobsQuery, KeyRef, KeyWindow, KeysChip, KeysChosen, KeysQuery, KeysSort,
};
pub use rules::{RuleAsked, RuleUse, WhatIfQuery};
pub use schedules::{ScheduleAct, ScheduleVerb, SchedulesQuery, SchedulesSort};
pub use webhooks::{NewWebhook, WebhookAct, WebhookVerb};

pub use crate::api::scenario::{Scenario, WorkerMove, WorkerSpec};

/// A place elsewhere, and how to log in there.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS), ts(export))]
#[serde(rename_all = "camelCase")]
pub struct OpenConnection {
    /// As it is typed; the empty text stands for this machine.
    pub address: String,
    /// Absent for the one in the address, or the one that worked before.
    pub password: Option<String>,
}

impl std::fmt::Debug for OpenConnection {
    /// Without what logs in.
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        out.debug_struct("OpenConnection").finish_non_exhaustive()
    }
}

/// A job whose add is sent again.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS), ts(export))]
#[serde(rename_all = "camelCase")]
pub struct ReplayJob {
    /// Public id of the job.
    pub id: String,
    /// Other data than the job has, as JSON text.
    pub data_text: Option<String>,
}

/// The long texts of a job.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS), ts(export))]
#[serde(rename_all = "camelCase")]
pub enum JobPart {
    /// What it was added with.
    #[default]
    Data,
    /// What its worker returned.
    Result,
    /// The options that it was added with.
    Options,
    /// What its worker last reported as progress.
    Progress,
    /// The errors of its attempts, with their stack traces.
    Errors,
    /// The newest lines of its log.
    Logs,
    /// Everything, as a client reads it.
    Record,
}

/// What a window does in its run.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS), ts(export))]
#[serde(tag = "do", rename_all = "camelCase", rename_all_fields = "camelCase")]
pub enum PlaygroundAct {
    /// Only looks.
    Look {
        /// The revision that the window has; the content is left out when it is still that.
        since: Option<u64>,
    },
    /// Takes another scenario and goes to its start.
    Load { scenario: Scenario },
    /// The same from the text of a file.
    Open {
        /// JSON, at most 256 KiB.
        text: String,
    },
    /// Starts, goes on, or starts anew after the end.
    Run,
    /// Stops the clock.
    Pause,
    /// Goes to the next thing that happens.
    Step,
    /// Back to the start.
    Reset,
    /// Sets how fast the clock goes.
    Speed {
        /// 1, 2 or 5.
        speed: u32,
    },
    /// One add, into every lane at the same instant.
    Add {
        /// Version of its data; absent for the next one.
        v: Option<u32>,
        /// Another key or job id than the scenario's.
        key: Option<String>,
        /// Another queue than the scenario's.
        queue: Option<String>,
    },
    /// A worker does something.
    Work {
        /// In this lane, from 0; absent for all.
        lane: Option<u8>,
        /// What it does.
        what: WorkerMove,
    },
    /// Changes how jobs are worked on, without a new start.
    SetWorker {
        /// From now on.
        worker: WorkerSpec,
    },
}
