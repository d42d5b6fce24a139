//! Tests which queries count as refreshes, and how fast they may read.

use super::*;

/// Tries a query every second for ten minutes, and returns the bytes per second that it received in the second half.
fn steady_rate(bytes: usize, is_idle: bool) -> usize {
    let mut budget = RefreshBudget::default();
    let start = Instant::now();
    let mut is_waiting = false;
    let mut received = 0;
    for second in 0..600 {
        let now = start + Duration::from_secs(second);
        let is_refresh = is_waiting || budget.is_refresh(1, now);
        is_waiting = is_refresh && !budget.has_room(is_idle, now);
        if !is_waiting {
            budget.record(1, is_refresh.then_some(bytes), now);
            received += if second < 300 { 0 } else { bytes };
        }
    }
    received / 300
}

#[test]
fn expensive_refreshes_are_slowed_to_the_budget() {
    assert_eq!(steady_rate(1_000, true), 1_000);
    assert_eq!(steady_rate(90_000, true), 3_000);
    assert_eq!(steady_rate(90_000, false), 90_000);
    assert_eq!(steady_rate(5_000_000, false), 1_000_000);
}

#[test]
fn other_queries_and_occasional_repeats_are_not_refreshes() {
    let mut budget = RefreshBudget::default();
    let now = Instant::now();
    for _ in 0..FREE_REQUESTS {
        assert!(!budget.is_refresh(1, now));
        budget.record(1, None, now);
    }
    assert!(budget.is_refresh(1, now));
    assert!(!budget.is_refresh(2, now));
    assert!(!budget.is_refresh(1, now + REPEAT_WITHIN));
}
