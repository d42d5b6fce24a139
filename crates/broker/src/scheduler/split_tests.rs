//! Tests of how messages are split.

use super::*;
use crate::core::batch::Chunk;
use onceover_engine::api::command::Command;
use onceover_engine::model::ids::ConnId;
use onceover_engine::model::job_spec::{Add, JobSpec};
use std::sync::Arc;
use std::time::Instant;
use tokio::sync::Semaphore;

const MAX: Size = Size { commands: 10, bytes: 1_000 };

fn batch(count: usize) -> CoreRequest {
    let adds = vec![Add::new(JobSpec::new("q", "n")); count];
    CoreRequest::Chunk(Box::new(Chunk::all(adds).unwrap_or_else(|_| panic!("it has no dependencies"))))
}

fn frames(requests: Vec<CoreRequest>, bytes: usize) -> Frames {
    let permits = Arc::new(Semaphore::new(bytes));
    let permit = permits.try_acquire_many_owned(bytes as u32).ok();
    let frame = |(at, request)| Frame { number: at as u64, cmd: None, request };
    let frames = requests.into_iter().enumerate().map(frame).collect();
    Frames { conn: ConnId(1), frames, bytes, read_at: Instant::now(), last: true, permit }
}

/// Returns each part's request numbers, command count, inbox bytes and `last` flag.
fn portions(mut rest: Frames) -> Vec<(Vec<u64>, usize, usize, bool)> {
    let mut portions = Vec::new();
    let describe = |frames: &Frames| {
        let requests = frames.frames.iter().map(|frame| frame.number).collect();
        let held = frames.permit.as_ref().map_or(0, |permit| permit.num_permits());
        (requests, Size::of_frames(frames).commands, held, frames.last)
    };
    while let Some(portion) = split_off(&mut rest, MAX) {
        portions.push(describe(&portion));
    }
    portions.push(describe(&rest));
    portions
}

#[test]
fn messages_are_split_at_frame_boundaries() {
    let pings = |count| (0..count).map(|_| CoreRequest::Ping).collect::<Vec<_>>();
    assert_eq!(portions(frames(pings(10), 1_000)), [((0..10).collect(), 10, 1_000, true)]);
    let expected = [((0..10).collect(), 10, 200, false), ((10..20).collect(), 10, 200, false), (vec![20], 1, 20, true)];
    assert_eq!(portions(frames(pings(21), 420)), expected);
    let by_bytes = [(vec![0, 1], 2, 1_000, false), (vec![2, 3], 2, 1_000, false), (vec![4], 1, 500, true)];
    assert_eq!(portions(frames(pings(5), 2_500)), by_bytes);
}

#[test]
fn a_batch_is_split_between_jobs() {
    let portions = portions(frames(vec![CoreRequest::Ping, batch(25), CoreRequest::Ping], 300));
    let describe: Vec<_> =
        portions.iter().map(|(requests, commands, _, last)| (&requests[..], *commands, *last)).collect();
    let expected: [(&[u64], usize, bool); 4] =
        [(&[0], 1, false), (&[1], 10, false), (&[1], 10, false), (&[1, 2], 6, true)];
    assert_eq!(describe, expected);
    assert_eq!(portions.iter().map(|(_, _, held, _)| held).sum::<usize>(), 300, "nothing of the room is lost");
}

#[test]
fn a_single_command_is_never_split() {
    assert_eq!(portions(frames(vec![CoreRequest::Ping], 100_000)), [(vec![0], 1, 100_000, true)]);
    let acks = Command::AckBulk { acks: Vec::new() };
    let expected = [(vec![0], 1, 50_000, false), (vec![1], 1, 50_000, true)];
    assert_eq!(portions(frames(vec![CoreRequest::Engine(acks), CoreRequest::Ping], 100_000)), expected);
}
