//! Tests which rows a turn writes and which it skips.

use super::*;
use crate::api::command::{ChunkedCommand, Command};
use crate::api::effects::Effects;
use crate::model::ids::Origin;
use crate::model::job_spec::{Add, JobSpec};
use crate::model::rows::Change;
use crate::state::{Engine, EngineConfig};
use crate::testing::new_job;
use crate::time::{Millis, Timestamp};

const NOW: Timestamp = Timestamp(1_000_000);

fn run(engine: &mut Engine, now: Timestamp, command: Command) {
    let mut effects = Effects::default();
    engine.tick(now, &mut effects);
    engine.handle(now, Origin::Internal, command, &mut effects);
}

fn with_job(spec: JobSpec) -> Engine {
    let mut engine = Engine::new(EngineConfig::default(), 1);
    run(&mut engine, NOW, Command::Push { add: Add::new(spec), replay_of: None });
    engine.committed();
    engine
}

#[test]
fn a_delayed_job_that_becomes_ready_is_not_written() {
    let mut engine = with_job(JobSpec { delay: Millis(500), ..new_job("q") });
    engine.tick(NOW.plus(Millis(500)), &mut Effects::default());
    assert!(engine.jobs.iter().all(|job| job.ready), "its moment has come");
    assert!(!engine.has_changes());
}

#[test]
fn only_existing_results_are_deleted() {
    let mut engine = with_job(new_job("q"));
    run(&mut engine, NOW, Command::Chunked(ChunkedCommand::Drain { queue: "q".into() }));
    let mut deleted = Vec::new();
    let noted: Result<(), ()> = engine.for_each_change(&mut |change| {
        if let Change::DeleteJob { keep_result, .. } = change {
            deleted.push(keep_result);
        }
        Ok(())
    });
    assert!(noted.is_ok());
    assert_eq!(deleted, [true]);

    let mut dirty = Dirty::default();
    dirty.job_result(Generation(2));
    dirty.job_deleted(Generation(2), false, false);
    dirty.job_deleted(Generation(3), false, true);
    dirty.job_deleted(Generation(4), true, true);
    assert_eq!(dirty.deleted_jobs, [(Generation(2), false), (Generation(3), false), (Generation(4), true)]);
}
