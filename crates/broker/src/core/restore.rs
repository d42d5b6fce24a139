//! Restores the engine from the database.

use crate::common::error::CoreError;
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
) -> Result<(Engine, Effects), CoreError> {
    let mut read = || -> Result<(EngineLoader, LoadOutcome), CoreError> {
        let mut loader = EngineLoader::new(config.clone(), seed, now);
        loader.take(Snapshot { is_reload, ..Snapshot::default() });
        let loaded = storage.load_batches(&mut |batch| loader.take(batch)).map_err(CoreError::Store)?;
        Ok((loader, loaded))
    };
    let loader = match read()? {
        (loader, LoadOutcome::Complete) => loader,
        (_, LoadOutcome::SetAside) => read()?.0,
    };
    let mut effects = Effects::default();
    let engine = loader.finish(&mut effects).map_err(|RestoreError { message }| CoreError::Rows { message })?;
    Ok((engine, effects))
}
