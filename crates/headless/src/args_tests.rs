//! The command line together with the environment.

use super::*;
use onceover_broker::common::config::DedupWindow;
use onceover_http::Outside;

fn run(args: &str, names: &[(&str, &str)]) -> Result<Action, UsageError> {
    let home = ("HOME", "/h");
    let lookup =
        |name: &str| names.iter().chain([&home]).find(|(key, _)| *key == name).map(|(_, value)| (*value).to_owned());
    parse(args.split_whitespace().map(str::to_owned), lookup)
}

fn settings(args: &str, names: &[(&str, &str)]) -> Settings {
    match run(args, names) {
        Ok(Action::Run(settings)) => *settings,
        other => panic!("{args}: {other:?}"),
    }
}

#[test]
fn defaults_are_local() {
    let settings = settings("", &[]);
    assert_eq!(settings.broker.addr().to_string(), "127.0.0.1:6789");
    assert_eq!(settings.ui, Ui::Prefer(6790));
    assert!(matches!(settings.broker.data, DataPlace::Folder(folder) if folder.ends_with("onceover")));
}

#[test]
fn http_is_opened_to_others_by_name_or_refused_with_what_is_missing() {
    let token = ("AUTH_TOKENS", "t");
    let outside = |args, names: &[_]| settings(args, names).ui_opening.outside;
    assert_eq!(outside("--host 0.0.0.0", &[token]), Outside::Closed);
    assert_eq!(outside("--ui-host 0.0.0.0 --tls-cert c --tls-key k", &[token]), Outside::Tls);
    assert_eq!(outside("", &[token, ("BEHIND_PROXY", "true")]), Outside::Proxy);
    assert_eq!(outside("--no-ui --behind-proxy", &[]), Outside::Closed);
    for (args, names, missing) in [
        ("--ui-host 0.0.0.0", &[token][..], "--tls-cert"),
        ("--behind-proxy", &[], "AUTH_TOKENS"),
        ("", &[("BEHIND_PROXY", "yes")], "BEHIND_PROXY must be true or false"),
    ] {
        let error = run(args, names).unwrap_err().to_string();
        assert!(error.contains(missing), "{args}: {error}");
    }
}

#[test]
fn flags_win_over_the_environment() {
    let names = [("TCP_PORT", "1"), ("HTTP_PORT", "2"), ("HOST", "::1"), ("DATA_PATH", "/a.db"), ("AUTH_TOKENS", "t")];
    let environment = settings("", &names);
    assert_eq!((environment.broker.addr().to_string().as_str(), environment.ui), ("[::1]:1", Ui::Exactly(2)));
    assert_eq!(environment.broker.data, DataPlace::File("/a.db".into()));
    assert_eq!(environment.broker.auth_tokens, ["t"]);
    let flags = settings("--port 7 --ui-port=8 --host 0.0.0.0 --data /d --dedup-window until-done", &names);
    assert_eq!((flags.broker.addr().to_string().as_str(), flags.ui), ("0.0.0.0:7", Ui::Exactly(8)));
    assert_eq!(flags.broker.data, DataPlace::Folder("/d".into()));
    assert_eq!(flags.broker.dedup_window, DedupWindow::UntilDone);
    assert_eq!(settings("--no-ui --ui-port 8", &names).ui, Ui::Off);
}

#[test]
fn tls_files_come_from_either() {
    let names = [("TLS_CERT_FILE", "c"), ("TLS_KEY_FILE", "k")];
    let files = settings("--tls-cert /flag", &names).broker.tls.expect("both are named");
    let named = |file: &NamedFile| (file.setting, file.path.display().to_string());
    assert_eq!(named(&files.cert), ("--tls-cert", "/flag".to_owned()));
    assert_eq!(named(&files.key), ("TLS_KEY_FILE", "k".to_owned()));
    assert_eq!(settings("", &[]).broker.tls, None);
}

#[test]
fn the_number_of_connections_comes_from_either() {
    let names = [("MAX_CONNECTIONS", "7"), ("TCP_IDLE_TIMEOUT_MS", "0")];
    assert_eq!(settings("--max-connections 8", &names).broker.connections_max, 8);
    let environment = settings("", &names).broker;
    assert_eq!((environment.connections_max, environment.connection.partial_frame_timeout), (7, None));
}

#[test]
fn the_number_of_completed_jobs_comes_from_either() {
    let names = [("MAX_COMPLETED_JOBS", "7")];
    assert_eq!(settings("--max-completed-jobs 8", &names).broker.completed_max, 8);
    assert_eq!(settings("", &names).broker.completed_max, 7);
    assert_eq!(settings("", &[]).broker.completed_max, 100_000);
}

#[test]
fn other_pages_are_named_or_need_a_token() {
    let cors = |value, tokens| run("", &[("CORS_ALLOW_ORIGIN", value), ("AUTH_TOKENS", tokens)]);
    let given = |value, tokens| match cors(value, tokens) {
        Ok(Action::Run(settings)) => settings.cors,
        other => panic!("{other:?}"),
    };
    assert_eq!(given("", ""), Cors::Origins(vec![]));
    assert_eq!(given("http://a, http://b/", ""), Cors::Origins(vec!["http://a".to_owned(), "http://b".to_owned()]));
    assert_eq!(given("*", "t"), Cors::Any);
    for everybody in ["*", "null", "http://a, Null"] {
        assert_eq!(cors(everybody, ""), Err(UsageError::OpenToAll(OpenToAll)), "{everybody}");
    }
    assert_eq!(given("null", "t"), Cors::Origins(vec!["null".to_owned()]));
}

#[test]
fn help_and_version_come_first() {
    assert_eq!(run("--port 1 --help", &[]), Ok(Action::Help));
    assert_eq!(run("-V", &[("TCP_PORT", "nonsense")]), Ok(Action::Version));
    assert!(HELP.lines().all(|line| line.len() <= 120));
}

#[test]
fn mistakes_are_named() {
    let cases = [
        ("--ports 1", "unexpected argument '--ports'."),
        ("start", "unexpected argument 'start'."),
        ("redis://:secret@db", "unexpected argument '<redacted>'."),
        ("--port secret@db", "--port must be a port number from 0 to 65535, not \"<redacted>\"."),
        ("--port", "--port needs a value."),
        ("--port x", "--port must be a port number from 0 to 65535, not \"x\"."),
        ("--no-ui=1", "--no-ui takes no value."),
        (
            "--tls-key k",
            "--tls-key is set, but --tls-cert is not. TLS requires both a certificate and its key, so set both or neither.",
        ),
        ("--dedup-window always", "--dedup-window must be ttl or until-done, not \"always\"."),
    ];
    for (args, text) in cases {
        assert_eq!(run(args, &[]).unwrap_err().to_string(), text, "{args}");
    }
}

#[test]
fn without_a_home_the_data_folder_must_be_named() {
    let nowhere = |args: &str| parse(args.split_whitespace().map(str::to_owned), |_| None);
    assert_eq!(nowhere(""), Err(UsageError::NoDataFolder));
    assert!(nowhere("--data d").is_ok());
}

#[test]
fn the_home_folder_is_meant_where_a_shell_does_not_put_it_in() {
    assert_eq!(settings("--data=~/jobs", &[]).broker.data, DataPlace::Folder("/h/jobs".into()));
    for name in ["BUNQUEUE_DATA_PATH", "DATA_PATH"] {
        assert_eq!(settings("", &[(name, "~/x.db")]).broker.data, DataPlace::File("/h/x.db".into()));
    }
    assert_eq!(settings("--data ./~", &[]).broker.data, DataPlace::Folder("./~".into()));
    let tls = settings("--tls-cert=~/c --tls-key=~/k", &[]).broker.tls.expect("both are named");
    assert_eq!((tls.cert.path, tls.key.path), ("/h/c".into(), "/h/k".into()));
    let refused = run("--data=~ada/jobs", &[]).unwrap_err().to_string();
    assert!(refused.contains("--data cannot be \"~ada/jobs\""), "{refused}");
}

#[test]
fn commands_for_the_data_file_name_it_as_the_broker_does() {
    let command = |args: &str, names: &[(&str, &str)]| match run(args, names) {
        Ok(Action::Maintain { command, config, .. }) => (command, config.data),
        other => panic!("{args}: {other:?}"),
    };
    let (folder, here) = (DataPlace::Folder("/d".into()), std::env::current_dir().unwrap());
    assert_eq!(command("backup x --data /d", &[]), (Maintenance::Backup(here.join("x")), folder.clone()));
    assert_eq!(
        command("backup --data /d ~/x", &[("HOME", "/h")]),
        (Maintenance::Backup("/h/x".into()), folder.clone())
    );
    assert_eq!(command("--data=/d restore /x", &[]), (Maintenance::Restore("/x".into()), folder));
    // What only a running broker needs is not read.
    let names = [("DATA_PATH", "/a.db"), ("TCP_PORT", "no port")];
    assert_eq!(command("reset", &names), (Maintenance::Reset, DataPlace::File("/a.db".into())));
    assert_eq!(run("backup --help", &[]), Ok(Action::Help));
    assert_eq!(run("backup a restore", &[]), Err(UsageError::Unknown("restore".to_owned())));
    for (args, cause) in [
        ("backup --data /d", "needs the name of a file"),
        ("reset redis://:secret@db", "reset takes no argument"),
        ("backup x --rename-queue a=b", "only to import"),
        ("import x --rename-queue a", "OLD=NEW"),
        ("move bunqueue://db --queue a --queue b", "only once"),
    ] {
        let message = run(args, &[]).unwrap_err().to_string();
        assert!(message.contains(cause) && !message.contains("secret"), "{args}: {message}");
    }
}

#[test]
fn a_queue_can_be_renamed_whatever_its_old_name() {
    let Ok(Action::Maintain { command: Maintenance::Import(import), .. }) =
        run("import /x --data /d --rename-queue a=b=c --rename-queue={mails}=mails", &[])
    else {
        panic!("not an import")
    };
    assert_eq!(import.rename_queues, [("a=b".into(), "c".into()), ("{mails}".into(), "mails".into())]);
}
