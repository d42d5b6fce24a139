//! Sizes the pages of a list by their bytes. The protocol limits a page only by rows, and never reports a size in advance.

use crate::connection::Connection;
use onceover_backend::{Error, ErrorKind};
use serde_json::Value;

/// The intended size of a page, assuming that its rows are as large as those of the previous page.
const PAGE_TARGET_BYTES: usize = 512 * 1024;
/// A response with several rows is abandoned unread if it announces more than this.
const PAGE_BYTES_MAX: usize = 2 * 1024 * 1024;
const GROWTH: u64 = 4;

/// The number of rows to request next. It starts at one and grows only while responses are small.
pub struct PageSize {
    rows: u64,
    max_rows: u64,
    /// Rows that are still to be requested one at a time.
    single_rows: u64,
}

/// The response to one request.
pub struct SizedPage {
    pub response: Value,
    /// The number of rows requested. A page with fewer rows is the last.
    pub limit: u64,
    /// Whether a longer page had to be abandoned first.
    pub was_retried: bool,
}

impl PageSize {
    pub fn new(max_rows: u64) -> PageSize {
        PageSize { rows: 1, max_rows, single_rows: 0 }
    }

    /// Starts with a page that covers `rows` rows, because they were small a moment ago.
    pub fn expect_small(&mut self, rows: u64) {
        self.rows = (rows + 1).min(self.max_rows);
    }

    /// Requests the next `rows` rows one at a time, because some of them are large.
    pub fn slow_down(&mut self, rows: u64) {
        (self.rows, self.single_rows) = (1, self.single_rows.max(rows));
    }

    /// Sends the request that `request` builds for a number of rows. Falls back to one row if the page is too large.
    pub async fn fetch(&mut self, connection: &Connection, request: impl Fn(u64) -> Value) -> Result<SizedPage, Error> {
        let limit = self.rows;
        if limit > 1 {
            match connection.query_at_most(request(limit), PAGE_BYTES_MAX).await {
                Ok(Ok(response)) => return Ok(self.record(SizedPage { response, limit, was_retried: false })),
                Err(error) if error.kind == ErrorKind::Unauthenticated => return Err(error),
                // If a page exceeds the server's own limits, Onceover rejects the request and bunqueue closes the connection.
                Ok(Err(_)) | Err(_) => self.slow_down(limit),
            }
        }
        let response = connection.query(request(1)).await?;
        Ok(self.record(SizedPage { response, limit: 1, was_retried: limit > 1 }))
    }

    fn record(&mut self, page: SizedPage) -> SizedPage {
        self.single_rows = self.single_rows.saturating_sub(page.limit);
        let fitting = page.limit * PAGE_TARGET_BYTES as u64 / size_of_value(&page.response) as u64;
        self.rows = if self.single_rows > 0 { 1 } else { fitting.min(page.limit * GROWTH).clamp(1, self.max_rows) };
        page
    }
}

/// Estimates the encoded size of a value in bytes. Never returns zero.
pub fn size_of_value(value: &Value) -> usize {
    match value {
        Value::String(text) => 2 + text.len(),
        Value::Array(items) => 2 + items.iter().map(size_of_value).sum::<usize>(),
        Value::Object(fields) => {
            2 + fields.iter().map(|(name, value)| 2 + name.len() + size_of_value(value)).sum::<usize>()
        }
        Value::Null | Value::Bool(_) | Value::Number(_) => 9,
    }
}
