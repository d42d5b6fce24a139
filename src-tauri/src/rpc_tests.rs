//! Tests the commands through Tauri's dispatch, without a display.

use super::*;
use crate::log_tail::LogTail;
use onceover_args::desktop::Launch;
use onceover_broker::{BrokerConfig, DataLocation};
use serde_json::json;
use tauri::ipc::{CallbackFn, InvokeBody};
use tauri::test::{INVOKE_KEY, MockRuntime, get_ipc_response, mock_builder, mock_context, noop_assets};
use tauri::webview::InvokeRequest;
use tauri::{App, Manager, WebviewWindow, WebviewWindowBuilder};

fn launch(config: BrokerConfig) -> Launch {
    Launch {
        config,
        http_port: 0,
        http_enabled: None,
        pinned: vec!["port", "dataFile"],
        address: None,
        json: false,
        activity: onceover_activity::Location::Off,
        saved_jobs: onceover_activity::saved::SavedJobs::default(),
    }
}

fn app(data: DataLocation) -> (App<MockRuntime>, WebviewWindow<MockRuntime>) {
    let app = with_commands(mock_builder()).build(mock_context(noop_assets())).unwrap();
    let config = BrokerConfig { port: 0, ..BrokerConfig::new(data) };
    app.manage(AppState::open(launch(config), LogTail::default()).unwrap());
    // Tauri would create a data directory in the user's home. The mock writes nothing into it.
    let window = WebviewWindowBuilder::new(&app, "main", Default::default()).data_directory(std::env::temp_dir());
    let window = window.build().unwrap();
    (app, window)
}

fn invoke(window: &WebviewWindow<MockRuntime>, command: &str, body: Value) -> Result<Value, Value> {
    let request = InvokeRequest {
        cmd: command.to_owned(),
        callback: CallbackFn(0),
        error: CallbackFn(1),
        url: "tauri://localhost".parse().unwrap(),
        body: InvokeBody::Json(body),
        headers: Default::default(),
        invoke_key: INVOKE_KEY.to_owned(),
    };
    get_ipc_response(window, request).map(|body| body.deserialize().unwrap())
}

#[test]
fn requests_return_responses_or_errors() {
    let folder = tempfile::tempdir().unwrap();
    let (app, window) = app(DataLocation::Folder(folder.path().to_owned()));
    let overview = invoke(&window, "rpc", json!({ "request": { "type": "overview" } })).unwrap();
    assert_eq!(overview["broker"]["state"], "listening");
    let add = json!({ "type": "sendAdd", "queue": "q", "dataText": "{\"n\": 1}" });
    assert_eq!(invoke(&window, "rpc", json!({ "request": add })).unwrap()["ok"], true);
    let error = invoke(&window, "rpc", json!({ "request": { "type": "nonsense" } })).unwrap_err();
    assert_eq!(error["code"], "badRequest");
    app.state::<AppState>().stop();
    let stopped = invoke(&window, "rpc", json!({ "request": { "type": "queues" } })).unwrap_err();
    assert_eq!(stopped["code"], "notRunning");
}

#[test]
fn an_unusable_database_is_reported_in_the_ui() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("notes.txt");
    std::fs::write(&file, "these are notes, not a data file").unwrap();
    let (_app, window) = app(DataLocation::File(file));
    let overview = invoke(&window, "rpc", json!({ "request": { "type": "overview" } })).unwrap();
    assert_eq!(overview["broker"]["state"], "failed");
    assert!(overview["broker"]["message"].as_str().unwrap().contains("notes.txt"));
    let error = invoke(&window, "rpc", json!({ "request": { "type": "queues" } })).unwrap_err();
    assert_eq!(error["code"], "notRunning");
}

#[test]
fn a_database_in_use_is_not_opened() {
    let folder = tempfile::tempdir().unwrap();
    let config = BrokerConfig { port: 0, ..BrokerConfig::new(DataLocation::Folder(folder.path().to_owned())) };
    let first = AppState::open(launch(config.clone()), LogTail::default()).unwrap();
    assert!(AppState::open(launch(config.clone()), LogTail::default()).is_err());
    first.stop();
    AppState::open(launch(config), LogTail::default()).unwrap().stop();
}

#[test]
fn a_stopped_broker_restarts_with_the_same_database() {
    let folder = tempfile::tempdir().unwrap();
    let (app, window) = app(DataLocation::Folder(folder.path().to_owned()));
    let add = json!({ "type": "sendAdd", "queue": "q", "jobId": "kept", "dataText": "1" });
    assert_eq!(invoke(&window, "rpc", json!({ "request": add })).unwrap()["ok"], true);
    let restart = json!({ "request": { "type": "restart" } });
    let state = app.state::<AppState>();
    let mut brokers = state.brokers();
    brokers.mark_unchanged();
    let change = json!({ "type": "changeSetting", "change": { "setting": "dedupWindow", "window": "untilDone" } });
    assert_eq!(invoke(&window, "rpc", json!({ "request": change })).unwrap()["ok"], true);
    state.stop();
    let reply = invoke(&window, "shell", restart).unwrap();
    assert!(reply["log"].is_array());
    assert!(brokers.has_changed().unwrap(), "subscribers are notified of the new broker");
    let job = invoke(&window, "rpc", json!({ "request": { "type": "job", "id": "kept" } })).unwrap();
    assert_eq!(job["row"]["state"], "waiting");
    let settings = invoke(&window, "rpc", json!({ "request": { "type": "settings" } })).unwrap();
    assert_eq!((&settings["dedupWindow"], &settings["pinned"]), (&json!("untilDone"), &json!(["port", "dataFile"])));
    state.stop();
}

#[test]
fn closing_is_confirmed_once_and_only_while_the_broker_runs() {
    let folder = tempfile::tempdir().unwrap();
    let (app, window) = app(DataLocation::Folder(folder.path().to_owned()));
    let state = app.state::<AppState>();
    assert!(state.should_confirm_close());
    assert!(!state.should_confirm_close(), "an unresponsive UI must not keep the window open");
    invoke(&window, "shell", json!({ "request": { "type": "closing" } })).unwrap();
    assert!(state.should_confirm_close());
    state.stop();
    assert!(!state.should_confirm_close());
}

#[test]
fn the_redis_port_is_remembered() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("settings.json");
    std::fs::write(&file, r#"{"redisPort": 0}"#).unwrap();
    let (app, window) = app(DataLocation::Folder(folder.path().to_owned()));
    let rpc = |request| invoke(&window, "rpc", json!({ "request": request })).unwrap();
    let address = || rpc(json!({ "type": "overview" }))["redis"]["port"].clone();
    let switch = |on: bool| {
        assert_eq!(rpc(json!({ "type": "changeSetting", "change": { "setting": "redisPort", "on": on } }))["ok"], true);
        serde_json::from_slice::<Value>(&std::fs::read(&file).unwrap()).unwrap()["redisPort"].clone()
    };
    assert!(address().is_number());
    assert_eq!((switch(false), address()), (Value::Null, Value::Null));
    let port = switch(true);
    assert_eq!(address(), port);
    app.state::<AppState>().stop();
}

#[test]
fn invalid_settings_are_reported_in_the_ui() {
    let folder = tempfile::tempdir().unwrap();
    std::fs::write(folder.path().join("settings.json"), "{\"port\": \"many\"}").unwrap();
    let (app, window) = app(DataLocation::Folder(folder.path().to_owned()));
    let overview = invoke(&window, "rpc", json!({ "request": { "type": "overview" } })).unwrap();
    let message = overview["broker"]["message"].as_str().unwrap();
    assert!(message.contains("settings.json") && message.contains("many"), "{message}");
    std::fs::remove_file(folder.path().join("settings.json")).unwrap();
    invoke(&window, "shell", json!({ "request": { "type": "restart" } })).unwrap();
    let overview = invoke(&window, "rpc", json!({ "request": { "type": "overview" } })).unwrap();
    assert_eq!(overview["broker"]["state"], "listening");
    app.state::<AppState>().stop();
}
