//! Runs simulations with fixed seeds. `make simulate` runs more.

/// Enough for each kind of crash to occur many times, within a few seconds.
const WORLDS: u64 = 60;

#[test]
fn worlds_with_crashes_and_failing_commits_preserve_all_invariants() {
    let tally =
        (1..=WORLDS).map(|seed| onceover_sim::run(seed, 400)).fold(Default::default(), onceover_sim::Tally::plus);
    // Check that the simulations exercised each feature.
    assert!(tally.crashes > 80 && tally.power_cuts > 25 && tally.failed_commits > 80, "{tally:?}");
    assert!(tally.flows > 60 && tally.scheduled_runs > 300 && tally.throttled > 2_500, "{tally:?}");
    assert!(tally.partial_turns > 150 && tally.refused > 150, "{tally:?}");
    assert!(tally.deliveries > 3_000 && tally.duplicates_checked > 150 && tally.completions > 300, "{tally:?}");
}

#[test]
fn a_seed_replays_exactly() {
    for seed in [3, 77] {
        let [once, twice] = [(); 2].map(|()| format!("{:?}", onceover_sim::run(seed, 400)));
        assert_eq!(once, twice);
    }
}

#[test]
fn redis_data_survives_crashes_and_outages_while_it_is_in_the_journal() {
    let mut coverage = onceover_sim::keyspace::Coverage::default();
    for seed in 1..=6 {
        onceover_sim::keyspace::run(seed, 400, &mut coverage).unwrap();
    }
    assert!(coverage.kills > 5 && coverage.power_cuts > 5, "{coverage:?}");
    assert!(coverage.backups > 5 && coverage.outages > 20, "{coverage:?}");
}
