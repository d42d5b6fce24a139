//! What the engine holds in memory, with its indexes.

pub(crate) mod changed_rows;
pub(crate) mod chunked;
pub(crate) mod completed_ids;
pub(crate) mod delivered_lists;
pub(crate) mod flows;
pub(crate) mod groups;
pub(crate) mod id_source;
pub(crate) mod jobs;
pub(crate) mod key_stats;
pub(crate) mod keys;
pub(crate) mod limiter;
pub(crate) mod marks;
pub(crate) mod page_order;
pub(crate) mod parked;
pub(crate) mod queue;
mod ready;
mod round_robin;
pub(crate) mod schedules;
pub(crate) mod timers;
pub(crate) mod token_bucket;
pub(crate) mod webhooks;
pub(crate) mod workers;

use crate::api::reply::Totals;
use crate::collections::ranked_set::RankedSet;
use crate::collections::seeded_hash::SeededHasher;
use crate::model::fault::Fault;
use crate::model::ids::{ConnId, Generation, JobId, QueueId};
use crate::model::key::DedupWindow;
use crate::model::rule_set::RuleSet;
use crate::state::changed_rows::Dirty;
use crate::state::chunked::ChunkedRuns;
use crate::state::completed_ids::CompletedIds;
use crate::state::delivered_lists::DeliveredLists;
use crate::state::flows::{Dependencies, FailedChild, HeldResult};
use crate::state::id_source::Ids;
use crate::state::jobs::Jobs;
use crate::state::key_stats::StatsToWrite;
use crate::state::keys::Keys;
use crate::state::marks::Marks;
use crate::state::parked::Parked;
use crate::state::queue::Queues;
use crate::state::schedules::Schedules;
use crate::state::timers::Timers;
use crate::state::webhooks::Webhooks;
use crate::state::workers::Workers;
use crate::time::Timestamp;
use crate::time::calendar::Zones;
use rustc_hash::{FxHashMap, FxHasher};
use std::collections::{BTreeMap, BTreeSet, HashMap, VecDeque};
use std::hash::Hasher;
use std::sync::Arc;

/// Settings of an engine.
#[derive(Clone, Debug)]
pub struct EngineConfig {
    /// The system whose deduplication rules apply. Set it with [`RuleSet::engine_config`].
    pub rule_set: RuleSet,
    /// Whether a key's window outlives its owner.
    pub dedup_window: DedupWindow,
    /// Completed jobs kept across all queues; the oldest are removed first.
    pub completed_max: usize,
    /// Dead letters kept per queue that does not say itself; the oldest go.
    pub failed_max: usize,
    /// Webhooks may only call public addresses.
    pub strict_webhooks: bool,
    /// A number that two payloads share when they say the same, to see that a repeat carried other data. The engine does not
    /// look inside payloads; by itself it compares their bytes.
    pub fingerprint: fn(&[u8]) -> u64,
    /// The time zones of calendar patterns.
    pub zones: Zones,
    /// A secret, so that no client can choose ids and keys that collide in our tables, nor foretell the token of another
    /// client's delivery. Of what is told or stored only the tokens depend on it.
    pub hash_seed: u128,
}

impl Default for EngineConfig {
    fn default() -> EngineConfig {
        EngineConfig {
            rule_set: RuleSet::Onceover,
            dedup_window: DedupWindow::Ttl,
            completed_max: 100_000,
            failed_max: 10_000,
            strict_webhooks: false,
            fingerprint: hash_of_bytes,
            zones: Zones::default(),
            hash_seed: 0,
        }
    }
}

fn hash_of_bytes(payload: &[u8]) -> u64 {
    let mut hasher = FxHasher::default();
    hasher.write(payload);
    hasher.finish()
}

/// The queues: time and commands in, effects and changed rows out.
#[derive(Debug)]
pub struct Engine {
    pub(crate) config: EngineConfig,
    pub(crate) ids: Ids,
    pub(crate) jobs: Jobs,
    pub(crate) queues: Queues,
    pub(crate) keys: Keys,
    pub(crate) marks: Marks,
    pub(crate) timers: Timers,
    pub(crate) dirty: Dirty,
    pub(crate) stats_to_write: StatsToWrite,
    pub(crate) parked: Parked,
    pub(crate) workers: Workers,
    pub(crate) schedules: Schedules,
    pub(crate) webhooks: Webhooks,
    /// Jobs that wait for a dependency, by each id they depend on, whether that one has completed yet or not.
    pub(crate) consumers: HashMap<JobId, BTreeSet<Generation>, SeededHasher>,
    /// What is known of the dependencies of jobs that wait, or that may read of their children.
    pub(crate) families: FxHashMap<Generation, Dependencies>,
    /// Results that parents may read, by the generation that gave them.
    pub(crate) held: FxHashMap<Generation, HeldResult>,
    /// Failures of this step that parents have not heard of yet.
    pub(crate) failed_children: VecDeque<FailedChild>,
    /// Active jobs by the connection that took them.
    pub(crate) delivered: FxHashMap<ConnId, RankedSet<Generation>>,
    pub(crate) delivered_lists: DeliveredLists,
    /// Completed jobs of all queues, oldest first, for retention.
    pub(crate) completed: RankedSet<(Timestamp, Generation)>,
    /// Live jobs with a custom id, oldest first: such ids are keys too.
    pub(crate) named: RankedSet<(Timestamp, Generation)>,
    pub(crate) completed_ids: CompletedIds,
    pub(crate) totals: Totals,
    pub(crate) chunked: ChunkedRuns,
    /// How many more times each fault is injected into each queue. Contains no zeros.
    pub(crate) faults: BTreeMap<(Arc<str>, Fault), u32>,
    /// Queues in which something became ready, to be checked before the step ends.
    pub(crate) woken: Vec<QueueId>,
    pub(crate) deliveries: u64,
    /// Completed jobs that had to make room since the last sweep.
    pub(crate) made_room: u64,
    /// Whether the first tick has started the sweeps.
    pub(crate) sweeps: bool,
    /// The next generation or entry.
    pub(crate) next: u64,
    /// Numbers below this one may be given out without a further write.
    pub(crate) reserved: u64,
}
