//! The warnings about the keys of a local Redis database. Each needs a duplicate, so only the keys with statistics are checked.

use crate::cache::{Cache, KeyName, Stats, with_current_ttl};
use onceover_actions::patterns::Streak;
use onceover_backend::{JobState, Key, QueueStatus};
use onceover_engine::time::Millis;
use onceover_views::rows::alert_codes::AlertCodes;
use onceover_views::rows::key_warnings::{POSTPONED_WITHIN, WarningFacts};
use onceover_views::text::queue_health::owner_obstacle;
use std::collections::BTreeSet;

impl Cache {
    /// Returns facts that raise no warning on a remote server, where some adds are not seen.
    pub fn warning_facts(&self, key: &Key, stats: Stats) -> WarningFacts {
        let Some(owner) = key.owner.as_ref().filter(|_| self.index.is_some() && stats.last_at != 0) else {
            return WarningFacts::default();
        };
        let now = self.now();
        let obstacle = self.queues.get(&key.queue).and_then(|queue| owner_obstacle(&with_current_ttl(key, now), queue));
        WarningFacts {
            deduplicated: stats.deduplicated,
            discarded_payloads: stats.data_differs,
            replaced: stats.replaced,
            extended: stats.extended,
            ready_for: obstacle.and(owner.runs_at.or(owner.added_at)).map(|since| Millis(now.saturating_sub(since))),
            is_unstarted: owner.state.is_unfinished() && owner.started_at.is_none(),
            has_delay: owner.state == JobState::Delayed,
            is_paused: obstacle == Some(QueueStatus::Paused),
            has_worker: obstacle != Some(QueueStatus::NoWorkers),
        }
    }

    /// Returns the numbers of the keys that have a warning.
    pub fn keys_with_warnings(&self) -> BTreeSet<u64> {
        let warned = |(name, stats): (&KeyName, &Stats)| {
            let (held, mut codes) = (self.keys.get(name)?, AlertCodes::default());
            self.warning_facts(&held.key(), *stats).insert_codes(&mut codes);
            (!codes.is_empty()).then_some(held.id)
        };
        self.stats.iter().filter_map(warned).collect()
    }

    /// Returns each key whose job is still being replaced.
    pub fn postponed_keys(&self) -> impl Iterator<Item = (&KeyName, Streak)> {
        self.stats.iter().filter_map(|(name, stats)| {
            let since = stats.postponed_since.filter(|_| self.now() - stats.last_at <= POSTPONED_WITHIN.0)?;
            let key = self.keys.get(name)?.key();
            self.warning_facts(&key, *stats)
                .is_unstarted
                .then(|| (name, Streak::counted(&key.key, stats.replaced, since, stats.last_at)))
        })
    }
}
