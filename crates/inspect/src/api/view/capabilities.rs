//! What a remote connection supports. The UI offers features based on this, not on the type of the server.

use onceover_backend::{Capabilities, Capability};
use serde::{Deserialize, Serialize};

/// The capabilities that a backend declares, followed by those that no backend has yet. The local broker has all of them but `liveCapture`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS), ts(export))]
#[serde(rename_all = "camelCase")]
pub struct CapabilitiesView {
    pub keys: Support,
    pub past_adds: Support,
    pub live_adds: Support,
    pub live_capture: Support,
    pub add_client: Support,
    pub duplicate_payloads: Support,
    pub schedules: Support,
    pub release: Support,
    pub restore: Support,
    pub change_jobs: Support,
    pub remove_completed: Support,
    pub replay: Support,
    /// Sending new adds from the composer.
    pub add_jobs: Support,
    /// The complete add log: requests, responses, rejected adds, grouping, export and replay by sequence number.
    pub add_log: Support,
    /// Key alerts other than stuck keys, and the last decision of each key.
    pub key_alerts: Support,
    /// Per-second metrics, the oldest waiting job, and queue actions.
    pub queue_details: Support,
    /// The number of runs of a schedule, and the result of the last one.
    pub schedule_runs: Support,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS), ts(export))]
#[serde(rename_all = "camelCase")]
pub struct Support {
    pub supported: bool,
    /// Why the capability is missing.
    pub reason: Option<String>,
}

impl From<Capabilities> for CapabilitiesView {
    fn from(capabilities: Capabilities) -> CapabilitiesView {
        let support = |reason: Option<&str>| Support { supported: reason.is_none(), reason: reason.map(str::to_owned) };
        let declared = |capability| support(capabilities.reason(capability));
        let local_only = || support(Some("This is available only on the local broker."));
        CapabilitiesView {
            keys: declared(Capability::Keys),
            past_adds: declared(Capability::PastAdds),
            live_adds: declared(Capability::LiveAdds),
            live_capture: declared(Capability::LiveCapture),
            add_client: declared(Capability::AddClient),
            duplicate_payloads: declared(Capability::DuplicatePayloads),
            schedules: declared(Capability::Schedules),
            release: declared(Capability::Release),
            restore: declared(Capability::Restore),
            change_jobs: declared(Capability::ChangeJobs),
            remove_completed: declared(Capability::RemoveCompleted),
            replay: declared(Capability::Replay),
            add_jobs: local_only(),
            add_log: local_only(),
            key_alerts: local_only(),
            queue_details: local_only(),
            schedule_runs: local_only(),
        }
    }
}
