//! Identifies the worker of an active job.

use crate::query::key_alerts::KeyInspector;
use onceover_broker::CoreView;
use onceover_engine::model::job::Job;
use onceover_views::api::view::KeyWorker;

/// Returns the worker of an active job. Its name comes from the registered worker, the connection's client or the lock
/// owner, in that order of preference.
pub fn worker(core: &CoreView<'_>, inspector: &KeyInspector<'_>, job: &Job) -> Option<KeyWorker> {
    let delivery = job.delivery.as_deref()?;
    let conn = delivery.conn.and_then(|conn| core.connections.get(conn));
    let registered = delivery.conn.and_then(|conn| core.engine.workers().find(|worker| worker.conn == conn.0));
    let name = match (registered, conn, &delivery.lock) {
        (Some(worker), _, _) => worker.name.clone(),
        (None, Some(conn), _) => conn.client.label(),
        (None, None, Some(lock)) => lock.owner.to_string(),
        (None, None, None) => "a closed connection".to_owned(),
    };
    Some(KeyWorker {
        name,
        gone: inspector.worker_left_at(job).is_some(),
        lease_ends_at: delivery.lock.as_ref().map(|lock| lock.expires_at.0),
    })
}
