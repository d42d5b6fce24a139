//! What the engine can be asked to do, already validated in form by whoever decoded it.
//!
//! Times are milliseconds.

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
pub use flow::{FlowCommand, Planned};
pub use group::{GroupAction, GroupCommand};
pub use import::{
    ImportItem, ImportOutcome, ImportedDependency, ImportedJob, ImportedSchedule, ImportedSetting, ImportedState,
    SourceJob,
};
pub use job::{JobCommand, PlannedChange, PlannedJob};
pub use key::{KeyCommand, WindowChange};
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
use crate::model::limits::ACKS_AT_ONCE_MAX;
use crate::time::Millis;
use std::sync::Arc;

/// A request to the engine. Each variant names the wire command it comes from, or what its family is about.
#[derive(Clone, Debug, PartialEq)]
pub enum Command {
    /// PUSH. `replay_of` is the app's number of the add that is repeated.
    Push {
        /// The requested job.
        add: Add,
        /// Set by the app's Replay.
        replay_of: Option<u64>,
    },
    /// PUSHB.
    PushBulk {
        /// In order; the first that is refused ends the batch.
        adds: Vec<Add>,
    },
    /// PUSH or PUSHB to a queue with a rule, which has given keys to the adds that it is for.
    UnderRule {
        /// As it was when the keys were made.
        rule: Arc<DeduplicationRule>,
        adds: Box<Command>,
    },
    /// PULL, PULLB.
    Pull(Pull),
    Ack(Ack),
    /// ACKB.
    AckBulk {
        /// In order.
        acks: Vec<Ack>,
    },
    Fail(Fail),
    JobHeartbeat(Renewal),
    /// JobHeartbeatB.
    JobHeartbeatBulk {
        /// Bad ones are skipped.
        renewals: Vec<Renewal>,
    },
    ExtendLock(Renewal),
    ExtendLocks {
        /// Bad ones are skipped.
        renewals: Vec<Renewal>,
    },
    RegisterWorker(WorkerInfo),
    /// Heartbeat of a registered worker.
    WorkerHeartbeat {
        /// The worker.
        id: String,
        /// Jobs it runs now.
        active_jobs: Option<u64>,
        /// Jobs it completed.
        processed: Option<u64>,
        /// Jobs it failed.
        failed: Option<u64>,
    },
    UnregisterWorker {
        /// The worker.
        id: String,
    },
    ListWorkers,
    /// The limits of a queue.
    Limit(LimitCommand),
    /// The groups of a queue.
    Group(GroupCommand),
    Webhook(WebhookCommand),
    WaitJob {
        id: JobId,
        /// 0 to 600,000 ms.
        timeout: Millis,
    },
    /// Trees of jobs.
    Flow(FlowCommand),
    /// Dead letters and what is set about them.
    Dead(DeadLetterCommand),
    /// Cron, CronGet, CronList, CronDelete, and the app's Run now.
    Schedule(ScheduleCommand),
    /// Changes of a single job.
    Job(JobCommand),
    /// Changes of deduplication keys.
    Key(KeyCommand),
    /// What is set on a queue.
    Queue(QueueCommand),
    /// The rules by which queues find repeats.
    Rule(RuleCommand),
    /// Changes of many jobs.
    Chunked(ChunkedCommand),
    /// Part of a bunqueue database. Clients cannot send this command.
    Import(Vec<ImportItem>),
    /// Questions.
    Query(Query),
}

/// What a command can name any number of.
#[derive(Clone, Copy, Debug)]
pub enum Batch<'a> {
    Adds(&'a [Add]),
    /// Of a tree.
    Planned(&'a [Planned]),
    Acks(&'a [Ack]),
    Renewals(&'a [Renewal]),
    /// So many jobs are requested.
    Pull(u32),
    None,
}

impl Command {
    /// What it names, so that its size can be told before it is applied.
    pub fn batch(&self) -> Batch<'_> {
        match self {
            Command::Push { add, .. } => Batch::Adds(std::slice::from_ref(add)),
            Command::PushBulk { adds } => Batch::Adds(adds),
            // Not by recursion, which would keep this from being inlined for all others.
            Command::UnderRule { adds, .. } => match &**adds {
                Command::Push { add, .. } => Batch::Adds(std::slice::from_ref(add)),
                Command::PushBulk { adds } => Batch::Adds(adds),
                _ => Batch::None,
            },
            Command::Flow(FlowCommand::Push(jobs)) => Batch::Planned(jobs),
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
            | Command::Dead(_)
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

    /// The adds that it brings, in order.
    pub fn adds(&self) -> impl Iterator<Item = &Add> {
        let (adds, planned): (&[Add], &[Planned]) = match self.batch() {
            Batch::Adds(adds) => (adds, &[]),
            Batch::Planned(jobs) => (&[], jobs),
            Batch::Acks(_) | Batch::Renewals(_) | Batch::Pull(_) | Batch::None => (&[], &[]),
        };
        adds.iter().chain(planned.iter().map(|job| &job.add))
    }

    /// Those of a PUSH or PUSHB, to be changed on their way.
    pub fn adds_mut(&mut self) -> &mut [Add] {
        match self {
            Command::Push { add, .. } => std::slice::from_mut(add),
            Command::PushBulk { adds } => adds,
            Command::UnderRule { adds, .. } => adds.adds_mut(),
            _ => &mut [],
        }
    }

    /// Whether it requests new jobs.
    pub fn is_add(&self) -> bool {
        matches!(self.batch(), Batch::Adds(_) | Batch::Planned(_))
    }

    /// Whether it may be done in chunks, with others' commands in between; its answer comes after the last one.
    pub fn is_chunked(&self) -> bool {
        matches!(self, Command::Chunked(_) | Command::Rule(RuleCommand::Set(_) | RuleCommand::Remove { .. }))
            || matches!(self.batch(), Batch::Acks(acks) if acks.len() > ACKS_AT_ONCE_MAX)
    }
}
