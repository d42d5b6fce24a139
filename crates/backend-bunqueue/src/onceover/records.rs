//! Reads the records of jobs from the add log, with `ListAdds`.

use super::adds::{parse_flushes, parse_gaps};
use crate::Client;
use onceover_backend::record::{Flush, LogGap, RecordedJob};
use onceover_backend::{Error, ErrorKind, Job, JobsQuery, Omission, Page, Pages, async_trait};
use serde_json::{Value, json};

/// The broker also ends a page after 1 MiB.
const PAGE_JOBS_MAX: u64 = 100;

impl Client {
    /// Returns the newest record of a job with this ID in each queue that `queue` selects. With `removed`, only removed jobs count.
    pub async fn recorded_jobs(&self, queue: &str, id: &str, removed: bool) -> Result<Vec<RecordedJob>, Error> {
        let request = json!({ "cmd": "ListAdds", "system": "all", "queue": queue, "jobId": id, "removed": removed, "limit": PAGE_JOBS_MAX });
        let response = self.connection().query(request).await?;
        let mut newest: Vec<RecordedJob> = Vec::new();
        for job in parse_records(&response, removed)? {
            if newest.iter().all(|other| other.queue != job.queue) {
                newest.push(job);
            }
        }
        Ok(newest)
    }

    /// Lists the removed jobs of every library, newest add first. Queues are named by their local IDs.
    pub fn removed_jobs(&self, query: JobsQuery) -> Box<dyn Pages<Job>> {
        Box::new(RemovedPages {
            client: self.clone(),
            query,
            before: None,
            unsearched: 0,
            gaps: Vec::new(),
            flushes: Vec::new(),
        })
    }
}

/// A broker before 0.5.0 ignores the fields that ask for records. That is an error if they are `required`.
fn parse_records(response: &Value, required: bool) -> Result<Vec<RecordedJob>, Error> {
    if response["data"]["gaps"].is_null() {
        let error = Error::new(
            ErrorKind::InvalidInput,
            "This broker keeps no removed jobs. They need Onceover 0.5.0 or later.",
        );
        return if required { Err(error) } else { Ok(Vec::new()) };
    }
    crate::parse::rows(&response["data"]["adds"], |row| serde_json::from_value(row["record"].clone()).ok())
}

struct RemovedPages {
    client: Client,
    query: JobsQuery,
    before: Option<u64>,
    unsearched: u64,
    gaps: Vec<LogGap>,
    flushes: Vec<Flush>,
}

#[async_trait]
impl Pages<Job> for RemovedPages {
    async fn next(&mut self) -> Result<Option<Page<Job>>, Error> {
        let request = json!({ "cmd": "ListAdds", "system": "all", "queue": self.query.queue, "removed": true, "before": self.before, "limit": PAGE_JOBS_MAX });
        let response = self.client.connection().query(request).await?;
        let records = parse_records(&response, true)?;
        self.gaps = parse_gaps(&response);
        self.flushes = parse_flushes(&response);
        let Some(oldest) = records.last() else { return Ok(None) };
        self.before = Some(oldest.seq);
        let mut rows = Vec::new();
        for job in records.iter().map(RecordedJob::to_job).filter(|job| self.query.includes_state(job.state)) {
            match self.query.decide(&job) {
                Some(true) => rows.push(job),
                Some(false) => {}
                None => self.unsearched += 1,
            }
        }
        Ok(Some(Page { rows, scanned: 0, total: None }))
    }

    fn omissions(&self) -> Vec<Omission> {
        (self.unsearched > 0)
            .then_some(Omission::Unsearched(self.unsearched))
            .into_iter()
            .chain(Omission::log_gaps(&self.gaps))
            .chain(Omission::flushes(&self.flushes))
            .collect()
    }
}
