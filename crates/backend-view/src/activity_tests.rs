//! Tests for deciding whether cached results are still current.

use super::*;
use crate::testing::queue;
use onceover_backend::Queue;

fn row() -> Queue {
    Queue { name: queue(), ..Queue::default() }
}

/// Returns a time after everything that has happened so far, and before everything that follows.
async fn now() -> Instant {
    let step = Duration::from_millis(1);
    tokio::time::advance(step).await;
    let now = Instant::now();
    tokio::time::advance(step).await;
    now
}

#[tokio::test(start_paused = true)]
async fn a_result_is_kept_only_while_changes_would_be_seen() {
    let spoilers: [fn(&mut Cache); 6] = [
        |cache| cache.apply_updates(vec![QueueUpdate::Changed(row())], false),
        |cache| cache.apply_updates(vec![QueueUpdate::Polled(row())], false),
        |cache| cache.apply_updates(vec![QueueUpdate::Removed(queue())], false),
        |cache| cache.activity.record_change(&queue()),
        |cache| cache.activity.invalidate(),
        |cache| cache.record_poll(false),
    ];
    for (index, spoil) in spoilers.into_iter().enumerate() {
        let mut cache = Cache::default();
        cache.apply_updates(vec![QueueUpdate::Changed(row())], true);
        cache.record_poll(true);
        let read_at = now().await;
        let unchanged = |cache: &Cache| [None, Some(&queue())].map(|queue| cache.activity.is_unchanged(queue, read_at));
        assert_eq!((unchanged(&cache), cache.activity.news_at), ([true, true], None));
        spoil(&mut cache);
        assert_eq!(unchanged(&cache), [false, false], "case {index}");
    }
}
