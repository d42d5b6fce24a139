//! Tests for the summary of a run.

use super::*;
use onceover_broker::common::client::RunTag;

#[test]
fn summary_reflects_state_and_counts() {
    let stats = RunStats {
        tag: RunTag { run: 3, origin: Some(812) },
        times: 1_000,
        connections: 16,
        created: 1,
        replaced: 0,
        deduplicated: 999,
        rejected: 0,
        elapsed: Duration::from_millis(412),
        state: RunState::Done,
        error: None,
    };
    let summary = |change: fn(&mut RunStats)| {
        let mut stats = stats.clone();
        change(&mut stats);
        progress(&stats).sentence
    };
    assert_eq!(summary(|_| {}), "1,000 adds: 1 created, 999 deduplicated, 0 rejected in 412ms.");
    let stopped = summary(|stats| {
        stats.state = RunState::Stopped;
        (stats.deduplicated, stats.replaced) = (9, 2);
    });
    assert_eq!(stopped, "Stopped after 12 of 1,000 adds: 1 created, 2 replaced, 9 deduplicated, 0 rejected in 412ms.");
    let running = summary(|stats| (stats.state, stats.deduplicated) = (RunState::Running, 4));
    assert_eq!(running, "5 of 1,000 adds: 1 created, 4 deduplicated, 0 rejected.");
    let single = summary(|stats| (stats.times, stats.deduplicated) = (1, 0));
    assert_eq!(single, "1 add: 1 created, 0 deduplicated, 0 rejected in 412ms.");
}
