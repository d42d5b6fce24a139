//! Tests keys that are stored in their job's row. The file must record which keys are held after any change to the job or the key.

use crate::Storage;
use crate::fixtures::StorePair;
use onceover_engine::api::command::{ChunkedCommand, Command, KeyCommand, Query};
use onceover_engine::api::effects::{Effects, Output};
use onceover_engine::api::reply::Reply;
use onceover_engine::api::worker_command::{Ack, Pull};
use onceover_engine::model::ids::{JobId, Origin};
use onceover_engine::model::job_spec::{Add, DedupRequest, JobSpec};
use onceover_engine::model::key::{KeyCounters, KeyEntry};
use onceover_engine::model::rows::{KeyRow, Snapshot};
use onceover_engine::time::{Millis, Timestamp};
use onceover_engine::{Engine, EngineConfig};
use rusqlite::Connection;
use std::sync::Arc;

impl StorePair {
    /// Advances the clock by `later` ms and runs one command as a turn. Returns the job ID in the response.
    fn step(&mut self, later: i64, command: Command) -> Option<JobId> {
        self.now = self.now.plus(Millis(later));
        let mut effects = Effects::default();
        self.engine.tick(self.now, &mut effects);
        self.engine.handle(self.now, Origin::Internal, command, &mut effects);
        self.commit();
        effects.outputs.into_iter().find_map(|output| match output {
            Output::Reply { reply: Reply::Added(added), .. } => Some(added.id),
            Output::Reply { reply: Reply::Pulled { job: Some(job), .. }, .. } => Some(job.record.job.id),
            _ => None,
        })
    }

    fn add(&mut self, key: &str, dedup: DedupRequest) -> JobId {
        let add =
            Add { dedup_key: Some(Arc::from(key)), ..Add::new(JobSpec { dedup, ..JobSpec::new("mail", "send") }) };
        self.step(1, Command::Push { add, replay_of: None }).unwrap()
    }

    /// Pulls the next job and completes it.
    fn work(&mut self, remove: bool) {
        let (queue, count, bulk, group) = (Arc::from("mail"), 1, false, None);
        let (timeout, lock_ttl) = (Millis(0), Millis(0));
        let pull = Pull { queue, count, bulk, timeout, owner: None, lock_ttl, detach: false, group };
        let id = self.step(1, Command::Pull(pull)).unwrap();
        self.step(1, Command::Ack(Ack { id, token: None, result: None, remove }));
    }

    fn release(&mut self, key: &str) {
        self.step(1, Command::Key(KeyCommand::RemoveDeduplicationKey { queue: "mail".into(), key: key.into() }));
    }

    /// Asserts which keys both stores hold, and how many keys have their own row in the file.
    #[track_caller]
    fn holds(&mut self, held: &[&str], own_rows: u32) {
        let (found, expected) = (plain(self.sqlite.load().unwrap()), plain(self.sim.load().unwrap()));
        assert_eq!(found, expected);
        assert_eq!(found.iter().map(|(entry, _)| &*entry.key).collect::<Vec<_>>(), held);
        assert_eq!((self.count("key_overview"), self.count("dedup_keys")), (held.len() as u32, own_rows));
    }

    /// Restores a new engine from the file, commits, and asserts the held keys.
    #[track_caller]
    fn restart(&mut self, held: &[&str], own_rows: u32) {
        let rows = self.sqlite.load().unwrap();
        self.engine = Engine::restore(EngineConfig::default(), 2, rows, self.now, &mut Effects::default()).unwrap();
        self.commit();
        self.holds(held, own_rows);
    }
}

/// Returns the keys in registration order, without the data that is not stored.
fn plain(rows: Snapshot) -> Vec<(KeyEntry, Arc<str>)> {
    let row = |KeyRow { mut entry, queue }| {
        if entry.stats_to_store().is_none() {
            entry.stats = KeyCounters::restored();
        }
        (entry, queue)
    };
    let mut keys: Vec<_> = rows.keys.into_iter().map(row).collect();
    keys.sort_by_key(|(entry, _)| entry.entry);
    keys
}

fn window(ttl: i64) -> DedupRequest {
    DedupRequest { ttl: Some(Millis(ttl)), ..DedupRequest::default() }
}

#[test]
fn unchanged_keys_have_no_row() {
    let mut stores = StorePair::new();
    stores.add("plain", DedupRequest::default());
    stores.add("window", window(60_000));
    stores.add("last", DedupRequest { keep_last: true, ..window(60_000) });
    stores.add("hash", DedupRequest { from_hash: true, ..DedupRequest::default() });
    let held = ["plain", "window", "last", "hash"];
    stores.holds(&held, 0);
    stores.restart(&held, 0);
    let expiries = plain(stores.sqlite.load().unwrap()).into_iter().map(|(entry, _)| entry.expires_at());
    assert_eq!(expiries.collect::<Vec<_>>(), [None, Some(Timestamp(61_002)), None, None]);
}

#[test]
fn a_changed_key_gets_a_row_that_takes_precedence() {
    let mut stores = StorePair::new();
    let extend = || DedupRequest { extend: true, ..window(1_000) };
    stores.add("extended", extend());
    stores.add("counted", DedupRequest::default());
    stores.holds(&["extended", "counted"], 0);
    stores.add("extended", extend());
    stores.holds(&["extended", "counted"], 1);
    stores.add("counted", DedupRequest::default());
    stores.holds(&["extended", "counted"], 1);
    stores.step(1_000, Command::Query(Query::ListQueues));
    stores.holds(&["counted"], 1);
    stores.restart(&["counted"], 1);
    stores.release("counted");
    stores.holds(&[], 0);
    stores.restart(&[], 0);
}

#[test]
fn a_released_key_is_not_restored_with_its_job() {
    let mut stores = StorePair::new();
    stores.add("released", DedupRequest::default());
    stores.add("window", window(10));
    stores.release("released");
    stores.holds(&["window"], 0);
    stores.step(10, Command::Query(Query::ListQueues));
    stores.holds(&[], 0);
    stores.restart(&[], 0);
    // The old jobs are still waiting, and new jobs acquire the keys.
    stores.add("released", DedupRequest::default());
    stores.add("window", window(10));
    stores.holds(&["released", "window"], 0);
    stores.restart(&["released", "window"], 0);
}

#[test]
fn a_key_outlives_the_job_row_that_stored_it() {
    let mut stores = StorePair::new();
    stores.add("window", window(60_000));
    stores.add("plain", DedupRequest::default());
    stores.work(true);
    stores.holds(&["window", "plain"], 1);
    stores.restart(&["window", "plain"], 1);
    stores.work(true);
    stores.holds(&["window"], 1);
}

#[test]
fn a_requeued_job_holds_its_key_from_the_requeue_time() {
    let mut stores = StorePair::new();
    let id = stores.add("k", DedupRequest::default());
    stores.work(false);
    stores.holds(&[], 0);
    stores.step(
        1,
        Command::Chunked(ChunkedCommand::RetryCompleted {
            queue: "mail".into(),
            id: Some(id),
            count: None,
            until: None,
        }),
    );
    stores.holds(&["k"], 1);
    stores.restart(&["k"], 1);
    stores.work(true);
    stores.holds(&[], 0);
}

#[test]
fn a_transferred_key_has_one_owner() {
    let mut stores = StorePair::new();
    let replace = || DedupRequest { replace: true, ..window(60_000) };
    stores.add("k", replace());
    stores.add("k", replace());
    stores.holds(&["k"], 1);
    stores.restart(&["k"], 1);
    stores.add("k", replace());
    stores.holds(&["k"], 1);
}

#[test]
fn a_ttl_key_outlives_its_unreadable_job() {
    let mut stores = StorePair::new();
    let other = stores.add("other", DedupRequest::default());
    stores.add("window", window(60_000));
    stores.add("plain", DedupRequest::default());
    let damage = |what: &str| format!("UPDATE jobs SET {what} WHERE id <> '{other}'");
    let tool = Connection::open(stores.folder.file()).unwrap();
    tool.execute_batch(&damage("has_custom_id = 'yes'")).unwrap();
    let held = |stores: &mut StorePair| -> Vec<String> {
        plain(stores.sqlite.load().unwrap()).into_iter().map(|(entry, _)| entry.key.to_string()).collect()
    };
    assert_eq!(held(&mut stores), ["other", "window"]);
    assert_eq!(stores.sqlite.take_warnings().len(), 1);
    // Restoring and repairing the rows brings back the original state.
    let aside = "SELECT group_concat(statement, ' ') FROM set_aside";
    let statements: String = tool.query_row(aside, [], |row| row.get(0)).unwrap();
    tool.execute_batch(&format!("{statements} {}", damage("has_custom_id = 0"))).unwrap();
    stores.holds(&["other", "window", "plain"], 1);
}
