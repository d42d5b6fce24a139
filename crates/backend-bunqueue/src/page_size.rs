//! Sizes the pages of a list by their bytes. The protocol limits a page only by rows, and never reports a size in advance.

use crate::connection::Connection;
use onceover_backend::budget::{PAGE_BYTES_MAX, PageSize};
use onceover_backend::{Error, ErrorKind};
use serde_json::Value;

/// The response to one request.
pub struct SizedPage {
    pub response: Value,
    /// The number of rows requested. A page with fewer rows is the last.
    pub limit: u64,
    /// Whether a longer page had to be abandoned first.
    pub was_retried: bool,
}

impl Connection {
    /// Sends the request that `request` builds for a number of rows. Falls back to one row if the page is too large.
    pub async fn query_page(&self, size: &mut PageSize, request: impl Fn(u64) -> Value) -> Result<SizedPage, Error> {
        let limit = size.rows();
        if limit > 1 {
            match self.query_at_most(request(limit), PAGE_BYTES_MAX).await {
                Ok(Ok(response)) => {
                    size.record(limit, size_of_value(&response));
                    return Ok(SizedPage { response, limit, was_retried: false });
                }
                Err(error) if error.kind == ErrorKind::Unauthenticated => return Err(error),
                // If a page exceeds the server's own limits, Onceover rejects the request and bunqueue closes the connection.
                Ok(Err(_)) | Err(_) => size.slow_down(limit),
            }
        }
        let response = self.query(request(1)).await?;
        size.record(1, size_of_value(&response));
        Ok(SizedPage { response, limit: 1, was_retried: limit > 1 })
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
