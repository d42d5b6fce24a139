//! Tests of histograms, and of totals that outlive the engine.

use super::*;

#[test]
fn percentiles_are_bucket_upper_bounds() {
    let mut durations = Histogram::default();
    assert_eq!((durations.percentile_ms(0.99), durations.mean_ms()), (0.0, 0.0));
    durations.add(Duration::from_micros(100), 98);
    durations.add(Duration::from_millis(3), 1);
    durations.add(Duration::from_secs(60), 1);
    assert_eq!(durations.count(), 100);
    assert_eq!(durations.percentile_ms(0.5), 0.1);
    assert_eq!(durations.percentile_ms(0.99), 5.0);
    assert_eq!(durations.percentile_ms(1.0), 5_000.0);
    assert!((durations.mean_ms() - 600.128).abs() < 1e-9);
}

#[test]
fn totals_survive_an_engine_reload() {
    let mut metrics = Metrics::default();
    let totals = |pushed| Totals { pushed, ..Totals::default() };
    metrics.record_turn(Timestamp(1_000), totals(5), &[]);
    assert_eq!(metrics.worker_totals((5, 1)), (5, 1));
    metrics.retire_engine((5, 1));
    metrics.record_turn(Timestamp(1_500), totals(2), &[]);
    assert_eq!(metrics.totals.pushed, 7);
    assert_eq!(metrics.worker_totals((2, 0)), (7, 1));
    assert_eq!(metrics.pushed.per_second(Timestamp(2_000)), 1.4);
}
