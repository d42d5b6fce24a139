//! The cache with lowered limits.

use super::*;
use crate::keys;
use crate::testing::{Fake, NOW, add, key};
use onceover_backend::{Add, JobState};
use onceover_views::api::request::{ConnectionRequest, KeySelection, KeysChip, KeysQuery, QueueQuery, Request};
use onceover_views::api::view::{ConnectionList, ConnectionView, Reply};

/// Returns a scanned connection to 10 stuck and 10 held keys, with room for 4 and 6.
async fn overfull() -> (Fake, Connection) {
    let keys = |name: &str, state| (0..10).map(|n| key(&format!("{name}-{n}"), state, None)).collect::<Vec<_>>();
    let fake = Fake::with([keys("held", JobState::Waiting), keys("stuck", JobState::Gone)].concat());
    let connection = fake.open();
    connection.cache().limits.max = Tally { stuck: 4, other: 6 };
    poll(&connection).await;
    (fake, connection)
}

async fn poll(connection: &Connection) {
    connection.handle(Request::Connection(ConnectionRequest::Poll), None).await.expect("a poll does not fail");
}

async fn view(connection: &Connection) -> ConnectionView {
    match connection.handle(Request::QueueQuery(QueueQuery::Overview), None).await {
        Ok(Reply::Overview(overview)) => *overview.place.expect("the overview describes a connection"),
        other => panic!("no overview: {other:?}"),
    }
}

#[tokio::test(start_paused = true)]
async fn keys_beyond_the_limit_are_counted_and_reported() {
    let (_, connection) = overfull().await;
    assert_eq!(connection.cache().keys.len(), 10);
    let view = view(&connection).await;
    assert_eq!(view.stuck.map(|stuck| stuck.keys), Some(10));
    assert_eq!((view.incomplete[0].list, &view.incomplete[0].text), (ConnectionList::Keys, &view.pass.text));
    assert!(view.pass.text.contains("6 more stuck keys") && view.pass.text.contains("4 more held keys"));
    let all = KeySelection::Matching { filter: String::new(), chip: KeysChip::Attention };
    let preview =
        onceover_actions::ui::key_preview::preview(&connection, all).await.expect("the preview needs no request");
    assert!(preview.note.is_some_and(|note| note.contains("6 more stuck keys")));
}

#[tokio::test(start_paused = true)]
async fn a_key_beyond_the_limit_is_read_from_the_server() {
    let (_, connection) = overfull().await;
    for (filter, expected) in
        [("held-9", "held-9"), ("queue:orders key:=stuck-9", "stuck-9"), ("key:\"held-8\"", "held-8")]
    {
        let query = KeysQuery { filter: filter.to_owned(), limit: 10, ..KeysQuery::default() };
        let page = keys::page(&connection, &query).await.expect("the filter is valid");
        assert_eq!(page.rows.iter().map(|row| row.key.as_str()).collect::<Vec<_>>(), [expected]);
    }
    assert!(keys::open(&connection, "orders", "held-7", false).await.is_ok());
    assert_eq!(connection.cache().keys.len(), 10);
}

#[tokio::test(start_paused = true)]
async fn unlisted_keys_appear_once_there_is_room() {
    let (fake, connection) = overfull().await;
    let released: Vec<Key> = (0..4).map(|n| key(&format!("stuck-{n}"), JobState::Gone, None)).collect();
    fake.change(|content| content.keys.retain(|key| !released.contains(key)));
    released.into_iter().for_each(|key| connection.cache().record_release(key));
    poll(&connection).await;
    let cache = connection.cache();
    assert_eq!((cache.limits.cached.stuck, cache.limits.excess.stuck, cache.needs_scan()), (4, 2, false));
}

#[test]
fn keys_learned_from_adds_cause_an_early_scan() {
    let mut cache = Cache::default();
    let learn =
        |n: u64| Add { held_key: Some(key(&n.to_string(), JobState::Waiting, None)), ..add(NOW + n as i64, "7") };
    cache.insert_adds((1..REMOTE_UNSCANNED_KEYS_MAX).map(learn).collect(), false);
    assert!(!cache.needs_scan());
    cache.insert_adds(vec![learn(0)], false);
    assert!(cache.needs_scan());
    cache.begin_scan();
    cache.end_scan(None);
    assert_eq!((cache.keys.len(), cache.limits.cached, cache.needs_scan()), (0, Tally::default(), false));
}
