//! Limits the connections of read-only visitors, so that they cannot use up those that workers need (docs/limits.md).

use crate::guard::{Access, Guard, bearer};
use crate::listener::Connection;
use crate::rest::routes::query;
use crate::rest::unavailable;
use axum::extract::{Request, State};
use axum::http::header::{AUTHORIZATION, CONNECTION};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use std::sync::Arc;
use tokio::sync::Semaphore;

/// Read-only visitors may use one in this many HTTP connections. That is below the limits for WebSockets, event streams and
/// remote connections, so it leaves room in each of them.
const SHARE: usize = 5;

pub struct ReadOnlyLimit {
    guard: Arc<Guard>,
    permits: Arc<Semaphore>,
    max: usize,
}

impl ReadOnlyLimit {
    pub fn new(guard: Arc<Guard>, connections_max: usize) -> ReadOnlyLimit {
        let max = connections_max / SHARE;
        ReadOnlyLimit { guard, permits: Arc::new(Semaphore::new(max)), max }
    }

    fn is_read_only(&self, request: &Request) -> bool {
        let header = request.headers().get(AUTHORIZATION).and_then(|value| bearer(value).or(value.to_str().ok()));
        let access = |secret: &str| self.guard.token_access(secret).max(self.guard.session_access(secret));
        let is_read_only = |secret: &str| access(secret) == Some(Access::ReadOnly);
        header.is_some_and(is_read_only)
            || query(request.uri()).any(|(name, value)| name == "session" && is_read_only(&value))
    }
}

/// Counts a connection as read-only from its first request with a read-only token or session until it closes.
pub async fn enforce(State(limit): State<Arc<ReadOnlyLimit>>, request: Request, next: Next) -> Response {
    let connection = request.extensions().get::<Connection>();
    if let Some(connection) = connection.filter(|connection| connection.read_only_permit.get().is_none())
        && limit.is_read_only(&request)
    {
        let Ok(permit) = Arc::clone(&limit.permits).try_acquire_owned() else {
            let text = format!("Too many read-only connections (max {})", limit.max);
            return ([(CONNECTION, "close")], unavailable(&text)).into_response();
        };
        connection.read_only_permit.get_or_init(|| permit);
    }
    next.run(request).await
}
