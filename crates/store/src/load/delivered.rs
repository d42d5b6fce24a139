//! The table `taken_lists`: jobs that were delivered in one turn share a row and need none in `job_states`.

use super::row_reader::RowReader;
use onceover_engine::model::ids::Generation;
use onceover_engine::time::Timestamp;
use std::collections::HashMap;

pub(super) const DELIVERED_LISTS: &str =
    "SELECT first_generation, at_ms, generations FROM taken_lists ORDER BY first_generation";

pub(super) struct DeliveredList {
    pub(super) first: Generation,
    at: Timestamp,
    jobs: Vec<Generation>,
}

impl DeliveredList {
    /// Maps each job to its delivery time.
    pub(super) fn by_job(lists: Vec<DeliveredList>) -> HashMap<Generation, Timestamp> {
        lists
            .into_iter()
            .flat_map(|DeliveredList { jobs, at, .. }| jobs.into_iter().map(move |job| (job, at)))
            .collect()
    }
}

pub(super) fn delivered_list(row: &mut RowReader<'_, '_>) -> Result<DeliveredList, String> {
    Ok(DeliveredList {
        first: Generation(row.number("first_generation")?),
        at: row.timestamp("at_ms")?,
        jobs: row.json("generations")?,
    })
}
