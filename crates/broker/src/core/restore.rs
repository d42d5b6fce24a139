//! Restores the engine from the database.

use crate::common::error::CoreFailure;
use onceover_engine::api::effects::Effects;
use onceover_engine::model::rows::{RestoreError, Snapshot};
use onceover_engine::time::Timestamp;
use onceover_engine::{Engine, EngineConfig, EngineLoader};
use onceover_store::{LoadOutcome, Storage};

/// Loads the engine. `is_reload` means that the broker has kept running, so work that became due in the meantime was not missed.
///
/// # Errors
/// The database cannot be read, or its rows are inconsistent.
pub(crate) fn restored<S: Storage>(
    storage: &mut S,
    config: EngineConfig,
    seed: u64,
    now: Timestamp,
    is_reload: bool,
) -> Result<(Engine, Effects), CoreFailure> {
    let mut read = || -> Result<(EngineLoader, LoadOutcome), CoreFailure> {
        let mut restoring = EngineLoader::new(config.clone(), seed, now);
        restoring.take(Snapshot { is_reload, ..Snapshot::default() });
        let loaded = storage.load_batches(&mut |part| restoring.take(part)).map_err(CoreFailure::Store)?;
        Ok((restoring, loaded))
    };
    let restoring = match read()? {
        (restoring, LoadOutcome::Complete) => restoring,
        (_, LoadOutcome::SetAside) => read()?.0,
    };
    let mut effects = Effects::default();
    let engine = restoring.finish(&mut effects).map_err(|RestoreError { message }| CoreFailure::Rows { message })?;
    Ok((engine, effects))
}
