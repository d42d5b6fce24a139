//! Decides whether a command changes nothing, and is therefore allowed with read-only access.
//!
//! The matches here and in `Command::is_query` are exhaustive, so a new command does not compile until it is classified.

use crate::rest::call::Call;
use onceover_wire::decode;
use onceover_wire::request::{Monitor, Request};

/// The fields that identify what a query is about.
const SUBJECT_FIELDS: [&str; 7] = ["id", "queue", "name", "customId", "deduplicationId", "parentId", "groupId"];

/// Returns whether the command named `cmd` only reads.
///
/// An invalid command never runs, but a query with an invalid field should get its own error rather than a permission error. It is
/// therefore classified with placeholder fields.
pub fn is_query(cmd: &str, call: &Call) -> bool {
    let with_placeholders = || SUBJECT_FIELDS.iter().fold(Call::new(cmd), |call, field| call.text(field, "x"));
    let request = decode(&call.frame()).result.or_else(|_| decode(&with_placeholders().frame()).result);
    match request {
        Ok(Request::Hello | Request::Ping) => true,
        Ok(Request::Monitor(monitor)) => is_monitor_query(&monitor),
        Ok(Request::Engine(command)) => command.is_query(),
        Ok(Request::Auth { .. } | Request::Subscribe { .. } | Request::Unsubscribe) | Err(_) => false,
    }
}

fn is_monitor_query(monitor: &Monitor) -> bool {
    match monitor {
        Monitor::Stats
        | Monitor::Metrics
        | Monitor::QueueMetrics { .. }
        | Monitor::Prometheus
        | Monitor::StorageStatus
        | Monitor::Overview
        | Monitor::Queues
        | Monitor::Queue { .. }
        | Monitor::Adds { .. }
        | Monitor::RedisSummary { .. } => true,
        Monitor::CompactMemory | Monitor::TrimEvents => false,
    }
}
