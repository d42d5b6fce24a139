//! Tests that a flood of new connections does not delay existing ones.

use super::*;
use tokio::task::yield_now;

const CLIENTS: usize = 200;

/// Runs on one thread, so the connections accepted between two polls of this task were accepted without a pause.
#[tokio::test]
async fn connections_are_accepted_a_few_at_a_time() {
    let (inbox, _mail) = Inbox::new();
    let (lookups, _found) = crate::net::peer_process::channel();
    let rules = ListenerConfig {
        access: Arc::default(),
        rule_cache: RuleCache::default(),
        replay_claims: Default::default(),
        tls: None,
        conns_max: CLIENTS,
        connection: ConnSettings::default(),
    };
    let listener = Arc::new(Listener::new(inbox, rules, lookups));
    let socket = bind(SocketAddr::from(([127, 0, 0, 1], 0))).unwrap();
    let addr = socket.local_addr().unwrap();
    let clients: Vec<_> = (0..CLIENTS).map(|_| std::net::TcpStream::connect(addr).unwrap()).collect();
    let (_close, closing) = oneshot::channel();
    tokio::spawn(accept(socket, Arc::clone(&listener), closing));
    let (mut seen, mut max) = (0, 0);
    while seen < CLIENTS {
        yield_now().await;
        let accepted = listener.total_connections.load(Ordering::Relaxed) as usize;
        max = max.max(accepted - seen);
        seen = accepted;
    }
    assert!((1..=ACCEPT_BATCH_MAX).contains(&max), "{max} at once");
    drop(clients);
}
