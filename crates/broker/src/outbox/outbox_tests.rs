//! Tests of the outbox's ordering and backlog limits.

use super::*;
use crate::outbox::size;
use onceover_engine::api::event::EventKind;

const A: ConnId = ConnId(1);
const B: ConnId = ConnId(2);

fn pong(request: u64) -> Outgoing {
    Outgoing::Pong { request, now: Timestamp(0) }
}

fn event() -> Outgoing {
    Outgoing::Event(Arc::new(Event { queue: Arc::from("q"), job: None, at: Timestamp(0), kind: EventKind::Paused }))
}

/// Returns the received output, one string per batch.
fn received(end: &mut ReplyReceiver) -> Vec<String> {
    let name = |out: &Outgoing| match out {
        Outgoing::Reply { request, .. }
        | Outgoing::Error { request, .. }
        | Outgoing::Hello { request }
        | Outgoing::Metrics { request, .. }
        | Outgoing::Pong { request, .. } => request.to_string(),
        Outgoing::Event(_) => "event".to_owned(),
        Outgoing::Unsubscribed { .. } => "unsubscribed".to_owned(),
        Outgoing::Close => "close".to_owned(),
    };
    std::iter::from_fn(|| end.batches.try_recv())
        .map(|batch| batch.iter().map(name).collect::<Vec<_>>().join(" "))
        .collect()
}

fn error(bytes: usize) -> Outgoing {
    Outgoing::Error { request: 0, text: "x".repeat(bytes).into() }
}

#[test]
fn nothing_is_sent_before_release_and_order_is_kept() {
    let mut outbox = Outbox::default();
    let ((line_a, mut end_a), (line_b, mut end_b)) = (ReplySender::new(), ReplySender::new());
    outbox.connect(A, line_a);
    outbox.connect(B, line_b);
    for (conn, out) in [(A, event()), (A, pong(1)), (B, pong(7)), (A, pong(2))] {
        outbox.push(conn, out);
    }
    assert!(received(&mut end_a).is_empty());
    assert!(outbox.release().is_empty());
    assert_eq!(received(&mut end_a), ["event 1 2"]);
    assert_eq!(received(&mut end_b), ["7"]);
    assert!(outbox.release().is_empty());
    assert!(received(&mut end_a).is_empty(), "a batch was sent twice");
}

#[test]
fn a_discarded_turn_leaves_nothing_behind() {
    let mut outbox = Outbox::default();
    let (line, mut end) = ReplySender::new();
    outbox.connect(A, line);
    outbox.push(A, pong(1));
    outbox.discard();
    outbox.push(A, pong(2));
    outbox.release();
    assert_eq!(received(&mut end), ["2"]);
}

#[test]
fn output_for_a_closed_connection_is_dropped() {
    let mut outbox = Outbox::default();
    let (line, mut end) = ReplySender::new();
    outbox.connect(A, line);
    outbox.push(A, pong(1));
    outbox.disconnect(A);
    outbox.push(A, pong(2));
    assert!(outbox.release().is_empty());
    assert!(end.batches.try_recv().is_none());
    assert_eq!(outbox.conns().count(), 0);
}

#[test]
fn a_disconnected_client_is_not_reported_as_slow() {
    let mut outbox = Outbox::default();
    let (line, end) = ReplySender::new();
    outbox.connect(A, line);
    drop(end);
    outbox.push(A, pong(1));
    assert!(outbox.release().is_empty());
}

#[tokio::test]
async fn a_client_that_does_not_read_is_closed_at_the_limit() {
    let mut outbox = Outbox::default();
    let (line, end) = ReplySender::new();
    outbox.connect(A, line);
    let part = UNSENT_BYTES_MAX / 4;
    let mut released = 0;
    let cut = loop {
        outbox.push(A, error(part));
        released += 1;
        let cut = outbox.release();
        if !cut.is_empty() {
            break cut;
        }
        assert!(released < 5, "the bound was passed");
    };
    assert_eq!((cut, released), (vec![A], 4), "each batch is a little more than its text");
    end.backlog.closed().await;
}

#[test]
fn written_bytes_leave_the_backlog() {
    let mut outbox = Outbox::default();
    let (line, mut end) = ReplySender::new();
    outbox.connect(A, line);
    for _ in 0..10 {
        outbox.push(A, error(UNSENT_BYTES_MAX / 2));
        assert!(outbox.release().is_empty());
        let batch = end.batches.try_recv().expect("a batch was sent");
        let mut written = OutputSize::default();
        batch.iter().for_each(|out| written.add(out));
        end.backlog.written(written);
    }
}

#[test]
fn a_single_response_over_the_limit_is_still_sent() {
    let mut outbox = Outbox::default();
    let (line, mut end) = ReplySender::new();
    outbox.connect(A, line);
    outbox.push(A, error(UNSENT_BYTES_MAX + 1));
    assert!(outbox.release().is_empty());
    assert_eq!(received(&mut end), ["0"]);
    outbox.push(A, pong(1));
    assert_eq!(outbox.release(), [A], "it is still unsent");
}

#[test]
fn responses_of_one_turn_count_together() {
    let mut outbox = Outbox::default();
    let (line, _end) = ReplySender::new();
    outbox.connect(A, line);
    outbox.push(A, error(UNSENT_BYTES_MAX / 2));
    outbox.push(A, error(UNSENT_BYTES_MAX / 2));
    assert_eq!(outbox.release(), [A]);
}

#[test]
fn a_slow_subscriber_loses_events_but_gets_its_replies() {
    let mut outbox = Outbox::default();
    let (line, mut end) = ReplySender::new();
    outbox.connect(A, line);
    let event = Arc::new(Event { queue: Arc::from("q"), job: None, at: Timestamp(0), kind: EventKind::Paused });
    let fits = UNSENT_EVENT_BYTES_MAX / size::of_outgoing(&Outgoing::Event(Arc::clone(&event)));
    for number in 0..fits {
        assert!(outbox.push_event(A, &event), "event {number} of {fits}");
        // The limit applies whether the events are from one turn or many.
        if number % 1_000 == 0 {
            assert!(outbox.release().is_empty());
        }
    }
    assert!(!outbox.push_event(A, &event));
    assert!(outbox.release().is_empty());
    assert!(!outbox.push_event(A, &event));
    outbox.push(A, pong(1));
    assert!(outbox.release().is_empty());
    let mut written = OutputSize::default();
    std::iter::from_fn(|| end.batches.try_recv()).flatten().for_each(|out| written.add(&out));
    end.backlog.written(written);
    assert!(outbox.push_event(A, &event), "what was written makes room again");
    assert!(outbox.push_event(B, &event), "who is gone is not slow");
}

#[test]
fn the_largest_backlogs_are_closed_first_over_the_total_limit() {
    let mut outbox = Outbox::default();
    let count = UNSENT_TOTAL_BYTES_MAX / (UNSENT_BYTES_MAX / 2) + 1;
    let mut receivers: Vec<ReplyReceiver> = Vec::new();
    for number in 0..count {
        let (line, end) = ReplySender::new();
        let conn = ConnId(number as u64);
        outbox.connect(conn, line);
        receivers.push(end);
        outbox.push(conn, error(UNSENT_BYTES_MAX / 2 - 10_000 + 1_000 * number));
    }
    let fullest = ConnId(count as u64 - 1);
    assert_eq!(outbox.release(), [fullest]);
    outbox.push(A, pong(1));
    assert!(outbox.release().is_empty(), "the one that was cut is gone soon");
    outbox.disconnect(fullest);
    drop(receivers.pop());
    assert_eq!(
        outbox.unsent_bytes.load(Ordering::Relaxed),
        outbox.channels.values().map(|queued| queued.sender.unsent_bytes()).sum::<usize>()
    );
}
