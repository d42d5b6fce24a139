//! Lists the jobs that a cleanup selects: finished jobs oldest first, and the others in run order.

use crate::jobs::job_list::{Order, drop_removed, gone, identities, read_entries, row};
use crate::jobs::superseded::{self, BacklogSearch};
use crate::layout::fields::{self, Selection};
use crate::layout::flavor;
use crate::queues::counts::is_marker;
use crate::transport::budget::BATCH_SIZE;
use crate::transport::connection::Connection;
use crate::transport::keyspace::{Flavor, Keyspace};
use crate::transport::servers::Servers;
use crate::transport::value::text;
use onceover_backend::{Cleanup, Content, Error, Job, JobState, ListCursor, Omission, Page, Pages, async_trait};

pub struct OldJobs {
    servers: Servers,
    keyspace: Keyspace,
    cleanup: Cleanup,
    /// The lists or sorted sets that remain to be read, last one first.
    collections: Vec<(&'static str, Order)>,
    cursor: ListCursor,
    gaps: Vec<Omission>,
    scanned: u64,
    backlog: BacklogSearch,
}

impl OldJobs {
    pub fn new(servers: Servers, keyspace: Keyspace, cleanup: Cleanup) -> OldJobs {
        let collections = match cleanup.state {
            JobState::Waiting => vec![("wait", Order::ListFromRight), ("paused", Order::ListFromRight)],
            state => vec![(state.as_str(), Order::LowestFirst)],
        };
        OldJobs {
            servers,
            keyspace,
            cleanup,
            collections,
            cursor: ListCursor::default(),
            gaps: Vec::new(),
            scanned: 0,
            backlog: BacklogSearch::default(),
        }
    }

    async fn read(&self, conn: &Connection, ids: &[(String, Option<String>)]) -> Result<Vec<Job>, Error> {
        let hashes: Vec<String> = ids.iter().map(|(id, _)| self.keyspace.key(id)).collect();
        let records = fields::read(conn, &hashes, Selection { short: &["deid"], ..Selection::default() }).await?;
        let jobs = ids.iter().zip(records).map(|((id, _), mut record)| match record.is_empty() {
            true => gone(&self.keyspace, id),
            false => row(&self.keyspace, id, self.cleanup.state, None, &mut record),
        });
        Ok(jobs.map(|job| Job { data: Content::not_loaded(None), ..job }).collect())
    }

    fn is_old(&self, job: &Job) -> bool {
        // Both libraries measure the age of a job that waits for a retry from its last start.
        let started_at = job.started_at.filter(|_| matches!(job.state, JobState::Waiting | JobState::Delayed));
        started_at.map_or_else(|| self.cleanup.selects(job), |at| at <= self.cleanup.until)
    }
}

#[async_trait]
impl Pages<Job> for OldJobs {
    async fn next(&mut self) -> Result<Option<Page<Job>>, Error> {
        let Some(&(name, order)) = self.collections.last() else { return Ok(None) };
        let conn = self.servers.for_queue(&self.keyspace).await?;
        let entries = read_entries(&conn, &self.keyspace, name, order, &self.cursor).await?;
        let identities = identities(&entries);
        let mut entries = self.cursor.unseen(&identities, BATCH_SIZE, entries);
        let unseen = entries.len();
        if !self.cleanup.state.is_unfinished() {
            // The score is the time at which the job finished.
            let finished_at = |score: &Option<String>| score.as_deref()?.parse::<f64>().ok();
            entries.retain(|(_, score)| finished_at(score) <= Some(self.cleanup.until as f64));
        }
        let has_markers =
            self.cleanup.state == JobState::Waiting && flavor::of(&conn, &self.keyspace).await? == Flavor::BullMq;
        let ids = entries.iter().filter_map(|(id, score)| Some((text(id)?, score.clone())));
        let ids: Vec<_> = ids.filter(|(id, _)| !has_markers || !is_marker(id)).collect();
        let mut rows = self.read(&conn, &ids).await?;
        drop_removed(&mut rows, read_entries(&conn, &self.keyspace, name, order, &self.cursor)).await?;
        rows.retain(|job| self.is_old(job));
        superseded::drop_rows(&conn, &self.keyspace, &mut rows, &ids).await?;
        self.backlog.prepare(&conn, &self.keyspace, &rows).await?;
        rows.retain(|job| !self.backlog.is_superseded(&self.keyspace, job));
        self.scanned += entries.len() as u64;
        self.cursor.advance(&identities, BATCH_SIZE);
        let has_reached_cutoff = entries.len() < unseen;
        if self.cursor.is_at_end() || has_reached_cutoff {
            self.collections.pop();
            self.gaps.extend(std::mem::take(&mut self.cursor).omission(self.keyspace.queue()));
        }
        Ok(Some(Page { rows, scanned: self.scanned, total: None }))
    }

    fn omissions(&self) -> Vec<Omission> {
        self.gaps.clone()
    }
}
