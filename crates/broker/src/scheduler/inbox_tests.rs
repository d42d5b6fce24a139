//! Tests of the inbox's size limit and ordering.

use crate::common::limits::INBOX_BYTES_MAX;
use crate::core::message::Message;
use crate::scheduler::inbox::{CoreStopped, Inbox};
use onceover_engine::model::ids::ConnId;
use std::time::Duration;

#[tokio::test(start_paused = true)]
async fn a_full_inbox_blocks_until_a_message_is_taken() {
    let (inbox, _mail) = Inbox::new();
    let almost_all = inbox.reserve(INBOX_BYTES_MAX - 10).await;
    let rest = inbox.reserve(10).await;
    let waits = tokio::time::timeout(Duration::from_millis(20), inbox.reserve(1)).await;
    assert!(waits.is_err(), "one byte too many was let in");
    drop(rest);
    let _one = inbox.reserve(1).await;
    drop(almost_all);
}

#[tokio::test(start_paused = true)]
async fn a_message_larger_than_the_inbox_is_admitted_alone() {
    let (inbox, _mail) = Inbox::new();
    let _all = inbox.reserve(INBOX_BYTES_MAX * 2).await;
    assert!(tokio::time::timeout(Duration::from_millis(20), inbox.reserve(1)).await.is_err());
}

#[test]
fn messages_keep_their_order_and_a_stopped_core_is_detected() {
    let (inbox, mailbox) = Inbox::new();
    for conn in 0..3 {
        inbox.send(Message::Disconnected(ConnId(conn))).expect("the core is there");
    }
    for expected in 0..3 {
        let Some(Message::Disconnected(ConnId(conn))) = mailbox.next() else { panic!("another message came") };
        assert_eq!(conn, expected);
    }
    mailbox.close();
    assert_eq!(inbox.send(Message::Stop), Err(CoreStopped));
}
