//! Tests of parsing `/proc`.

use super::*;

#[test]
fn process_names_may_contain_any_character() {
    let stat = "7 (a) b (c) S 1 2 3 4 5 6 7 8 9 10 30 12 0 0 20 0";
    assert_eq!(ticks(stat), Some(42));
    assert_eq!(resident("Name:\tVmRSS: 7\nVmHWM:\t 200 kB\nVmRSS:\t 100 kB\n"), Some(100 * 1_024));
    assert_eq!((ticks(""), resident("")), (None, None));
}

#[cfg(target_os = "linux")]
#[test]
fn this_process_has_nonzero_metrics() {
    let metrics = ProcessMetrics::now();
    assert!(metrics.resident_bytes.is_some_and(|bytes| bytes > 1_000_000));
    assert!(metrics.cpu_ticks.is_some());
}
