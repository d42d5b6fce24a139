//! How many connections the system's limit of open files allows.

use crate::common::limits::{FILES_RESERVED, HTTP_CONNECTIONS_LEAST, HTTP_CONNECTIONS_MAX};

/// At most `wanted` connections. Raises the limit of this process as far as the system lets it; what is still missing
/// is logged.
#[must_use]
pub fn connections_max(wanted: usize) -> usize {
    let Some(files_max) = files_max(wanted + FILES_RESERVED) else { return wanted };
    let possible = files_max.saturating_sub(FILES_RESERVED).max(1);
    if possible < wanted {
        tracing::warn!(
            "connection limit lowered from {wanted} to {possible}: the system allows only {files_max} open files"
        );
    }
    wanted.min(possible)
}

/// How many connections the HTTP interface may have beside so many clients.
#[must_use]
pub fn http_connections_max(clients_max: usize) -> usize {
    let taken = clients_max + FILES_RESERVED;
    let Some(files_max) = files_max(taken + HTTP_CONNECTIONS_MAX) else { return HTTP_CONNECTIONS_MAX };
    files_max.saturating_sub(taken).clamp(HTTP_CONNECTIONS_LEAST, HTTP_CONNECTIONS_MAX)
}

/// How many files this process may have open, after raising its limit towards `wanted`; none = the system sets no
/// limit.
#[cfg(unix)]
fn files_max(wanted: usize) -> Option<usize> {
    use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
    let limit = getrlimit(Resource::Nofile);
    let current = usize::try_from(limit.current?).unwrap_or(usize::MAX);
    if current >= wanted {
        return Some(current);
    }
    let raised = limit.maximum.map_or(wanted as u64, |maximum| maximum.min(wanted as u64));
    match setrlimit(Resource::Nofile, Rlimit { current: Some(raised), maximum: limit.maximum }) {
        Ok(()) => Some(usize::try_from(raised).unwrap_or(usize::MAX)),
        Err(_refused) => Some(current),
    }
}

/// Elsewhere sockets do not count as files.
#[cfg(not(unix))]
fn files_max(_wanted: usize) -> Option<usize> {
    None
}
