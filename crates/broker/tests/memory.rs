//! Measures the memory of the whole process, so this test must be the only one in its executable.

#![cfg(target_os = "linux")]
#![allow(clippy::unwrap_used)] // A failed step should fail the test.

#[allow(dead_code)] // The socket tests use the rest.
#[path = "sockets/kit.rs"]
mod kit;

use kit::{Client, connect, problem, start};
use onceover_store::SimDisk;
use serde_json::json;

/// Returns the resident memory of this process.
fn resident_bytes() -> usize {
    let pages = std::fs::read_to_string("/proc/self/statm").unwrap();
    pages.split(' ').nth(1).unwrap().parse::<usize>().unwrap() * 4096
}

#[test]
fn a_subscriber_that_never_reads_uses_bounded_memory_and_blocks_no_one() {
    const EVENTS: usize = 300_000;
    const TOGETHER: usize = 2_000;
    let broker = start(&SimDisk::default(), &[]);
    let subscribe = || -> Client {
        let mut client = connect(&broker);
        assert_eq!(client.call("SubscribeEvents", json!({"queue": "q"}))["ok"], true);
        client
    };
    let (mut slow, mut quick) = (subscribe(), subscribe());
    let (mut producer, mut bystander) = (connect(&broker), connect(&broker));
    let before = resident_bytes();
    let pause = ("Pause", json!({"queue": "q"}));
    for _ in 0..EVENTS / TOGETHER {
        producer.send_together(&vec![pause.clone(); TOGETHER]);
        assert_eq!(bystander.call("Ping", json!({}))["ok"], true);
        assert!((0..TOGETHER).all(|_| producer.read().unwrap()["ok"] == true));
        assert!(
            (0..TOGETHER).all(|_| quick.read().unwrap()["type"] == "event"),
            "the other subscriber gets everything"
        );
    }
    let grown = resident_bytes().saturating_sub(before);
    assert!(grown < 200 * 1024 * 1024, "{} MiB more than before", grown / 1024 / 1024);
    problem(&broker, "slow subscriber");
    let mut read = 0;
    let last = loop {
        let message = slow.read().expect("the reason comes before the end");
        if message["event"]["eventType"] == "unsubscribed" {
            break message;
        }
        read += 1;
    };
    assert!(read > 50_000 && read < EVENTS, "{read} events came first");
    let error = last["event"]["error"].as_str().unwrap();
    assert!(
        error.contains("too many events") && last["event"]["jobId"] == "" && last["event"]["queue"] == "q",
        "{last}"
    );
    assert_eq!(slow.read(), None, "so that its client connects and subscribes again");
}
