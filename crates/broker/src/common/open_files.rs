//! Derives connection limits from the system's open file limit.

use crate::common::limits::{FILES_RESERVED, HTTP_CONNECTIONS_MAX, HTTP_CONNECTIONS_MIN};

/// Returns the connection limit, at most `requested`. Raises the process's open file limit if necessary, and logs any shortfall.
#[must_use]
pub fn connections_max(requested: usize) -> usize {
    let Some(files_max) = files_max(requested + FILES_RESERVED) else { return requested };
    let possible = files_max.saturating_sub(FILES_RESERVED).max(1);
    if possible < requested {
        tracing::warn!(
            "connection limit lowered from {requested} to {possible}: the system allows only {files_max} open files"
        );
    }
    requested.min(possible)
}

/// Returns the HTTP connection limit that remains after reserving files for `clients_max` clients.
#[must_use]
pub fn http_connections_max(clients_max: usize) -> usize {
    let taken = clients_max + FILES_RESERVED;
    let Some(files_max) = files_max(taken + HTTP_CONNECTIONS_MAX) else { return HTTP_CONNECTIONS_MAX };
    files_max.saturating_sub(taken).clamp(HTTP_CONNECTIONS_MIN, HTTP_CONNECTIONS_MAX)
}

/// Raises the process's open file limit toward `requested` and returns it. `None` means unlimited.
#[cfg(unix)]
fn files_max(requested: usize) -> Option<usize> {
    use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
    let limit = getrlimit(Resource::Nofile);
    let current = usize::try_from(limit.current?).unwrap_or(usize::MAX);
    if current >= requested {
        return Some(current);
    }
    let raised = limit.maximum.map_or(requested as u64, |maximum| maximum.min(requested as u64));
    match setrlimit(Resource::Nofile, Rlimit { current: Some(raised), maximum: limit.maximum }) {
        Ok(()) => Some(usize::try_from(raised).unwrap_or(usize::MAX)),
        Err(_refused) => Some(current),
    }
}

/// Returns `None`, because sockets do not count as files on this platform.
#[cfg(not(unix))]
fn files_max(_requested: usize) -> Option<usize> {
    None
}
