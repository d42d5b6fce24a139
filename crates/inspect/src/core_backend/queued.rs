//! Lists the queued jobs of a bunqueue queue with their payloads, to find copies.

use crate::core_backend::{jobs, read};
use crate::query::data::job_data;
use onceover_backend::budget::{LARGE_BYTES, ROUND_TRIP_BYTES};
use onceover_backend::{self as backend, JobsQuery, Omission, Page, Pages, Result, async_trait};
use onceover_broker::{BrokerHandle, CoreView};
use onceover_engine::model::ids::Generation;
use onceover_engine::model::job_spec::Payload;
use onceover_engine::time::Timestamp;
use onceover_views::text::words::backend_state;
use onceover_wire::json::to_json;
use std::collections::VecDeque;

/// Jobs that are read in one step on the core thread.
const PAGE_ROWS: usize = 200;

/// Lists only unfinished jobs, oldest first.
pub struct UnfinishedJobs {
    broker: BrokerHandle,
    query: JobsQuery,
    unread: VecDeque<Generation>,
    position: Option<(Timestamp, Generation)>,
    is_at_end: bool,
}

impl UnfinishedJobs {
    pub fn new(broker: BrokerHandle, query: JobsQuery) -> UnfinishedJobs {
        UnfinishedJobs { broker, query, unread: VecDeque::new(), position: None, is_at_end: false }
    }

    async fn list_more(&mut self) -> Result<()> {
        let query = self.query.clone();
        let position = self.position;
        let list = move |core: &CoreView<'_>| {
            let mut found = Vec::new();
            let next = core.engine.visit_unfinished(query.queue.as_deref().unwrap_or_default(), position, |job| {
                if query.includes_state(backend_state(Some(job.state_name(core.now)))) {
                    found.push(job.generation);
                }
            });
            (found, next)
        };
        let (found, next) = read(&self.broker, list).await?;
        self.unread.extend(found);
        self.position = next;
        self.is_at_end = next.is_none();
        Ok(())
    }
}

#[async_trait]
impl Pages<backend::Job> for UnfinishedJobs {
    async fn next(&mut self) -> Result<Option<Page<backend::Job>>> {
        if self.unread.is_empty() {
            if self.is_at_end {
                return Ok(None);
            }
            self.list_more().await?;
        }
        let wanted: Vec<Generation> = self.unread.iter().take(PAGE_ROWS).copied().collect();
        let (count, found) = read(&self.broker, move |core| read_page(core, &wanted)).await?;
        self.unread.drain(..count);
        Ok(Some(Page { rows: found.into_iter().map(with_data).collect(), scanned: 0, total: None }))
    }

    fn omissions(&self) -> Vec<Omission> {
        Vec::new()
    }
}

/// Returns how many of the jobs fit into one page, and those of them that still exist.
fn read_page(core: &CoreView<'_>, wanted: &[Generation]) -> (usize, Vec<(backend::Job, Option<Payload>)>) {
    let mut found = Vec::new();
    let mut bytes = 0;
    for (index, generation) in wanted.iter().enumerate() {
        if bytes > ROUND_TRIP_BYTES {
            return (index, found);
        }
        if let Some(job) = core.engine.job_by_generation(*generation) {
            let data = job_data(core, job.generation);
            bytes += data.as_ref().map_or(0, |data| data.len());
            found.push((jobs::describe(core, job), data));
        }
    }
    (wanted.len(), found)
}

/// Converts a payload for its row. Call this off the core thread.
pub fn with_data((job, data): (backend::Job, Option<Payload>)) -> backend::Job {
    match data.filter(|data| data.len() <= LARGE_BYTES) {
        Some(data) => backend::Job { data: to_json(&data).into(), ..job },
        None => job,
    }
}
