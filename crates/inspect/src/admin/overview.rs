//! The broker's status, address and navigation counts. The overview is also available without a running broker, so that
//! the UI can explain what went wrong.

use crate::admin::clients;
use crate::jobs::row::total_count;
use crate::keys::health::Health;
use crate::server::LocalServer;
use onceover_broker::add_log::AddEntry;
use onceover_broker::common::clock::Jump;
use onceover_broker::observe::health::{Event, HealthNotice};
use onceover_broker::{BrokerHandle, BrokerStatus, CoreView, ListenError};
use onceover_engine::model::key;
use onceover_engine::model::limits::{SWEEP_INTERVAL, WORKER_EXPIRES_AFTER};
use onceover_engine::time::{Millis, Timestamp};
use onceover_redis_server::ClientReport;
use onceover_views::api::result::placeholder;
use onceover_views::api::view::{BrokerState, DedupWindow, NavCounts, Notice, Overview};
use onceover_views::rows::add::client_name;
use onceover_views::text::words::duration;
use std::net::SocketAddr;

/// Number of recent adds searched for the last client when none is connected.
const RECENT_ADDS_SEARCHED: usize = 100;

/// Describes a broker that failed to start, for display in the UI.
#[derive(Clone, Debug)]
pub struct StartupFailure {
    /// The cause, its consequence and the next step.
    pub message: String,
    /// The address that the broker would have listened on.
    pub addr: SocketAddr,
    /// The database that the broker tried to open.
    pub data_file: String,
    /// Time of the attempt, in Unix milliseconds.
    pub at: i64,
}

/// Builds the fields that come from the core. Runs on the core thread. Without `health`, the key alert count is zero.
pub fn from_core(core: &CoreView<'_>, health: Option<&Health>, redis: &[ClientReport]) -> Overview {
    let newest = redis
        .iter()
        .map(|client| &*client.identity)
        .chain(core.connections.newest().map(|client| &**client))
        .max_by_key(|client| client.conn)
        .map(|client| client.label());
    let newest_adds = || core.add_log.iter().take(RECENT_ADDS_SEARCHED);
    let newest_add =
        || newest_adds().find(|entry| is_from_client(entry)).map(|entry| client_name(entry.source.label()));
    let totals = core.engine.totals();
    Overview {
        revision: core.revision,
        now: core.now.0,
        stale_at: stale_at(core, health).map(|at| at.0),
        data_bytes: core.store_bytes,
        storage_trouble: core.write_error.map(str::to_owned),
        counts: NavCounts {
            adds: core.add_log.newest_seq(),
            logged: core.add_log.len() as u64,
            keys: (core.engine.keys_len() + health.map_or(0, |health| health.stuck_ids.len())) as u64,
            jobs: total_count(core.engine.counts(None)),
            schedules: core.engine.schedules().count() as u64,
            queues: core.engine.queues().len() as u64,
            clients: clients::count(core, redis),
            attention: health.map_or(0, |health| health.alert_groups().len()),
        },
        adds_per_s: core.adds_per_s(),
        connections: u32::try_from(core.connections.len() + redis.len()).unwrap_or(u32::MAX),
        workers: clients::workers(core, redis),
        dedup_window: dedup_window(core.engine.config().dedup_window),
        // Jobs that existed at startup imply an earlier client. Jobs added since may all come from the UI.
        ever_connected: !redis.is_empty()
            || core.connections.total_connections() > 0
            || core.engine.jobs_len() as u64 > totals.pushed,
        last_client: newest.or_else(newest_add),
        first_add_seq: core.add_log.oldest_seq(),
        notices: core.notices.iter().map(notice).collect(),
        ..placeholder()
    }
}

/// Returns when the overview next changes through time alone: a rate decays, a key alert changes or a silent worker
/// expires.
fn stale_at(core: &CoreView<'_>, health: Option<&Health>) -> Option<Timestamp> {
    let next_second = Timestamp((core.now.0 / 1_000 + 1) * 1_000);
    let oldest_heartbeat = core.engine.workers().map(|worker| worker.last_seen).min();
    let deadlines = [
        core.has_moving_rate().then_some(next_second),
        health.and_then(Health::stale_at),
        oldest_heartbeat.map(|at| at.plus(WORKER_EXPIRES_AFTER).plus(SWEEP_INTERVAL)),
    ];
    deadlines.into_iter().flatten().min()
}

fn notice(notice: &HealthNotice) -> Notice {
    let text = match &notice.event {
        Event::File(text) => text.clone(),
        Event::Recovered { since, error } => {
            let outage = duration(notice.at.since(*since));
            format!("The database is writable again. Writes failed for {outage}: {error}")
        }
        Event::Clock(Jump::Ahead(by)) => format!(
            "The system clock jumped forward by {}, or the computer was asleep. Key TTLs and delays follow the clock. Locks, timeouts and waiting requests keep their remaining time.",
            format_jump(*by)
        ),
        Event::Clock(Jump::Back { by, .. }) => format!(
            "The system clock was set back by {}. Delays, key TTLs, locks and waiting requests keep their remaining time. Timestamps recorded in that period were adjusted, and times of day follow the clock.",
            format_jump(*by)
        ),
    };
    Notice { at: notice.at.0, text }
}

/// Formats a clock jump rounded to seconds, because it is measured only between two clock readings.
fn format_jump(by: Millis) -> String {
    duration(Millis(by.0.saturating_add(500) / 1_000 * 1_000))
}

fn is_from_client(entry: &AddEntry) -> bool {
    matches!(entry.source, onceover_broker::add_log::AddSource::Client(_))
}

/// Converts the engine's setting to the API type.
pub fn dedup_window(window: key::DedupWindow) -> DedupWindow {
    match window {
        key::DedupWindow::Ttl => DedupWindow::Ttl,
        key::DedupWindow::UntilDone => DedupWindow::UntilDone,
    }
}

/// Fills in the fields that come from the broker's handle.
pub fn with_handle(overview: Overview, broker: &BrokerHandle) -> Overview {
    let (state, addr) = state(broker.status());
    let (host, port) = addr.map_or_else(Default::default, |addr| (addr.ip().to_string(), addr.port()));
    Overview {
        broker: state,
        host,
        port,
        data_file: (!broker.is_ephemeral()).then(|| broker.data_file().display().to_string()),
        clock_offset_ms: broker.clock_offset().map(|offset| offset.0),
        started_at: broker.started_at().0,
        ..overview
    }
}

/// Adds the BullMQ and Bull queues. If they cannot be read, `redis.warning` says so.
pub async fn with_redis(mut overview: Overview, server: &LocalServer) -> Overview {
    let databases = server.databases().await.unwrap_or_default();
    overview.redis = server.redis_view();
    for found in databases.values().map(|connection| connection.local_counts()) {
        overview.redis.queues += found.queues;
        overview.redis.jobs += found.jobs;
        overview.counts.keys += found.keys;
        overview.counts.schedules += found.schedules;
        overview.counts.attention += found.stuck;
        overview.stale_at = overview.stale_at.into_iter().chain(found.next_expiry.map(|at| at + 1)).min();
    }
    overview.counts.queues += overview.redis.queues;
    overview.counts.jobs += overview.redis.jobs;
    let libraries = databases.values().flat_map(|connection| connection.other_libraries()).collect();
    overview.other_libraries = onceover_backend::other_libraries::note(&libraries);
    overview.ever_connected |= overview.redis.queues > 0 || overview.other_libraries.is_some();
    overview
}

fn state(status: BrokerStatus) -> (BrokerState, Option<SocketAddr>) {
    match status {
        BrokerStatus::Listening { addr } => (BrokerState::Listening, Some(addr)),
        BrokerStatus::NotListening { requested, error: None } => (BrokerState::Starting, Some(requested)),
        BrokerStatus::NotListening { requested, error: Some(ListenError::InUse { addr, free }) } => {
            (BrokerState::PortTaken { port: addr.port(), suggestion: free }, Some(requested))
        }
        BrokerStatus::NotListening { requested, error: Some(error) } => {
            let remedy = "Clients cannot connect, but everything else works.".to_owned();
            (BrokerState::NotListening { message: error.to_string(), remedy }, Some(requested))
        }
        BrokerStatus::Failed { message, remedy } => (BrokerState::Failed { message, remedy }, None),
        BrokerStatus::Stopped => (BrokerState::Stopped, None),
    }
}

/// Builds the overview of a broker that has stopped.
pub fn from_stopped_broker(broker: &BrokerHandle) -> Overview {
    with_handle(Overview { revision: *broker.changes().borrow(), now: broker.now().0, ..placeholder() }, broker)
}

/// Builds the overview of a broker that failed to start.
pub fn from_startup_failure(failure: &StartupFailure) -> Overview {
    let remedy = "Fix the problem, then restart Onceover.".to_owned();
    Overview {
        now: failure.at,
        broker: BrokerState::Failed { message: failure.message.clone(), remedy },
        host: failure.addr.ip().to_string(),
        port: failure.addr.port(),
        data_file: Some(failure.data_file.clone()),
        started_at: failure.at,
        ..placeholder()
    }
}
