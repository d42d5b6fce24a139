//! Searches a queue's unfinished jobs for deduplication keys. The protocol lists jobs only with their payloads.

use crate::bunqueue::keys::owner_id;
use crate::change::key_taken;
use crate::page_size::size_of_value;
use crate::{Client, ServerKind, job_list, parse};
use onceover_backend::JobState::{Active, Delayed, Prioritized, Waiting, WaitingChildren};
use onceover_backend::budget::PageSize;
use onceover_backend::{Error, JobState, ListCursor, TwinSearch};
use serde_json::json;

/// In the order in which jobs pass through them. An active job can return to any of the others, so it is looked for first too.
const STATES: [JobState; 6] = [Active, WaitingChildren, Delayed, Prioritized, Waiting, Active];
/// Onceover rejects a page that is too large, so its pages can be longer than bunqueue's.
const ONCEOVER_PAGE_ROWS_MAX: u64 = 250;

impl Client {
    pub async fn find_twins(&self, queue: &str, search: &mut TwinSearch) -> Result<(), Error> {
        for state in STATES {
            self.search_state(queue, state, search).await?;
        }
        // The server does not retry a job whose key another unfinished job owns.
        for (key, twin) in search.found().clone() {
            if let Some(owner) = owner_id(self, queue, &key).await?
                && (owner == twin || self.is_unfinished(&owner).await?)
            {
                search.refuse(key, key_taken(&owner));
            }
        }
        Ok(())
    }

    async fn search_state(&self, queue: &str, state: JobState, search: &mut TwinSearch) -> Result<(), Error> {
        let mut cursor = ListCursor::default();
        let mut size = PageSize::new(match self.kind() {
            ServerKind::Onceover => ONCEOVER_PAGE_ROWS_MAX,
            ServerKind::Bunqueue => job_list::PAGE_ROWS_MAX,
        });
        while let Some(offset) = cursor.offset().filter(|_| search.may_list()) {
            // Pages overlap, so each needs at least two rows.
            let rows = |limit: u64| limit.max(2);
            let request = |limit| {
                let mut request = job_list::request(queue, state, offset as u64, rows(limit));
                // Workers take the oldest jobs, which does not shift the newer ones in this order.
                request["asc"] = false.into();
                request
            };
            let page = self.connection.query_page(&mut size, request).await?;
            let jobs = parse::rows(&page.response["jobs"], |job| {
                Some((parse::string(&job["id"])?, parse::string(&job["uniqueKey"])))
            })?;
            for (id, key) in &jobs {
                key.iter().for_each(|key| search.record(key, id));
            }
            search.spend(cursor.advance(&jobs, rows(page.limit) as usize), size_of_value(&page.response));
        }
        Ok(())
    }

    async fn is_unfinished(&self, id: &str) -> Result<bool, Error> {
        let response = self.connection.query(json!({ "cmd": "GetState", "id": id })).await?;
        Ok(response["state"].as_str().and_then(JobState::parse).is_some_and(JobState::is_unfinished))
    }
}
