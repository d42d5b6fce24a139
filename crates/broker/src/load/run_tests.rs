//! Tests for the counts, pacing and exclusivity of runs.

use super::*;

fn plan(times: u32, gap: Duration) -> RunPlan {
    RunPlan { command: Vec::new(), times, gap, connections: 2, origin: Some(812) }
}

#[test]
fn allows_one_run_at_a_time_with_ascending_ids() {
    let runs = Runs::default();
    let first = runs.begin(&plan(1, Duration::ZERO)).unwrap();
    assert_eq!(runs.begin(&plan(1, Duration::ZERO)).err(), Some(StartRunError::Busy(1)));
    first.record(AddOutcome::Created);
    first.tally().elapsed = Some(Duration::from_millis(1));
    assert_eq!(runs.stats().unwrap().state, RunState::Done);
    assert_eq!(runs.begin(&plan(1, Duration::ZERO)).unwrap().tag, RunTag { run: 2, origin: Some(812) });
    assert!(!runs.stop(1), "run 1 has finished");
}

#[tokio::test(start_paused = true)]
async fn paces_adds_until_stopped() {
    let runs = Runs::default();
    let run = runs.begin(&plan(3, Duration::from_secs(10))).unwrap();
    assert!(run.wait_for_next().await);
    let waiting = tokio::spawn({
        let run = Arc::clone(&run);
        async move { run.wait_for_next().await }
    });
    tokio::time::sleep(Duration::from_secs(5)).await;
    assert!(!waiting.is_finished(), "the second add is due after 10s");
    assert!(runs.stop(1));
    assert!(!waiting.await.unwrap(), "stopping interrupts the wait");
    run.tally().elapsed = Some(Duration::from_secs(5));
    assert_eq!(runs.stats().unwrap().state, RunState::Stopped);
}

#[test]
fn counts_adds_by_outcome() {
    let runs = Runs::default();
    let run = runs.begin(&plan(5, Duration::ZERO)).unwrap();
    let rejected = || AddOutcome::Rejected("no".to_owned());
    for outcome in
        [AddOutcome::Created, AddOutcome::Deduplicated, AddOutcome::Deduplicated, AddOutcome::Replaced, rejected()]
    {
        run.record(outcome);
    }
    let stats = runs.stats().unwrap();
    assert_eq!((stats.created, stats.deduplicated, stats.replaced, stats.rejected), (1, 2, 1, 1));
    assert_eq!((stats.responses(), stats.error.as_deref(), stats.state), (5, Some("no"), RunState::Running));
}
