//! Runs a command on a database: in its broker if one is running, otherwise in this process.

use crate::client::Client;
use crate::command::{Maintenance, Report, Step, backup_report, reset_report, restore_report};
use crate::error::Error;
use onceover_broker::{Broker, BrokerConfig, DataLocation, Progress, StartError, StoreError, restore_offline};
use onceover_migrate::MovePlan;
use onceover_store::{check_backup_source, check_backup_target, with_suffix};
use std::path::{Path, PathBuf};
use std::time::SystemTime;

/// A command with the database that it applies to.
pub(crate) struct Run {
    pub(crate) command: Maintenance,
    pub(crate) database: PathBuf,
    pub(crate) config: BrokerConfig,
    pub(crate) progress: Progress,
}

/// A move that has been previewed.
pub(crate) enum Previewed {
    /// The running broker holds the plan.
    InBroker(String, Client),
    /// The database is closed while the user decides, so that its schedules do not fire and a broker can start.
    Here(Box<MovePlan>, FileStamp),
}

/// The sizes and modification times of a database and its log. A broker that opens the database changes them.
type FileStamp = [Option<(u64, SystemTime)>; 2];

impl Previewed {
    pub(crate) fn preview(&self) -> &str {
        match self {
            Previewed::InBroker(preview, _) => preview,
            Previewed::Here(plan, _) => plan.preview(),
        }
    }
}

impl Run {
    /// Runs the command, or previews it if it is a move. Blocks the thread while it copies or opens a database.
    pub(crate) async fn start(&self) -> Step<Previewed> {
        self.try_start().await.unwrap_or_else(|error| Step::Ended(Err(error).into()))
    }

    async fn try_start(&self) -> Result<Step<Previewed>, Error> {
        let Run { command, database, progress, .. } = self;
        if let Maintenance::Backup(target) = command {
            check_backup_target(target)?;
        }
        // A backup only reads, and its file should belong to the caller, so the broker is not involved unless it has to be.
        let is_direct = matches!(command, Maintenance::Backup(_)) && onceover_store::is_in_use(database);
        let client = match if is_direct { None } else { Client::connect(database).await? } {
            Some(client) => client,
            None => match self.start_here().await {
                // A broker has started meanwhile, or it keeps other processes from reading a database on a network folder.
                Err(error @ Error::Data(StartError::DataInUse(_) | StartError::Data(StoreError::Busy { .. }))) => {
                    Client::connect(database).await?.ok_or(error)?
                }
                result => return result,
            },
        };
        Ok(match client.run(command, progress).await {
            Step::Ended(report) => Step::Ended(report),
            Step::NeedsConfirmation(held) => Step::NeedsConfirmation(Box::new(Previewed::InBroker(held.0, held.1))),
        })
    }

    async fn start_here(&self) -> Result<Step<Previewed>, Error> {
        let Run { command, database, config, progress } = self;
        let report = match command {
            Maintenance::Backup(target) => {
                onceover_store::back_up(database, target)?;
                backup_report(database, target)
            }
            Maintenance::Restore(backup) => {
                check_backup_source(backup)?;
                let kept = restore_offline(backup, database, config)?;
                restore_report(database, backup, kept.as_deref())
            }
            Maintenance::Reset => reset_report(database, onceover_store::replace_database(database, None)?.as_deref()),
            Maintenance::Move(_) if !database.exists() => {
                return Err(Error::Failed(format!("cannot move queues: {} does not exist.", database.display())));
            }
            Maintenance::Import(_) | Maintenance::Move(_) => {
                let broker = self.open()?;
                let step = command.clone().execute(&broker.handle(), progress.clone()).await;
                broker.stop();
                return Ok(match step {
                    Step::Ended(report) => Step::Ended(report),
                    Step::NeedsConfirmation(plan) => {
                        Step::NeedsConfirmation(Box::new(Previewed::Here(plan, stamp(database))))
                    }
                });
            }
        };
        Ok(Step::Ended(Report { result: Ok(report), record: None }))
    }

    /// Applies the plan of a move.
    pub(crate) async fn confirm(&self, previewed: Previewed) -> Report {
        match previewed {
            Previewed::InBroker(_, client) => match client.confirm(&self.command, &self.progress).await {
                Step::Ended(report) => report,
                Step::NeedsConfirmation(_) => Err(Error::Failed("the broker sent a second preview.".to_owned())).into(),
            },
            Previewed::Here(_, seen) if stamp(&self.database) != seen => {
                Err(Error::Outdated("the database was opened or replaced by another program")).into()
            }
            Previewed::Here(plan, _) => {
                let broker = match self.open() {
                    Ok(broker) => broker,
                    Err(error) => return Err(Error::Data(error)).into(),
                };
                let handle = broker.handle();
                let result = plan.for_reopened(&handle).apply(&handle, self.progress.clone()).await;
                broker.stop();
                result.into()
            }
        }
    }

    /// Opens a broker that accepts neither clients nor other maintenance commands.
    fn open(&self) -> Result<Broker, StartError> {
        Broker::open(BrokerConfig { data: DataLocation::File(self.database.clone()), ..self.config.clone() })
    }
}

fn stamp(database: &Path) -> FileStamp {
    ["", "-wal"].map(|suffix| {
        let file = with_suffix(database, suffix).metadata().ok()?;
        Some((file.len(), file.modified().ok()?))
    })
}
