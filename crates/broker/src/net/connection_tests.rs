//! Tests of one connection over a real socket, with the test acting as the core.

use super::*;
use crate::common::limits::{
    INBOX_BYTES_MAX, LARGE_FRAME_BYTES, MAPPED_FRAME_BYTES, MESSAGE_FRAMES_MAX, READ_BYTES, SHORT_BATCH_JOBS_MAX,
};
use crate::core::message::{CoreRequest, Frames};
use crate::scheduler::mailbox::Mailbox;
use onceover_engine::api::command::Command;
use onceover_engine::model::ids::ConnId;
use std::time::Duration;
use tokio::net::TcpListener;
use tokio::sync::OwnedSemaphorePermit;

/// `{cmd: "Ping"}` as a frame.
const PING: &[u8] = b"\x00\x00\x00\x0a\x81\xa3cmd\xa4Ping";
/// A timeout that only a failing test reaches.
const TIMEOUT: Duration = Duration::from_secs(60);

/// Opens a connection. Returns the client's socket and both ends of the core's inbox.
async fn pair(silence_max: Duration) -> (TcpStream, Inbox, Arc<Mailbox>) {
    let (inbox, mailbox) = Inbox::new();
    (client(&inbox, 1, silence_max).await, inbox, mailbox)
}

/// Opens another connection to the same inbox.
async fn client(inbox: &Inbox, conn: u64, silence_max: Duration) -> TcpStream {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let socket = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
    let (accepted, peer) = listener.accept().await.unwrap();
    let client = Arc::new(Client::new(ConnId(conn), peer));
    let settings = ConnSettings { partial_frame_timeout: Some(silence_max), ..ConnSettings::default() };
    let session = Session {
        client,
        inbox: inbox.clone(),
        access: Arc::default(),
        rule_cache: Default::default(),
        replay_claims: Default::default(),
        settings,
        frame_budget: Arc::default(),
        serves_redis: false,
    };
    tokio::spawn(serve(accepted, session));
    socket
}

/// Waits for the next message without blocking the runtime.
async fn next(mailbox: &Mailbox) -> Message {
    let wait = async {
        loop {
            match mailbox.next() {
                Some(message) => break message,
                None => tokio::time::sleep(Duration::from_millis(1)).await,
            }
        }
    };
    timeout(TIMEOUT, wait).await.expect("a message in time")
}

/// Lets a second of virtual time pass. The paused clock advances only when no task can run.
async fn run_until_idle() {
    tokio::time::pause();
    for _ in 0..10 {
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
    tokio::time::resume();
}

async fn connected(mailbox: &Mailbox) -> ReplySender {
    let Message::Connected { sender, .. } = next(mailbox).await else { panic!("something else came first") };
    sender
}

async fn frames(mailbox: &Mailbox) -> Frames {
    let Message::Frames(frames) = next(mailbox).await else { panic!("something else came") };
    frames
}

#[tokio::test]
async fn frames_from_one_read_are_sent_together() {
    let (mut socket, _inbox, mailbox) = pair(TIMEOUT).await;
    let _line = connected(&mailbox).await;
    socket.write_all(&PING.repeat(3)).await.unwrap();
    let arrived = frames(&mailbox).await;
    assert_eq!((arrived.frames.len(), arrived.bytes, arrived.last), (3, 3 * PING.len(), false));
    for byte in PING {
        socket.write_all(&[*byte]).await.unwrap();
    }
    let arrived = frames(&mailbox).await;
    assert_eq!((arrived.frames.len(), arrived.frames[0].number), (1, 3));
    assert!(matches!(arrived.frames[0].request, CoreRequest::Ping));
}

#[tokio::test]
async fn many_frames_are_split_into_messages() {
    let (mut socket, _inbox, mailbox) = pair(TIMEOUT).await;
    let _line = connected(&mailbox).await;
    let count = 2 * MESSAGE_FRAMES_MAX + 1;
    assert!(count * PING.len() < READ_BYTES, "all of it fits into one read");
    socket.write_all(&PING.repeat(count)).await.unwrap();
    let mut arrived = 0;
    while arrived < count {
        let frames = frames(&mailbox).await;
        assert!(frames.frames.len() <= MESSAGE_FRAMES_MAX);
        arrived += frames.frames.len();
    }
    assert_eq!(arrived, count);
}

#[tokio::test]
async fn a_full_inbox_stops_reading_until_there_is_room() {
    let (mut socket, inbox, mailbox) = pair(TIMEOUT).await;
    let _line = connected(&mailbox).await;
    let all = inbox.reserve(INBOX_BYTES_MAX).await;
    socket.write_all(PING).await.unwrap();
    run_until_idle().await;
    assert!(mailbox.next().is_none(), "a frame came into a full inbox");
    drop(all);
    let arrived = frames(&mailbox).await;
    assert_eq!(arrived.permit.as_ref().map(OwnedSemaphorePermit::num_permits), Some(PING.len()));
}

#[tokio::test]
async fn only_a_stall_inside_a_frame_closes_the_connection() {
    let (mut socket, _inbox, mailbox) = pair(Duration::from_millis(100)).await;
    let _line = connected(&mailbox).await;
    socket.write_all(PING).await.unwrap();
    frames(&mailbox).await;
    run_until_idle().await;
    assert!(mailbox.next().is_none(), "an idle connection was closed");
    socket.write_all(&PING[..5]).await.unwrap();
    let Message::Problem(_, problem) = next(&mailbox).await else { panic!("no problem was told") };
    assert_eq!(problem.label, "unfinished frame");
    assert!(matches!(next(&mailbox).await, Message::HungUp(ConnId(1))));
    assert!(matches!(next(&mailbox).await, Message::Disconnected(ConnId(1))));
    let reset = socket.read(&mut [0]).await.unwrap_err();
    assert_eq!(reset.kind(), std::io::ErrorKind::ConnectionReset);
}

#[tokio::test]
async fn dropping_the_sender_closes_the_connection() {
    let (mut socket, _inbox, mailbox) = pair(TIMEOUT).await;
    drop(connected(&mailbox).await);
    assert_eq!(timeout(TIMEOUT, socket.read(&mut [0])).await.unwrap().unwrap(), 0);
    drop(socket);
    assert!(matches!(next(&mailbox).await, Message::HungUp(ConnId(1))));
    assert!(matches!(next(&mailbox).await, Message::Disconnected(ConnId(1))));
}

/// Encodes `{cmd: "PUSHB", queue: "q", jobs}` as a frame. `jobs` holds complete MessagePack values.
fn batch(count: usize, jobs: &[u8]) -> Vec<u8> {
    let mut payload = b"\x83\xa3cmd\xa5PUSHB\xa5queue\xa1q\xa4jobs\xdd".to_vec();
    payload.extend_from_slice(&(count as u32).to_be_bytes());
    payload.extend_from_slice(jobs);
    [&(payload.len() as u32).to_be_bytes()[..], &payload].concat()
}

#[tokio::test]
async fn a_large_frame_has_its_own_budget_and_keeps_its_order() {
    let (mut socket, inbox, mailbox) = pair(TIMEOUT).await;
    let _line = connected(&mailbox).await;
    let data =
        [&b"\x81\xa4data\xc6"[..], &(LARGE_FRAME_BYTES as u32).to_be_bytes(), &vec![7; LARGE_FRAME_BYTES]].concat();
    let long = batch(1, &data);
    socket.write_all(&[PING, &long, PING].concat()).await.unwrap();
    let arrived = [frames(&mailbox).await, frames(&mailbox).await, frames(&mailbox).await];
    let order: Vec<u64> = arrived.iter().flat_map(|frames| &frames.frames).map(|frame| frame.number).collect();
    assert_eq!(order, [0, 1, 2]);
    assert!(arrived[1].bytes >= long.len() && arrived[1].permit.is_some());
    assert!(timeout(TIMEOUT, inbox.reserve(INBOX_BYTES_MAX - 2 * PING.len())).await.is_ok(), "short ones wait for it");
}

#[tokio::test]
async fn a_mapped_frame_keeps_its_order_and_can_stall() {
    let (mut socket, _inbox, mailbox) = pair(TIMEOUT).await;
    let _line = connected(&mailbox).await;
    let data_bytes = 3 * MAPPED_FRAME_BYTES;
    let data = [&b"\x81\xa4data\xc6"[..], &(data_bytes as u32).to_be_bytes(), &vec![7; data_bytes]].concat();
    let long = batch(1, &data);
    socket.write_all(&[PING, &long, PING, &long[..2 * MAPPED_FRAME_BYTES]].concat()).await.unwrap();
    let arrived = [frames(&mailbox).await, frames(&mailbox).await, frames(&mailbox).await];
    let order: Vec<u64> = arrived.iter().flat_map(|frames| &frames.frames).map(|frame| frame.number).collect();
    assert_eq!(order, [0, 1, 2]);
    assert!(matches!(arrived[1].frames[0].request, CoreRequest::Engine(Command::PushBulk { .. })));
    tokio::time::pause();
    tokio::time::sleep(TIMEOUT + TIMEOUT / 2).await;
    let Message::Problem(_, problem) = next(&mailbox).await else { panic!("the stall was not reported") };
    assert_eq!(problem.label, "unfinished frame");
}

/// Occupies the only blocking thread. If the large frame were decoded on the network thread, it would arrive anyway.
#[test]
fn a_large_frame_is_decoded_on_a_blocking_thread() {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().max_blocking_threads(1).build().unwrap();
    runtime.block_on(async {
        let (release, released) = std::sync::mpsc::channel::<()>();
        tokio::task::spawn_blocking(move || released.recv());
        let (mut greedy, inbox, mailbox) = pair(TIMEOUT).await;
        let _line = connected(&mailbox).await;
        let mut small_client = client(&inbox, 2, TIMEOUT).await;
        let _other_line = connected(&mailbox).await;
        greedy.write_all(&batch(LARGE_FRAME_BYTES, &vec![0x80; LARGE_FRAME_BYTES])).await.unwrap();
        for _ in 0..100 {
            small_client.write_all(PING).await.unwrap();
            assert_eq!(frames(&mailbox).await.conn, ConnId(2));
        }
        release.send(()).unwrap();
        assert_eq!(frames(&mailbox).await.conn, ConnId(1));
    });
}

#[tokio::test]
async fn a_batch_is_charged_its_decoded_size() {
    let (mut socket, _inbox, mailbox) = pair(TIMEOUT).await;
    let _line = connected(&mailbox).await;
    for count in [10, SHORT_BATCH_JOBS_MAX, SHORT_BATCH_JOBS_MAX + 1, 50_000] {
        let bytes = batch(count, &vec![0x80; count]);
        socket.write_all(&bytes).await.unwrap();
        let (mut jobs, mut weight, mut permits) = (0, 0, 0);
        while jobs < count {
            let arrived = frames(&mailbox).await;
            jobs += match &arrived.frames[0].request {
                CoreRequest::Engine(_) => count,
                CoreRequest::Chunk(chunk) => chunk.adds.len(),
                _ => panic!("something else came"),
            };
            weight += arrived.bytes;
            permits += arrived.permit.map_or(0, |permit| permit.num_permits());
        }
        assert_eq!(jobs, count);
        for bytes in [weight, permits] {
            assert!(bytes > 200 * count && bytes < 1_000 * count, "{bytes} bytes for {count} jobs");
        }
    }
}

#[tokio::test]
async fn a_small_frame_that_expands_waits_for_inbox_space() {
    let (mut socket, inbox, mailbox) = pair(TIMEOUT).await;
    let _line = connected(&mailbox).await;
    let all = inbox.reserve(INBOX_BYTES_MAX - 10_000).await;
    socket.write_all(&[PING, &batch(500, &[0x80; 500]), PING].concat()).await.unwrap();
    assert_eq!(frames(&mailbox).await.frames.len(), 1, "what fits goes first");
    run_until_idle().await;
    assert!(mailbox.next().is_none(), "the batch came in without room");
    drop(all);
    let arrived = frames(&mailbox).await;
    assert_eq!(arrived.frames.iter().map(|frame| frame.number).collect::<Vec<_>>(), [1, 2]);
}
