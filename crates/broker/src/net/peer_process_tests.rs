//! Tests that find the process behind a socket, which here is the test itself.
#![cfg(target_os = "linux")]
use super::*;
use onceover_engine::model::ids::ConnId;
use std::net::{TcpListener, TcpStream};
use std::sync::atomic::{AtomicUsize, Ordering};

#[test]
fn finds_the_process_of_a_local_client() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let _ours = TcpStream::connect(listener.local_addr().unwrap()).unwrap();
    let (accepted, peer) = listener.accept().unwrap();
    let client = Arc::new(Client::new(ConnId(1), peer));
    let unknown = Arc::new(Client::new(ConnId(2), "127.0.0.1:1".parse().unwrap()));
    let local = accepted.local_addr().unwrap();
    let request = [&client, &unknown].map(|client| LookupRequest { client: Arc::clone(client), local });
    let mut finder = Finder::default();
    finder.find(&request);
    assert_eq!(client.process().map(|process| process.pid), Some(std::process::id()));
    assert_eq!(unknown.process(), None);
    assert_eq!(finder.recent, [std::process::id()]);
}

#[tokio::test(start_paused = true)]
async fn short_lived_connections_are_not_looked_up() {
    let (sender, request) = channel();
    let lookups = Arc::new(AtomicUsize::new(0));
    let count = Arc::clone(&lookups);
    tokio::spawn(find_all(request, move || {
        count.fetch_add(1, Ordering::SeqCst);
    }));
    let comes = || {
        let client = Arc::new(Client::new(ConnId(1), "127.0.0.1:1".parse().unwrap()));
        sender.send(LookupRequest { client: Arc::clone(&client), local: "127.0.0.1:2".parse().unwrap() }).unwrap();
        client
    };
    sleep(QUIET).await;
    comes().mark_disconnected();
    sleep(LOOKUP_DELAY).await;
    assert_eq!(lookups.load(Ordering::SeqCst), 1, "the first is looked for at once");
    comes().mark_disconnected();
    sleep(LOOKUP_DELAY * 3 / 2).await;
    assert_eq!(lookups.load(Ordering::SeqCst), 1, "the second has left");
    comes();
    sleep(LOOKUP_DELAY / 2).await;
    assert_eq!(lookups.load(Ordering::SeqCst), 1, "the third has not stayed yet");
    sleep(LOOKUP_DELAY).await;
    assert_eq!(lookups.load(Ordering::SeqCst), 2);
}

#[test]
fn reads_both_forms_of_addresses() {
    let cases = [
        ("0: 0100007F:1A85 0100007F:E6F2 01 0:0 00:0 00 0 0 4711 1", "127.0.0.1:6789", "127.0.0.1:59122", 4711),
        (
            "0: 0000000000000000FFFF00000100007F:1A85 00000000000000000000000001000000:0001 01 0:0 00:0 00 0 0 5 1",
            "127.0.0.1:6789",
            "[::1]:1",
            5,
        ),
    ];
    for (line, local, remote, inode) in cases {
        let expected = ((local.parse().unwrap(), remote.parse().unwrap()), inode);
        assert_eq!(linux::row(line), Some(expected), "{line}");
    }
    for broken in ["", "sl local", "0: zz:1 0100007F:1 1 1 1 1 1 1 1"] {
        assert_eq!(linux::row(broken), None, "{broken}");
    }
}

#[cfg(target_os = "linux")]
#[test]
fn a_client_is_named_after_its_script() {
    let cases = [
        ("node --watch src/worker.js secret", Some("worker.js")),
        ("node --require setup.js dist/main", Some("main")),
        ("bun run worker.js", Some("worker.js")),
        ("python3 -u -m app.worker", Some("app.worker")),
        ("node -e code worker.js", None),
        ("node secret", None),
    ];
    for (command, name) in cases {
        let is_file = |path: &str| ["src/worker.js", "worker.js", "setup.js", "dist/main.js"].contains(&path);
        assert_eq!(super::linux::script(&command.replace(' ', "\0"), is_file).as_deref(), name, "{command}");
    }
}
