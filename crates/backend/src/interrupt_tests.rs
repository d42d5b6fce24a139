//! Tests of changes whose caller has gone.

use super::*;
use parking_lot::Mutex;

const SECOND: Duration = Duration::from_secs(1);

#[tokio::test(start_paused = true)]
async fn an_abandoned_change_finishes_its_step_and_starts_no_other() {
    let checks = Arc::new(Mutex::new(Vec::new()));
    let seen = Arc::clone(&checks);
    let change = detached(StopFlag::default(), async move {
        let before = check();
        sleep(2 * SECOND).await;
        let in_shield = shielded(async { check() }).await;
        seen.lock().extend([before.is_ok(), in_shield.is_ok(), check().is_ok()]);
    });
    assert!(timeout(SECOND, change).await.is_err());
    wait_for_changes().await;
    assert_eq!(*checks.lock(), [true, true, false]);
    assert_eq!(detached(StopFlag::default(), async { check() }).await, Ok(Ok(())));
}
