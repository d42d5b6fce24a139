//! Tests for the web UI's routes, without a socket.

use super::*;
use crate::guard::Tokens;
use crate::server::HttpConfig;
use axum::http::header::{AUTHORIZATION, HOST, ORIGIN, SET_COOKIE};
use axum::http::request;
use onceover_broker::http_config::{Cors, ListenConfig, RemoteAccess};
use onceover_broker::{Broker, BrokerConfig, DataLocation};
use onceover_inspect::Settings;
use tower::ServiceExt;

/// A router with its own temporary broker.
struct Fixture {
    router: Router,
    token: String,
    _broker: Broker,
    _folder: tempfile::TempDir,
}

impl Fixture {
    fn new() -> Fixture {
        let folder = tempfile::tempdir().unwrap();
        let broker = Broker::open(BrokerConfig::new(DataLocation::Folder(folder.path().to_owned()))).unwrap();
        let tokens = Tokens { read_write: "a token".to_owned(), read_only: "read-only token".to_owned() };
        let guard = Arc::new(Guard::new(tokens, RemoteAccess::Disabled).unwrap());
        let token = guard.tokens().read_write.clone();
        let rules = HttpConfig { listen: ListenConfig::default(), cors: Cors::default(), read_only: false };
        let rest = Rest::new(Arc::clone(&guard), onceover_inspect::LocalServer::new(broker.handle()), rules);
        let inspector = Inspector::new(onceover_inspect::LocalServer::new(broker.handle()));
        let read_only_inspector = inspector.clone().with_settings(Settings::transient(true));
        let server = WebUi { guard, inspector, read_only_inspector, broker: broker.handle(), files: |_| None };
        Fixture { router: router(Arc::new(server), Arc::new(rest)), token, _folder: folder, _broker: broker }
    }

    async fn send(&self, request: request::Builder, body: &str) -> Response {
        self.router.clone().oneshot(request.body(Body::from(body.to_owned())).unwrap()).await.unwrap()
    }

    async fn status(&self, request: request::Builder, body: &str) -> u16 {
        self.send(request, body).await.status().as_u16()
    }

    fn bearer(&self) -> String {
        format!("Bearer {}", self.token)
    }
}

fn get(path: &str) -> request::Builder {
    Request::get(path).header(HOST, "127.0.0.1:6790")
}

fn post(path: &str) -> request::Builder {
    Request::post(path).header(HOST, "127.0.0.1:6790").header(CONTENT_TYPE, "application/json")
}

const OVERVIEW: &str = r#"{"type":"overview"}"#;

#[tokio::test]
async fn data_requires_a_token_or_session() {
    let fixture = Fixture::new();
    assert_eq!(fixture.status(post("/rpc"), OVERVIEW).await, 401);
    assert_eq!(fixture.status(get("/changes"), "").await, 401);
    assert_eq!(fixture.status(post("/session"), r#"{"token":"guess"}"#).await, 401);
    assert_eq!(fixture.status(post("/session"), "{}").await, 401);
    assert_eq!(fixture.status(get("/"), "").await, 200, "the page itself holds no secret");
}

#[tokio::test]
async fn token_is_exchanged_for_a_working_session() {
    let fixture = Fixture::new();
    let token = format!(r#"{{"token":"{}"}}"#, fixture.token);
    let response = fixture.send(post("/session"), &token).await;
    assert!(response.status() == 200 && !response.headers().contains_key(SET_COOKIE));
    let body = axum::body::to_bytes(response.into_body(), 1000).await.unwrap();
    let json: Value = serde_json::from_slice(&body).unwrap();
    let session = json["session"].as_str().unwrap();
    for secret in [session, &fixture.token] {
        let bearer = format!("Bearer {secret}");
        assert_eq!(fixture.status(post("/rpc").header(AUTHORIZATION, &bearer), OVERVIEW).await, 200);
        assert_eq!(fixture.status(get("/changes").header(AUTHORIZATION, &bearer), "").await, 200);
    }
    assert_eq!(fixture.status(get(&format!("/changes?session={session}")), "").await, 200);
    assert_eq!(fixture.status(get("/changes?session=guess"), "").await, 401);
}

#[tokio::test]
async fn foreign_hosts_and_origins_are_rejected_despite_a_token() {
    let fixture = Fixture::new();
    let with_token = |request: request::Builder| request.header("authorization", fixture.bearer());
    let foreign = Request::post("/rpc").header(HOST, "evil.example:6790").header(CONTENT_TYPE, "application/json");
    assert_eq!(fixture.status(with_token(foreign), OVERVIEW).await, 403);
    assert_eq!(fixture.status(with_token(post("/rpc").header(ORIGIN, "http://evil.example")), OVERVIEW).await, 403);
    assert_eq!(fixture.status(with_token(post("/rpc").header(ORIGIN, "http://localhost:6790")), OVERVIEW).await, 200);
}

#[tokio::test]
async fn rpc_accepts_only_json_posts() {
    let fixture = Fixture::new();
    let with_token = |request: request::Builder| request.header("authorization", fixture.bearer());
    let plain = Request::post("/rpc").header(HOST, "127.0.0.1:6790").header(CONTENT_TYPE, "text/plain");
    assert_eq!(fixture.status(with_token(plain), OVERVIEW).await, 415);
    assert_eq!(fixture.status(with_token(post("/rpc")), "{").await, 400);
    assert_eq!(fixture.status(with_token(post("/rpc")), r#"{"type":"nonsense"}"#).await, 400);
    assert_eq!(fixture.status(with_token(get("/rpc")), "").await, 405);
    assert_eq!(fixture.status(with_token(post("/")), "").await, 405);
    assert_eq!(fixture.status(with_token(get("/../Cargo.toml")), "").await, 404);
    let huge = "x".repeat(BODY_BYTES_MAX + 1);
    assert_eq!(fixture.status(with_token(post("/rpc")), &huge).await, 413);
}

#[tokio::test]
async fn every_response_has_security_headers() {
    let fixture = Fixture::new();
    for request in [get("/"), get("/nothing"), post("/rpc"), Request::get("/")] {
        let response = fixture.send(request, "").await;
        let header = |name| response.headers().get(name).and_then(|value| value.to_str().ok());
        assert_eq!(header(CONTENT_SECURITY_POLICY), Some(CONTENT_POLICY));
        assert_eq!(header(X_CONTENT_TYPE_OPTIONS), Some("nosniff"));
        assert_eq!(header(REFERRER_POLICY), Some("no-referrer"));
        assert!(header(CACHE_CONTROL).is_some());
        assert!(response.headers().keys().all(|name| !name.as_str().starts_with("access-control")));
    }
}
