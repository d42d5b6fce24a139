//! Flags and environment, as a table.

use super::*;
use std::path::PathBuf;

fn parsed(args: &[&str], environment: &[(&str, &str)]) -> Result<Action, UsageError> {
    let lookup =
        |name: &str| environment.iter().find(|(known, _)| *known == name).map(|(_, value)| (*value).to_owned());
    parse(args.iter().map(|arg| (*arg).to_owned()), lookup)
}

fn config(args: &[&str], environment: &[(&str, &str)]) -> BrokerConfig {
    match parsed(args, environment) {
        Ok(Action::Run(start)) => start.config,
        other => panic!("no configuration but {other:?}"),
    }
}

#[test]
fn nothing_said_means_loopback_and_the_data_folder() {
    let config = config(&[], &[("HOME", "/h"), ("XDG_DATA_HOME", "/x")]);
    assert_eq!(config.addr().to_string(), "127.0.0.1:6789");
    if cfg!(target_os = "linux") {
        assert_eq!(config.data, DataPlace::Folder(PathBuf::from("/x/onceover")));
    }
}

#[test]
fn the_home_folder_is_meant_where_a_shell_does_not_put_it_in() {
    assert_eq!(config(&["--data=~/jobs"], &[("HOME", "/h")]).data, DataPlace::Folder(PathBuf::from("/h/jobs")));
}

#[test]
fn commands_for_the_data_file_know_where_it_is() {
    let Ok(Action::Maintain(command, target, start)) = parsed(&["backup", "/x.db", "--data", "/d", "--port=7"], &[])
    else {
        panic!("no command")
    };
    assert_eq!((command, start.config.data), (Maintenance::Backup("/x.db".into()), DataPlace::Folder("/d".into())));
    assert_eq!(target, TargetFlags { has_data: true, port: Some(7), ..TargetFlags::default() });
    let error = |args: &[&str]| parsed(args, &[("HOME", "/h")]).unwrap_err().to_string();
    assert_eq!(error(&["restore"]), "restore needs the name of a file.");
    for args in [["reset", "redis://production"], ["redis://production", "reset"]] {
        assert_eq!(error(&args), "reset applies only to the local broker, and takes no ADDRESS.");
    }
}

#[test]
fn flags_win_over_the_environment() {
    let environment = [("TCP_PORT", "1"), ("HOST", "::1"), ("BUNQUEUE_DATA_PATH", "/f.db"), ("AUTH_TOKENS", "a,b")];
    let said = config(&["--port=2", "--data", "/d", "--host", "127.0.0.2"], &environment);
    assert_eq!(said.addr().to_string(), "127.0.0.2:2");
    assert_eq!(said.data, DataPlace::Folder(PathBuf::from("/d")));
    let unsaid = config(&[], &environment);
    assert_eq!(unsaid.addr().to_string(), "[::1]:1");
    assert_eq!(unsaid.data, DataPlace::File(PathBuf::from("/f.db")));
    assert_eq!(unsaid.auth_tokens, ["a", "b"]);
}

#[test]
fn webhooks_are_called_as_the_environment_says() {
    let environment =
        [("HOME", "/h"), ("LOCALAPPDATA", "C:\\h"), ("WEBHOOK_STRICT", "true"), ("WEBHOOK_MAX_RETRIES", "5")];
    let webhooks = config(&[], &environment).webhooks;
    assert_eq!((webhooks.strict, webhooks.tries), (true, 5));
}

#[test]
fn what_was_said_is_told_apart_from_defaults() {
    let pinned = |args: &[&str], environment: &[(&str, &str)]| match parsed(args, environment) {
        Ok(Action::Run(start)) => start.pinned,
        other => panic!("no start but {other:?}"),
    };
    assert_eq!(pinned(&[], &[("HOME", "/h"), ("LOCALAPPDATA", "C:\\h")]), Vec::<&str>::new());
    let environment = [("HOST", "::1"), ("AUTH_TOKENS", "a")];
    assert_eq!(pinned(&["--port", "1", "--data", "/d"], &environment), ["host", "port", "authTokens", "dataFile"]);
}

#[test]
fn an_address_is_where_the_window_begins() {
    let home = [("HOME", "/h"), ("LOCALAPPDATA", "C:\\h")];
    let place = |args: &[&str]| match parsed(args, &home) {
        Ok(Action::Run(start)) => start.place,
        other => panic!("no start but {other:?}"),
    };
    assert_eq!(place(&["redis://:s3cret@shop", "--port", "0"]).as_deref(), Some("redis://:s3cret@shop"));
    assert_eq!(place(&[]), None);
    assert!(parsed(&["shop:6379"], &home).is_err(), "a word without :// is a mistyped command");
}

#[test]
fn mistakes_are_named() {
    let home = [("HOME", "/h"), ("LOCALAPPDATA", "C:\\h")];
    let table: [(&[&str], &str); 3] = [
        (&["--prot", "1"], "unexpected argument '--prot'."),
        (&["--data"], "--data needs a value."),
        (&["--port", "70000"], "--port must be a port number from 0 to 65535, not \"70000\"."),
    ];
    for (args, text) in table {
        assert_eq!(parsed(args, &home).unwrap_err().to_string(), text);
    }
    assert_eq!(parsed(&[], &[]), Err(UsageError::NoDataFolder));
    assert_eq!(parsed(&["--help"], &home), Ok(Action::Help));
    assert_eq!(parsed(&["-V"], &home), Ok(Action::Version));
}

#[test]
fn the_http_interface_is_on_where_a_port_is_named_and_off_when_that_is_said() {
    let http =
        |args: &[&str], port| match parsed(args, &[("HOME", "/h"), ("LOCALAPPDATA", "C:\\h"), ("HTTP_PORT", port)]) {
            Ok(Action::Run(start)) => (start.http.port, start.http.on, start.pinned),
            other => panic!("no start but {other:?}"),
        };
    assert_eq!(http(&[], ""), (6790, None, vec![]));
    assert_eq!(http(&[], "7000"), (7000, Some(true), vec!["http"]));
    assert_eq!(http(&["--ui-port=0", "--no-ui"], "7000"), (0, Some(false), vec!["http"]));
}
