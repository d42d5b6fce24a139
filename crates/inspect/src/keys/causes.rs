//! What needs attention, by cause: one reason in one queue is one thing, however many keys it concerns.

use crate::api::view::{ApiError, Attention, AttentionCause, AttentionCode, AttentionView};
use crate::keys::health::{Health, HealthCache};
use crate::keys::row::{Held, row};
use crate::query::attention::{Codes, KeyInspector, adds_were, code_place, severity};
use crate::query::core_access::read_core;
use crate::query::limits::ATTENTION_ROWS_MAX;
use crate::text::words::{code, plural};
use onceover_broker::{BrokerHandle, CoreView};
use onceover_engine::model::ids::{EntryId, QueueId};
use onceover_engine::model::key::KeyEntry;
use onceover_engine::time::Timestamp;
use std::collections::BTreeMap;

/// A reason to look, with the keys of one queue that it concerns.
#[derive(Clone, Copy, Debug)]
struct Cause {
    code: AttentionCode,
    keys: u64,
    /// Adds that these keys deduplicated; for lost data, of those with other data.
    adds: u64,
    /// The key that was taken first.
    first: (Timestamp, EntryId),
}

/// All causes, worst first, then by queue.
#[derive(Debug, Default)]
pub struct Causes(BTreeMap<(u32, u32), Cause>);

impl Causes {
    /// How many there are.
    pub fn len(&self) -> u64 {
        self.0.len() as u64
    }

    /// Takes what there is to look at about a key.
    pub fn take(&mut self, entry: &KeyEntry, codes: Codes) {
        let (QueueId(queue), stats) = (entry.queue, entry.stats());
        for code in codes.iter() {
            let adds = if code == AttentionCode::DataLost { stats.data_differs } else { stats.collapsed };
            let first = (entry.registered_at, entry.entry);
            let cause = self.0.entry((code_place(code), queue)).or_insert(Cause { code, keys: 0, adds: 0, first });
            cause.keys += 1;
            cause.adds += adds;
            cause.first = cause.first.min(first);
        }
    }
}

/// What needs attention, worst first.
///
/// # Errors
/// The broker does not run.
pub async fn view(broker: &BrokerHandle, health: &HealthCache) -> Result<AttentionView, ApiError> {
    let health = health.get(broker).await?;
    read_core(broker, move |core| seen(core, &health)).await
}

fn seen(core: &CoreView<'_>, health: &Health) -> AttentionView {
    let inspector = KeyInspector::new(core);
    let known = |cause: &Cause| Some((*cause, core.engine.key_by_entry(cause.first.1)?));
    let causes = health.causes().0.values().filter_map(known).take(ATTENTION_ROWS_MAX);
    AttentionView {
        revision: core.revision,
        now: core.now.0,
        total: health.causes().len(),
        causes: causes.map(|(cause, entry)| shown(core, &inspector, health, cause, entry)).collect(),
    }
}

fn shown(
    core: &CoreView<'_>,
    inspector: &KeyInspector<'_>,
    health: &Health,
    cause: Cause,
    entry: &KeyEntry,
) -> AttentionCause {
    let queue = &inspector.queue(entry.queue).name;
    let key = row(inspector, &Held { core, entry, queue, codes: health.codes(entry) });
    let of_one = key.attention.iter().find(|what| what.code == cause.code).filter(|_| cause.keys == 1).cloned();
    AttentionCause {
        what: of_one.unwrap_or_else(|| of_many(cause, &code(queue))),
        queue: queue.to_string(),
        keys: cause.keys,
        key,
    }
}

fn of_many(cause: Cause, queue: &str) -> Attention {
    let (keys, adds) = (plural(cause.keys, "key"), adds_were(cause.adds));
    let (title, text) = match cause.code {
        AttentionCode::NoWorker => (format!("No workers on {queue}"), format!("{keys} are held by waiting jobs, and {adds} deduplicated.")),
        AttentionCode::Paused => (format!("{queue} is paused"), format!("{keys} are held by waiting jobs, and {adds} deduplicated.")),
        AttentionCode::DataLost => (
            format!("{queue}: {} had a different payload", plural(cause.adds, "duplicate")),
            format!("This affects {keys}. Discarded payloads are available only in the add log."),
        ),
        AttentionCode::OwnerMissing => (
            format!("{queue}: {keys} are held by jobs that no longer exist"),
            "Adds with `extend` are rejected even though no job is queued. This is a broker bug. Release the keys to fix it."
                .to_owned(),
        ),
        AttentionCode::OwnerEnded => (
            format!("{queue}: {keys} are still held by finished jobs"),
            "Release the keys so that new adds create jobs.".to_owned(),
        ),
        AttentionCode::WorkerGone => (
            format!("{queue}: {keys} are held by jobs whose workers have disconnected"),
            "The jobs are still active and need another worker.".to_owned(),
        ),
        AttentionCode::LeaseLost => (
            format!("{queue}: {keys} are held by jobs that repeatedly lost their workers"),
            "Each job fails permanently when it reaches its max attempts.".to_owned(),
        ),
        AttentionCode::Twin => (
            format!("{queue}: {keys} are each shared by multiple unfinished jobs"),
            "Only one job holds each key, so the others can run at the same time.".to_owned(),
        ),
        AttentionCode::Starving => (
            format!("{queue}: {keys} are held by jobs that have never run"),
            "Each new add postpones the job.".to_owned(),
        ),
        AttentionCode::LongHold => (
            format!("{queue}: {keys} have no TTL and will be held for a long time"),
            "Each key is held until its job finishes, and those jobs are not due for more than an hour.".to_owned(),
        ),
    };
    let since = Some(cause.first.0.0);
    Attention { code: cause.code, severity: severity(cause.code), title, text, since, heals_at: None }
}
