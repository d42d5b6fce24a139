//! Tests of detecting a port that is in use.

use super::*;
use tokio::net::TcpSocket;

#[tokio::test]
async fn a_port_is_served_while_it_has_a_listener() {
    // The port stays bound throughout, so that no other test can take it.
    let everywhere = TcpSocket::new_v4().unwrap();
    everywhere.bind((Ipv4Addr::UNSPECIFIED, 0).into()).unwrap();
    let addr = SocketAddr::from((Ipv4Addr::LOCALHOST, everywhere.local_addr().unwrap().port()));
    assert!(!is_served(addr));
    let _listener = everywhere.listen(1).unwrap();
    assert!(is_served(addr));
}
