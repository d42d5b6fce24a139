//! The desktop app's flags and environment variables.

use crate::{Vars, env, split, usage_error};
use onceover_args::Exit;
use onceover_args::desktop::{Action, Launch, parse};
use onceover_broker::DataLocation;
use onceover_maintenance::{Maintenance, TargetFlags};

fn launch(line: &str, vars: Vars) -> Launch {
    match parse(split(line), &env(vars)) {
        Ok(Action::Run(launch)) => *launch,
        other => panic!("{line}: {other:?}"),
    }
}

#[test]
fn defaults_are_loopback_and_the_data_folder() {
    let config = launch("", &[("XDG_DATA_HOME", "/x")]).config;
    assert_eq!(config.addr().to_string(), "127.0.0.1:6789");
    if cfg!(target_os = "linux") {
        assert_eq!(config.data, DataLocation::Folder("/x/onceover".into()));
    }
    assert_eq!(launch("--data=~/jobs", &[]).config.data, DataLocation::Folder("/h/jobs".into()));
    assert!(usage_error(parse(Vec::new(), &|_| None)).contains("no home folder"));
    assert_eq!(parse(split("-V"), &env(&[])).err(), Some(Exit::Version));
}

#[test]
fn maintenance_commands_select_a_broker() {
    let Ok(Action::Maintain(command, target, launch)) = parse(split("backup /x.db --data /d --port=7"), &env(&[]))
    else {
        panic!("not a maintenance command")
    };
    assert_eq!((command, launch.config.data), (Maintenance::Backup("/x.db".into()), DataLocation::Folder("/d".into())));
    assert_eq!(target, TargetFlags { has_data: true, port: Some(7), ..TargetFlags::default() });
}

#[test]
fn flags_override_the_environment() {
    let vars = [("TCP_PORT", "1"), ("HOST", "::1"), ("BUNQUEUE_DATA_PATH", "/f.db"), ("AUTH_TOKENS", "a,b")];
    let config = launch("--port=2 --data /d --host 127.0.0.2", &vars).config;
    assert_eq!((config.addr().to_string().as_str(), config.data), ("127.0.0.2:2", DataLocation::Folder("/d".into())));
    let config = launch("", &vars).config;
    assert_eq!((config.addr().to_string().as_str(), config.data), ("[::1]:1", DataLocation::File("/f.db".into())));
    assert_eq!(config.auth_tokens, ["a", "b"]);
    let webhooks = launch("", &[("WEBHOOK_STRICT", "true"), ("WEBHOOK_MAX_RETRIES", "5")]).config.webhooks;
    assert_eq!((webhooks.strict, webhooks.max_attempts), (true, 5));
}

#[test]
fn only_explicit_settings_are_pinned() {
    assert_eq!(launch("", &[]).pinned, Vec::<&str>::new());
    let pinned = launch("--port 1 --data /d", &[("HOST", "::1"), ("AUTH_TOKENS", "a")]).pinned;
    assert_eq!(pinned, ["host", "port", "authTokens", "dataFile"]);
}

#[test]
fn an_address_selects_the_first_connection() {
    for line in ["redis://:s3cret@shop --port 0", "--port 0 redis://:s3cret@shop"] {
        assert_eq!(launch(line, &[]).address.as_deref(), Some("redis://:s3cret@shop"));
    }
    assert_eq!(launch("", &[]).address, None);
}

#[test]
fn a_port_enables_the_http_api_unless_it_is_disabled() {
    let http = |line, port| {
        let launch = launch(line, &[("HTTP_PORT", port)]);
        (launch.http_port, launch.http_enabled, launch.pinned)
    };
    assert_eq!(http("", ""), (6790, None, vec![]));
    assert_eq!(http("", "7000"), (7000, Some(true), vec!["http"]));
    assert_eq!(http("--ui-port=0 --no-ui", "7000"), (0, Some(false), vec!["http"]));
}
