//! Moves queues to a bunqueue server (docs/migration.md, "Move to bunqueue").
//!
//! Guarantees: a move changes only what its preview has planned. A local job is removed only after it has been read back from the
//! server, and only if it still has nothing that the copy lacks. Nothing that the server already has is overwritten. While a job may
//! exist on both sides, its queue is paused on both, so an interrupted move can be repeated.

mod inventory;
mod journal;
mod keys;
mod outgoing;
mod plan;
mod preview;
mod queues;
mod read_back;
mod report;
mod schedules;
mod server;
mod settings;
mod survey;
mod transfer;

pub use plan::{MovePlan, plan_move};

use crate::Error;
use inventory::Inventory;
use onceover_broker::{BrokerHandle, Progress};
use onceover_engine::api::command::Command;
use onceover_engine::api::rejection::Rejection;
use onceover_engine::api::reply::Reply;
use plan::Targets;
use report::Report;
use serde::{Deserialize, Serialize};
use server::Server;
use std::fmt;
use std::sync::Arc;
use survey::Survey;

/// What to move, and where.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Move {
    /// `bunqueue://TOKEN@HOST:PORT`.
    pub address: String,
    /// Used if the address has no token.
    pub token: Option<String>,
    /// `None` moves all queues.
    pub queue: Option<String>,
}

impl fmt::Debug for Move {
    /// Omits the credentials.
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.debug_struct("Move").field("queue", &self.queue).finish_non_exhaustive()
    }
}

/// The state of one move or preview.
struct Mover {
    broker: BrokerHandle,
    server: Server,
    inventory: Inventory,
    progress: Progress,
    report: Report,
    /// Filled in by the preview, and consumed by the move.
    targets: Targets,
}

impl Mover {
    async fn survey(&self, mut survey: Survey) -> Result<Survey, Error> {
        while !survey.is_done() && !self.progress.is_canceled() {
            survey = self.broker.view(move |core| survey.step(core)).await?;
        }
        Ok(survey)
    }

    /// Runs commands on the local broker so that they share a commit, and returns the rejection of each, if any.
    async fn apply(&self, commands: Vec<Command>) -> Result<Vec<Option<Rejection>>, Error> {
        let pending: Vec<_> = commands.into_iter().map(|command| self.broker.submit(command)).collect();
        let mut rejections = Vec::new();
        for response in pending {
            rejections.push(match response.await.reply? {
                Reply::Rejected(rejection) => Some(rejection),
                _ => None,
            });
        }
        Ok(rejections)
    }
}

/// A local queue that is part of the move.
struct LocalQueue {
    name: Arc<str>,
    /// Waiting and delayed jobs at the time of the preview.
    jobs: u64,
}

fn rejected_locally(rejection: &Rejection) -> Error {
    Error::Move(format!("The local broker refused a change: {rejection}"))
}
