//! Tests of a broker that requires TLS, with clients that use it and clients that do not.

use crate::kit::{Client, problem, socket, start_with};
use onceover_broker::common::config::{NamedFile, TlsFiles};
use onceover_broker::{Broker, BrokerStatus};
use onceover_store::SimDisk;
use rcgen::{CertifiedKey, generate_simple_self_signed};
use serde_json::json;
use std::io::{Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::path::Path;
use std::sync::Arc;
use tokio_rustls::rustls::crypto::ring;
use tokio_rustls::rustls::version::{TLS12, TLS13};
use tokio_rustls::rustls::{
    ClientConfig, ClientConnection, ProtocolVersion, RootCertStore, StreamOwned, SupportedProtocolVersion,
};

/// A TLS alert begins with this byte.
const ALERT_RECORD: u8 = 21;

struct Harness {
    broker: Broker,
    addr: SocketAddr,
    roots: RootCertStore,
    folder: tempfile::TempDir,
}

impl Harness {
    fn new() -> Harness {
        Harness::for_clients(100)
    }

    fn for_clients(connections_max: usize) -> Harness {
        let folder = tempfile::tempdir().unwrap();
        let named = |setting, file| NamedFile { setting, path: folder.path().join(file) };
        let files = TlsFiles { cert: named("TLS_CERT_FILE", "cert.pem"), key: named("TLS_KEY_FILE", "key.pem") };
        let roots = certify(folder.path());
        let broker = start_with(&SimDisk::default(), |config| {
            config.tls = Some(files);
            config.connections_max = connections_max;
        });
        let BrokerStatus::Listening { addr } = broker.handle().status() else { panic!("it does not listen") };
        Harness { broker, addr, roots, folder }
    }

    fn client(
        &self,
        version: &'static SupportedProtocolVersion,
        roots: RootCertStore,
    ) -> StreamOwned<ClientConnection, TcpStream> {
        #[expect(deprecated, reason = "the broker uses ring too")]
        let config = ClientConfig::builder_with_provider(Arc::new(ring::default_provider()))
            .with_protocol_versions(&[version])
            .unwrap()
            .with_root_certificates(roots)
            .with_no_client_auth();
        let name = "localhost".try_into().unwrap();
        StreamOwned::new(ClientConnection::new(Arc::new(config), name).unwrap(), socket(self.addr))
    }
}

/// Writes a new certificate and key, and returns a root store that trusts the certificate.
fn certify(folder: &Path) -> RootCertStore {
    let CertifiedKey { cert, signing_key } = generate_simple_self_signed(["localhost".to_owned()]).unwrap();
    std::fs::write(folder.join("cert.pem"), cert.pem()).unwrap();
    std::fs::write(folder.join("key.pem"), signing_key.serialize_pem()).unwrap();
    let mut roots = RootCertStore::empty();
    roots.add(cert.der().clone()).unwrap();
    roots
}

#[test]
fn both_versions_carry_commands_large_and_small_in_both_directions() {
    let harness = Harness::new();
    for (version, name) in [(&TLS12, ProtocolVersion::TLSv1_2), (&TLS13, ProtocolVersion::TLSv1_3)] {
        let mut client = Client::over(harness.client(version, harness.roots.clone()));
        let data = "x".repeat(3_000_000);
        let id = client.call("PUSH", json!({"queue": "q", "data": data}))["id"].clone();
        assert_eq!(client.call("GetJob", json!({"id": id}))["job"]["data"], json!(data));
        let many: Vec<_> = (0..2_000).map(|_| ("PUSH", json!({"queue": "many", "data": {}}))).collect();
        client.send_together(&many);
        assert!(many.iter().all(|_| client.read().unwrap()["ok"] == true));
        assert_eq!(client.stream().conn.protocol_version(), Some(name));
    }
}

#[test]
fn a_parked_pull_returns_over_tls() {
    let harness = Harness::new();
    let mut worker = Client::over(harness.client(&TLS13, harness.roots.clone()));
    worker.send("PULL", json!({"queue": "q", "timeout": 60_000}));
    assert_eq!(worker.call("Ping", json!({}))["ok"], true);
    let mut producer = Client::over(harness.client(&TLS13, harness.roots.clone()));
    let id = producer.call("PUSH", json!({"queue": "q", "data": 1}))["id"].clone();
    assert_eq!(worker.read().unwrap()["job"]["id"], id);
}

#[test]
fn a_plaintext_client_gets_an_alert_and_the_reason_is_logged() {
    let harness = Harness::new();
    let mut plain = Client::new(harness.addr);
    let ping = plain.frame("Ping", json!({}));
    let mut socket = socket(harness.addr);
    socket.write_all(&ping).unwrap();
    let mut response = Vec::new();
    socket.read_to_end(&mut response).unwrap();
    assert_eq!((response[0], response.len()), (ALERT_RECORD, 7), "{response:02x?}");
    let problem = problem(&harness.broker, "no TLS").problem;
    assert_eq!((problem.label, &problem.bytes), ("no TLS", &ping));
    assert!(problem.text.contains("requires TLS, but the client does not use it"), "{}", problem.text);
    // Other clients are still served.
    assert_eq!(Client::over(harness.client(&TLS13, harness.roots.clone())).call("Ping", json!({}))["ok"], true);
}

#[test]
fn a_client_that_distrusts_the_certificate_is_logged() {
    let harness = Harness::new();
    let mut untrusting = harness.client(&TLS13, RootCertStore::empty());
    assert!(untrusting.write_all(b"x").and_then(|()| untrusting.flush()).is_err());
    let text = problem(&harness.broker, "no TLS").problem.text;
    assert!(text.contains("does not trust this broker's certificate"), "{text}");
}

#[test]
fn a_renewed_certificate_applies_to_new_connections_only_if_usable() {
    let harness = Harness::new();
    let ping = |roots: &RootCertStore| {
        let mut stream = harness.client(&TLS13, roots.clone());
        // The handshake fails at the first write.
        stream.write_all(b"").and_then(|()| stream.conn.complete_io(&mut stream.sock).map(drop)).map(|()| stream)
    };
    let mut connected = Client::over(ping(&harness.roots).unwrap());
    let renewed = certify(harness.folder.path());
    harness.broker.handle().renew_certificate().unwrap();
    assert!(ping(&harness.roots).is_err());
    assert_eq!(Client::over(ping(&renewed).unwrap()).call("Ping", json!({}))["ok"], true);
    assert_eq!(connected.call("Ping", json!({}))["ok"], true);
    std::fs::remove_file(harness.folder.path().join("key.pem")).unwrap();
    let error = harness.broker.handle().renew_certificate().unwrap_err().to_string();
    assert!(error.contains("key.pem (TLS_KEY_FILE)"), "{error}");
    assert_eq!(Client::over(ping(&renewed).unwrap()).call("Ping", json!({}))["ok"], true);
}

#[test]
fn a_port_probe_is_not_logged_as_a_problem() {
    let harness = Harness::new();
    drop(socket(harness.addr));
    socket(harness.addr).write_all(b"GET / HTTP/1.1\r\n\r\n").unwrap();
    assert_eq!(problem(&harness.broker, "no TLS").problem.bytes, b"GET / HTTP/1.1\r\n\r\n");
}

#[test]
fn a_handshake_counts_as_a_connection_and_the_limit_error_uses_tls() {
    let harness = Harness::for_clients(1);
    let pending = socket(harness.addr);
    let mut surplus = Client::over(harness.client(&TLS13, harness.roots.clone()));
    surplus.send("Ping", json!({}));
    assert_eq!(surplus.read(), Some(json!({"ok": false, "error": "Too many connections (max 1)"})));
    problem(&harness.broker, "connection limit");
    drop(pending);
}
