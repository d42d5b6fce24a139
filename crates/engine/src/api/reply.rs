//! The engine's replies. There is one variant per response shape, not per command.

use crate::api::command::ImportOutcome;
use crate::api::rejection::Rejection;
use crate::model::deduplication_rule::DeduplicationRule;
use crate::model::ids::{EntryId, Generation, JobId};
use crate::model::job::{Blob, Job, LogLine};
use crate::model::job_state::JobState;
use crate::model::key::{DecisionCode, DedupPolicy};
use crate::model::limits::WORKER_STALE_AFTER;
use crate::model::schedule::Schedule;
use crate::model::settings::{DlqConfig, Rate, StallConfig};
use crate::model::webhook::Webhook;
use crate::time::{Millis, Timestamp};
use std::sync::Arc;

/// A snapshot of a job at the time of the reply. Blobs may be `OnDisk`, in which case the sender of the reply loads them first.
#[derive(Clone, Debug)]
pub struct JobRecord {
    pub job: Job,
    /// The state that clients see.
    pub state: JobState,
}

/// A job that was delivered to a worker.
#[derive(Clone, Debug)]
pub struct Delivered {
    pub record: JobRecord,
    /// The lock token. `None` if the pull had no `owner`.
    pub token: Option<String>,
}

/// The response to an add.
#[derive(Clone, Debug, PartialEq)]
pub struct Added {
    /// The job that represents the add, whether new or existing.
    pub id: JobId,
    /// For a duplicate, the strategy that matched: `jobId`, `default`, `extend` or `keepLast`.
    pub duplicate: Option<&'static str>,
    /// The job that this add replaced.
    pub replaced: Option<JobId>,
}

/// A registered worker.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct WorkerRecord {
    pub worker_id: String,
    pub name: String,
    pub queues: Vec<Arc<str>>,
    /// Maximum number of concurrent jobs.
    pub concurrency: u32,
    pub hostname: String,
    pub pid: u64,
    /// Time of the first registration.
    pub registered_at: Timestamp,
    /// Time of the last registration or heartbeat.
    pub last_seen: Timestamp,
    /// As reported by the worker.
    pub active_jobs: u64,
    /// As reported by the worker.
    pub processed: u64,
    /// As reported by the worker.
    pub failed: u64,
    /// When the worker reached its concurrency limit, or when it was last reported as overloaded.
    pub full_since: Option<Timestamp>,
    /// The worker's connection, or 0 if it has none.
    pub conn: u64,
}

impl WorkerRecord {
    /// Returns whether the worker was last seen more than `WORKER_STALE_AFTER` ago.
    pub fn is_stale(&self, now: Timestamp) -> bool {
        now.since(self.last_seen) > WORKER_STALE_AFTER
    }
}

/// The number of jobs in each state (`GetJobCounts`). In a paused queue, ready jobs count as `paused`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct JobCounts {
    /// Ready, with a priority of 0 or less.
    pub waiting: u64,
    /// Ready, with a priority above 0.
    pub prioritized: u64,
    pub delayed: u64,
    pub active: u64,
    /// Completed and retained.
    pub completed: u64,
    /// Dead letters.
    pub failed: u64,
    /// Waiting for dependencies, or parked by a worker.
    pub waiting_children: u64,
    /// Ready while the queue is paused.
    pub paused: u64,
}

impl JobCounts {
    /// Adds the counts state by state.
    #[must_use]
    pub fn plus(self, other: JobCounts) -> JobCounts {
        JobCounts {
            waiting: self.waiting + other.waiting,
            prioritized: self.prioritized + other.prioritized,
            delayed: self.delayed + other.delayed,
            active: self.active + other.active,
            completed: self.completed + other.completed,
            failed: self.failed + other.failed,
            waiting_children: self.waiting_children + other.waiting_children,
            paused: self.paused + other.paused,
        }
    }
}

/// A held key, as listed by `ListDeduplicationKeys`.
#[derive(Clone, Debug, PartialEq)]
pub struct KeyRecord {
    pub queue: Arc<str>,
    pub key: Arc<str>,
    /// The key's owner.
    pub job_id: JobId,
    /// The owner's state. `None` if the owner no longer exists.
    pub state: Option<JobState>,
    /// The strategy of the owner's add. `None` if the owner no longer exists.
    pub strategy: Option<DedupPolicy>,
    pub ttl: Option<Millis>,
    pub expires_at: Option<Timestamp>,
    /// When the owner acquired the key.
    pub registered_at: Timestamp,
    /// Number of adds that the key deduplicated.
    pub hits: u64,
    /// Number of adds that reset the TTL, including rejected ones.
    pub extended: u64,
    /// When `extend` last reset the TTL.
    pub renewed_at: Option<Timestamp>,
    /// When the owner finished. For a removed owner, the earliest time at which a renewal found it finished.
    pub finished_at: Option<Timestamp>,
    pub blocked_by: Option<Box<BlockerRecord>>,
    pub has_deferred_add: bool,
    /// The decision for the last add with this key.
    pub last: Option<DecisionCode>,
}

/// A job that another job waits for, and that has failed permanently or no longer exists.
#[derive(Clone, Debug, PartialEq)]
pub struct BlockerRecord {
    /// For a job that no longer exists, the queue of the job that depends on it.
    pub queue: Arc<str>,
    pub job_id: JobId,
    /// `None` if the job no longer exists.
    pub state: Option<JobState>,
    /// 1 for a direct dependency.
    pub depth: u32,
}

/// Totals since this process started.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Totals {
    /// Jobs created. Duplicates are not counted.
    pub pushed: u64,
    /// Adds that were deduplicated.
    pub deduplicated: u64,
    /// Deliveries to workers.
    pub pulled: u64,
    pub completed: u64,
    /// Permanent failures.
    pub failed: u64,
    /// Completions included in `run_time_ms`, which is all except late ones. Counted only broker-wide, not per queue.
    pub timed_completions: u64,
    /// Total time from delivery to completion.
    pub run_time_ms: u64,
}

/// Statistics for a queue's dead letters (`GetDlqStats`).
#[derive(Clone, Debug, Default, PartialEq)]
pub struct DlqStats {
    pub total: u64,
    /// Counts by failure reason.
    pub by_reason: Vec<(&'static str, u64)>,
    /// Dead letters that will be retried automatically.
    pub pending_retry: u64,
    /// When the oldest dead letter entered the DLQ.
    pub oldest: Option<Timestamp>,
    /// When the newest dead letter entered the DLQ.
    pub newest: Option<Timestamp>,
}

/// The response to a command. Each variant's comment shows its wire format.
#[derive(Clone, Debug)]
pub enum Reply {
    /// `{ok: true}`
    Ok,
    /// `{ok: false, error}`
    Rejected(Rejection),
    /// PUSH: `{ok, id, duplicate?, replaced?}`
    Added(Added),
    /// PUSHB: `{ok, ids}`
    AddedBulk(Vec<Added>),
    /// PULL: `{ok, job, token}` if `locked`, otherwise `{ok, job}`. `job` is nil if no job is available.
    Pulled {
        job: Option<Box<Delivered>>,
        /// Whether the pull had an `owner`.
        locked: bool,
    },
    /// PULLB: `{ok, jobs, tokens}` if `locked`, otherwise `{ok, jobs}`.
    PulledBulk {
        jobs: Vec<Delivered>,
        /// Whether the pull had an `owner`.
        locked: bool,
    },
    /// A late result for a delivery that timed out: `{ok, data: {applied: false, reason: "already-finalized"}}`
    AlreadyFinalized,
    /// ACKB with late results: `{ok, data: {ignoredIndices, ignoredIds}}`
    AckBulkIgnored {
        /// The index and job ID of each ignored entry.
        ignored: Vec<(usize, JobId)>,
    },
    /// JobHeartbeat, Heartbeat: `{ok, data: {ok: true}}`
    DataOk,
    /// JobHeartbeatB: `{ok, data: {ok: true, count}}`
    Renewed {
        count: u64,
    },
    /// Counts: `{ok, count}`
    Count(u64),
    /// The result of an import. Never sent to clients.
    Imported {
        /// One for each item, in order.
        outcomes: Vec<ImportOutcome>,
        /// The number of deduplication keys that were imported.
        keys: u64,
    },
    /// RegisterWorker: `{ok, data: {workerId, …}}`
    Worker(Box<WorkerRecord>),
    /// UnregisterWorker: `{ok, data: {removed: true}}`
    WorkerRemoved,
    /// ListWorkers: `{ok, data: {workers, stats}}`
    Workers {
        /// Sorted by ID.
        workers: Vec<WorkerRecord>,
        /// Jobs completed by all workers since startup, including workers that have left.
        processed: u64,
        /// Jobs failed by the same workers.
        failed: u64,
        /// The reference time for deciding which workers are stale.
        now: Timestamp,
    },
    Webhook(WebhookReply),
    /// GetJob: `{ok, job}` with `state`, `returnvalue`, `failedReason`.
    Job(Box<JobRecord>),
    /// GetJob with `withVersion`: `{ok, job, jobVersion, generation}`.
    JobWithVersion(Box<JobRecord>, String),
    /// GetJobByCustomId: `{ok, job}` with `returnvalue`, `failedReason`, without `state`.
    JobByCustomId(Box<JobRecord>),
    /// GetJobs: `{ok, jobs}`, each as in GetJob.
    Jobs(Vec<JobRecord>),
    /// GetState: `{ok, id, state}`. `None` is sent as `unknown`.
    State {
        id: JobId,
        state: Option<JobState>,
    },
    /// GetResult: `{ok, id, result}`. `result` is omitted if the job has none.
    Result {
        id: JobId,
        /// The generation, for loading the result from disk.
        key: Option<Generation>,
        result: Blob,
    },
    /// GetProgress: `{ok, progress, message}`
    Progress {
        /// 0 to 100.
        progress: f64,
        /// `None` is sent as nil.
        message: Option<String>,
    },
    /// GetJobCounts: `{ok, counts}`
    Counts(JobCounts),
    /// GetCountsPerPriority: `{ok, queue, counts}`
    PriorityCounts {
        queue: Arc<str>,
        /// Pairs of priority and count, in ascending order.
        counts: Vec<(i32, u64)>,
    },
    /// WaitJob: `{ok, completed, result}`
    Waited {
        /// The generation, for loading the result from disk.
        key: Option<Generation>,
        completed: bool,
        /// The result of a completed job.
        result: Blob,
        /// The last error, if the job failed permanently. The wait then ends with `completed` set to false.
        failed: Option<String>,
    },
    /// AddLog: `{ok, data: {added: true}}`
    LogAdded,
    /// GetLogs: `{ok, data: {logs, count}}`
    Logs {
        lines: Vec<LogLine>,
        /// The total number of retained lines.
        total: u64,
    },
    /// GetDeduplicationJobId: `{ok, data: {jobId}}`. `jobId` is nil if the key is free.
    KeyOwner(Option<JobId>),
    /// RemoveDeduplicationKey: `{ok, data: {count}}`
    KeysRemoved(u64),
    /// RemoveJobDeduplicationKey, RemoveDlqJob: `{ok, data: {removed}}`
    Removed(bool),
    /// ListDeduplicationKeys: `{ok, data: {keys, total, now, next}}`
    Keys {
        keys: Vec<KeyRecord>,
        /// The total number of matching keys.
        total: u64,
        /// The reference time for remaining TTLs.
        now: Timestamp,
        /// The cursor for the next page, if there is one.
        next: Option<EntryId>,
    },
    Flow(FlowReply),
    /// MoveToWaitingChildren: `{ok, data: {moved: true}}`
    Moved,
    /// IsPaused: `{ok, paused}`
    Paused(bool),
    /// Clean: `{ok, count, ids}`
    Cleaned(Vec<JobId>),
    /// ListQueues: `{ok, queues}`
    Queues(Vec<Arc<str>>),
    /// Dlq: `{ok, jobs, entries}`
    Dlq(Vec<JobRecord>),
    /// GetDlqStats: `{ok, data: {stats}}`
    DlqStats {
        queue: Arc<str>,
        stats: DlqStats,
    },
    Limits(LimitsReply),
    Group(GroupReply),
    /// GetDlqConfig: `{ok, config}`. `max_entries` is always set.
    DlqConfig(DlqConfig),
    /// GetStallConfig: `{ok, config}`
    StallConfig(StallConfig),
    /// SetDeduplicationRule, GetDeduplicationRule, ListDeduplicationRules.
    Rule(RuleReply),
    /// Cron, CronGet, CronList.
    Schedule(ScheduleReply),
    /// Broker-wide totals.
    Totals {
        /// Cumulative since startup.
        totals: Totals,
        /// Current counts.
        counts: JobCounts,
    },
}

/// A child's result, as its parent reads it.
#[derive(Clone, Debug, PartialEq)]
pub struct ChildValue {
    pub queue: Arc<str>,
    pub id: JobId,
    /// The child's generation, for loading the result from disk.
    pub key: Generation,
    pub value: Blob,
}

/// A child's failure, as its parent reads it.
#[derive(Clone, Debug, PartialEq)]
pub struct ChildFailure {
    pub queue: Arc<str>,
    pub id: JobId,
    /// The child's last error.
    pub error: String,
}

/// The response to a flow command. Each variant's comment shows its wire format.
#[derive(Clone, Debug)]
pub enum FlowReply {
    /// PUSHF: `{ok, data: {jobs}}`, in request order.
    Pushed(Vec<JobRecord>),
    /// GetChildrenValues: `{ok, data: {values}}`
    Values(Vec<ChildValue>),
    /// GetFailedChildrenValues, GetIgnoredChildrenFailures: `{ok, values}`
    Failures(Vec<ChildFailure>),
    /// RemoveChildDependency: `{ok, removed}`
    Detached(bool),
}

/// The response to a group command.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum GroupReply {
    /// `{ok, data: {count}}`
    Count(u64),
    /// `{ok, data: {limit: {max, duration} or nil}}`
    Rate(Option<Rate>),
    /// `{ok, data: {ttl}}`. `None` is sent as -2.
    Ttl(Option<Millis>),
    /// `{ok, data: {concurrency}}`. `None` is sent as nil.
    Concurrency(Option<u64>),
    /// `{ok, data: {removed: 0 or 1}}`
    Removed(bool),
    /// `{ok, data: {changed}}`
    Changed(bool),
    /// `{ok, data: {paused}}`
    Paused(bool),
    /// `{ok}`
    Done,
}

/// GetQueueLimits: `{ok, data: {limits: {rateLimit, rateLimitTtl, concurrencyLimit, maxed}}}`
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LimitsReply {
    /// The rate limit that is currently in effect.
    pub rate: Option<Rate>,
    /// Time until a temporary rate limit expires, or otherwise until a token is available. `None` without a rate limit.
    pub wait: Option<Millis>,
    /// Maximum number of active jobs.
    pub concurrency: Option<u64>,
    /// Whether the concurrency limit has been reached.
    pub maxed: bool,
}

#[derive(Clone, Debug, PartialEq)]
pub enum RuleReply {
    /// One queue's rule: `{ok, data: {rule}}`. `None` is sent as nil.
    One(Option<Arc<DeduplicationRule>>),
    /// ListDeduplicationRules: `{ok, data: {rules}}`, sorted by queue.
    All(Vec<Arc<DeduplicationRule>>),
}

#[derive(Clone, Debug)]
pub enum ScheduleReply {
    /// Cron, CronGet: `{ok, cron}`
    One(Schedule),
    /// CronList: `{ok, crons}`, sorted by name.
    All(Vec<Schedule>),
}

#[derive(Clone, Debug, PartialEq)]
pub enum WebhookReply {
    /// AddWebhook: `{ok, data: {webhookId, url, events, queue, createdAt}}`
    Added(Box<Webhook>),
    /// RemoveWebhook: `{ok, data: {removed: true}}`
    Removed,
    /// ListWebhooks: `{ok, data: {webhooks, stats}}`
    List(Vec<Webhook>),
}
