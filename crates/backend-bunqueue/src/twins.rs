//! Searches a queue's unfinished jobs for deduplication keys. The protocol lists jobs only with their payloads.

use crate::bunqueue::features::Feature;
use crate::bunqueue::keys::{is_held_by, owner_id};
use crate::bunqueue::numbers;
use crate::bunqueue::postgres;
use crate::change::key_taken;
use crate::job_search::{JobSearch, UNFINISHED};
use crate::packed::pack;
use crate::page_size::size_of_value;
use crate::{Client, ServerKind};
use bytes::BytesMut;
use onceover_backend::JobState::{Active, Delayed, Prioritized, Waiting, WaitingChildren};
use onceover_backend::{Error, JobState, TwinSearch};
use serde_json::json;
use std::collections::BTreeSet;

/// Behind a backlog, the active jobs are the oldest ones, which a limited search would not reach.
const LISTS: [&[JobState]; 2] = [&[Active], &UNFINISHED];
/// For older servers, in the order in which jobs pass through the states. An active job can return to any of the others.
const SINGLE_STATE_LISTS: [&[JobState]; 6] =
    [&[Active], &[WaitingChildren], &[Delayed], &[Prioritized], &[Waiting], &[Active]];
/// Jobs that are read by ID on bunqueue. A preview and its confirmation together stay below the default rate limit.
const LOOKUPS_MAX: usize = 4_000;

impl Client {
    pub async fn find_twins(&self, queue: &str, search: &mut TwinSearch) -> Result<(), Error> {
        let mut without_key = Vec::new();
        let lists = if self.lacks(Feature::CompleteLists) { &SINGLE_STATE_LISTS[..] } else { &LISTS[..] };
        for states in lists {
            without_key.extend(self.search_list(queue, states, search).await?);
        }
        if self.kind() == ServerKind::Bunqueue {
            self.find_released_keys(without_key, search).await?;
        }
        // The server does not retry a job whose key another unfinished job owns.
        for (key, twin) in search.found().clone() {
            let reported = owner_id(self, queue, &key).await?;
            if postgres::is_in_use(self).await? {
                for id in reported.iter().chain([&twin]) {
                    if is_held_by(self, id, &key).await? {
                        search.refuse(key, key_taken(id));
                        break;
                    }
                }
            } else if let Some(owner) = reported
                && (owner == twin || self.state(&owner).await?.is_some_and(JobState::is_unfinished))
            {
                search.refuse(key, key_taken(&owner));
            }
        }
        Ok(())
    }

    /// Searches the jobs in some states, and returns the IDs of those that are listed without a key, page by page.
    async fn search_list(
        &self,
        queue: &str,
        states: &[JobState],
        search: &mut TwinSearch,
    ) -> Result<Vec<Vec<String>>, Error> {
        let mut list = JobSearch::new(self, queue, states);
        let mut without_key = Vec::new();
        while !list.cursor.is_at_end() && search.may_list() {
            let page = list.next().await?;
            let mut ids = Vec::new();
            for job in &page.jobs {
                let Some(id) = numbers::to_text(&job["id"]) else { continue };
                match numbers::to_text(&job["uniqueKey"]) {
                    Some(key) => search.record(&key, &id),
                    None => ids.push(id),
                }
            }
            without_key.push(ids);
            search.budget.spend(page.new_jobs, page.bytes);
        }
        search.budget.record_gaps(&list.cursor);
        Ok(without_key)
    }

    /// Reads jobs by their IDs. bunqueue erases a released key from the rows that it lists, but not from the job in its memory. On
    /// PostgreSQL, it erases the key from both.
    ///
    /// The jobs of one page share a round trip, so their responses are about as large as that page was.
    async fn find_released_keys(&self, mut pages: Vec<Vec<String>>, search: &mut TwinSearch) -> Result<(), Error> {
        let mut seen = BTreeSet::new();
        for ids in &mut pages {
            ids.retain(|id| seen.insert(id.clone()));
        }
        if seen.is_empty() || postgres::is_in_use(self).await? {
            return Ok(());
        }
        if seen.len() > LOOKUPS_MAX {
            search.budget.mark_incomplete(
                "bunqueue does not list released keys, and the queue has too many jobs to read each one.",
            );
            return Ok(());
        }
        for ids in pages.iter().filter(|ids| !ids.is_empty()) {
            if !search.may_read() {
                break;
            }
            let requests: Vec<BytesMut> = ids.iter().map(|id| pack(&json!({ "cmd": "GetJob", "id": id }))).collect();
            let requests: Vec<&[u8]> = requests.iter().map(|request| &request[..]).collect();
            // `send_all` does not reconnect, and another task's request may have lost the connection.
            self.connection.query(json!({ "cmd": "Ping" })).await?;
            let responses = self.connection.send_all(&requests, &|| true).await?;
            for (id, response) in ids.iter().zip(responses.into_iter().flatten()) {
                let response = match response {
                    Err(rejection) if rejection.is_not_found() && self.name_forms(id).len() > 1 => {
                        json!({ "job": self.read_record(id).await? })
                    }
                    Err(rejection) if rejection.is_not_found() => continue,
                    response => response?,
                };
                search.budget.spend(0, size_of_value(&response));
                if let Some(key) = numbers::to_text(&response["job"]["uniqueKey"]) {
                    search.record(&key, id);
                }
            }
        }
        Ok(())
    }
}
