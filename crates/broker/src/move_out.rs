//! Queues move to a bunqueue server, one after the other (docs/move.md).
//!
//! Guarantees: each job moves once, wherever the move is interrupted. A job is removed here only after the server has written it,
//! under its own id, so to send it again changes nothing. While it may be on both sides, its queue is paused on both.

mod journal;
mod server;
mod settings;
mod survey;

use crate::common::error::DataError;
use crate::common::progress::Progress;
use crate::common::words::counted;
use crate::handle::BrokerHandle;
use crate::observe::core_view::CoreView;
use journal::Journal;
use onceover_engine::api::command::{Command, JobCommand, QueueCommand, ScheduleCommand};
use onceover_engine::model::ids::Generation;
use onceover_engine::model::job::StoredState;
use onceover_wire::encode::command::{batch_entry, cron};
use serde::{Deserialize, Serialize};
use server::{Parcel, Server};
use std::fmt;
use std::sync::Arc;
use survey::Survey;

/// What one command takes there at most.
const JOBS_AT_ONCE: usize = 500;
const BYTES_AT_ONCE: usize = 4 * 1024 * 1024;

/// What is to move, and where.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Move {
    /// `bunqueue://TOKEN@HOST:PORT`.
    pub address: String,
    /// For an address without one.
    pub token: Option<String>,
    /// None for all.
    pub queue: Option<String>,
    /// Only say what would move, and what would stay.
    pub dry_run: bool,
}

impl fmt::Debug for Move {
    /// Without what logs in.
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.debug_struct("Move").field("queue", &self.queue).finish_non_exhaustive()
    }
}

/// How much has moved.
#[derive(Default)]
struct Moved {
    jobs: u64,
    keys: u64,
    schedules: u64,
    /// Jobs and schedules that the server did not take, and why not the first.
    refused: u64,
    first_refusal: Option<String>,
}

impl Moved {
    fn refuse(&mut self, what: impl fmt::Display, why: &str) {
        self.refused += 1;
        self.first_refusal.get_or_insert_with(|| format!("{what}: {why}"));
    }

    fn told(&self, server: &Server) -> String {
        let all = counted(&[(self.jobs, "job"), (self.keys, "key"), (self.schedules, "schedule")]);
        let moved = format!("Moved to {}: {}.", server.title(), all.as_deref().unwrap_or("no job"));
        match &self.first_refusal {
            Some(first) => format!("{moved}\nNot taken there, and still here: {}. The first is {first}", self.refused),
            None => moved,
        }
    }
}

impl BrokerHandle {
    /// Moves queues, and says in some lines what came of it. It goes on when nobody waits for that any more.
    ///
    /// # Errors
    /// The server cannot be reached or is no bunqueue, there is no such queue, or the move was interrupted.
    pub async fn move_out(&self, wanted: Move, _progress: Progress) -> Result<String, DataError> {
        let broker = self.clone();
        self.0.runtime.spawn(async move { broker.move_all(wanted).await }).await.map_err(|_| self.down())?
    }

    async fn move_all(&self, wanted: Move) -> Result<String, DataError> {
        let _alone = self.0.switching.lock().await;
        let server = Server::open(&wanted.address, wanted.token).await?;
        let mut interrupted = Journal::read(&self.data_file(), server.place())?;
        let mut queues = self.view(|core| survey::queues(core, wanted.queue)).await??;
        if let Some(journal) = &interrupted {
            queues.retain(|queue| *queue != journal.queue);
            queues.insert(0, Arc::clone(&journal.queue));
        }
        if wanted.dry_run {
            return Ok(self.survey(Survey::of_everything(queues)).await?.told(server.title()));
        }
        let mut moved = Moved::default();
        for queue in queues {
            let journal = match interrupted.take() {
                Some(journal) => journal,
                None => self.begin_journal(&server, &queue).await?,
            };
            self.move_queue(&server, &journal, &mut moved).await.map_err(|error| {
                let advice = "No job is lost. The queue stays paused on both sides until you repeat the move.";
                DataError::Move(format!("The move of {queue} was interrupted. {advice} {error}"))
            })?;
        }
        Ok(moved.told(&server))
    }

    async fn begin_journal(&self, server: &Server, queue: &Arc<str>) -> Result<Journal, DataError> {
        let name = Arc::clone(queue);
        let journal = Journal {
            to: server.place().to_owned(),
            queue: Arc::clone(queue),
            paused_here: self.view(move |core| settings::is_paused(core, &name)).await?,
            paused_there: server.is_paused(queue).await?,
        };
        journal.write(&self.data_file())?;
        Ok(journal)
    }

    async fn move_queue(&self, server: &Server, journal: &Journal, moved: &mut Moved) -> Result<(), DataError> {
        let queue = || Arc::clone(&journal.queue);
        self.act(Command::Queue(QueueCommand::Pause { queue: queue() })).await?;
        server.set_paused(&journal.queue, true).await?;
        let name = queue();
        for command in self.view(move |core| settings::commands(core, &name)).await? {
            server.ask(&command).await?;
        }
        // Before the jobs, since they make new ones.
        self.move_schedules(server, queue(), moved).await?;
        self.move_jobs(server, queue(), moved).await?;
        server.set_paused(&journal.queue, journal.paused_here || journal.paused_there).await?;
        if !journal.paused_here {
            self.act(Command::Queue(QueueCommand::Resume { queue: queue() })).await?;
        }
        Journal::remove(&self.data_file())
    }

    async fn move_schedules(&self, server: &Server, queue: Arc<str>, moved: &mut Moved) -> Result<(), DataError> {
        for schedule in self.view(move |core| survey::schedules(core, &queue).cloned().collect::<Vec<_>>()).await? {
            let name = Arc::clone(&schedule.rule.name);
            match server.offer(&cron(&schedule)).await? {
                Ok(_) => {
                    self.act(Command::Schedule(ScheduleCommand::Delete { name })).await?;
                    moved.schedules += 1;
                }
                Err(why) => moved.refuse(format_args!("schedule {name}"), &why),
            }
        }
        Ok(())
    }

    async fn move_jobs(&self, server: &Server, queue: Arc<str>, moved: &mut Moved) -> Result<(), DataError> {
        let mut left = self.survey(Survey::of_jobs(Arc::clone(&queue))).await?.jobs.into_iter();
        while left.len() > 0 {
            let parcels;
            (parcels, left) = self.view(move |core| (pack(core, &mut left), left)).await?;
            let parcels = parcels?;
            let mut removals = Vec::new();
            for (parcel, refusal) in parcels.iter().zip(server.push(&queue, &parcels).await?) {
                match refusal {
                    Some(why) => moved.refuse(format_args!("job {}", parcel.id), &why),
                    None => {
                        removals.push(self.begin(Command::Job(JobCommand::Cancel { id: parcel.id.clone() })));
                        moved.jobs += 1;
                        moved.keys += u64::from(parcel.has_key);
                    }
                }
            }
            for removal in removals {
                removal.await.reply?;
            }
        }
        Ok(())
    }

    async fn survey(&self, mut survey: Survey) -> Result<Survey, DataError> {
        while !survey.is_done() {
            survey = self.view(move |core| survey.step(core)).await?;
        }
        Ok(survey)
    }
}

/// The next of these jobs that still wait, as many as one command takes.
fn pack(core: &CoreView<'_>, jobs: &mut impl Iterator<Item = Generation>) -> Result<Vec<Parcel>, DataError> {
    let (mut parcels, mut bytes) = (Vec::new(), 0);
    let known = jobs.take(JOBS_AT_ONCE).filter_map(|job| core.engine.job_by_key(job));
    for job in known.filter(|job| job.state == StoredState::Queued) {
        let key = job.dedup_key.as_ref().and_then(|key| core.engine.key(&job.spec.queue, key, core.now));
        let key = key.filter(|key| key.owner == job.key);
        let entry = batch_entry(job, core.payload_of(job)?.as_deref(), key, core.now);
        bytes += entry.len();
        parcels.push(Parcel { id: job.id.clone(), has_key: key.is_some(), entry });
        if bytes > BYTES_AT_ONCE {
            break;
        }
    }
    Ok(parcels)
}
