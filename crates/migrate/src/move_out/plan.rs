//! The plan of a move: made by its preview, and the only way to run it.

use super::inventory::Inventory;
use super::journal::Journal;
use super::report::Report;
use super::server::Server;
use super::{LocalQueue, Move, Mover, survey};
use crate::{Error, Finished};
use onceover_backend::BoxFuture;
use onceover_backend_bunqueue::Identity;
use onceover_broker::{BrokerHandle, Progress};
use onceover_engine::model::ids::{Generation, JobId};
use onceover_engine::model::moving::MoveVersion;
use onceover_engine::model::schedule::Schedule;
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
use std::sync::Arc;

/// Connections that are tried to find the previewed server again: a load balancer may lead to another broker of its fleet.
const MAX_CONNECTIONS: usize = 8;

/// What a preview has shown: both sides, and each item in the state in which it was seen.
pub struct MovePlan {
    request: Move,
    data_id: String,
    server_identity: Identity,
    queues: Vec<LocalQueue>,
    /// The queues of the interrupted move that this one finishes.
    interrupted: Option<Vec<Arc<str>>>,
    targets: Targets,
    /// Lists the items that stay.
    report: Report,
    preview: String,
}

/// The items that may change, and enough about the others to tell them from new ones.
#[derive(Default)]
pub(super) struct Targets {
    /// By queue.
    pub(super) jobs: HashMap<Arc<str>, Vec<PlannedJob>>,
    /// All waiting and delayed jobs, including those that stay.
    pub(super) seen_jobs: BTreeSet<Generation>,
    /// By name. `None` stays, or has been dealt with.
    pub(super) schedules: BTreeMap<Arc<str>, Option<Schedule>>,
    /// By label: the local value, and whether it is to be copied.
    pub(super) settings: HashMap<String, (Value, bool)>,
    /// The queues whose jobs an interrupted move may have sent.
    pub(super) interrupted: Vec<Arc<str>>,
    /// The queues that were paused locally.
    pub(super) paused: HashSet<Arc<str>>,
    /// Those of `paused` that will not be paused on the server.
    pub(super) pause_collisions: HashSet<Arc<str>>,
}

pub(super) struct PlannedJob {
    pub(super) generation: Generation,
    pub(super) id: JobId,
    pub(super) version: MoveVersion,
    /// An interrupted move has already sent it.
    pub(super) is_on_server: bool,
}

/// Works out what a move would do, without changing either side. Only `progress` cancels this; dropping the future does not.
///
/// # Errors
/// The server is unreachable or is not bunqueue, the queue does not exist, or the preview was canceled.
pub fn plan_move(broker: &BrokerHandle, request: Move, progress: Progress) -> BoxFuture<'_, Result<MovePlan, Error>> {
    Box::pin(async move { broker.spawn(plan(broker.clone(), request, progress)).await? })
}

async fn plan(broker: BrokerHandle, request: Move, progress: Progress) -> Result<MovePlan, Error> {
    if broker.is_ephemeral() {
        let text = "cannot move queues from an ephemeral broker, because a move needs a journal file to resume safely. Back up the \
                    broker, and move the queues from that database.";
        return Err(Error::Move(text.to_owned()));
    }
    let _exclusive = broker.lock_data(None).await.map_err(|error| Error::Move(error.to_string()))?;
    let mut server = Server::open(&request, progress.clone()).await?;
    let server_identity = server.identity().clone();
    let journal = Journal::read(&broker.data_file(), server.address())?;
    let interrupted = journal.as_ref().map(Journal::queue_names);
    let (requested, also) = (request.queue.clone(), interrupted.clone().unwrap_or_default());
    let queues = broker.view(|core| survey::queues(core, requested, also)).await??;
    let inventory = Inventory::read(&mut server, queues.iter().map(|queue| queue.jobs).sum(), &progress).await?;
    let (report, targets) = Default::default();
    let mut mover = Mover { broker: broker.clone(), server, inventory, progress, report, targets };
    let (mut preview, requested) = (mover.preview(&queues, journal).await?, request.queue.clone());
    if let Some(note) = broker.view(move |core| survey::redis_note(core, requested.as_deref())).await? {
        preview += &format!("\n{note}");
    }
    let (targets, report) = (mover.targets, mover.report.without_counts());
    Ok(MovePlan { request, data_id: broker.data_id(), server_identity, queues, interrupted, targets, report, preview })
}

impl MovePlan {
    /// Returns several lines for the user.
    #[must_use]
    pub fn preview(&self) -> &str {
        &self.preview
    }

    #[must_use]
    pub fn request(&self) -> &Move {
        &self.request
    }

    /// Hands the plan to a broker that has opened the previewed database again. The caller must know that nobody else has
    /// opened or replaced the file in between.
    #[must_use]
    pub fn for_reopened(self, broker: &BrokerHandle) -> MovePlan {
        MovePlan { data_id: broker.data_id(), ..self }
    }

    /// Moves the planned items that have not changed. Only `progress` cancels the move; dropping the future does not.
    ///
    /// # Errors
    /// Either side is not the one that was previewed, or the move was interrupted or canceled. The text says what was moved
    /// until then.
    pub fn apply(self, broker: &BrokerHandle, progress: Progress) -> BoxFuture<'_, Result<Finished, Error>> {
        Box::pin(async move { broker.spawn(self.run(broker.clone(), progress)).await? })
    }

    async fn run(self, broker: BrokerHandle, progress: Progress) -> Result<Finished, Error> {
        let Ok(_exclusive) = broker.lock_data(Some(&self.data_id)).await else {
            return Err(outdated("The local broker's database was replaced after the preview."));
        };
        let jobs = self.targets.jobs.values().map(|jobs| jobs.len() as u64).sum();
        progress.set_total(jobs);
        let begin = async {
            let mut server = self.find_server(&progress).await?;
            let journal = Journal::read(&broker.data_file(), server.address())?;
            if journal.as_ref().map(Journal::queue_names) != self.interrupted {
                return Err(outdated("Another move has run since the preview."));
            }
            Ok((Inventory::read(&mut server, jobs, &progress).await?, server, journal))
        };
        let (inventory, server, journal) = begin.await.map_err(|error| match error {
            Error::Stopped { .. } => error,
            other => Error::unchanged(
                format!("{}. Nothing was changed.", other.to_string().trim_end_matches('.')),
                "The move could not start, for example because the server was unreachable.".to_owned(),
            ),
        })?;
        let MovePlan { request, queues, targets, report, .. } = self;
        let mut mover = Mover { broker: broker.clone(), server, inventory, progress, report, targets };
        mover.move_queues(request.queue.as_deref(), &queues, journal).await
    }

    async fn find_server(&self, progress: &Progress) -> Result<Server, Error> {
        for _ in 0..MAX_CONNECTIONS {
            let server = Server::open(&self.request, progress.clone()).await?;
            if server.identity().matches(&self.server_identity) {
                return Ok(server);
            }
        }
        Err(outdated("The server has restarted since the preview, or its address now leads to another server."))
    }
}

fn outdated(cause: &str) -> Error {
    Error::unchanged(format!("{cause} Nothing was changed. Preview the move again."), cause.to_owned())
}
