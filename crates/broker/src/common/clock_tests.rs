//! Tests of jumps in the system clock.

use super::*;

const ASLEEP_AT_FIRST: Duration = Duration::from_secs(9);

/// Runs a clock that starts at 100,000s. Each step is (wall time, time since the start, time asleep since the start), in seconds.
fn steps(steps: &[(u64, u64, u64)]) -> Vec<(i64, Option<Jump>)> {
    let start = Instant::now();
    let mut clock = Clock::begin(Duration::from_secs(100_000), start, ASLEEP_AT_FIRST);
    let read = |(wall, passed, asleep): &(u64, u64, u64)| {
        let at = start + Duration::from_secs(*passed);
        let asleep = ASLEEP_AT_FIRST + Duration::from_secs(*asleep);
        let now = clock.read(Duration::from_secs(*wall), at, || asleep);
        (now.0 / 1_000, clock.take_jump())
    };
    steps.iter().map(read).collect()
}

fn ahead(seconds: i64) -> Option<Jump> {
    Some(Jump::Ahead(Millis(seconds * 1_000)))
}

fn back(seconds: i64, since: i64) -> Option<Jump> {
    Some(Jump::Back { by: Millis(seconds * 1_000), since: Timestamp(since * 1_000) })
}

#[test]
fn follows_the_wall_clock() {
    let quiet = [(100_001, 1, 0), (100_007, 7, 0), (100_010, 8, 0)];
    assert_eq!(steps(&quiet), [(100_001, None), (100_007, None), (100_010, None)], "two seconds are drift");
}

#[test]
fn does_not_go_back_by_a_few_seconds() {
    let seconds = [(99_995, 1, 0), (99_996, 2, 0), (100_020, 20, 0)];
    assert_eq!(steps(&seconds), [(100_001, None), (100_002, None), (100_020, None)]);
}

#[test]
fn a_clock_that_started_ahead_is_corrected() {
    let right = [(100_050, 50, 0), (92_860, 60, 0), (92_861, 61, 0)];
    assert_eq!(steps(&right), [(100_050, None), (92_860, back(7_200, 100_000)), (92_861, None)]);
    let twice = [(92_860, 60, 0), (92_000, 100, 0)];
    assert_eq!(steps(&twice), [(92_860, back(7_200, 100_000)), (92_000, back(900, 92_800))]);
}

#[test]
fn a_clock_set_ahead_is_corrected_from_that_time() {
    let for_a_while = [(103_610, 10, 0), (103_620, 20, 0), (100_030, 30, 0)];
    assert_eq!(steps(&for_a_while), [(103_610, ahead(3_600)), (103_620, None), (100_030, back(3_600, 103_610))]);
    let by_more = [(103_610, 10, 0), (92_830, 30, 0)];
    assert_eq!(steps(&by_more)[1], (92_830, back(10_800, 100_000)), "that was not all");
}

#[test]
fn sleep_is_not_a_clock_error() {
    let slept = [(128_810, 10, 28_800), (121_620, 20, 28_800)];
    assert_eq!(steps(&slept), [(128_810, ahead(28_800)), (121_620, back(7_200, 100_000))]);
}
