//! Requests to a connection with a fake backend.

use super::*;
use crate::testing::{Fake, NOW, add, key, queue};
use onceover_backend::{Add, Decision, JobState};
use onceover_views::api::request::{BrokerAction, KeyRef, KeySelection, KeysChip, KeysQuery};
use onceover_views::api::view::{KeyRow, KeysPage, RefusalCode};

async fn keys(connection: &Connection, chip: KeysChip) -> KeysPage {
    let query = KeysQuery { chip, limit: 100, ..KeysQuery::default() };
    match connection.handle(Request::QueueQuery(QueueQuery::Keys(query)), None).await {
        Ok(Reply::Keys(page)) => page,
        other => panic!("no page: {other:?}"),
    }
}

async fn run_action(connection: &Connection, request: Request) -> ActionResult {
    match connection.handle(request, None).await {
        Ok(Reply::Action(result)) => *result,
        other => panic!("no result: {other:?}"),
    }
}

fn view(connection: &Connection) -> ConnectionView {
    *connection.overview().place.expect("the overview describes a connection")
}

fn reference(row: &KeyRow) -> KeyRef {
    let KeyRow { queue, key, owner_id, generation, .. } = row.clone();
    KeyRef { queue, key, owner_id, generation, owner_state: None, seen_ttl: None, was_saving: None }
}

async fn allow_changes(connection: &Connection) {
    assert!(
        run_action(connection, Request::Connection(ConnectionRequest::AllowChanges { allowed: true, for_ms: None }))
            .await
            .ok
    );
}

#[tokio::test(start_paused = true)]
async fn stuck_keys_sort_first_and_are_summarized() {
    let duplicate = |at, id: &str| Add {
        id: id.to_owned(),
        decision: Decision::ExistingKey,
        key: Some("stuck".to_owned()),
        ..add(at, "7")
    };
    let fake = Fake::with(vec![
        key("held", JobState::Waiting, None),
        key("stuck", JobState::Gone, None),
        key("window", JobState::Completed, Some(60_000)),
    ]);
    fake.change(|content| content.past_adds = vec![duplicate(NOW - 60_000, "b"), duplicate(NOW - 120_000, "a")]);
    let connection = fake.open();
    assert_eq!(view(&connection).pass.text, "Scanning for keys…");
    connection.poll().await;
    let page = keys(&connection, KeysChip::All).await;
    let names: Vec<&str> = page.rows.iter().map(|row| row.key.as_str()).collect();
    assert_eq!((names, page.counts.attention), (vec!["stuck", "window", "held"], 1));
    assert_eq!(page.rows[0].holder.as_deref(), Some("Stuck: job 7 no longer exists."));
    assert_eq!((page.rows[0].collapsed, page.rows[0].queue.as_str()), (2, "orders"));
    let stuck = view(&connection).stuck.expect("the value is present");
    assert_eq!(stuck.title, "1 stuck key is blocking new jobs and will never expire.");
    assert_eq!(stuck.text, "At least 2 adds were blocked in the last 2 minutes.");
    assert_eq!(keys(&connection, KeysChip::Attention).await.total, 1);
}

#[tokio::test(start_paused = true)]
async fn a_release_needs_write_access_and_can_be_undone() {
    let fake = Fake::with(vec![key("held", JobState::Waiting, None)]);
    let connection = fake.open();
    connection.poll().await;
    let target = reference(&keys(&connection, KeysChip::All).await.rows[0]);
    let refused = connection
        .handle(Request::QueueAction(QueueAction::ReleaseKey(target.clone())), None)
        .await
        .expect_err("the connection is read-only");
    assert_eq!(refused.code, ApiErrorCode::LookingOnly);
    allow_changes(&connection).await;
    let released = run_action(&connection, Request::QueueAction(QueueAction::ReleaseKey(target))).await;
    assert_eq!((released.ok, released.message.as_str()), (true, "Released `held`."));
    assert_eq!(keys(&connection, KeysChip::All).await.ended[0].reason, "released");
    assert!(run_action(&connection, *released.undo.expect("its owner still waits")).await.ok);
    assert_eq!(keys(&connection, KeysChip::All).await.total, 1);
}

#[tokio::test(start_paused = true)]
async fn a_bulk_release_of_stuck_keys_skips_changed_ones_and_has_no_undo() {
    let fake = Fake::with(vec![
        key("a", JobState::Gone, None),
        key("b", JobState::Completed, None),
        key("c", JobState::InNoList, None),
    ]);
    let connection = fake.open();
    connection.poll().await;
    allow_changes(&connection).await;
    let chosen = KeySelection::Matching { filter: String::new(), chip: KeysChip::Attention };
    let Ok(Reply::KeysPreview(preview)) =
        connection.handle(Request::QueueQuery(QueueQuery::KeysPreview { keys: chosen }), None).await
    else {
        panic!("no preview");
    };
    let owners: Vec<&str> = preview.groups.iter().map(|group| group.owners.as_str()).collect();
    assert_eq!(
        owners,
        [
            "1 key held by a completed job",
            "1 key held by a job that no longer exists",
            "1 key held by a job with no state"
        ]
    );
    assert!(!preview.undoable);
    // Another job takes one of them before the button is pressed.
    fake.change(|content| {
        let owner = content.keys[0].owner.as_mut().expect("the key has an owner");
        (owner.id, owner.state) = ("9".to_owned(), JobState::Waiting);
    });
    let result = run_action(
        &connection,
        Request::QueueAction(QueueAction::ReleaseKeys { keys: preview.keys, leave_out_active: false }),
    )
    .await;
    assert_eq!(result.message, "Released 2 keys. 1 had changed and was skipped.");
    assert_eq!((result.undo, result.left_alone.len()), (None, 1));
    assert!(result.left_alone[0].reason.contains("now held by job `9`"), "{}", result.left_alone[0].reason);
    assert_eq!((keys(&connection, KeysChip::All).await.total, view(&connection).stuck), (1, None));
}

#[tokio::test(start_paused = true)]
async fn a_key_that_is_gone_is_not_released() {
    let fake = Fake::with(vec![key("a", JobState::Gone, None)]);
    let connection = fake.open();
    connection.poll().await;
    allow_changes(&connection).await;
    let target = reference(&keys(&connection, KeysChip::All).await.rows[0]);
    fake.change(|content| content.keys.clear());
    let result = run_action(&connection, Request::QueueAction(QueueAction::ReleaseKey(target))).await;
    assert_eq!((result.ok, result.code), (false, Some(RefusalCode::Gone)));
}

#[tokio::test(start_paused = true)]
async fn an_outage_keeps_the_cache_and_ends_with_the_next_response() {
    let fake = Fake::with(vec![key("a", JobState::Gone, None)]);
    let connection = fake.open();
    connection.poll().await;
    fake.change(|content| content.is_unreachable = true);
    assert_eq!(connection.poll().await.again_ms, 1_000);
    let outage = view(&connection).trouble.expect("the server is unreachable");
    assert_eq!((outage.away, outage.text.as_str()), (true, "Connection refused."));
    assert_eq!(keys(&connection, KeysChip::All).await.total, 1);
    fake.change(|content| content.is_unreachable = false);
    connection.poll().await;
    assert_eq!(view(&connection).trouble, None);
}

#[tokio::test(start_paused = true)]
async fn the_overview_sends_no_requests() {
    let fake = Fake::with(vec![key("a", JobState::Waiting, None)]);
    let connection = fake.open();
    connection.poll().await;
    let requests = |fake: &Fake| fake.0.lock().requests;
    let before = requests(&fake);
    view(&connection);
    assert_eq!(requests(&fake), before);
}

#[tokio::test(start_paused = true)]
async fn unsupported_features_are_explained() {
    let connection = Fake::default().open();
    connection.poll().await;
    assert_eq!(view(&connection).pass.text, "No keys found.");
    assert_eq!(view(&connection).unknown.as_deref(), Some("Clients are not recorded."));
    let refused = connection
        .handle(Request::BrokerAction(BrokerAction::ClearLog), None)
        .await
        .expect_err("the log is the broker's");
    assert_eq!(
        (refused.code, refused.message.as_str()),
        (ApiErrorCode::Refused, "This action is not supported on Somewhere.")
    );
    assert_eq!(connection.cache().names.qualified(&queue().name), "orders");
}

#[tokio::test(start_paused = true)]
async fn a_long_poll_is_an_outage_only_if_one_response_is_late() {
    let second = onceover_backend::budget::time_limit(Duration::from_secs(1));
    for (latency, is_outage) in [(2 * second, false), (5 * second, true)] {
        let fake = Fake::default();
        fake.change(|content| content.latency = latency);
        let connection = fake.open();
        let mut poll = std::pin::pin!(connection.poll());
        assert!(tokio::time::timeout(second * 9 / 2, &mut poll).await.is_err());
        assert_eq!(view(&connection).trouble.is_some(), is_outage);
    }
}
