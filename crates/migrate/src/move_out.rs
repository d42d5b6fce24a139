//! Moves queues to a bunqueue server (docs/move.md).
//!
//! Guarantees: a local job is removed only after it has been read back from the server, and nothing that the server already has is
//! overwritten. While a job may exist on both sides, its queue is paused on both, so an interrupted move can be repeated.

mod inventory;
mod journal;
mod outgoing;
mod preview;
mod queues;
mod read_back;
mod report;
mod schedules;
mod server;
mod settings;
mod survey;
mod transfer;

use crate::Error;
use inventory::Inventory;
use journal::Journal;
use onceover_broker::{BrokerHandle, Progress};
use onceover_engine::api::command::Command;
use onceover_engine::api::rejection::Rejection;
use onceover_engine::api::reply::Reply;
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
    /// Returns a preview and changes nothing.
    pub dry_run: bool,
}

impl fmt::Debug for Move {
    /// Omits the credentials.
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.debug_struct("Move").field("queue", &self.queue).finish_non_exhaustive()
    }
}

/// Moves queues and returns a report of several lines. Only `progress` cancels the move; dropping the future does not.
///
/// # Errors
/// The server is unreachable or is not bunqueue, the queue does not exist, or the move was interrupted or canceled. The text
/// says what was moved until then.
pub async fn move_out(broker: &BrokerHandle, request: Move, progress: Progress) -> Result<String, Error> {
    broker.spawn(run(broker.clone(), request, progress)).await?
}

async fn run(broker: BrokerHandle, request: Move, progress: Progress) -> Result<String, Error> {
    if broker.is_ephemeral() {
        let text = "cannot move queues from an ephemeral broker, because a move needs a journal file to resume safely. Back up the \
                    broker, and move the queues from that database.";
        return Err(Error::Move(text.to_owned()));
    }
    let _exclusive = broker.lock_data().await;
    let mut server = Server::open(&request.address, request.token, progress.clone()).await?;
    let interrupted = Journal::read(&broker.data_file(), server.address())?;
    let also = interrupted.iter().flat_map(Journal::queue_names).collect();
    let queues = broker.view(|core| survey::queues(core, request.queue, also)).await??;
    let jobs = queues.iter().map(|queue| queue.jobs).sum();
    progress.set_total(jobs);
    let inventory = Inventory::read(&mut server, jobs, &progress).await?;
    let mut mover = Mover { broker: broker.clone(), server, inventory, progress, report: Report::default() };
    match request.dry_run {
        true => mover.preview(queues, interrupted).await,
        false => mover.move_queues(queues, interrupted).await,
    }
}

/// The state of one move or preview.
struct Mover {
    broker: BrokerHandle,
    server: Server,
    inventory: Inventory,
    progress: Progress,
    report: Report,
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
        let pending: Vec<_> = commands.into_iter().map(|command| self.broker.begin(command)).collect();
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
    /// Waiting and delayed jobs when the move started.
    jobs: u64,
}

fn rejected_locally(rejection: &Rejection) -> Error {
    Error::Move(format!("The local broker refused a change: {rejection}"))
}
