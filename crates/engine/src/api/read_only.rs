//! Identifies read-only commands, which can be served while writes are impossible.

use crate::api::command::{
    Command, DeadLetterCommand, FlowCommand, GroupAction, GroupCommand, LimitCommand, RuleCommand, ScheduleCommand,
    WebhookCommand,
};

impl Command {
    /// Returns whether the command leaves stored data unchanged, as queries, waits and heartbeats do.
    pub fn is_read_only(&self) -> bool {
        self.is_query()
            || matches!(
                self,
                Command::JobHeartbeat(_)
                    | Command::JobHeartbeatBulk { .. }
                    | Command::ExtendLock(_)
                    | Command::ExtendLocks { .. }
                    | Command::RegisterWorker(_)
                    | Command::WorkerHeartbeat { .. }
                    | Command::UnregisterWorker { .. }
            )
    }

    /// Returns whether the command changes nothing. Heartbeats and worker registrations store nothing, but they affect locks and the
    /// list of workers.
    pub fn is_query(&self) -> bool {
        match self {
            Command::Query(_) | Command::WaitJob { .. } | Command::ListWorkers => true,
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
            | Command::Import(_) => false,
            Command::Limit(request) => match request {
                LimitCommand::Get { .. } => true,
                LimitCommand::SetRate { .. }
                | LimitCommand::ClearRate { .. }
                | LimitCommand::SetConcurrency { .. }
                | LimitCommand::ClearConcurrency { .. } => false,
            },
            Command::Rule(request) => match request {
                RuleCommand::Get { .. } | RuleCommand::List => true,
                RuleCommand::Set(_) | RuleCommand::Remove { .. } => false,
            },
            Command::Schedule(request) => match request {
                ScheduleCommand::Get { .. } | ScheduleCommand::List => true,
                ScheduleCommand::Save(_)
                | ScheduleCommand::Delete { .. }
                | ScheduleCommand::DeleteUnchanged { .. }
                | ScheduleCommand::RunNow { .. } => false,
            },
            Command::Webhook(request) => match request {
                WebhookCommand::List => true,
                WebhookCommand::Add(_)
                | WebhookCommand::Remove { .. }
                | WebhookCommand::SetEnabled { .. }
                | WebhookCommand::RecordCalls { .. } => false,
            },
            Command::DeadLetter(request) => match request {
                DeadLetterCommand::List { .. } | DeadLetterCommand::Stats { .. } | DeadLetterCommand::Config { .. } => {
                    true
                }
                DeadLetterCommand::Remove { .. } | DeadLetterCommand::Configure { .. } => false,
            },
            Command::Flow(request) => match request {
                FlowCommand::ChildrenValues(_) | FlowCommand::FailedChildren(_) | FlowCommand::IgnoredChildren(_) => {
                    true
                }
                FlowCommand::Push(_)
                | FlowCommand::UpdateParent { .. }
                | FlowCommand::RemoveChildDependency(_)
                | FlowCommand::RemoveUnprocessedChildren(_) => false,
            },
            Command::Group(GroupCommand::TotalJobCount { .. }) => true,
            Command::Group(GroupCommand::Single { action, .. }) => action.is_query(),
        }
    }
}

impl GroupAction {
    fn is_query(self) -> bool {
        match self {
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
}
