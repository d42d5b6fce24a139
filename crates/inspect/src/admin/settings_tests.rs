//! Tests changing settings on a running broker.

use super::*;
use crate::testing::TestBroker;
use onceover_views::api::view::ApiErrorCode;
use serde_json::{Value, json};

fn change(bench: &TestBroker, change: Value) -> Value {
    bench.call(json!({ "type": "changeSetting", "change": change }))
}

/// Returns a bench with persistent settings, and the storage that they are saved to.
fn persistent_bench() -> (TestBroker, Arc<Mutex<SavedSettings>>) {
    let mut bench = TestBroker::new();
    let storage = Arc::new(Mutex::new(SavedSettings::default()));
    let target = Arc::clone(&storage);
    let on_save: SaveSettings = Arc::new(move |saved: &SavedSettings| {
        *target.lock() = saved.clone();
        Ok(())
    });
    bench.inspector = bench.inspector.clone().with_settings(Settings::persistent(
        SavedSettings::default(),
        vec!["port".to_owned()],
        on_save,
    ));
    (bench, storage)
}

#[test]
fn invalid_values_name_the_field() {
    let bench = TestBroker::new();
    let table = [
        (json!({ "setting": "address", "host": "nowhere", "port": 1 }), "host: must be an IP address or localhost"),
        (json!({ "setting": "address", "host": "127.0.0.1", "port": 0 }), "port: must be between 1 and 65535"),
        (json!({ "setting": "data", "data": { "kind": "file", "path": " " } }), "path: must name a file or a folder"),
        (
            json!({ "setting": "data", "data": { "kind": "file", "path": "a.db" } }),
            "path: must be an absolute path or start with ~/",
        ),
    ];
    for (setting, message) in table {
        assert_eq!(bench.call_err(json!({ "type": "changeSetting", "change": setting })).message, message);
    }
    let open = change(&bench, json!({ "setting": "address", "host": "0.0.0.0", "port": 47_013 }));
    assert_eq!((&open["ok"], open["message"].as_str().unwrap().contains("token")), (&json!(false), true), "{open}");
    let token = change(&bench, json!({ "setting": "tokens", "tokens": ["a b"] }));
    assert_eq!(token["message"], "Token 1 must not contain a comma, a space or a control character.");
}

#[test]
fn address_and_tokens_change_at_runtime_and_are_saved() {
    let (bench, saved) = persistent_bench();
    // The setting rejects port 0. A socket that is bound but not listening reserves a port that the broker can still use.
    let reservation = tokio::net::TcpSocket::new_v4().unwrap();
    reservation.set_reuseaddr(true).unwrap();
    reservation.bind(([0, 0, 0, 0], 0).into()).unwrap();
    let port = reservation.local_addr().unwrap().port();
    let moved = change(&bench, json!({ "setting": "address", "host": "localhost", "port": port }));
    assert_eq!(moved["message"], format!("Listening for clients on 127.0.0.1:{port}. Existing connections stay open."));
    assert_eq!(change(&bench, json!({ "setting": "tokens", "tokens": ["one", "two"] }))["ok"], true);
    let view = bench.call(json!({ "type": "settings" }));
    assert_eq!((&view["port"], &view["authTokens"]), (&json!(port), &json!(["one", "two"])));
    assert_eq!((&view["kept"], &view["pinned"], &view["loopback"]), (&json!(true), &json!(["port"]), &json!(true)));
    let saved = saved.lock();
    assert_eq!(
        (saved.port, saved.auth_tokens.as_deref()),
        (Some(port), Some(["one".to_owned(), "two".to_owned()].as_slice()))
    );
    assert_eq!((saved.data_file.as_ref(), saved.read_only), (None, None));
}

#[test]
fn switching_databases_works_and_an_invalid_file_changes_nothing() {
    let (bench, saved) = persistent_bench();
    bench.add(json!({}));
    let notes = bench.folder.path().join("notes.txt");
    std::fs::write(&notes, "these are notes, not a data file").unwrap();
    let refused = change(&bench, json!({ "setting": "data", "data": { "kind": "file", "path": notes } }));
    assert_eq!(refused["ok"], false);
    assert!(refused["message"].as_str().unwrap().starts_with("Nothing was changed. "), "{refused}");
    assert_eq!(bench.call(json!({ "type": "overview" }))["counts"]["jobs"], 1);

    let other = bench.folder.path().join("other");
    assert_eq!(
        change(&bench, json!({ "setting": "data", "data": { "kind": "file", "path": other.join("x.db") } }))["ok"],
        true
    );
    assert_eq!(bench.call(json!({ "type": "overview" }))["counts"]["jobs"], 0);
    assert_eq!(saved.lock().data_file.as_deref().and_then(|file| file.file_name()).unwrap(), "x.db");
    assert_eq!(change(&bench, json!({ "setting": "data", "data": { "kind": "temporary" } }))["ok"], true);
    assert_eq!(bench.call(json!({ "type": "settings" }))["data"], "temporary");
    assert_eq!(saved.lock().data_file.as_deref().and_then(|file| file.file_name()).unwrap(), "x.db");
}

#[test]
fn restore_and_reset_preserve_the_previous_database() {
    let bench = TestBroker::new();
    bench.add(json!({}));
    let backup = bench.folder.path().join("monday.db");
    let backed_up = change(&bench, json!({ "setting": "backUp", "path": backup }));
    assert_eq!(backed_up["message"], format!("Saved the backup to `{}`.", backup.display()));
    let again = change(&bench, json!({ "setting": "backUp", "path": backup }));
    assert!(again["ok"] == false && again["message"].as_str().unwrap().contains("monday.db"), "{again}");
    bench.add(json!({ "queue": "later" }));

    let jobs = |bench: &TestBroker| bench.call(json!({ "type": "overview" }))["counts"]["jobs"].clone();
    let previous_database = |result: &Value| {
        let text = result["message"].as_str().unwrap().to_owned();
        let path = text.split('`').nth(1).unwrap_or_else(|| panic!("no path in {text}")).to_owned();
        assert!(Path::new(&path).is_file(), "{path}");
        path
    };
    let reset = change(&bench, json!({ "setting": "startAfresh" }));
    assert_eq!(jobs(&bench), 0);
    let with_two_jobs = previous_database(&reset);
    previous_database(&change(&bench, json!({ "setting": "restore", "path": backup })));
    assert_eq!(jobs(&bench), 1);
    previous_database(&change(&bench, json!({ "setting": "restore", "path": with_two_jobs })));
    assert_eq!(jobs(&bench), 2);
    let missing = change(&bench, json!({ "setting": "restore", "path": bench.folder.path().join("none.db") }));
    assert!(missing["message"].as_str().unwrap().starts_with("Nothing was changed. "), "{missing}");
    let folder = change(&bench, json!({ "setting": "restore", "path": bench.folder.path() }));
    assert!(folder["message"].as_str().unwrap().contains("names a folder"), "{folder}");
    assert_eq!(jobs(&bench), 2);
}

#[test]
fn a_backup_replaces_only_the_confirmed_file_and_never_a_database() {
    let bench = TestBroker::new();
    bench.add(json!({}));
    let back_up = |path: &Path| {
        change(&bench, json!({ "setting": "backUp", "path": path }))["message"].as_str().unwrap().to_owned()
    };
    let confirm_and_back_up = |path: &Path| {
        bench.inspector.confirm_save_path(Some(path));
        back_up(path)
    };
    let [old, other, lock] = ["old.db", "other.db", "other.db.lock"].map(|name| bench.folder.path().join(name));
    for file in [&old, &other, &lock] {
        std::fs::write(file, "old").unwrap();
    }
    bench.inspector.confirm_save_path(Some(&old));
    assert!(back_up(&other).contains("already exists"));
    assert!(confirm_and_back_up(&old).starts_with("Saved the backup"));
    assert!(back_up(&old).contains("already exists"), "a confirmation applies once");

    let live = bench.call(json!({ "type": "settings" }))["dataFile"].as_str().unwrap().to_owned();
    for path in [live.clone().into(), format!("{live}-wal").into(), other.clone(), lock] {
        assert!(confirm_and_back_up(&path).contains("belongs to a broker's database"), "{}", path.display());
    }
    assert_eq!(std::fs::read_to_string(&other).unwrap(), "old");
    assert!(confirm_and_back_up(bench.folder.path()).contains("names a folder"));
    assert!(back_up(&bench.folder.path().join("none/a.db")).contains("none does not exist. Create it"));

    bench.add(json!({ "queue": "later" }));
    assert_eq!(change(&bench, json!({ "setting": "restore", "path": old }))["ok"], true);
    assert_eq!(bench.call(json!({ "type": "overview" }))["counts"]["jobs"], 1);
}

#[test]
fn an_emptied_workspace_has_no_queues() {
    let bench = TestBroker::new();
    bench.add(json!({}));
    bench.add(json!({ "queue": "r" }));
    let emptied = change(&bench, json!({ "setting": "empty" }));
    assert_eq!(emptied["message"], "Cleared the database: removed 2 queues, including all jobs and keys.");
    assert_eq!(bench.call(json!({ "type": "queues" }))["rows"], json!([]));
}

#[test]
fn read_only_mode_refuses_every_action_except_turning_it_off() {
    let bench = TestBroker::new();
    assert_eq!(change(&bench, json!({ "setting": "readOnly", "on": true }))["ok"], true);
    assert_eq!(bench.call(json!({ "type": "overview" }))["readOnly"], true);
    let refused = bench.call_err(json!({ "type": "pauseQueue", "queue": "q" }));
    assert_eq!(
        (refused.code, refused.message.as_str()),
        (ApiErrorCode::ReadOnly, "Cannot make changes in read-only mode.")
    );
    for setting in ["empty", "backUp", "restore", "startAfresh"] {
        let change = json!({ "setting": setting, "path": "/tmp/none.db" });
        let refused = bench.call_err(json!({ "type": "changeSetting", "change": change }));
        assert_eq!(refused.code, ApiErrorCode::ReadOnly, "{setting}");
    }
    assert_eq!(change(&bench, json!({ "setting": "readOnly", "on": false }))["ok"], true);
    bench.add(json!({}));

    let mut locked = TestBroker::new();
    locked.inspector = locked.inspector.clone().with_settings(Settings::transient(true));
    let result = change(&locked, json!({ "setting": "readOnly", "on": false }));
    assert_eq!(
        (&result["ok"], locked.call(json!({ "type": "settings" }))["readOnlyLocked"].clone()),
        (&json!(false), json!(true))
    );
    assert_eq!(locked.call_err(json!({ "type": "pauseQueue", "queue": "q" })).code, ApiErrorCode::ReadOnly);
    locked.broker.as_ref().unwrap().handle().set_auth_tokens(&["secret".to_owned()]).unwrap();
    let view = locked.call(json!({ "type": "settings" }));
    assert_eq!(
        (&view["authTokenCount"], &view["authTokens"]),
        (&json!(1), &json!([])),
        "read-only users must not see tokens"
    );
}

#[test]
fn startup_only_settings_are_saved_or_refused() {
    let (bench, saved) = persistent_bench();
    let later = change(&bench, json!({ "setting": "dedupWindow", "window": "untilDone" }));
    assert_eq!(later["message"], "Saved. The change takes effect after a restart.");
    assert_eq!(saved.lock().dedup_window, Some(DedupWindow::UntilDone));
    let view = bench.call(json!({ "type": "settings" }));
    assert_eq!((&view["dedupWindow"], &view["dedupWindowNext"]), (&json!("ttl"), &json!("untilDone")));
    let transient = TestBroker::new();
    assert_eq!(change(&transient, json!({ "setting": "dedupWindow", "window": "untilDone" }))["ok"], false);
}
