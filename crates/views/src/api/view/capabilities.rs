//! What a remote connection supports. The UI offers features based on this, not on the type of the server.

use onceover_backend::{Capabilities, Capability};
use serde::{Deserialize, Serialize};

/// The capabilities that a backend declares, followed by those that no backend has yet. The local broker has all of them but `liveCapture`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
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
    /// Moving an active job back to waiting.
    pub requeue: Support,
    pub remove_flow: Support,
    pub run_schedule: Support,
    pub replay: Support,
    /// Sending new adds from the composer.
    pub add_jobs: Support,
    /// Pausing and resuming a queue.
    pub pause: Support,
    /// Cleaning completed and failed jobs.
    pub clean: Support,
    /// Cleaning waiting, prioritized and delayed jobs.
    pub clean_unfinished: Support,
    pub edit_data: Support,
    /// The complete add log: requests, responses, rejected adds, grouping, export and replay by sequence number.
    pub add_log: Support,
    /// Key alerts other than stuck keys, and the last decision of each key.
    pub key_alerts: Support,
    /// Per-second metrics and the oldest waiting job.
    pub queue_details: Support,
    /// The result of the last run of a schedule.
    pub schedule_runs: Support,
    /// Deduplication rules and their simulation.
    pub rules: Support,
    pub clients: Support,
    pub drain: Support,
    pub obliterate: Support,
    /// Changing a queue's limits, and listing and pausing its groups.
    pub limits: Support,
    /// A queue's settings for stalled jobs and dead letters.
    pub queue_settings: Support,
    /// Sending an add repeatedly.
    pub load_runs: Support,
    /// Changing a key's TTL.
    pub key_ttl: Support,
    /// Failing a job.
    pub fail_jobs: Support,
    /// Deleting schedules.
    pub change_schedules: Support,
    pub webhooks: Support,
    /// The broker's settings and its database.
    pub settings: Support,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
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
        let local_only = |subject: &str| support(Some(&format!("{subject} available only on the local broker.")));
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
            requeue: declared(Capability::Requeue),
            remove_flow: declared(Capability::RemoveFlow),
            run_schedule: declared(Capability::RunSchedule),
            replay: declared(Capability::Replay),
            add_jobs: declared(Capability::Add),
            pause: declared(Capability::Pause),
            clean: declared(Capability::Clean),
            clean_unfinished: declared(Capability::CleanUnfinished),
            edit_data: declared(Capability::EditData),
            add_log: local_only("The complete add log is"),
            key_alerts: local_only("Key alerts are"),
            queue_details: local_only("Per-second metrics are"),
            schedule_runs: local_only("The results of a schedule's runs are"),
            rules: local_only("The Rules screen is"),
            clients: local_only("The list of clients is"),
            drain: local_only("Draining a queue is"),
            obliterate: local_only("Deleting a queue is"),
            limits: local_only("Changing limits and groups is"),
            queue_settings: local_only("Queue settings are"),
            load_runs: local_only("Repeating an add is"),
            key_ttl: local_only("Changing a TTL is"),
            fail_jobs: local_only("Failing a job is"),
            change_schedules: local_only("Changing a schedule is"),
            webhooks: local_only("Webhooks are"),
            settings: local_only("Broker settings are"),
        }
    }
}
