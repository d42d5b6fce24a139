//! Decides whether a command changes nothing, and is therefore allowed with read-only access.
//!
//! The matches are exhaustive, so a new command does not compile until it is classified.

use crate::rest::call::Call;
use onceover_engine::api::command::{
    Command, DeadLetterCommand, FlowCommand, GroupAction, GroupCommand, LimitCommand, RuleCommand, ScheduleCommand,
    WebhookCommand,
};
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
        Ok(Request::Engine(command)) => is_engine_query(&command),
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
        | Monitor::Adds { .. } => true,
        Monitor::CompactMemory | Monitor::TrimEvents => false,
    }
}

fn is_engine_query(command: &Command) -> bool {
    match command {
        Command::Query(_)
        | Command::ListWorkers
        | Command::WaitJob { .. }
        | Command::Group(GroupCommand::TotalJobCount { .. })
        | Command::Limit(LimitCommand::Get { .. })
        | Command::Webhook(WebhookCommand::List)
        | Command::Flow(
            FlowCommand::ChildrenValues(_) | FlowCommand::FailedChildren(_) | FlowCommand::IgnoredChildren(_),
        )
        | Command::DeadLetter(
            DeadLetterCommand::List { .. } | DeadLetterCommand::Stats { .. } | DeadLetterCommand::Config { .. },
        )
        | Command::Schedule(ScheduleCommand::Get { .. } | ScheduleCommand::List)
        | Command::Rule(RuleCommand::Get { .. } | RuleCommand::List) => true,
        Command::Group(GroupCommand::Single { action, .. }) => is_group_query(action),
        Command::Push { .. }
        | Command::PushBulk { .. }
        | Command::PushWithRule { .. }
        | Command::Pull(_)
        | Command::Ack(_)
        | Command::AckBulk { .. }
        | Command::Fail(_)
        | Command::JobHeartbeat(_)
        | Command::JobHeartbeatBulk { .. }
        | Command::ExtendLock(_)
        | Command::ExtendLocks { .. }
        | Command::RegisterWorker(_)
        | Command::WorkerHeartbeat { .. }
        | Command::UnregisterWorker { .. }
        | Command::Job(_)
        | Command::Key(_)
        | Command::Queue(_)
        | Command::Chunked(_)
        | Command::Import(_)
        | Command::Limit(
            LimitCommand::SetRate { .. }
            | LimitCommand::ClearRate { .. }
            | LimitCommand::SetConcurrency { .. }
            | LimitCommand::ClearConcurrency { .. },
        )
        | Command::Webhook(
            WebhookCommand::Add(_)
            | WebhookCommand::Remove { .. }
            | WebhookCommand::SetEnabled { .. }
            | WebhookCommand::RecordCalls { .. },
        )
        | Command::Flow(
            FlowCommand::Push(_)
            | FlowCommand::UpdateParent { .. }
            | FlowCommand::RemoveChildDependency(_)
            | FlowCommand::RemoveUnprocessedChildren(_),
        )
        | Command::DeadLetter(DeadLetterCommand::Remove { .. } | DeadLetterCommand::Configure { .. })
        | Command::Schedule(
            ScheduleCommand::Save(_)
            | ScheduleCommand::Delete { .. }
            | ScheduleCommand::RemoveMoved { .. }
            | ScheduleCommand::RunNow { .. },
        )
        | Command::Rule(RuleCommand::Set(_) | RuleCommand::Remove { .. }) => false,
    }
}

fn is_group_query(action: &GroupAction) -> bool {
    match action {
        GroupAction::JobsCount
        | GroupAction::ActiveCount
        | GroupAction::Rate
        | GroupAction::RateTtl(_)
        | GroupAction::Concurrency
        | GroupAction::IsPaused => true,
        GroupAction::SetRate(_)
        | GroupAction::RemoveRate
        | GroupAction::SetConcurrency(_)
        | GroupAction::RemoveConcurrency
        | GroupAction::Pause
        | GroupAction::Resume
        | GroupAction::RateLimitFor(_) => false,
    }
}
