//! Groups key alerts by code and queue, so that one problem is reported once however many keys it affects.

use crate::keys::health::{Health, HealthCache};
use crate::keys::row::row;
use crate::query::core_access::read_core;
use crate::query::key_alerts::KeyInspector;
use onceover_broker::{BrokerHandle, CoreView};
use onceover_engine::model::ids::{EntryId, QueueId};
use onceover_engine::model::key::KeyEntry;
use onceover_engine::time::Timestamp;
use onceover_views::api::view::{ApiError, KeyAlert, KeyAlertCode, KeyAlertGroup, KeyAlertsView};
use onceover_views::query::limits::KEY_ALERT_ROWS_MAX;
use onceover_views::rows::alert_codes::{AlertCodes, severity, severity_index};
use onceover_views::rows::key_warnings::{POSTPONEMENTS_MAX, adds_were};
use onceover_views::text::words::{code, plural};
use std::collections::BTreeMap;

/// The keys of one queue that have the same alert.
#[derive(Clone, Copy, Debug)]
struct AlertGroup {
    code: KeyAlertCode,
    keys: u64,
    /// Adds that these keys deduplicated. For `DataLost`, only those with a different payload.
    adds: u64,
    /// The key that has been held longest.
    oldest: (Timestamp, EntryId),
}

/// All groups, ordered by severity, then by queue.
#[derive(Debug, Default)]
pub struct AlertGroups(BTreeMap<(u32, u32), AlertGroup>);

impl AlertGroups {
    pub fn len(&self) -> u64 {
        self.0.len() as u64
    }

    /// Adds a key to the group of each of its alerts.
    pub fn record(&mut self, entry: &KeyEntry, codes: AlertCodes) {
        let (QueueId(queue), stats) = (entry.queue, entry.stats());
        for code in codes.iter() {
            let adds = if code == KeyAlertCode::DataLost { stats.data_differs } else { stats.deduplicated };
            let oldest = (entry.registered_at, entry.entry);
            let group =
                self.0.entry((severity_index(code), queue)).or_insert(AlertGroup { code, keys: 0, adds: 0, oldest });
            group.keys += 1;
            group.adds += adds;
            group.oldest = group.oldest.min(oldest);
        }
    }
}

/// Returns the alert groups, most severe first.
pub async fn view(broker: &BrokerHandle, health: &HealthCache) -> Result<KeyAlertsView, ApiError> {
    let health = health.get(broker).await?;
    read_core(broker, move |core| build_view(core, &health)).await
}

fn build_view(core: &CoreView<'_>, health: &Health) -> KeyAlertsView {
    let inspector = KeyInspector::new(core);
    let with_entry = |group: &AlertGroup| Some((*group, core.engine.key_by_entry(group.oldest.1)?));
    let groups = health.alert_groups().0.values().filter_map(with_entry).take(KEY_ALERT_ROWS_MAX);
    KeyAlertsView {
        revision: core.revision,
        now: core.now.0,
        total: health.alert_groups().len(),
        causes: groups.map(|(group, entry)| group_view(core, &inspector, health, group, entry)).collect(),
    }
}

fn group_view(
    core: &CoreView<'_>,
    inspector: &KeyInspector<'_>,
    health: &Health,
    group: AlertGroup,
    entry: &KeyEntry,
) -> KeyAlertGroup {
    let queue = &inspector.queue(entry.queue).name;
    let key = row(core, inspector, entry, health.codes(entry));
    let key_alert = key.attention.iter().find(|alert| alert.code == group.code).filter(|_| group.keys == 1).cloned();
    KeyAlertGroup {
        what: key_alert.unwrap_or_else(|| group_alert(group, &code(queue))),
        queue: queue.to_string(),
        keys: group.keys,
        key,
    }
}

fn group_alert(group: AlertGroup, queue: &str) -> KeyAlert {
    let (keys, adds) = (plural(group.keys, "key"), adds_were(group.adds));
    let (title, text) = match group.code {
        KeyAlertCode::NoWorker => (format!("No workers on queue {queue}"), format!("{keys} are held by waiting jobs, and {adds} deduplicated.")),
        KeyAlertCode::Paused => (format!("Queue {queue} is paused"), format!("{keys} are held by waiting jobs, and {adds} deduplicated.")),
        KeyAlertCode::DataLost => (
            format!("{queue}: {} had a different payload", plural(group.adds, "duplicate")),
            format!("This affects {keys}. Discarded payloads are available only in the add log."),
        ),
        KeyAlertCode::OwnerMissing => (
            format!("{queue}: {keys} are held by jobs that no longer exist"),
            "Adds with `extend` are rejected even though no job is queued. This is a broker bug. Release the keys to fix it."
                .to_owned(),
        ),
        KeyAlertCode::OwnerEnded => (
            format!("{queue}: {keys} are still held by finished jobs"),
            "Release the keys so that new adds create jobs.".to_owned(),
        ),
        KeyAlertCode::Retained => (
            format!("{queue}: {} are held by retained jobs", plural(group.keys, "job ID")),
            "Remove the jobs so that new adds create jobs.".to_owned(),
        ),
        KeyAlertCode::Renewed => (
            format!("{queue}: {keys} are kept alive by duplicates"),
            "Their jobs have finished, but adds with `extend` keep resetting the TTL and create no job.".to_owned(),
        ),
        KeyAlertCode::Blocked => (
            format!("{queue}: {keys} are held by blocked jobs"),
            "Each job waits for another job that has failed permanently or no longer exists.".to_owned(),
        ),
        KeyAlertCode::MayBeStuck => (format!("{queue}: {keys} may be stuck"), "Open a key to see why.".to_owned()),
        KeyAlertCode::WorkerGone => (
            format!("{queue}: {keys} are held by jobs whose workers have disconnected"),
            "The jobs are still active and need another worker.".to_owned(),
        ),
        KeyAlertCode::LeaseLost => (
            format!("{queue}: {keys} are held by jobs that repeatedly lost their workers"),
            "Each job fails permanently when it reaches its max attempts.".to_owned(),
        ),
        KeyAlertCode::Twin => (
            format!("{queue}: {keys} are each shared by multiple unfinished jobs"),
            "Only one job holds each key, so the others can run at the same time.".to_owned(),
        ),
        KeyAlertCode::Starving => (
            format!("{queue}: {keys} are held by jobs that have not started"),
            format!(
                "Each key has had more than {POSTPONEMENTS_MAX} adds with `replace` or `extend`. \
                 `replace` creates a new job and restarts any delay. `extend` only resets the key's TTL."
            ),
        ),
        KeyAlertCode::LongHold => (
            format!("{queue}: {keys} have no TTL and will be held for a long time"),
            "Each key is held until its job finishes, and those jobs are not due for more than an hour.".to_owned(),
        ),
    };
    let since = Some(group.oldest.0.0);
    KeyAlert { code: group.code, severity: severity(group.code), title, text, since, heals_at: None }
}
