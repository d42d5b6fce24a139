//! Tests of message priority and ordering.

use super::*;
use crate::core::message::{CoreRequest, Frame, Frames};
use std::sync::LazyLock;
use std::time::Instant;

/// Returns the same instant every time.
fn start() -> Instant {
    static START: LazyLock<Instant> = LazyLock::new(Instant::now);
    *START
}

/// Returns a message with `count` commands. Its request numbers encode `number`.
fn frames(conn: u64, number: u64, count: usize) -> Message {
    let frame = |at: usize| Frame { number: number * 10_000 + at as u64, cmd: None, request: CoreRequest::Ping };
    let frames = (0..count).map(frame).collect();
    Message::Frames(Frames { conn: ConnId(conn), frames, bytes: 1, read_at: start(), last: false, permit: None })
}

fn name(message: &Message) -> String {
    match message {
        Message::Frames(frames) => format!("{}.{}", frames.conn.0, frames.frames[0].number / 10_000),
        Message::HungUp(conn) => format!("{} hung up", conn.0),
        Message::Disconnected(conn) => format!("{} gone", conn.0),
        Message::ClearLog => "window".to_owned(),
        Message::Stop => "stop".to_owned(),
        _ => "other".to_owned(),
    }
}

/// Returns the messages that each turn takes.
fn turns(waiting: &mut FairQueue, messages: Vec<Message>) -> Vec<Vec<String>> {
    let mut arrived = VecDeque::from(messages);
    let mut turns = Vec::new();
    loop {
        let mut taken = Vec::new();
        waiting.take(start(), false, &mut arrived, &mut taken);
        if taken.is_empty() {
            return turns;
        }
        turns.push(taken.iter().map(name).collect());
    }
}

#[test]
fn messages_that_fit_are_taken_in_one_turn() {
    let messages = vec![frames(1, 0, 2), frames(2, 0, 2), frames(1, 1, 2), Message::Disconnected(ConnId(1))];
    let mut waiting = FairQueue::default();
    assert_eq!(turns(&mut waiting, messages), [["1.0", "2.0", "1.1", "1 gone"]]);
    assert!(waiting.is_empty());
}

#[test]
fn interactive_clients_go_before_bulk_clients() {
    let half = SHORT_TURN_COMMANDS_MAX / 2;
    let flood = (0..3).flat_map(|number| [frames(1, number, half), frames(2, number, half)]);
    let messages = flood.chain([frames(3, 0, 1), Message::ClearLog]).collect();
    let taken = turns(&mut FairQueue::default(), messages);
    assert_eq!(taken[0], ["3.0", "window", "1.0", "2.0"]);
    assert_eq!(taken[1..], [["1.1", "2.1"], ["1.2", "2.2"]]);
}

#[test]
fn many_small_messages_do_not_bypass_other_clients() {
    let flood = (0..2 * TURN_COMMANDS_MAX as u64).map(|number| frames(1, number, 1));
    let taken = turns(&mut FairQueue::default(), flood.chain([frames(2, 0, 1), frames(2, 1, 1)]).collect());
    assert_eq!((taken[0][0].as_str(), taken[0][1].as_str()), ("1.0", "2.0"));
    assert!(taken[0].contains(&"2.1".to_owned()), "it takes turns with the flood");
    let of_one = taken.iter().flatten().filter(|name| name.starts_with("1."));
    let expected = (0..2 * TURN_COMMANDS_MAX).map(|number| format!("1.{number}"));
    assert!(of_one.cloned().eq(expected), "its own order changed");
}

#[test]
fn a_disconnect_follows_the_connections_requests() {
    let messages = vec![
        frames(1, 0, TURN_COMMANDS_MAX),
        frames(2, 0, 100),
        frames(2, 1, 1),
        Message::HungUp(ConnId(2)),
        Message::Disconnected(ConnId(2)),
    ];
    let taken = turns(&mut FairQueue::default(), messages).concat();
    let own: Vec<_> = taken.iter().filter(|name| name.starts_with('2')).collect();
    assert_eq!(own, ["2.0", "2.1", "2 hung up", "2 gone"]);
}

#[test]
fn a_stop_follows_all_earlier_messages_and_is_last() {
    let messages = [frames(1, 0, TURN_COMMANDS_MAX), frames(1, 1, 100), Message::Stop, frames(2, 0, 1)];
    let mut waiting = FairQueue::default();
    let mut arrived = VecDeque::from(messages);
    let mut taken = Vec::new();
    while !taken.contains(&"stop".to_owned()) {
        let mut turn = Vec::new();
        waiting.take(start(), false, &mut arrived, &mut turn);
        taken.extend(turn.iter().map(name));
    }
    assert_eq!(taken, ["1.0", "1.1", "stop"]);
}

/// Returns the messages that a turn starting at `at` takes.
fn turn(waiting: &mut FairQueue, at: Instant, messages: Vec<Message>) -> Vec<String> {
    let mut taken = Vec::new();
    waiting.take(at, false, &mut messages.into(), &mut taken);
    taken.iter().map(name).collect()
}

#[test]
fn without_interactive_clients_turns_are_full_and_have_no_pause() {
    let now = start();
    let mut waiting = FairQueue::default();
    let mut arrived = VecDeque::from([frames(1, 0, 3 * TURN_COMMANDS_MAX)]);
    for _ in 0..3 {
        let mut taken = Vec::new();
        assert_eq!(waiting.take(now, false, &mut arrived, &mut taken), Some(CHUNK_JOBS_MAX));
        assert_eq!(taken.iter().map(Size::of).map(|size| size.commands).sum::<usize>(), TURN_COMMANDS_MAX);
        waiting.record_turn(now, Duration::from_secs(1), false);
        assert!(waiting.long_in(now).is_zero());
    }
    assert!(waiting.is_empty());
}

#[test]
fn interactive_clients_shorten_bulk_turns_and_add_an_equal_pause() {
    let mut now = start();
    let mut waiting = FairQueue::default();
    let mut taken = Vec::new();
    let mut arrived = VecDeque::from([frames(1, 0, TURN_COMMANDS_MAX), frames(2, 0, 1)]);
    assert_eq!(waiting.take(now, false, &mut arrived, &mut taken), Some(SHORT_CHUNK_JOBS_MAX));
    let sizes: Vec<usize> = taken.iter().map(|message| Size::of(message).commands).collect();
    assert_eq!(sizes, [1, SHORT_TURN_COMMANDS_MAX]);
    let took = Duration::from_millis(2);
    now += took;
    waiting.record_turn(now, took, false);
    assert_eq!(waiting.next_in(now), Some(took));
    assert_eq!(
        turn(&mut waiting, now + took / 2, vec![frames(3, 0, 1)]),
        ["3.0"],
        "others have their answers meanwhile"
    );
    waiting.record_turn(now + took / 2, Duration::ZERO, false);
    assert_eq!(waiting.next_in(now + took / 2), Some(took / 2), "which does not prolong it");
    assert_eq!(turn(&mut waiting, now + took, Vec::new()), ["1.0"]);
}

#[test]
fn small_messages_from_bulk_clients_do_not_shorten_turns() {
    let now = start();
    let mut waiting = FairQueue::default();
    turn(&mut waiting, now, vec![frames(1, 0, INTERACTIVE_COMMANDS_MAX + 1)]);
    let (mut taken, mut arrived) = (Vec::new(), VecDeque::from([frames(1, 1, 1), frames(2, 0, TURN_COMMANDS_MAX)]));
    waiting.record_turn(now, Duration::from_millis(1), false);
    assert_eq!(waiting.take(now, false, &mut arrived, &mut taken), Some(CHUNK_JOBS_MAX));
    waiting.record_turn(now, Duration::from_millis(1), false);
    assert!(waiting.long_in(now).is_zero(), "nor is time left for them");
    turn(&mut waiting, now, vec![Message::Disconnected(ConnId(1)), Message::Disconnected(ConnId(2))]);
    assert!(waiting.bulk_at.is_empty(), "who has gone is forgotten");
}

#[test]
fn requests_during_a_long_turn_are_served_before_the_next() {
    let now = start();
    let mut waiting = FairQueue::default();
    turn(&mut waiting, now, vec![frames(1, 0, 2 * TURN_COMMANDS_MAX)]);
    waiting.record_turn(now, Duration::ZERO, false);
    assert_eq!(turn(&mut waiting, now, vec![frames(2, 0, 1)]), ["2.0"]);
    waiting.record_turn(now, Duration::ZERO, false);
    assert_eq!(turn(&mut waiting, now, vec![frames(2, 1, 1)]), ["2.1", "1.0"], "a flood of them does not keep it out");
}

#[test]
fn a_very_short_turn_causes_no_pause() {
    let now = start();
    let mut waiting = FairQueue::default();
    turn(&mut waiting, now, vec![frames(1, 0, 2 * TURN_COMMANDS_MAX), frames(2, 0, 1)]);
    waiting.record_turn(now, PAUSE_THRESHOLD - Duration::from_nanos(1), false);
    assert_eq!(waiting.next_in(now), Some(Duration::ZERO));
    turn(&mut waiting, now, Vec::new());
    waiting.record_turn(now, PAUSE_THRESHOLD, false);
    assert_eq!(waiting.next_in(now), Some(PAUSE_THRESHOLD));
}

#[test]
fn pauses_stop_once_interactive_clients_are_idle() {
    let now = start();
    let mut waiting = FairQueue::default();
    turn(&mut waiting, now, vec![frames(2, 0, 1)]);
    let later = now + INTERACTIVE_PAUSE_PERIOD * 2;
    turn(&mut waiting, later, vec![frames(1, 0, TURN_COMMANDS_MAX)]);
    waiting.record_turn(later, Duration::from_millis(1), false);
    assert_eq!(waiting.next_in(later), Some(Duration::ZERO));
}

#[test]
fn a_chunk_shares_its_turn_and_is_followed_by_a_pause() {
    let now = start();
    let mut waiting = FairQueue::default();
    let took = Duration::from_millis(1);
    turn(&mut waiting, now, vec![frames(2, 0, 1)]);
    waiting.record_turn(now, took, true);
    assert_eq!((waiting.long_in(now), waiting.next_in(now)), (took, None));
    let (mut taken, mut arrived) = (Vec::new(), VecDeque::from([frames(1, 0, TURN_COMMANDS_MAX)]));
    assert_eq!(waiting.take(now, true, &mut arrived, &mut taken), None, "not yet");
    assert_eq!(waiting.take(now + took, true, &mut arrived, &mut taken), Some(SHORT_CHUNK_JOBS_MAX / 2));
    assert_eq!(Size::of(&taken[0]).commands, SHORT_TURN_COMMANDS_MAX / 2);
}

#[test]
fn unprocessed_messages_keep_their_position() {
    let now = start();
    let mut waiting = FairQueue::default();
    let mut arrived = VecDeque::from([frames(1, 0, 1), frames(1, 1, 1), frames(2, 0, 1), Message::ClearLog]);
    let mut taken = Vec::new();
    waiting.take(now, false, &mut arrived, &mut taken);
    waiting.put_back(&mut taken);
    assert!(taken.is_empty());
    let left = turns(&mut waiting, vec![frames(1, 2, 1), Message::Disconnected(ConnId(2)), Message::Stop]).concat();
    let of = |conn: char| left.iter().filter(|name| name.starts_with(conn)).map(String::as_str).collect::<Vec<_>>();
    assert_eq!((of('1'), of('2')), (vec!["1.0", "1.1", "1.2"], vec!["2.0", "2 gone"]));
    assert_eq!((left[0].as_str(), left[left.len() - 1].as_str()), ("window", "stop"));
}

#[test]
fn a_few_large_commands_count_as_bulk() {
    let mut large = frames(1, 0, 1);
    let Message::Frames(frames_of_it) = &mut large else { unreachable!() };
    frames_of_it.bytes = INTERACTIVE_BYTES_MAX + 1;
    let taken = turns(&mut FairQueue::default(), vec![large, frames(2, 0, 1)]);
    assert_eq!(taken[0], ["2.0", "1.0"]);
}
