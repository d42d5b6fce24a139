//! Test fixtures: rows and temporary folders.

use crate::{SimDisk, SqliteStore, Storage};
use onceover_engine::model::deduplication_rule::DeduplicationRule;
use onceover_engine::model::ids::{EntryId, Generation, JobId, KeyText, LockToken, QueueId};
use onceover_engine::model::job::{
    AutoRetries, Blob, Extra, FailedAttempt, Failure, FailureReason, Job, LogLine, RareState, StoredState,
    TimelineEntry,
};
use onceover_engine::model::job_spec::{Add, Backoff, DedupRequest, Group, JobSpec, Payload, RareOptions, Repeat};
use onceover_engine::model::job_state::JobState;
use onceover_engine::model::key::{DecisionCode, KeyCounters, KeyEntry, KeyStats, LastAdd, TtlWindow};
use onceover_engine::model::links::Links;
use onceover_engine::model::rows::Change;
use onceover_engine::model::schedule::{LastRun, RunOutcome, Schedule, ScheduleId, ScheduleSpec, Timing};
use onceover_engine::model::settings::{DlqConfig, Limits, QueueSettings, Rate, StallConfig};
use onceover_engine::time::calendar::Pattern;
use onceover_engine::time::{Millis, Timestamp};
use onceover_engine::{Engine, EngineConfig};
use rusqlite::Connection;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// A temporary folder that is removed on drop.
pub(crate) struct TempDir(tempfile::TempDir);

impl TempDir {
    pub(crate) fn new() -> TempDir {
        TempDir(tempfile::tempdir().unwrap())
    }

    pub(crate) fn path(&self) -> &Path {
        self.0.path()
    }

    pub(crate) fn file(&self) -> PathBuf {
        self.0.path().join("queue é#1.db")
    }

    pub(crate) fn names(&self) -> Vec<String> {
        let name = |entry: std::io::Result<std::fs::DirEntry>| entry.unwrap().file_name().into_string().unwrap();
        let mut names: Vec<String> = std::fs::read_dir(&self.0).unwrap().map(name).collect();
        names.sort();
        names
    }
}

pub(crate) fn bytes(text: &str) -> Payload {
    Payload::from(text.as_bytes())
}

/// Returns a job with only the required fields.
pub(crate) fn plain_job(key: u64) -> Job {
    let spec = JobSpec::new("mail", "send");
    Job {
        generation: Generation(key),
        id: JobId::parse(&format!("0198c0de-0000-7000-8000-{key:012x}")),
        queue: QueueId(0),
        spec: Arc::new(spec),
        dedup_key: None,
        has_custom_id: false,
        state: StoredState::Queued,
        ready: false,
        data: Blob::InMemory(bytes("payload")),
        fingerprint: u64::MAX - key,
        priority: 0,
        lifo: false,
        created_at: Timestamp(1_000),
        run_at: Timestamp(1_000),
        started_at: None,
        completed_at: None,
        last_heartbeat: Timestamp(1_000),
        attempts: 0,
        stall_count: 0,
        edits: 0,
        progress: 0.0,
        result: Blob::Absent,
        delivery: None,
        has_state_row: false,
        extra: Extra::default(),
    }
}

/// Returns a permanently failed job with every optional field set.
pub(crate) fn full_job(key: u64) -> Job {
    let plain = plain_job(key);
    let follower = Arc::clone(&plain.spec);
    let spec = JobSpec {
        dedup: DedupRequest { from_hash: true, ttl: Some(Millis(0)), extend: true, replace: true, keep_last: true },
        priority: -1_000_000,
        delay: Millis(5),
        max_attempts: 1000,
        backoff: Backoff { delay: Millis(7), fixed: true, as_object: true, max_delay: Some(Millis(9)) },
        lifo: true,
        remove_on_complete: true,
        remove_on_fail: true,
        durable: true,
        rare: Some(Box::new(full_options())),
        ..JobSpec::clone(&plain.spec)
    };
    Job {
        id: JobId::parse("order 7\0'\u{1f980}"),
        spec: Arc::new(spec),
        dedup_key: Some(KeyText::from("k\"1")),
        has_custom_id: true,
        state: StoredState::Failed,
        data: Blob::InMemory(bytes("\0\u{1}")),
        fingerprint: 1 << 63 | key,
        priority: 1_000_000,
        lifo: true,
        created_at: Timestamp(-5),
        run_at: Timestamp(i64::MAX),
        started_at: Some(Timestamp(3)),
        completed_at: Some(Timestamp(0)),
        last_heartbeat: Timestamp(4),
        attempts: u32::MAX,
        stall_count: 2,
        progress: 33.25,
        result: Blob::InMemory(bytes("")),
        extra: full_extra(follower),
        ..plain
    }
}

fn full_options() -> RareOptions {
    RareOptions {
        depends_on: vec![JobId::parse("a"), JobId::parse("0198c0de-0000-7000-8000-000000000000")],
        parent_id: Some(JobId::parse("p")),
        parent_queue: Some("q".into()),
        children_ids: vec![JobId::parse("c")],
        tags: vec!["t".into()],
        timeout: Some(Millis(1)),
        ttl: Some(Millis(2)),
        stall_timeout: Some(Millis(3)),
        timestamp: Some(Timestamp(-5)),
        stack_trace_limit: Some(4),
        keep_logs: Some(0.5),
        size_limit: Some(6.0),
        debounce_id: Some("d".into()),
        debounce_ttl: Some(1e300),
        fail_parent_on_failure: true,
        remove_dependency_on_failure: true,
        continue_parent_on_failure: true,
        ignore_dependency_on_failure: true,
        group: Some(Group { id: "g".into(), max_size: Some(9) }),
        schedule: Some("hourly".into()),
        drop_if_lost: true,
        repeat: Some(Repeat {
            timing: Timing::Every(Millis(8)),
            limit: Some(u64::MAX),
            count: 9,
            immediately: Some(false),
            start: Some(Timestamp(10)),
            end: Some(Timestamp(11)),
            offset: Millis(-12),
            job_id: Some("nightly".into()),
        }),
    }
}

fn full_extra(follower: Arc<JobSpec>) -> Extra {
    let failed = TimelineEntry {
        state: JobState::Failed,
        at: Timestamp(9),
        error: Some("no\nroute".into()),
        attempt: Some(3),
        worker: None,
    };
    let rare = RareState {
        initial_state: Some(JobState::Delayed),
        progress_message: Some("half".into()),
        stacktrace: vec!["at a".into(), "at b".into()],
        failure: Some(Failure {
            reason: FailureReason::MaxAttemptsExceeded,
            error: Some("no\nroute".into()),
            entered_at: Timestamp(9),
            next_retry_at: Some(Timestamp(10)),
            expires_at: Some(Timestamp(11)),
        }),
        auto_retries: Some(AutoRetries { count: 2, last_at: Timestamp(8) }),
        failed_attempts: vec![FailedAttempt {
            attempt: 1,
            started_at: None,
            failed_at: Timestamp(9),
            reason: FailureReason::ExplicitFail,
            error: None,
        }],
        unresolved: vec![JobId::parse("a")],
        parked_by_worker: true,
        deferred_add: Some(Box::new(Add {
            custom_id: Some(JobId::parse("next")),
            dedup_key: Some(Arc::from("k\"1")),
            data: Some(bytes("next")),
            ..Add::new(follower)
        })),
        links: Some(Box::new(Links {
            parent: Some(JobId::parse("p2")),
            parent_queue: Some("q2".into()),
            children: vec![JobId::parse("c2")],
            depends_on: vec![JobId::parse("a"), JobId::parse("c2")],
        })),
        remove_when_linked: true,
        deferred_order: Some(9),
        add_order: Some(3),
        next_run: Some(Generation(7)),
        logs: vec![LogLine { at: Timestamp(8), level: "info".into(), message: "m".into() }],
        late_token: Some(LockToken(1)),
        timed_out: vec![LockToken(2)],
    };
    Extra { timeline: vec![failed].into(), rare: Some(Box::new(rare)) }
}

pub(crate) fn plain_key(entry: u64, owner: u64) -> KeyEntry {
    KeyEntry {
        entry: EntryId(entry),
        queue: QueueId(0),
        key: KeyText::from("k"),
        from_hash: false,
        owner: Generation(owner),
        owner_id: plain_job(owner).id,
        window: TtlWindow::new(None, None),
        registered_at: Timestamp(1_000),
        stats: KeyCounters::new(KeyStats::default()),
    }
}

pub(crate) fn full_key(entry: u64, owner: u64) -> KeyEntry {
    let last = LastAdd { decision: DecisionCode::ExistingKey, at: Timestamp(2_000), conn: 7 };
    KeyEntry {
        from_hash: true,
        window: TtlWindow::new(Some(Millis(60_000)), Some(Timestamp(61_000))),
        stats: KeyCounters::new(KeyStats {
            deduplicated: 1,
            data_differs: 2,
            extended: 3,
            replaced: 4,
            last: Some(last),
        }),
        ..plain_key(entry, owner)
    }
}

/// Returns a cron schedule with every optional field set.
pub(crate) fn full_schedule(number: u64) -> Schedule {
    let rule = ScheduleSpec {
        name: format!("nightly {number} \u{e9}").into(),
        timing: Timing::Calendar(Pattern::parse("30 2 * * mon-fri", Some("Europe/Berlin")).unwrap()),
        also_every: Some(Millis(7)),
        timezone: Some("Europe/Berlin".into()),
        limit: Some(3),
        skip_missed_on_restart: true,
        skip_if_no_worker: true,
        spec: full_job(1).spec,
        dedup_key: Some("k\"1".into()),
    };
    let last = LastRun { at: Timestamp(5), outcome: RunOutcome::Deduplicated, job: Some(JobId::parse("order 7")) };
    Schedule {
        id: ScheduleId(number),
        rule: Arc::new(rule),
        data: Some(bytes("\0\u{1}")),
        next_run: Timestamp(1_700_000_000_000),
        executions: 2,
        last: Some(last),
    }
}

pub(crate) fn settings() -> QueueSettings {
    let stall =
        StallConfig { enabled: false, stall_interval: Millis(30_000), max_stalls: 3, grace_period: Millis(5_000) };
    let rate = |max| Rate { max, duration: Millis(1_500) };
    let temporary = Some((rate(0), Timestamp(1_700_000_009_000)));
    let limits = Limits { rate: Some(rate(9_007_199_254_740_991)), temporary, concurrency: Some(4) };
    let dlq = DlqConfig { auto_retry: true, max_age: None, max_entries: Some(7), ..DlqConfig::default() };
    let rule = DeduplicationRule {
        queue: Arc::from("mail"),
        fields: Some(vec![Arc::from("customer.id"), Arc::from("\"é")]),
        ttl: Some(Millis(9)),
        extend: true,
        replace: false,
        dry_run: true,
    };
    QueueSettings { paused: true, stall, limits, dlq, rule: Some(Arc::new(rule)), position: 3 }
}

/// Returns the change that inserts a job.
pub(crate) fn insert_job(job: &Job) -> Change<'_> {
    let result = !matches!(job.result, Blob::Absent);
    Change::PutJob { job, queue: "mail", is_new: true, data: true, result, took_key: false, covered_by_list: false }
}

/// Returns the change that updates a job.
pub(crate) fn update_job(job: &Job, data: bool, result: bool) -> Change<'_> {
    Change::PutJob { job, queue: "mail", is_new: false, data, result, took_key: false, covered_by_list: false }
}

pub(crate) fn put_key(entry: &KeyEntry) -> Change<'_> {
    Change::PutKey { entry, queue: "mail", covered_by_job: false }
}

/// An engine that commits to both the SQLite store and the simulated store, which has a separate row for every key and state.
pub(crate) struct StorePair {
    pub(crate) folder: TempDir,
    pub(crate) sqlite: SqliteStore,
    pub(crate) sim: Box<dyn Storage>,
    pub(crate) engine: Engine,
    pub(crate) now: Timestamp,
}

impl StorePair {
    pub(crate) fn new() -> StorePair {
        let folder = TempDir::new();
        let sqlite = SqliteStore::open(&folder.file()).unwrap();
        let sim = Box::new(SimDisk::default().open().unwrap());
        StorePair { folder, sqlite, sim, engine: Engine::new(EngineConfig::default(), 1), now: Timestamp(1_000) }
    }

    pub(crate) fn commit(&mut self) {
        self.sqlite.commit(&self.engine, false).unwrap();
        self.sim.commit(&self.engine, false).unwrap();
        self.engine.committed();
        self.engine.check(self.now);
    }

    /// Counts rows through a second connection. `of` is a table name with an optional `WHERE` clause.
    pub(crate) fn count(&self, of: &str) -> u32 {
        let tool = Connection::open(self.folder.file()).unwrap();
        tool.query_row(&format!("SELECT count(*) FROM {of}"), [], |row| row.get(0)).unwrap()
    }
}
