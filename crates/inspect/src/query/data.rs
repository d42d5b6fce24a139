//! Loads, searches and formats the payloads of jobs and logged adds.

use onceover_broker::CoreView;
use onceover_broker::add_log::AddEntry;
use onceover_engine::model::ids::Generation;
use onceover_engine::model::job_spec::Payload;
use onceover_views::text::words;

/// Returns an add's complete payload. If the log truncated it, reads it from the job that the add created, provided
/// that job still exists and has not been edited.
pub fn full_payload(core: &CoreView<'_>, entry: &AddEntry) -> Option<Payload> {
    let record = entry.decided()?;
    if !entry.is_truncated() {
        return record.add.data.clone();
    }
    if entry.record.as_ref().is_some_and(|record| record.edited_data.is_some()) {
        return None;
    }
    let created = record.decision.generation.filter(|_| !words::is_deduplicated(record.decision.code))?;
    job_data(core, created).filter(|data| data.len() == entry.data_bytes)
}

/// Returns a job's payload from memory or disk. An unreadable payload is treated as absent.
pub fn job_data(core: &CoreView<'_>, job: Generation) -> Option<Payload> {
    core.payload_of(core.engine.job_by_generation(job)?).ok().flatten()
}
