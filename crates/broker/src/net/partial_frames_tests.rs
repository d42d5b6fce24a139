//! Tests of the budget for partially received frames, in virtual time.

use super::*;
use crate::outbox::ReplySender;
use tokio::time::sleep;

const SOON: Duration = Duration::from_millis(20);

fn reservation(all: &Arc<PartialFrameBudget>) -> (Reservation, Arc<SendBacklog>) {
    let (_line, end) = ReplySender::new();
    (Reservation::new(Arc::clone(all), Arc::clone(&end.backlog)), end.backlog)
}

#[tokio::test(start_paused = true)]
async fn one_read_is_free_and_a_large_frame_is_reserved_in_steps() {
    let all = Arc::new(PartialFrameBudget::default());
    let (mut share, _fill) = reservation(&all);
    share.reserve(READ_BYTES).await;
    assert_eq!(all.bytes(), 0);
    share.reserve(READ_BYTES + 1).await;
    assert_eq!(all.bytes(), PARTIAL_FRAME_STEP_BYTES);
    share.reserve(PARTIAL_FRAME_STEP_BYTES).await;
    assert_eq!(all.bytes(), 2 * PARTIAL_FRAME_STEP_BYTES);
    share.reserve(0).await;
    assert_eq!(all.bytes(), 0, "the frame has been taken out");
    share.reserve(PARTIAL_FRAME_STEP_BYTES).await;
    drop(share);
    assert_eq!(all.bytes(), 0);
}

#[tokio::test(start_paused = true)]
async fn a_full_budget_blocks_growth_until_a_release() {
    let all = Arc::new(PartialFrameBudget::default());
    let ((mut large, _a), (mut small, _b)) = (reservation(&all), reservation(&all));
    large.reserve(PARTIAL_FRAME_BYTES_MAX - READ_BYTES).await;
    assert_eq!(all.bytes(), PARTIAL_FRAME_BYTES_MAX);
    assert!(timeout(SOON, small.reserve(READ_BYTES + 1)).await.is_err(), "one step too many was given");
    let waits = tokio::spawn(async move {
        small.reserve(READ_BYTES + 1).await;
        small
    });
    sleep(SOON).await;
    large.release();
    let small = timeout(Duration::from_secs(5), waits).await.expect("it is told at once").expect("it does not panic");
    assert_eq!(all.bytes(), small.bytes);
}

#[tokio::test(start_paused = true)]
async fn the_oldest_overdue_frame_is_evicted_only_while_incomplete() {
    let all = Arc::new(PartialFrameBudget::default());
    let ((mut complete, a), (mut oldest, b), (mut newer, c)) =
        (reservation(&all), reservation(&all), reservation(&all));
    complete.reserve(READ_BYTES + 1).await;
    complete.complete();
    oldest.reserve(READ_BYTES + 1).await;
    newer.reserve(PARTIAL_FRAME_BYTES_MAX - 2 * PARTIAL_FRAME_STEP_BYTES - READ_BYTES).await;
    let (mut more, _fill) = reservation(&all);
    let waits = tokio::spawn(async move { more.reserve(READ_BYTES + 1).await });
    assert!(timeout(PARTIAL_FRAME_GRACE / 2, b.closed()).await.is_err(), "it has not had its time");
    assert_eq!(timeout(PARTIAL_FRAME_GRACE, b.closed()).await, Ok(CloseReason::PartialFrame));
    drop(oldest);
    timeout(Duration::from_secs(5), waits).await.expect("there is room now").expect("it does not panic");
    for backlog in [a, c] {
        assert!(timeout(SOON, backlog.closed()).await.is_err(), "one was enough");
    }
}
