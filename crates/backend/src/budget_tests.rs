//! Batch and page sizes, and the wait for a rate limit.

use super::*;

#[test]
fn batches_are_limited_by_rows_and_bytes() {
    let split = batches(&[1, 1, 1, 1, 20, 6, 5], 3, 10, |bytes| *bytes);
    assert_eq!(split, [&[1, 1, 1][..], &[1], &[20], &[6], &[5]]);
}

#[test]
fn pages_grow_only_while_rows_are_small() {
    let mut size = PageSize::new(50);
    let sizes = [100, 100, 100, 100_000, 10_000_000].map(|row_bytes| {
        size.record(size.rows(), size.rows() as usize * row_bytes);
        size.rows()
    });
    assert_eq!(sizes, [4, 16, 50, 5, 1]);
}

#[tokio::test(start_paused = true)]
async fn backoff_outlasts_the_default_rate_limit_window_and_then_ends() {
    let start = tokio::time::Instant::now();
    let mut backoff = Backoff::default();
    while backoff.wait().await {
        assert!(start.elapsed() < 2 * RATE_LIMIT_WAIT);
    }
    assert!(start.elapsed() > Duration::from_secs(60));
}
