//! Runs a command on a database: in its broker if one is running, otherwise in this process.

use crate::client::Client;
use crate::command::{Maintenance, backup_report, reset_report, restore_report};
use crate::error::Error;
use onceover_broker::{Broker, BrokerConfig, DataPlace, Progress, StartError, StoreError, restore_offline};
use onceover_store::{check_backup_source, check_backup_target};
use std::path::Path;

/// Returns the command's report. Blocks the thread while it copies or opens a database.
pub(crate) async fn run(
    command: &Maintenance,
    database: &Path,
    config: &BrokerConfig,
    progress: &Progress,
) -> Result<String, Error> {
    if let Maintenance::Backup(target) = command {
        check_backup_target(target)?;
    }
    // A backup only reads, and its file should belong to the caller, so the broker is not involved unless it has to be.
    let is_direct = matches!(command, Maintenance::Backup(_)) && onceover_store::is_in_use(database);
    if !is_direct && let Some(client) = Client::connect(database).await? {
        return client.run(command, progress).await;
    }
    match run_here(command, database, config, progress).await {
        // A broker has started meanwhile, or it keeps other processes from reading a database on a network folder.
        Err(error @ Error::Data(StartError::DataInUse(_) | StartError::Data(StoreError::Busy { .. }))) => {
            Client::connect(database).await?.ok_or(error)?.run(command, progress).await
        }
        result => result,
    }
}

async fn run_here(
    command: &Maintenance,
    database: &Path,
    config: &BrokerConfig,
    progress: &Progress,
) -> Result<String, Error> {
    match command {
        Maintenance::Backup(target) => {
            onceover_store::back_up(database, target)?;
            Ok(backup_report(database, target))
        }
        Maintenance::Restore(backup) => {
            check_backup_source(backup)?;
            let kept = restore_offline(backup, database, config)?;
            Ok(restore_report(database, backup, kept.as_deref()))
        }
        Maintenance::Reset => Ok(reset_report(database, onceover_store::exchange(database, None)?.as_deref())),
        Maintenance::Move(_) if !database.exists() => {
            Err(Error::Failed(format!("cannot move queues: {} does not exist.", database.display())))
        }
        Maintenance::Import(_) | Maintenance::Move(_) => {
            // This broker accepts neither clients nor other maintenance commands.
            let broker = Broker::open(BrokerConfig { data: DataPlace::File(database.to_owned()), ..config.clone() })?;
            let result = command.clone().execute(&broker.handle(), progress.clone()).await;
            broker.stop();
            result.map_err(|error| Error::Failed(error.to_string()))
        }
    }
}
