//! What a window is told of a place, with one that is made by hand.

use super::*;
use crate::api::request::{BrokerAction, KeyRef, KeysChip, KeysChosen, KeysQuery};
use crate::api::view::{KeyRow, KeysPage, RefusalCode};
use crate::remote::testing::{Content, Fake, NOW, add, key, queue};
use onceover_backend::{Add, Decision, JobState};

async fn keys(at: &Connection, chip: KeysChip) -> KeysPage {
    let query = KeysQuery { chip, limit: 100, ..KeysQuery::default() };
    match at.answer(Request::QueueQuery(QueueQuery::Keys(query))).await {
        Ok(Reply::Keys(page)) => page,
        other => panic!("no page: {other:?}"),
    }
}

async fn done_of(at: &Connection, request: Request) -> ActionResult {
    match at.answer(request).await {
        Ok(Reply::Action(result)) => *result,
        other => panic!("no result: {other:?}"),
    }
}

fn view(at: &Connection) -> ConnectionView {
    *at.overview().place.expect("it is about a place")
}

fn reference(row: &KeyRow) -> KeyRef {
    let KeyRow { queue, key, owner_id, generation, .. } = row.clone();
    KeyRef { queue, key, owner_id, generation }
}

async fn allowed(at: &Connection) {
    assert!(done_of(at, Request::Connection(ConnectionRequest::AllowChanges { allowed: true, for_ms: None })).await.ok);
}

#[tokio::test]
async fn stuck_keys_come_first_and_are_told() {
    let absorbed = |at, mark: &str| Add {
        id: mark.to_owned(),
        decision: Decision::ExistingKey,
        key: Some("stuck".to_owned()),
        ..add(at, "7")
    };
    let fake = Fake::with(vec![
        key("held", JobState::Waiting, None),
        key("stuck", JobState::Gone, None),
        key("window", JobState::Completed, Some(60_000)),
    ]);
    fake.change(|content| content.old = vec![absorbed(NOW - 60_000, "b"), absorbed(NOW - 120_000, "a")]);
    let at = fake.open();
    assert_eq!(view(&at).pass.text, "Scanning for keys…");
    at.look().await;
    let page = keys(&at, KeysChip::All).await;
    let names: Vec<&str> = page.rows.iter().map(|row| row.key.as_str()).collect();
    assert_eq!((names, page.counts.attention), (vec!["stuck", "window", "held"], 1));
    assert_eq!(page.rows[0].holder.as_deref(), Some("Stuck: job 7 no longer exists."));
    assert_eq!((page.rows[0].collapsed, page.rows[0].queue.as_str()), (2, "orders"));
    let stuck = view(&at).stuck.expect("there is one");
    assert_eq!(stuck.title, "1 stuck key is blocking new jobs and will never expire.");
    assert_eq!(stuck.text, "Stuck keys blocked 2 adds in the last 2m.");
    assert_eq!(keys(&at, KeysChip::Attention).await.total, 1);
}

#[tokio::test]
async fn a_release_needs_leave_and_can_be_undone() {
    let fake = Fake::with(vec![key("held", JobState::Waiting, None)]);
    let at = fake.open();
    at.look().await;
    let seen = reference(&keys(&at, KeysChip::All).await.rows[0]);
    let refused =
        at.answer(Request::QueueAction(QueueAction::ReleaseKey(seen.clone()))).await.expect_err("it is only looked at");
    assert_eq!(refused.code, ApiErrorCode::LookingOnly);
    allowed(&at).await;
    let released = done_of(&at, Request::QueueAction(QueueAction::ReleaseKey(seen))).await;
    assert_eq!((released.ok, released.message.as_str()), (true, "Released `held`."));
    assert_eq!(keys(&at, KeysChip::All).await.ended[0].reason, "released");
    assert!(done_of(&at, *released.undo.expect("its owner still waits")).await.ok);
    assert_eq!(keys(&at, KeysChip::All).await.total, 1);
}

#[tokio::test]
async fn many_stuck_keys_are_released_for_good_and_what_changed_is_left_alone() {
    let fake = Fake::with(vec![
        key("a", JobState::Gone, None),
        key("b", JobState::Completed, None),
        key("c", JobState::InNoList, None),
    ]);
    let at = fake.open();
    at.look().await;
    allowed(&at).await;
    let chosen = KeysChosen::Matching { filter: String::new(), chip: KeysChip::Attention };
    let Ok(Reply::KeysPreview(preview)) =
        at.answer(Request::QueueQuery(QueueQuery::KeysPreview { keys: chosen })).await
    else {
        panic!("no preview");
    };
    let owners: Vec<&str> = preview.groups.iter().map(|group| group.owners.as_str()).collect();
    assert_eq!(owners, ["1 owner has completed", "1 owner no longer exists", "1 owner has no state"]);
    assert!(!preview.undoable);
    // Another job takes one of them before the button is pressed.
    fake.change(|content| {
        let owner = content.keys[0].owner.as_mut().expect("it has one");
        (owner.id, owner.state) = ("9".to_owned(), JobState::Waiting);
    });
    let told =
        done_of(&at, Request::QueueAction(QueueAction::ReleaseKeys { keys: preview.keys, leave_out_active: false }))
            .await;
    assert_eq!(told.message, "Released 2 keys. 1 had changed and was skipped.");
    assert_eq!((told.undo, told.left_alone.len()), (None, 1));
    assert!(told.left_alone[0].reason.contains("now belongs to job `9`"), "{}", told.left_alone[0].reason);
    assert_eq!((keys(&at, KeysChip::All).await.total, view(&at).stuck), (1, None));
}

#[tokio::test]
async fn a_key_that_is_gone_is_not_released() {
    let fake = Fake::with(vec![key("a", JobState::Gone, None)]);
    let at = fake.open();
    at.look().await;
    allowed(&at).await;
    let seen = reference(&keys(&at, KeysChip::All).await.rows[0]);
    fake.change(|content| content.keys.clear());
    let result = done_of(&at, Request::QueueAction(QueueAction::ReleaseKey(seen))).await;
    assert_eq!((result.ok, result.code), (false, Some(RefusalCode::Gone)));
}

#[tokio::test]
async fn trouble_keeps_what_was_seen_and_ends_by_itself() {
    let fake = Fake::with(vec![key("a", JobState::Gone, None)]);
    let at = fake.open();
    at.look().await;
    fake.change(|content| content.is_away = true);
    assert_eq!(at.look().await.again_ms, 1_000);
    let trouble = view(&at).trouble.expect("nobody answers");
    assert_eq!((trouble.away, trouble.text.as_str()), (true, "Nothing listens there."));
    assert_eq!(keys(&at, KeysChip::All).await.total, 1);
    fake.change(|content| content.is_away = false);
    at.look().await;
    assert_eq!(view(&at).trouble, None);
}

#[tokio::test]
async fn nothing_is_asked_when_no_window_asks() {
    let fake = Fake::with(vec![key("a", JobState::Waiting, None)]);
    let at = fake.open();
    at.look().await;
    let asked = |fake: &Fake| fake.0.lock().map(|content: std::sync::MutexGuard<'_, Content>| content.asked).ok();
    let before = asked(&fake);
    view(&at);
    assert_eq!(asked(&fake), before);
}

#[tokio::test]
async fn what_a_place_has_not_is_refused_by_name() {
    let at = Fake::default().open();
    at.look().await;
    assert_eq!(view(&at).pass.text, "Nothing is here.");
    assert_eq!(view(&at).unknown.as_deref(), Some("Nobody keeps who added."));
    let refused = at.answer(Request::BrokerAction(BrokerAction::ClearLog)).await.expect_err("the log is the broker's");
    assert_eq!(
        (refused.code, refused.message.as_str()),
        (ApiErrorCode::Refused, "This action is not supported on Somewhere.")
    );
    assert_eq!(at.cache().names.full(&queue().name), "orders");
}
