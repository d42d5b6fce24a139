//! Decodes frames into requests, using a table of commands and one file per command family.
//!
//! This module validates the form of a request, with the error messages that bunqueue clients expect. Checks that depend on queue or job
//! state are left to the engine. Unknown job options are reported, and unknown commands return an error. No input can cause a panic or a
//! disproportionate allocation.

mod add;
mod change;
mod dead_letters;
mod fields;
mod flow;
mod group;
mod limit;
mod manage;
mod monitor;
mod names;
mod query;
mod repeat;
mod rule;
mod schedule;
mod template;
mod unknown;
mod unreadable;
mod webhook;
mod work;

pub use add::MISSING_KEY;

use crate::msgpack::Value;
use crate::request::{DecodeError, Decoded, ReqId, Request};
use fields::Fields;
use onceover_engine::api::command::Command;
use onceover_engine::model::job_spec::{Add, JobSpec};
use rustc_hash::FxHashMap;
use std::borrow::Cow;
use std::sync::{Arc, LazyLock};
use template::Template;

type Result<T> = std::result::Result<T, DecodeError>;

/// State that is passed to and from the function that decodes a command.
struct DecodeContext {
    /// The frame can only come from a protocol-2 client.
    protocol2: bool,
    /// Larger batches are deferred instead of decoded.
    batch_max: usize,
    /// The batch exceeded `batch_max`.
    deferred: bool,
    /// The spec of the last add without rare options.
    spec: Option<Arc<JobSpec>>,
    unknown_options: Vec<String>,
}

type Decode = fn(&Fields<'_>, &mut DecodeContext) -> Result<Request>;

/// Every command, sorted by name.
const COMMANDS: &[(&str, Decode)] = &[
    ("ACK", work::ack),
    ("ACKB", work::ack_bulk),
    ("AddLog", change::add_log),
    ("AddWebhook", webhook::add),
    ("Auth", manage::auth),
    ("Cancel", change::cancel),
    ("ChangeDelay", change::change_delay),
    ("ChangePriority", change::change_priority),
    ("Clean", manage::clean),
    ("ClearConcurrency", limit::clear_concurrency),
    ("ClearLogs", change::clear_logs),
    ("CompactMemory", monitor::compact_memory),
    ("Count", query::count),
    ("Cron", schedule::save),
    ("CronDelete", schedule::delete),
    ("CronGet", schedule::get),
    ("CronList", schedule::list),
    ("DashboardOverview", monitor::overview),
    ("DashboardQueue", monitor::queue),
    ("DashboardQueues", monitor::queues),
    ("Discard", change::discard),
    ("Dlq", dead_letters::list),
    ("Drain", manage::drain),
    ("ExtendLock", work::extend_lock),
    ("ExtendLocks", work::extend_locks),
    ("FAIL", work::fail),
    ("GetChildrenValues", flow::children_values),
    ("GetCountsPerPriority", query::counts_per_priority),
    ("GetDeduplicationJobId", query::deduplication_job_id),
    ("GetDeduplicationRule", rule::get),
    ("GetDlqConfig", dead_letters::config),
    ("GetDlqStats", dead_letters::stats),
    ("GetFailedChildrenValues", flow::failed_children_values),
    ("GetGroupActiveCount", group::active_count),
    ("GetGroupConcurrency", group::concurrency),
    ("GetGroupJobsCount", group::jobs_count),
    ("GetGroupRateLimit", group::rate_limit),
    ("GetGroupRateLimitTtl", group::rate_ttl),
    ("GetGroupsJobsCount", group::total_job_count),
    ("GetIgnoredChildrenFailures", flow::ignored_children_failures),
    ("GetJob", query::job),
    ("GetJobByCustomId", query::job_by_custom_id),
    ("GetJobCounts", query::job_counts),
    ("GetJobs", query::jobs),
    ("GetLogs", query::logs),
    ("GetProgress", query::progress),
    ("GetQueueLimits", limit::get),
    ("GetResult", query::result),
    ("GetStallConfig", manage::stall_config),
    ("GetState", query::state),
    ("Heartbeat", work::worker_heartbeat),
    ("Hello", manage::hello),
    ("IsGroupPaused", group::is_paused),
    ("IsPaused", manage::is_paused),
    ("JobHeartbeat", work::job_heartbeat),
    ("JobHeartbeatB", work::job_heartbeat_bulk),
    ("ListAdds", monitor::adds),
    ("ListDeduplicationKeys", query::deduplication_keys),
    ("ListDeduplicationRules", rule::list),
    ("ListQueues", manage::list_queues),
    ("ListWebhooks", webhook::list),
    ("ListWorkers", work::list_workers),
    ("Metrics", query::metrics),
    ("MoveToDelayed", change::move_to_delayed),
    ("MoveToWait", change::move_to_wait),
    ("MoveToWaitingChildren", change::move_to_waiting_children),
    ("Obliterate", manage::obliterate),
    ("PULL", work::pull),
    ("PULLB", work::pull_bulk),
    ("PUSH", add::push),
    ("PUSHB", add::push_bulk),
    ("PUSHF", flow::push),
    ("Pause", manage::pause),
    ("PauseGroup", group::pause),
    ("Ping", manage::ping),
    ("Progress", change::progress),
    ("Prometheus", monitor::prometheus),
    ("Promote", change::promote),
    ("PromoteJobs", manage::promote_jobs),
    ("PurgeDlq", dead_letters::purge),
    ("RateLimit", limit::set_rate),
    ("RateLimitClear", limit::clear_rate),
    ("RateLimitGroup", group::rate_limit_for),
    ("RegisterWorker", work::register_worker),
    ("RemoveChildDependency", flow::remove_child_dependency),
    ("RemoveDeduplicationKey", change::remove_deduplication_key),
    ("RemoveDeduplicationRule", rule::remove),
    ("RemoveDlqJob", dead_letters::remove),
    ("RemoveGroupConcurrency", group::remove_concurrency),
    ("RemoveGroupRateLimit", group::remove_rate),
    ("RemoveJobDeduplicationKey", change::remove_job_deduplication_key),
    ("RemoveUnprocessedChildren", flow::remove_unprocessed_children),
    ("RemoveWebhook", webhook::remove),
    ("Resume", manage::resume),
    ("ResumeGroup", group::resume),
    ("RetryCompleted", manage::retry_completed),
    ("RetryDlq", dead_letters::retry),
    ("SetConcurrency", limit::set_concurrency),
    ("SetDeduplicationRule", rule::set),
    ("SetDlqConfig", dead_letters::set_config),
    ("SetGroupConcurrency", group::set_concurrency),
    ("SetGroupRateLimit", group::set_rate),
    ("SetStallConfig", manage::set_stall_config),
    ("SetWebhookEnabled", webhook::set_enabled),
    ("Stats", monitor::stats),
    ("StorageStatus", monitor::storage_status),
    ("SubscribeEvents", manage::subscribe),
    ("TrimEvents", monitor::trim_events),
    ("UnregisterWorker", work::unregister_worker),
    ("UnsubscribeEvents", manage::unsubscribe),
    ("Update", change::update),
    ("UpdateParent", flow::update_parent),
    ("WaitJob", query::wait),
];

/// Returns all command names, for tools that test each command.
pub fn command_names() -> impl ExactSizeIterator<Item = &'static str> {
    COMMANDS.iter().map(|(name, _)| *name)
}

/// Decodes the payload of one request frame.
#[must_use]
pub fn decode(frame: &[u8]) -> Decoded {
    Decoder::default().decode(frame, usize::MAX).expect("no batch has more jobs than there are numbers")
}

/// Decodes the frames of one connection. Its only state is a cache: consecutive adds with the same options share one spec, because a
/// client's jobs are mostly alike.
#[derive(Debug, Default)]
pub struct Decoder {
    spec: Option<Arc<JobSpec>>,
    template: Option<Template>,
    /// The number of adds since the last one that fitted the template.
    misses: u32,
}

impl Decoder {
    /// Decodes one payload, or returns `None` for a batch of more than `batch_max` jobs. A job can cost the client one byte but take
    /// hundreds of nanoseconds and bytes to decode, so a latency-sensitive caller decodes such frames elsewhere.
    #[must_use]
    pub fn decode(&mut self, frame: &[u8], batch_max: usize) -> Option<Decoded> {
        let shortcut = self.template.as_ref().and_then(|template| template.decode(frame));
        if shortcut.is_some() {
            self.misses = 0;
            return shortcut;
        }
        match Fields::of_frame(frame) {
            Ok(Some(fields)) => self.fields(frame, &fields, batch_max),
            Ok(None) => Some(unreadable::not_a_map(frame)),
            Err(error) => Some(unreadable::invalid_fields(frame, error)),
        }
    }

    /// Replaces the template at the second miss in a row. If a client's adds keep changing, only one in 32 is tried as a template.
    fn record_miss(&mut self, frame: &[u8], fields: &Fields<'_>, add: &Add) {
        self.misses = self.misses.wrapping_add(1);
        match self.misses % 32 {
            1 => {}
            2 => self.template = Template::of(frame, fields, add),
            _ => self.template = None,
        }
    }

    fn fields(&mut self, frame: &[u8], fields: &Fields<'_>, batch_max: usize) -> Option<Decoded> {
        let as_sent = fields.raw("reqId").map(|raw| ReqId::new(raw.bytes()));
        let Some((name, decode)) = command(fields) else {
            let Some(cmd) = command_name(fields) else { return Some(unreadable::missing_command(fields)) };
            let error = DecodeError::unknown(&cmd);
            let cmd = Some(Cow::Owned(cmd.into_owned()));
            let protocol2 = is_from_protocol2(fields);
            return Some(Decoded { req_id: as_sent, cmd, result: Err(error), protocol2, unknown_options: Vec::new() });
        };
        let spec = self.spec.take();
        let mut ctx = DecodeContext {
            protocol2: is_from_protocol2(fields),
            batch_max,
            deferred: false,
            spec,
            unknown_options: Vec::new(),
        };
        let result = decode(fields, &mut ctx);
        let DecodeContext { protocol2, deferred, spec, unknown_options, .. } = ctx;
        self.spec = spec;
        if let Ok(Request::Engine(Command::Push { add, .. })) = &result {
            self.record_miss(frame, fields, add);
        }
        (!deferred).then_some(Decoded {
            req_id: as_sent,
            cmd: Some(Cow::Borrowed(name)),
            result,
            protocol2,
            unknown_options,
        })
    }
}

/// Looks up the frame's command. Returns `None` if it is unknown.
fn command(fields: &Fields<'_>) -> Option<(&'static str, Decode)> {
    static INDEX: LazyLock<FxHashMap<&[u8], usize>> =
        LazyLock::new(|| COMMANDS.iter().enumerate().map(|(at, (name, _))| (name.as_bytes(), at)).collect());
    let Value::Str(name) = fields.raw("cmd")?.value() else { return None };
    INDEX.get(name).map(|at| COMMANDS[*at])
}

/// Returns the command name, or `None` if it is missing or falsy in JavaScript.
fn command_name<'a>(fields: &Fields<'a>) -> Option<Cow<'a, str>> {
    match fields.non_nil("cmd")? {
        Value::Str([]) => None,
        Value::Str(text) => Some(String::from_utf8_lossy(text)),
        value if fields.truthy("cmd") => fields::ident(value).ok().flatten(),
        _ => None,
    }
}

/// Detects the Python, Rust and PHP clients, which use protocol 2, by the prefixes of their IDs.
fn is_from_protocol2(fields: &Fields<'_>) -> bool {
    ["reqId", "owner", "workerId"].iter().any(|field| match fields.non_nil(field) {
        Some(Value::Str(id)) => has_protocol2_prefix(id),
        _ => false,
    })
}

fn has_protocol2_prefix(id: &[u8]) -> bool {
    id.starts_with(b"py-") || id.starts_with(b"rust-") || id.starts_with(b"php-")
}

fn engine(command: Command) -> Result<Request> {
    Ok(Request::Engine(command))
}

#[cfg(test)]
mod field_tests;
#[cfg(test)]
mod schema_tests;

#[cfg(test)]
mod table_tests {
    use super::COMMANDS;

    #[test]
    fn the_table_is_in_order() {
        assert!(COMMANDS.is_sorted_by(|(a, _), (b, _)| a < b), "each name stands there once");
    }
}
