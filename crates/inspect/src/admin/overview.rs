//! The broker as a whole: what it does, where, and the numbers beside the navigation. Answered without a running broker too,
//! because that is when the app has most to explain.

use crate::adds::row::client;
use crate::admin::clients;
use crate::api::view::{BrokerState, DedupWindow, NavCounts, Notice, Overview};
use crate::jobs::row::counts_of;
use crate::keys::health::Health;
use crate::text::words::duration;
use onceover_broker::common::clock::Jump;
use onceover_broker::observe::add_log::AddEntry;
use onceover_broker::observe::health::{Event, HealthNotice};
use onceover_broker::{BrokerHandle, BrokerStatus, CoreView, ListenError};
use onceover_engine::model::key;
use onceover_engine::model::limits::{SWEEP_EVERY, WORKER_SILENT_MAX};
use onceover_engine::time::{Millis, Timestamp};
use std::net::SocketAddr;

/// Newest adds among which the last client is searched for once none is connected.
const ADDS_LOOKED_AT: usize = 100;
const VERSION: &str = env!("CARGO_PKG_VERSION");

/// A host whose broker could not be opened: what the app shows instead.
#[derive(Clone, Debug)]
pub struct Closed {
    /// What happened: cause, consequence, next step.
    pub message: String,
    /// The address that clients would have found.
    pub addr: SocketAddr,
    /// The file that could not be used.
    pub data_file: String,
    /// When it was tried, in ms since 1970.
    pub at: i64,
}

/// What the core knows; runs on its thread. Without `health` there are no keys that need attention.
pub fn of_core(core: &CoreView<'_>, health: Option<&Health>) -> Overview {
    let newest = core.connections.newest().map(|client| client.label());
    let newest_adds = || core.activity.iter().take(ADDS_LOOKED_AT);
    let newest_add = || newest_adds().find(|entry| is_clients(entry)).map(|entry| client(&entry.source));
    let totals = core.engine.totals();
    Overview {
        revision: core.revision,
        now: core.now.0,
        stale_at: stale_at(core, health).map(|at| at.0),
        data_bytes: core.store_bytes,
        storage_trouble: core.trouble.map(str::to_owned),
        counts: NavCounts {
            adds: core.activity.newest_seq(),
            logged: core.activity.len() as u64,
            keys: core.engine.keys_len() as u64,
            jobs: counts_of(core.engine.counts(None)),
            schedules: core.engine.schedules().count() as u64,
            queues: core.engine.queues().len() as u64,
            clients: clients::count(core),
            attention: health.map_or(0, |health| health.causes().len()),
        },
        adds_per_s: core.adds_per_s(),
        connections: u32::try_from(core.connections.len()).unwrap_or(u32::MAX),
        workers: clients::workers(core),
        dedup_window: dedup_window(core.engine.config().dedup_window),
        // Jobs that were there at the start came from clients; those since then may all be the app's own.
        ever_connected: core.connections.connected_ever() > 0 || core.engine.jobs_len() as u64 > totals.pushed,
        last_client: newest.or_else(newest_add),
        first_add_seq: core.activity.oldest_seq(),
        notices: core.notices.iter().map(notice).collect(),
        ..blank()
    }
}

/// The next moment at which time alone changes something: a rate, what there is to look at about the keys, or that a silent
/// worker is not listed any more.
fn stale_at(core: &CoreView<'_>, health: Option<&Health>) -> Option<Timestamp> {
    let next_second = Timestamp((core.now.0 / 1_000 + 1) * 1_000);
    let heard = core.engine.workers().map(|worker| worker.last_seen).min();
    let moments = [
        core.has_moving_rate().then_some(next_second),
        health.and_then(Health::stale_at),
        heard.map(|at| at.plus(WORKER_SILENT_MAX).plus(SWEEP_EVERY)),
    ];
    moments.into_iter().flatten().min()
}

fn notice(notice: &HealthNotice) -> Notice {
    let text = match &notice.what {
        Event::File(text) => text.clone(),
        Event::WorksAgain { since, error } => {
            let lasted = duration(notice.at.since(*since));
            format!("The database is writable again. Writes failed for {lasted}: {error}")
        }
        Event::Clock(Jump::Ahead(by)) => format!(
            "The system clock jumped forward by {}, or the computer was asleep. Key TTLs and delays follow the clock. Locks, timeouts and waiting requests keep their remaining time.",
            jump_length(*by)
        ),
        Event::Clock(Jump::Back { by, .. }) => format!(
            "The system clock was set back by {}. Delays, key TTLs, locks and waiting requests keep their remaining time. Timestamps recorded in that period were adjusted, and times of day follow the clock.",
            jump_length(*by)
        ),
    };
    Notice { at: notice.at.0, text }
}

/// To the second: a jump is measured from one look at the clock to the next.
fn jump_length(by: Millis) -> String {
    duration(Millis(by.0.saturating_add(500) / 1_000 * 1_000))
}

fn is_clients(entry: &AddEntry) -> bool {
    matches!(entry.source, onceover_broker::observe::add_log::AddSource::Client(_))
}

/// The engine's setting in the words of the views.
pub fn dedup_window(window: key::DedupWindow) -> DedupWindow {
    match window {
        key::DedupWindow::Ttl => DedupWindow::Ttl,
        key::DedupWindow::UntilDone => DedupWindow::UntilDone,
    }
}

/// The same with what the broker's handle knows.
pub fn with_handle(overview: Overview, broker: &BrokerHandle) -> Overview {
    let (state, addr) = state(broker.status());
    let (host, port) = addr.map_or_else(Default::default, |addr| (addr.ip().to_string(), addr.port()));
    Overview {
        broker: state,
        host,
        port,
        data_file: Some(broker.data_file().display().to_string()),
        started_at: broker.started_at().0,
        ..overview
    }
}

fn state(status: BrokerStatus) -> (BrokerState, Option<SocketAddr>) {
    match status {
        BrokerStatus::Listening { addr } => (BrokerState::Listening, Some(addr)),
        BrokerStatus::NotListening { wanted, error: None } => (BrokerState::Starting, Some(wanted)),
        BrokerStatus::NotListening { wanted, error: Some(ListenError::InUse { addr, free }) } => {
            (BrokerState::PortTaken { port: addr.port(), suggestion: free }, Some(wanted))
        }
        BrokerStatus::NotListening { wanted, error: Some(error) } => {
            let remedy = "Clients cannot connect, but everything else works.".to_owned();
            (BrokerState::NotListening { message: error.to_string(), remedy }, Some(wanted))
        }
        BrokerStatus::Failed { message, remedy } => (BrokerState::Failed { message, remedy }, None),
        BrokerStatus::Stopped => (BrokerState::Stopped, None),
    }
}

/// Without a core: it ended.
pub fn of_ended(broker: &BrokerHandle) -> Overview {
    with_handle(Overview { revision: *broker.changes().borrow(), now: broker.now().0, ..blank() }, broker)
}

/// Without a broker: it could not be opened.
pub fn of_closed(closed: &Closed) -> Overview {
    let remedy = "Fix the problem, then restart Onceover.".to_owned();
    Overview {
        now: closed.at,
        broker: BrokerState::Failed { message: closed.message.clone(), remedy },
        host: closed.addr.ip().to_string(),
        port: closed.addr.port(),
        data_file: Some(closed.data_file.clone()),
        started_at: closed.at,
        ..blank()
    }
}

/// Nothing is known yet.
pub fn blank() -> Overview {
    Overview {
        revision: 0,
        now: 0,
        stale_at: None,
        version: VERSION.to_owned(),
        broker: BrokerState::Stopped,
        host: String::new(),
        port: 0,
        http_url: None,
        data_file: None,
        data_bytes: 0,
        storage_trouble: None,
        started_at: 0,
        counts: NavCounts::default(),
        adds_per_s: 0.0,
        connections: 0,
        workers: 0,
        dedup_window: DedupWindow::Ttl,
        ever_connected: false,
        last_client: None,
        first_add_seq: None,
        read_only: false,
        notices: Vec::new(),
        alarms: Vec::new(),
        place: None,
    }
}
