//! Tests of the per-second counts.

use super::*;

fn roll(last_minute: &mut LastMinute, second: i64, pushed: u64, completed: u64) {
    let name: Arc<str> = Arc::from("q");
    let totals = Totals { pushed, completed, ..Totals::default() };
    last_minute.roll(Timestamp(second * 1_000 + 1), std::iter::once((&name, totals)));
}

/// Returns the seconds that had activity, indexed backward from the last full second.
fn shown(last_minute: &LastMinute, second: i64) -> Vec<(usize, u32, u32)> {
    let seconds = last_minute.of("q", Timestamp(second * 1_000 + 500));
    let non_empty = seconds.iter().rev().enumerate().filter(|(_, second)| **second != Second::default());
    non_empty.map(|(back, second)| (back, second.added, second.finished)).collect()
}

#[test]
fn increases_count_toward_the_previous_second() {
    let mut last_minute = LastMinute::default();
    roll(&mut last_minute, 100, 0, 0);
    roll(&mut last_minute, 101, 5, 1);
    roll(&mut last_minute, 102, 5, 1);
    roll(&mut last_minute, 103, 9, 1);
    assert_eq!(shown(&last_minute, 103), [(0, 4, 0), (2, 5, 1)]);
    assert_eq!(last_minute.of("q", Timestamp(103_000)).len(), SECONDS);
}

#[test]
fn a_pause_leaves_no_stale_seconds_and_counts_expire_after_a_minute() {
    let mut last_minute = LastMinute::default();
    roll(&mut last_minute, 100, 0, 0);
    roll(&mut last_minute, 101, 7, 0);
    roll(&mut last_minute, 140, 8, 0);
    roll(&mut last_minute, 162, 9, 0);
    assert_eq!(shown(&last_minute, 163), [(22, 1, 0)]);
    roll(&mut last_minute, 300, 9, 0);
    assert!(last_minute.of("q", Timestamp(300_000)).is_empty());
}

#[test]
fn a_reset_queue_counts_from_zero_and_series_are_limited() {
    let mut last_minute = LastMinute::default();
    roll(&mut last_minute, 100, 50, 0);
    roll(&mut last_minute, 101, 0, 0);
    roll(&mut last_minute, 102, 2, 0);
    assert_eq!(shown(&last_minute, 102), [(0, 2, 0)]);
    let names: Vec<Arc<str>> = (0..LAST_MINUTE_QUEUES_MAX + 10).map(|at| Arc::from(format!("other-{at}"))).collect();
    let busy = Totals { pushed: 1, ..Totals::default() };
    last_minute.roll(Timestamp(103_000), names.iter().map(|name| (name, busy)));
    assert_eq!(last_minute.series.len(), LAST_MINUTE_QUEUES_MAX);
}

#[test]
fn duplicates_are_counted_separately() {
    let mut last_minute = LastMinute::default();
    let name: Arc<str> = Arc::from("q");
    for (second, deduplicated) in [(100, 4), (101, 9)] {
        let totals = Totals { deduplicated, ..Totals::default() };
        last_minute.roll(Timestamp(second * 1_000), std::iter::once((&name, totals)));
    }
    let seconds = last_minute.of("q", Timestamp(101_500));
    assert_eq!(seconds.last(), Some(&Second { added: 0, deduplicated: 5, finished: 0 }));
}

#[test]
fn minutes_include_finished_seconds_and_the_current_one() {
    let name: Arc<str> = Arc::from("q");
    let totals = |completed, failed| Totals { completed, failed, ..Totals::default() };
    let mut last_minute = LastMinute::default();
    let roll = |last_minute: &mut LastMinute, second: i64, totals| {
        last_minute.roll(Timestamp(second * 1_000 + 1), std::iter::once((&name, totals)));
    };
    roll(&mut last_minute, 600, totals(0, 0));
    roll(&mut last_minute, 601, totals(2, 1));
    roll(&mut last_minute, 725, totals(5, 1));
    let now = Timestamp(725_500);
    let completed = last_minute.minutes("q", false, totals(9, 1), now);
    // Minute 10 starts at 600s. The growth seen at 725s is attributed to the second that was current before the gap.
    assert_eq!((completed.total, completed.data(), completed.last_at), (9, vec![4, 0, 5], Some(now)));
    let failed = last_minute.minutes("q", true, totals(9, 1), now);
    assert_eq!((failed.total, failed.data(), failed.last_at), (1, vec![1], Some(Timestamp(600_000))));
    // A queue that is removed because it is empty keeps its per-minute counts. An obliterated queue does not.
    last_minute.roll(Timestamp(726_001), std::iter::empty());
    assert_eq!(last_minute.minutes("q", false, totals(1, 0), now).total, 6);
    let left = Effects { dropped_queues: vec![(Arc::clone(&name), totals(3, 0))], ..Effects::default() };
    last_minute.remove_queues(now, &left);
    assert_eq!(last_minute.minutes("q", false, totals(0, 0), now).total, 8, "what came in its last second counts");
    last_minute.remove_queues(now, &Effects { obliterated: vec![Arc::clone(&name)], ..Effects::default() });
    assert_eq!(last_minute.minutes("q", false, totals(1, 0), now).total, 1);
}
