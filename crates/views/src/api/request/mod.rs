//! The UI's requests. Each is a JSON object with a `type`, and is answered with a view or a `view::ApiError`.
//!
//! `UPDATE_SNAPSHOTS=1 cargo test bindings` generates the TypeScript types in `ui/src/bindings` from these.

use serde::{Deserialize, Serialize};

mod activity;
mod clean;
pub mod compose;
mod connections;
mod envelope;
mod groups;
pub mod history;
pub mod limits;
pub mod lists;
pub mod rules;
mod saved;
pub mod schedules;
pub mod webhooks;

pub use crate::api::new_add::NewAdd;
pub use activity::ActivityRequest;
pub use clean::CleanRequest;
pub use compose::{ExportFormat, ExportRequest, StartRun};
pub use connections::{ConnectionDraft, OpenConnection, RecentConnection};
pub use envelope::{Envelope, Request};
pub use groups::{AppRequest, BrokerAction, BrokerQuery, ConnectionRequest, QueueAction, QueueQuery};
pub use history::{HistoryPeriod, HistoryQuery, HotspotsQuery};
pub use limits::{GroupPause, LimitChange, QueueRef};
pub use lists::{
    AddsChip, AddsQuery, ExactMatch, JobSelection, JobsQuery, JobsSort, KeyRef, KeySelection, KeyTtl, KeysChip,
    KeysQuery, KeysSort, RemovedJobs, ReplayAdds, SeenTtl,
};
pub use rules::{RuleOptions, SetRule, WhatIfQuery};
pub use saved::SavedRequest;
pub use schedules::{ScheduleAct, ScheduleRef, ScheduleVerb, SchedulesQuery, SchedulesSort};
pub use webhooks::{NewWebhook, WebhookAct, WebhookVerb};

pub use crate::api::scenario::Scenario;

/// Names the key or job ID whose history is requested.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct KeyHistoryQuery {
    pub queue: String,
    pub key: String,
    #[serde(default)]
    pub job_id: bool,
    /// An add that the history must include, even if it is too long to show in full.
    pub seq: Option<u64>,
    /// For a `keyScenario`, the only change to compare with.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, ts(optional))]
    pub trial: Option<crate::api::view::Trial>,
}

/// A field of a job that can be large.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub enum JobPart {
    #[default]
    Data,
    Result,
    Options,
    Progress,
    Errors,
    Logs,
    /// The entire job record, as a client receives it.
    Record,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(tag = "do", rename_all = "camelCase", rename_all_fields = "camelCase")]
pub enum PlaygroundAction {
    /// Simulates a scenario up to a position.
    Show {
        scenario: Box<Scenario>,
        /// Negative for the state before the first step, and absent for the finished run with its answer.
        at_ms: Option<i64>,
        /// Continues past the scenario's `lengthMs` while a job can still change.
        #[serde(default)]
        finishes_jobs: bool,
    },
    /// Shows a scenario from the contents of a file.
    Open {
        /// JSON, at most 1 MiB.
        text: String,
    },
}
