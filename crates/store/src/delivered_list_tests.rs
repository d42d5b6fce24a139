//! Tests the list rows of jobs that were first delivered in the same turn. The file must record their states after any change.

use crate::Storage;
use crate::fixtures::{StorePair, bytes};
use onceover_engine::api::command::{Command, JobCommand};
use onceover_engine::api::effects::{Effects, Output};
use onceover_engine::api::reply::Reply;
use onceover_engine::api::worker_command::{Ack, Fail, Pull};
use onceover_engine::model::ids::{ConnId, JobId, Origin};
use onceover_engine::model::job::{Job, StoredState};
use onceover_engine::model::job_spec::{Add, JobSpec, Payload};
use onceover_engine::model::rows::Snapshot;
use onceover_engine::time::Millis;
use onceover_engine::{Engine, EngineConfig};
use rusqlite::Connection;
use std::sync::Arc;

const CLIENT: Origin = Origin::Client { conn: ConnId(1), request: 1 };

impl StorePair {
    /// Runs commands without committing. Returns the delivered jobs.
    fn handle(&mut self, commands: Vec<Command>) -> Vec<JobId> {
        let mut effects = Effects::default();
        self.engine.tick(self.now, &mut effects);
        commands.into_iter().for_each(|command| self.engine.handle(self.now, CLIENT, command, &mut effects));
        let jobs = effects.outputs.into_iter().filter_map(|output| match output {
            Output::Reply { reply: Reply::PulledBulk { jobs, .. }, .. } => Some(jobs),
            _ => None,
        });
        jobs.flatten().map(|job| job.record.job.id).collect()
    }

    fn turn(&mut self, commands: Vec<Command>) -> Vec<JobId> {
        self.now = self.now.plus(Millis(1));
        let jobs = self.handle(commands);
        self.commit();
        jobs
    }

    /// Asserts that both stores have the same jobs, and checks the numbers of list rows and state rows.
    #[track_caller]
    fn check(&mut self, lists: u32, states: u32) {
        assert_eq!(plain(self.sqlite.load().unwrap()), plain(self.sim.load().unwrap()));
        assert_eq!((self.count("taken_lists"), self.count("job_states")), (lists, states));
        let of_engine = self.engine.jobs().filter(|job| job.state == StoredState::Active).count();
        assert_eq!(self.count("job_overview WHERE state = 'active'"), of_engine as u32);
    }
}

fn plain(rows: Snapshot) -> Vec<String> {
    let text = |job: Job| format!("{:?}", Job { has_state_row: false, ..job });
    rows.jobs.into_iter().map(|row| text(row.job)).collect()
}

fn adds(count: usize) -> Vec<Command> {
    let add = || Add { data: Some(bytes("payload")), ..Add::new(JobSpec::new("mail", "send")) };
    (0..count).map(|_| Command::Push { add: add(), replay_of: None }).collect()
}

fn pull(count: u32) -> Command {
    let (queue, bulk, group) = (Arc::from("mail"), true, None);
    let (timeout, lock_ttl) = (Millis(0), Millis(0));
    Command::Pull(Pull { queue, count, bulk, timeout, owner: None, lock_ttl, detach: false, group })
}

fn ack(id: &JobId, result: Option<Payload>, remove: bool) -> Command {
    Command::Ack(Ack { id: id.clone(), token: None, result, remove })
}

#[test]
fn a_list_covers_its_jobs_until_they_have_their_own_rows() {
    let mut stores = StorePair::new();
    stores.turn(adds(7));
    stores.check(0, 0);
    let jobs = stores.turn(vec![pull(7)]);
    stores.check(1, 0);
    stores.turn(vec![ack(&jobs[0], None, false), ack(&jobs[1], Some(bytes("r")), false)]);
    stores.check(1, 2);
    stores.turn(vec![ack(&jobs[2], None, true)]);
    stores.check(1, 2);
    let failed =
        Fail { id: jobs[3].clone(), token: None, error: None, unrecoverable: false, stack: vec![], remove: false };
    let update = Command::Job(JobCommand::Update { id: jobs[5].clone(), data: Some(bytes("new")) });
    stores.turn(vec![Command::Fail(failed), update]);
    stores.check(1, 3);
    let progress = Command::Job(JobCommand::Progress { id: jobs[4].clone(), progress: 50.0, message: None });
    stores.turn(vec![progress]);
    stores.check(1, 4);
    stores.turn(jobs[4..].iter().map(|id| ack(id, None, false)).collect());
    stores.check(0, 6);
}

#[test]
fn few_jobs_have_a_row_each() {
    let mut stores = StorePair::new();
    stores.turn(adds(3));
    stores.turn(vec![pull(3)]);
    stores.check(0, 3);
}

#[test]
fn a_list_covers_new_jobs_while_older_ones_get_rows() {
    let mut stores = StorePair::new();
    let mut commands = adds(5);
    commands.push(pull(5));
    let jobs = stores.turn(commands);
    stores.check(1, 0);
    // Two engine turns before one commit: the job that is pulled later gets its own row.
    stores.turn(adds(6));
    stores.handle(vec![pull(5)]);
    stores.now = stores.now.plus(Millis(1));
    stores.handle(vec![pull(1)]);
    stores.commit();
    stores.check(2, 1);
    stores.turn(jobs.iter().map(|id| ack(id, None, true)).collect());
    stores.check(1, 1);
}

#[test]
fn requeued_jobs_keep_their_own_rows() {
    let mut stores = StorePair::new();
    stores.turn(adds(5));
    stores.turn(vec![pull(5)]);
    let mut effects = Effects::default();
    stores.engine.disconnect(stores.now, ConnId(1), &mut effects);
    stores.engine.tick(stores.now, &mut effects);
    stores.commit();
    stores.check(0, 5);
    stores.turn(vec![pull(5)]);
    stores.check(0, 5);
}

#[test]
fn a_job_with_a_state_row_is_never_listed() {
    let mut stores = StorePair::new();
    stores.turn(adds(5));
    let id = stores.sqlite.load().unwrap().jobs[0].job.id.clone();
    for priority in [7, 0] {
        stores.turn(vec![Command::Job(JobCommand::ChangePriority { id: id.clone(), priority, lifo: None })]);
    }
    stores.check(0, 1);
    stores.turn(vec![pull(5)]);
    stores.check(1, 1);
}

#[test]
fn listed_jobs_are_requeued_at_startup() {
    let mut stores = StorePair::new();
    stores.turn(adds(6));
    let jobs = stores.turn(vec![pull(5)]);
    stores.turn(vec![ack(&jobs[0], None, false)]);
    let rows = stores.sqlite.load().unwrap();
    stores.engine = Engine::restore(EngineConfig::default(), 2, rows, stores.now, &mut Effects::default()).unwrap();
    stores.commit();
    stores.check(0, 5);
    let attempts: Vec<u32> = stores.sqlite.load().unwrap().jobs.into_iter().map(|row| row.job.attempts).collect();
    assert_eq!(attempts, [0, 1, 1, 1, 1, 0]);
}

#[test]
fn an_unreadable_list_is_set_aside() {
    let mut stores = StorePair::new();
    stores.turn(adds(5));
    stores.turn(vec![pull(5)]);
    let tool = Connection::open(stores.folder.file()).unwrap();
    tool.execute_batch("UPDATE taken_lists SET generations = '[1, 2'").unwrap();
    let rows = stores.sqlite.load().unwrap();
    assert!(rows.jobs.iter().all(|row| row.job.state == StoredState::Queued));
    assert_eq!((rows.jobs.len(), rows.delivered_lists.len()), (5, 0));
    let warning = stores.sqlite.take_warnings().concat();
    assert!(warning.contains("table taken_lists, row 1: column generations: EOF"), "{warning}");
    assert_eq!(stores.count("set_aside WHERE source = 'taken_lists'"), 1);
}
