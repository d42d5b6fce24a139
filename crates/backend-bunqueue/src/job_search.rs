//! Pages through a job list for a search, which needs the server's records instead of rows.

use crate::job_list::{PAGE_ROWS_MAX, identities, state_names};
use crate::page_size::size_of_value;
use crate::{Client, ServerKind};
use onceover_backend::JobState::{Active, Delayed, Prioritized, Waiting, WaitingChildren};
use onceover_backend::budget::PageSize;
use onceover_backend::{Error, JobState, ListCursor};
use serde_json::{Value, json};

/// A job keeps its place in a list of all these states. A search of one state after another can miss a job that is being retried.
pub(crate) const UNFINISHED: [JobState; 5] = [Waiting, Prioritized, Delayed, WaitingChildren, Active];
/// Pages overlap, so each needs at least two rows.
const PAGE_ROWS_MIN: u64 = 2;
/// Onceover rejects a page that is too large, so its pages can be longer than bunqueue's.
const ONCEOVER_PAGE_ROWS_MAX: u64 = 250;

/// Lists the newest jobs first. Workers take the oldest ones, which does not shift the others in this order.
pub(crate) struct JobSearch<'a> {
    client: &'a Client,
    queue: &'a str,
    states: Vec<&'static str>,
    size: PageSize,
    is_oldest_first: bool,
    pub cursor: ListCursor,
}

pub(crate) struct SearchPage {
    /// Includes the records that the page shares with earlier ones.
    pub jobs: Vec<Value>,
    pub new_jobs: usize,
    pub bytes: usize,
}

impl<'a> JobSearch<'a> {
    pub fn new(client: &'a Client, queue: &'a str, states: &[JobState]) -> JobSearch<'a> {
        let page_rows_max = match client.kind() {
            ServerKind::Onceover => ONCEOVER_PAGE_ROWS_MAX,
            ServerKind::Bunqueue => PAGE_ROWS_MAX,
        };
        let states = states.iter().copied().flat_map(state_names).collect();
        JobSearch {
            client,
            queue,
            states,
            size: PageSize::new(page_rows_max),
            is_oldest_first: false,
            cursor: ListCursor::default(),
        }
    }

    /// Reverses the order, for a search that ends at a certain time.
    pub fn oldest_first(self) -> JobSearch<'a> {
        JobSearch { is_oldest_first: true, ..self }
    }

    pub async fn next(&mut self) -> Result<SearchPage, Error> {
        let request = |limit: u64| {
            let limit = limit.max(PAGE_ROWS_MIN);
            let offset = self.cursor.offset(limit as usize);
            json!({ "cmd": "GetJobs", "queue": self.queue, "state": self.states, "offset": offset, "limit": limit, "asc": self.is_oldest_first })
        };
        let mut page = self.client.connection().query_page(&mut self.size, request).await?;
        let bytes = size_of_value(&page.response);
        let limit = page.limit.max(PAGE_ROWS_MIN) as usize;
        let identities = identities(&page.response)?;
        let jobs = page.response["jobs"].as_array_mut().map(std::mem::take).unwrap_or_default();
        let new_jobs = self.cursor.unseen(&identities, limit, &jobs).len();
        self.cursor.advance(&identities, limit);
        Ok(SearchPage { jobs, new_jobs, bytes })
    }
}
