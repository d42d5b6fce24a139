//! The facts and list rows of held keys.
//!
//! `search.rs` builds pages, and `job_ids.rs` lists custom job IDs.

use crate::query::key_alerts::KeyInspector;
use onceover_backend::JobState;
use onceover_broker::CoreView;
use onceover_engine::model::ids::ConnId;
use onceover_engine::model::key::{FreedBy, FreedKey, KeyEntry, LastAdd};
use onceover_engine::time::{Millis, Timestamp};
use onceover_views::api::view::{KeyKind, KeyRow, LastDecision, ReleasedKey, Strategy};
use onceover_views::query::limits::PAGE_ROWS_MAX;
use onceover_views::rows::alert_codes::AlertCodes;
use onceover_views::rows::key::KeyFacts;
use onceover_views::rows::values::{Id, Queue};
use onceover_views::text::words;
use onceover_views::text::words::backend_state;

/// A key that deduplicates more adds per minute than this counts as hot.
const HOT_PER_MINUTE: i64 = 60;
const MINUTE_MS: i64 = 60_000;
/// How long pages keep reporting a released key.
const RELEASED_VISIBLE_FOR: Millis = Millis(3_000);

/// Returns the keys released in the last few seconds, newest first, so that the UI can briefly show why a row
/// disappears.
pub fn recently_released(core: &CoreView<'_>) -> Vec<ReleasedKey> {
    let recent = core.engine.recently_freed().take_while(|freed| core.now.since(freed.at) <= RELEASED_VISIBLE_FOR);
    let to_view = |freed: &FreedKey| ReleasedKey {
        queue: core.engine.queue_name(freed.entry.queue).to_string(),
        key: freed.entry.key.to_string(),
        generation: freed.owner.0,
        reason: match freed.by {
            FreedBy::TtlExpired => "TTL expired".to_owned(),
            FreedBy::ReleasedByClient => "released by a client".to_owned(),
            FreedBy::ReleasedManually => "released manually".to_owned(),
            FreedBy::RuleRemoved => "rule removed".to_owned(),
            by => words::freed(by).to_owned(),
        },
    };
    recent.take(PAGE_ROWS_MAX).map(to_view).collect()
}

/// Returns whether the key deduplicates adds at a high rate. The rate is averaged since the owner took the key, over at
/// least a minute. A key without an add in the last minute is not hot.
pub fn is_hot(entry: &KeyEntry, now: Timestamp) -> bool {
    let age = now.since(entry.registered_at).0.max(MINUTE_MS);
    let is_idle = entry.stats().last.is_none_or(|last| now.since(last.at).0 > MINUTE_MS);
    let deduplicated = i64::try_from(entry.stats().deduplicated).unwrap_or(i64::MAX);
    !is_idle && deduplicated.saturating_mul(MINUTE_MS) > age.saturating_mul(HOT_PER_MINUTE)
}

/// Returns the facts about a key. `queue` is the name of its queue.
pub fn facts<'a>(
    core: &'a CoreView<'a>,
    entry: &'a KeyEntry,
    queue: &'a str,
    alerts: AlertCodes,
) -> KeyFacts<'a, impl Fn() -> (JobState, Option<Strategy>)> {
    let stats = entry.stats();
    KeyFacts {
        id: entry.entry.0,
        kind: if entry.from_hash { KeyKind::Hash } else { KeyKind::Dedup },
        queue: Queue::named(queue),
        key: &entry.key,
        owner_id: Some(Id::Local(&entry.owner_id)),
        owner: || {
            let job = core.engine.job_by_generation(entry.owner);
            (backend_state(job.map(|job| job.state_name(core.now))), job.map(|job| words::strategy(&job.spec.dedup)))
        },
        held_since: Some(entry.registered_at.0),
        ttl_ms: entry.ttl().map(|ttl| ttl.0),
        expires_at: entry.expires_at().map(|end| end.0),
        last_add_at: stats.last.map(|last| last.at.0),
        deduplicated: stats.deduplicated,
        extended: stats.extended,
        replaced: stats.replaced,
        alerts,
        now: core.now.0,
    }
}

pub fn row(core: &CoreView<'_>, inspector: &KeyInspector<'_>, entry: &KeyEntry, codes: AlertCodes) -> KeyRow {
    let alerts = inspector.alerts(entry, core.engine.job_by_generation(entry.owner), codes);
    KeyRow {
        data_differs: entry.stats().data_differs,
        last_decision: entry.stats().last.map(|last| last_decision(core, last)),
        ..facts(core, entry, &inspector.queue(entry.queue).name, codes).row(entry.owner.0, alerts)
    }
}

fn last_decision(core: &CoreView<'_>, last: LastAdd) -> LastDecision {
    let decision = last.decision;
    LastDecision { decision, chip: words::chip(decision), at: last.at.0, client: client_label(core, last) }
}

/// Returns the label of the client that made the add. Connection IDs are reused after a restart, so a client that
/// connected after the add is a different one.
fn client_label(core: &CoreView<'_>, last: LastAdd) -> String {
    if last.conn == 0 {
        return "UI".to_owned();
    }
    let client = core.connections.known(ConnId(last.conn)).filter(|client| client.connected_at <= last.at);
    client.map_or_else(|| "a closed connection".to_owned(), |client| client.label())
}
