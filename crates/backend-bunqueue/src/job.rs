//! Reads single jobs and their logs.

use crate::bunqueue::{held_id, numbers};
use crate::cache::{Row, unload, values};
use crate::{Client, ServerKind, dead_letters, parse};
use onceover_backend::budget::PageSize;
use onceover_backend::{Content, Error, JobDetail, JobField, JobState};
use serde_json::{Value, json};

/// Both servers keep this many lines of a job's log by default.
const LOG_LINES_MAX: u64 = 100;
/// How much of a log is read with its job, and how much at the user's request.
const LOG_PREVIEW_BYTES: usize = 256 * 1024;
const LOG_BYTES_MAX: usize = 64 * 1024 * 1024;

impl Client {
    /// Downloads the complete record of a job, if it exists, and drops the cached copy.
    pub async fn record(&self, id: &str) -> Result<Option<Value>, Error> {
        self.evict(id);
        self.read_record(id).await
    }

    /// Works like [`Client::record`], but keeps the cached copy.
    pub(crate) async fn read_record(&self, id: &str) -> Result<Option<Value>, Error> {
        for id in self.name_forms(id) {
            match self.connection.try_query(json!({ "cmd": "GetJob", "id": id })).await? {
                Err(rejection) if rejection.is_not_found() => {}
                response => return Ok(Some(held_id::latest_record(self, response?["job"].take()).await?)),
            }
        }
        Ok(None)
    }

    /// Works like [`Client::record`], but also finds the last failure of a failed job.
    async fn complete_record(&self, id: &str) -> Result<Option<Value>, Error> {
        let mut record = self.record(id).await?;
        dead_letters::complete(self, record.iter_mut().collect()).await?;
        Ok(record)
    }

    /// Returns a job's state, if the job exists.
    pub(crate) async fn state(&self, id: &str) -> Result<Option<JobState>, Error> {
        for id in self.name_forms(id) {
            let response = self.connection.query(json!({ "cmd": "GetState", "id": id })).await?;
            if let Some(state) = response["state"].as_str().and_then(JobState::parse) {
                return Ok(Some(state));
            }
        }
        Ok(None)
    }

    /// Returns each value that the server may hold for a key or job ID.
    pub(crate) fn name_forms(&self, id: &str) -> Vec<Value> {
        match self.kind {
            ServerKind::Bunqueue => numbers::forms(id),
            ServerKind::Onceover => vec![id.into()],
        }
    }

    /// Drops the cached copy of a job, so that the next read downloads it.
    pub fn evict(&self, id: &str) {
        self.cache().remove(id);
    }

    /// Returns the cached row of a job if the job is still in the same state.
    pub(crate) async fn unchanged_row(&self, id: &str) -> Result<Option<Row>, Error> {
        let Some(row) = self.cache().row(id) else { return Ok(None) };
        Ok((self.state(id).await? == Some(row.job.state)).then_some(row))
    }

    /// Returns a job without its large values.
    pub async fn row(&self, id: &str) -> Result<Option<Row>, Error> {
        if let Some(row) = self.unchanged_row(id).await? {
            return Ok(Some(row));
        }
        let Some(record) = self.complete_record(id).await? else { return Ok(None) };
        self.cache_if_large(&record);
        Ok(Row::new(&record).map(Row::unloaded))
    }

    /// Returns a job without its large values and without its log.
    pub async fn detail(&self, id: &str) -> Result<Option<JobDetail>, Error> {
        let cached = self.cache().detail(id);
        if let Some(mut detail) = cached
            && self.unchanged_row(id).await?.is_some()
        {
            // The server rejects the request if the job has just finished, which the next read shows.
            if detail.job.state == JobState::Active
                && let Ok(response) = self.connection.try_query(json!({ "cmd": "GetProgress", "id": id })).await?
            {
                detail.progress = Some(response["progress"].to_string().into());
            }
            return Ok(Some(detail));
        }
        let Some(record) = self.complete_record(id).await? else { return Ok(None) };
        Ok(self.cache_if_large(&record).or_else(|| parse::detail(&record)))
    }

    /// Returns a job of a queue with its log. The protocol cannot select fields, so requesting any loads the whole record.
    pub async fn job(&self, queue: &str, id: &str, load: &[JobField]) -> Result<Option<JobDetail>, Error> {
        let detail = if load.iter().all(|field| *field == JobField::Logs) {
            self.detail(id).await?
        } else {
            self.complete_record(id).await?.and_then(|record| {
                self.cache_if_large(&record);
                parse::detail(&record)
            })
        };
        let Some(mut detail) = detail.filter(|detail| detail.job.queue.name == queue) else { return Ok(None) };
        (detail.logs, detail.logs_total) = self.log(id, load.contains(&JobField::Logs)).await?;
        Ok(Some(detail))
    }

    /// Caches a large record, and returns it without its large values.
    fn cache_if_large(&self, record: &Value) -> Option<JobDetail> {
        let row = Row::new(record).filter(Row::is_worth_caching)?;
        let mut detail = parse::detail(record)?;
        values(&mut detail).for_each(unload);
        self.cache().store(row, Some(detail.clone()));
        Some(detail)
    }

    /// Returns the newest lines of a log, oldest first, and the number of all lines. Lines beyond the byte limit are not loaded.
    async fn log(&self, id: &str, is_requested: bool) -> Result<(Vec<Content>, u64), Error> {
        // A range beyond the end returns only the count.
        let counted = self.connection.query(json!({ "cmd": "GetLogs", "id": id, "start": i32::MAX })).await?;
        let total = counted["data"]["count"].as_u64().unwrap_or(0);
        let (first, mut end) = (total.saturating_sub(LOG_LINES_MAX), total);
        let (mut lines, mut size, mut bytes) = (Vec::new(), PageSize::new(LOG_LINES_MAX), 0);
        while end > first && bytes < if is_requested { LOG_BYTES_MAX } else { LOG_PREVIEW_BYTES } {
            let start = |limit| end.saturating_sub(limit).max(first);
            let request = |limit| json!({ "cmd": "GetLogs", "id": id, "start": start(limit), "end": end - 1 });
            let page = self.connection.query_page(&mut size, request).await?;
            end = start(page.limit);
            for mut line in
                parse::rows(&page.response["data"]["logs"], |line| Some(parse::log_line(line)))?.into_iter().rev()
            {
                bytes += line.known_text().len();
                if !is_requested {
                    unload(&mut line);
                }
                lines.push(line);
            }
        }
        lines.extend((first..end).map(|_| Content::not_loaded(None)));
        lines.reverse();
        Ok((lines, total))
    }
}
