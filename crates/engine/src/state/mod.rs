//! The engine's in-memory state and indexes.

pub(crate) mod changed_rows;
pub(crate) mod chunked;
pub(crate) mod completed_ids;
pub(crate) mod delivered_lists;
pub(crate) mod dry_run_keys;
pub(crate) mod flows;
pub(crate) mod groups;
pub(crate) mod id_source;
pub(crate) mod jobs;
pub(crate) mod key_stats;
pub(crate) mod keys;
pub(crate) mod limiter;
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
use crate::model::fault::{Fault, FaultCount};
use crate::model::ids::{ConnId, Generation, JobId, QueueId};
use crate::model::job::LogLine;
use crate::model::key::DedupWindow;
use crate::model::rule_set::RuleSet;
use crate::state::changed_rows::Dirty;
use crate::state::chunked::ChunkedRuns;
use crate::state::completed_ids::CompletedIds;
use crate::state::delivered_lists::DeliveredLists;
use crate::state::dry_run_keys::DryRunKeys;
use crate::state::flows::{Dependencies, FailedChild, RetainedResult};
use crate::state::id_source::Ids;
use crate::state::jobs::Jobs;
use crate::state::key_stats::PendingKeyStats;
use crate::state::keys::Keys;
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

#[derive(Clone, Debug)]
pub struct EngineConfig {
    /// The system whose deduplication rules apply. Set it with [`RuleSet::engine_config`].
    pub rule_set: RuleSet,
    /// Whether a key with a TTL stays held after its owner finishes.
    pub dedup_window: DedupWindow,
    /// Completed jobs kept across all queues; the oldest are removed first.
    pub completed_max: usize,
    /// Dead letters kept per queue, unless the queue sets its own limit. The oldest are removed first.
    pub failed_max: usize,
    /// Webhooks may only call public addresses.
    pub strict_webhooks: bool,
    /// Hashes a payload so that equivalent payloads match, to detect duplicates with a different payload. The engine does not parse
    /// payloads, so the default hashes their bytes.
    pub fingerprint: fn(&[u8]) -> u64,
    /// The time zones for cron patterns.
    pub zones: Zones,
    /// A secret that stops clients from choosing IDs and keys that collide in the hash tables, and from predicting another client's lock
    /// token. Tokens are the only output or stored value that depends on it.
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

/// The queue state machine. It takes the time and commands as input, and produces effects and changed rows.
#[derive(Debug)]
pub struct Engine {
    pub(crate) config: EngineConfig,
    pub(crate) ids: Ids,
    pub(crate) jobs: Jobs,
    pub(crate) queues: Queues,
    pub(crate) keys: Keys,
    pub(crate) dry_run_keys: DryRunKeys,
    pub(crate) timers: Timers,
    pub(crate) dirty: Dirty,
    pub(crate) pending_stats: PendingKeyStats,
    pub(crate) parked: Parked,
    pub(crate) workers: Workers,
    pub(crate) schedules: Schedules,
    pub(crate) webhooks: Webhooks,
    /// Blocked jobs, indexed by each ID they depend on, including dependencies that have already completed.
    pub(crate) dependents: HashMap<JobId, BTreeSet<Generation>, SeededHasher>,
    /// The dependency state of jobs that are blocked or may still read their children's outcomes.
    pub(crate) dependencies: FxHashMap<Generation, Dependencies>,
    /// Results that parents may read, keyed by the generation that produced them.
    pub(crate) retained_results: FxHashMap<Generation, RetainedResult>,
    /// Failures in this step that have not yet been propagated to parents.
    pub(crate) failed_children: VecDeque<FailedChild>,
    /// The jobs that this step has removed, with their log lines, until the step reports them.
    pub(crate) removed_jobs: Vec<(Generation, Timestamp, Vec<LogLine>)>,
    /// The finished jobs that were queued again, until the effects report them.
    pub(crate) retried_jobs: Vec<Generation>,
    /// Active jobs, keyed by the connection that pulled them.
    pub(crate) delivered: FxHashMap<ConnId, RankedSet<Generation>>,
    pub(crate) delivered_lists: DeliveredLists,
    /// Completed jobs of all queues, oldest first, for retention.
    pub(crate) completed: RankedSet<(Timestamp, Generation)>,
    /// Unfinished jobs with a custom ID, oldest first. These IDs deduplicate adds, as keys do.
    pub(crate) jobs_with_custom_id: RankedSet<(Timestamp, Generation)>,
    pub(crate) completed_ids: CompletedIds,
    pub(crate) totals: Totals,
    pub(crate) chunked: ChunkedRuns,
    /// How many more times each fault is injected into each queue.
    pub(crate) faults: BTreeMap<(Arc<str>, Fault), FaultCount>,
    /// Queues to check for parked pulls that can be served before the step ends.
    pub(crate) queues_to_serve: Vec<QueueId>,
    pub(crate) deliveries: u64,
    /// The number of completed jobs evicted by retention since the last sweep.
    pub(crate) evicted_completed: u64,
    /// Whether the first tick has started the sweeps.
    pub(crate) sweeps_started: bool,
    /// The next generation or entry ID.
    pub(crate) next: u64,
    /// Numbers below this one can be allocated without another write.
    pub(crate) reserved: u64,
}
