//! The commands that the engine accepts. The decoder has already validated their format.
//!
//! Times are in milliseconds.

mod chunked;
mod dead_letter;
mod flow;
mod group;
mod import;
mod job;
mod key;
mod limit;
mod query;
mod queue;
mod rule;
mod schedule;
mod webhook;

pub use chunked::ChunkedCommand;
pub use dead_letter::{DeadLetterCommand, DlqFilter, DlqPatch};
pub use flow::{FlowCommand, FlowJob};
pub use group::{GroupAction, GroupCommand};
pub use import::{
    ImportItem, ImportOutcome, ImportedDependency, ImportedJob, ImportedSchedule, ImportedSetting, ImportedState,
    SourceJob,
};
pub use job::{JobCommand, PlannedChange, PlannedJob};
pub use key::{KeyCommand, TtlChange};
pub use limit::LimitCommand;
pub use query::Query;
pub use queue::{QueueCommand, StallPatch};
pub use rule::RuleCommand;
pub use schedule::{SaveSchedule, ScheduleCommand};
pub use webhook::{NewWebhook, WebhookCommand};

use crate::api::worker_command::{Ack, Fail, Pull, Renewal, WorkerInfo};
use crate::model::deduplication_rule::DeduplicationRule;
use crate::model::ids::JobId;
use crate::model::job_spec::Add;
use crate::model::limits::UNCHUNKED_ACKS_MAX;
use crate::time::Millis;
use std::sync::Arc;

/// A request to the engine: a single wire command, or a family of related commands.
#[derive(Clone, Debug, PartialEq)]
pub enum Command {
    /// `PUSH`
    Push {
        add: Add,
        /// Set by the UI's Replay action to the number of the original add.
        replay_of: Option<u64>,
    },
    /// `PUSHB`
    PushBulk {
        /// Applied in order. The first rejection ends the batch.
        adds: Vec<Add>,
    },
    /// `PUSH` or `PUSHB` to a queue with a rule. The adds that the rule applies to already have their keys.
    PushWithRule {
        /// The rule as it was when the keys were computed.
        rule: Arc<DeduplicationRule>,
        adds: Box<Command>,
    },
    /// `PULL` or `PULLB`
    Pull(Pull),
    Ack(Ack),
    /// `ACKB`
    AckBulk {
        /// Applied in order.
        acks: Vec<Ack>,
    },
    Fail(Fail),
    JobHeartbeat(Renewal),
    /// `JobHeartbeatB`
    JobHeartbeatBulk {
        /// Invalid renewals are skipped.
        renewals: Vec<Renewal>,
    },
    ExtendLock(Renewal),
    ExtendLocks {
        /// Invalid renewals are skipped.
        renewals: Vec<Renewal>,
    },
    RegisterWorker(WorkerInfo),
    /// The heartbeat of a registered worker.
    WorkerHeartbeat {
        id: String,
        /// Number of jobs that the worker is running.
        active_jobs: Option<u64>,
        /// Number of jobs that the worker has completed.
        processed: Option<u64>,
        /// Number of jobs that the worker has failed.
        failed: Option<u64>,
    },
    UnregisterWorker {
        id: String,
    },
    ListWorkers,
    Limit(LimitCommand),
    Group(GroupCommand),
    Webhook(WebhookCommand),
    WaitJob {
        id: JobId,
        /// 0 to 600,000ms.
        timeout: Millis,
    },
    Flow(FlowCommand),
    DeadLetter(DeadLetterCommand),
    /// `Cron`, `CronGet`, `CronList`, `CronDelete`, and the UI's Run now action.
    Schedule(ScheduleCommand),
    Job(JobCommand),
    Key(KeyCommand),
    Queue(QueueCommand),
    Rule(RuleCommand),
    Chunked(ChunkedCommand),
    /// Part of a bunqueue database. Clients cannot send this command.
    Import(Vec<ImportItem>),
    Query(Query),
}

/// The variable-size part of a command.
#[derive(Clone, Copy, Debug)]
pub enum Batch<'a> {
    Adds(&'a [Add]),
    /// The jobs of a flow.
    Flow(&'a [FlowJob]),
    Acks(&'a [Ack]),
    Renewals(&'a [Renewal]),
    /// The number of jobs requested.
    Pull(u32),
    None,
}

impl Command {
    /// Returns the command's items, so that its size is known before it is applied.
    pub fn batch(&self) -> Batch<'_> {
        match self {
            Command::Push { add, .. } => Batch::Adds(std::slice::from_ref(add)),
            Command::PushBulk { adds } => Batch::Adds(adds),
            // Avoids recursion, which would prevent this function from being inlined for all other commands.
            Command::PushWithRule { adds, .. } => match &**adds {
                Command::Push { add, .. } => Batch::Adds(std::slice::from_ref(add)),
                Command::PushBulk { adds } => Batch::Adds(adds),
                _ => Batch::None,
            },
            Command::Flow(FlowCommand::Push(jobs)) => Batch::Flow(jobs),
            Command::AckBulk { acks } => Batch::Acks(acks),
            Command::JobHeartbeatBulk { renewals } | Command::ExtendLocks { renewals } => Batch::Renewals(renewals),
            Command::Pull(pull) => Batch::Pull(pull.count),
            Command::Ack(_)
            | Command::Fail(_)
            | Command::JobHeartbeat(_)
            | Command::ExtendLock(_)
            | Command::RegisterWorker(_)
            | Command::WorkerHeartbeat { .. }
            | Command::UnregisterWorker { .. }
            | Command::ListWorkers
            | Command::Limit(_)
            | Command::Group(_)
            | Command::Webhook(_)
            | Command::WaitJob { .. }
            | Command::Flow(_)
            | Command::DeadLetter(_)
            | Command::Schedule(_)
            | Command::Job(_)
            | Command::Key(_)
            | Command::Queue(_)
            | Command::Rule(_)
            | Command::Chunked(_)
            | Command::Import(_)
            | Command::Query(_) => Batch::None,
        }
    }

    /// Returns the command's adds, in order.
    #[inline]
    pub fn adds(&self) -> impl Iterator<Item = &Add> {
        let (adds, planned): (&[Add], &[FlowJob]) = match self.batch() {
            Batch::Adds(adds) => (adds, &[]),
            Batch::Flow(jobs) => (&[], jobs),
            Batch::Acks(_) | Batch::Renewals(_) | Batch::Pull(_) | Batch::None => (&[], &[]),
        };
        adds.iter().chain(planned.iter().map(|job| &job.add))
    }

    /// Returns the adds of a `PUSH` or `PUSHB`, so that they can be modified before they are applied.
    pub fn adds_mut(&mut self) -> &mut [Add] {
        match self {
            Command::Push { add, .. } => std::slice::from_mut(add),
            Command::PushBulk { adds } => adds,
            Command::PushWithRule { adds, .. } => adds.adds_mut(),
            _ => &mut [],
        }
    }

    /// Returns whether the command requests new jobs.
    pub fn is_add(&self) -> bool {
        matches!(self.batch(), Batch::Adds(_) | Batch::Flow(_))
    }

    /// Returns whether the command may run in chunks, interleaved with other commands. If so, it responds after the last chunk.
    pub fn is_chunked(&self) -> bool {
        matches!(self, Command::Chunked(_) | Command::Rule(RuleCommand::Set(_) | RuleCommand::Remove { .. }))
            || matches!(self.batch(), Batch::Acks(acks) if acks.len() > UNCHUNKED_ACKS_MAX)
    }
}
