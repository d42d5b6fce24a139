//! Reads a value in slices if Redis cannot send it whole. A script [frees what it has read](crate::transport::garbage)
//! before Redis next compares its usage with `maxmemory`, so only the slice counts.

use crate::transport::connection::Connection;
use crate::transport::ranges::run_script;
use crate::transport::value::{list, number};
use onceover_backend::Error;
use redis::Value;

/// Bounds the load, because Redis copies the whole value for each slice. This allows 2 MiB on a full server.
const SLICES_MAX: u64 = 128;

/// Returns the size of the largest value that can be read in slices.
pub fn value_max(slice_bytes: usize) -> u64 {
    SLICES_MAX * slice_bytes as u64
}

/// Returns `None` if the value is too large or gone, or if this user cannot run scripts. A concurrent edit can make the result a mix of
/// two versions, which a removal detects when it compares the job with its copy.
pub async fn read(conn: &Connection, hash: &str, field: &str, slice_bytes: usize) -> Result<Option<Vec<u8>>, Error> {
    let mut value = Vec::new();
    loop {
        let args = [field.to_owned(), value.len().to_string(), slice_bytes.to_string()];
        let response = run_script(conn, include_str!("../scripts/read_slice.lua"), &[hash.to_owned()], &args).await?;
        let response = response.unwrap_or_default();
        let [size, Value::BulkString(slice)] = list(&response) else { return Ok(None) };
        let size = number(size).unwrap_or(0).unsigned_abs();
        if size > value_max(slice_bytes) {
            return Ok(None);
        }
        value.extend(slice);
        if value.len() as u64 >= size {
            return Ok(Some(value));
        }
    }
}
