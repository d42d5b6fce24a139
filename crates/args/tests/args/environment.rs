//! Which environment variables are read, and which values they accept.

use crate::{Vars, env, split, usage_error};
use onceover_args::daemon::{self, Action, Settings};
use onceover_args::desktop;
use onceover_args::health::{Plan, Probe};
use onceover_broker::common::config::{ConnSettings, DataLocation, RateLimit, WebhookSettings};
use std::time::Duration;

fn settings(line: &str, vars: Vars) -> Settings {
    match daemon::parse(split(line), &env(vars)) {
        Ok(Action::Serve(settings)) => *settings,
        other => panic!("{line} {vars:?}: {other:?}"),
    }
}

const VALID: [(&str, &str); 17] = [
    ("TCP_PORT", "7000"),
    ("HTTP_PORT", "0"),
    ("HOST", "0.0.0.0"),
    ("BUNQUEUE_DATA_PATH", "/a/jobs.db"),
    ("DATA_PATH", "/b/jobs.db"),
    ("AUTH_TOKENS", "one, two,,"),
    ("MAX_CONNECTIONS", "77"),
    ("MAX_COMPLETED_JOBS", "0"),
    ("TCP_IDLE_TIMEOUT_MS", "500"),
    ("RATE_LIMIT_MAX_REQUESTS", "9"),
    ("RATE_LIMIT_WINDOW_MS", "2000"),
    ("WEBHOOK_STRICT", "true"),
    ("WEBHOOK_MAX_RETRIES", "5"),
    ("WEBHOOK_RETRY_DELAY_MS", "10"),
    ("TLS_CERT_FILE", "c.pem"),
    ("TLS_KEY_FILE", "k.pem"),
    ("BEHIND_PROXY", "false"),
];

#[test]
fn every_variable_is_read_and_trimmed() {
    let plain = settings("", &VALID);
    assert_eq!(plain.broker.data, DataLocation::File("/a/jobs.db".into()));
    assert_eq!(plain.broker.auth_tokens, ["one", "two"]);
    let rate_limit = Some(RateLimit { frames_max: 9, window: Duration::from_secs(2) });
    assert_eq!(
        plain.broker.connection,
        ConnSettings { partial_frame_timeout: Some(Duration::from_millis(500)), rate_limit }
    );
    assert_eq!(
        plain.broker.webhooks,
        WebhookSettings { strict: true, max_attempts: 5, retry_delay: Duration::from_millis(10) }
    );
    let padded = VALID.map(|(_, value)| format!(" {value} \r"));
    let padded: Vec<_> = VALID.iter().zip(&padded).map(|((name, _), value)| (*name, value.as_str())).collect();
    assert_eq!(settings("", &padded), plain);
}

#[test]
fn blank_variables_are_unset_and_zero_disables_a_limit() {
    assert_eq!(settings("", &VALID.map(|(name, _)| (name, " "))), settings("", &[]));
    let off = settings("", &[("TCP_IDLE_TIMEOUT_MS", "0"), ("RATE_LIMIT_MAX_REQUESTS", "0")]).broker.connection;
    assert_eq!(off, ConnSettings { partial_frame_timeout: None, rate_limit: None });
}

#[test]
fn booleans_have_the_usual_spellings() {
    for (expected, values) in
        [(true, ["True", "TRUE", "1", "yes", "On"]), (false, ["False", "FALSE", "0", "no", "off"])]
    {
        for value in values {
            assert_eq!(settings("", &[("WEBHOOK_STRICT", value)]).broker.webhooks.strict, expected, "{value}");
        }
    }
}

#[test]
fn an_invalid_value_is_named() {
    for (name, value, expected) in [
        ("TCP_PORT", "65536", "a port number from 0 to 65535"),
        ("HTTP_PORT", "x", "a port number from 0 to 65535"),
        ("MAX_CONNECTIONS", "0", "an integer from 1 to 1000000"),
        ("MAX_COMPLETED_JOBS", "-1", "an integer from 0 to 100000000"),
        ("TCP_IDLE_TIMEOUT_MS", "1s", "an integer from 0 to 4294967295"),
        ("WEBHOOK_STRICT", "perhaps", "true or false"),
        ("WEBHOOK_MAX_RETRIES", "0", "an integer from 1 to 20"),
        ("HOST", "my-linux-box", "an IP address or localhost"),
    ] {
        let error = usage_error(daemon::parse(Vec::new(), &env(&[(name, value)])));
        assert!(error.contains(&format!("{name} must be {expected}, not {value:?}.")), "{error}");
    }
}

#[test]
fn variables_that_are_overridden_or_unused_are_not_validated() {
    let invalid = |names: &'static str| names.split(' ').map(|name| (name, "~invalid")).collect::<Vec<_>>();
    let overridden = invalid(
        "HOST TCP_PORT HTTP_PORT DATA_PATH BUNQUEUE_DATA_PATH MAX_CONNECTIONS MAX_COMPLETED_JOBS TLS_CERT_FILE TLS_KEY_FILE \
         BEHIND_PROXY RATE_LIMIT_WINDOW_MS",
    );
    let flags =
        "--host ::1 --port 1 --data d --max-connections 1 --max-completed-jobs 1 --tls-cert c --tls-key k --no-ui";
    assert_eq!(settings(flags, &overridden), settings(flags, &[]));
    assert!(desktop::parse(split(flags), &env(&overridden)).is_ok());
    assert!(desktop::parse(split("reset"), &env(&invalid("HOST TCP_PORT HTTP_PORT WEBHOOK_STRICT"))).is_ok());
    let all = VALID.map(|(name, _)| (name, "~invalid"));
    for line in ["keys --host ::1 --port 1", "jobs bunqueue://db", "keys redis://db", "move bunqueue://db --data d"] {
        assert!(daemon::parse(split(line), &env(&all)).is_ok(), "{line}");
    }
}

#[test]
fn the_host_variable_of_conda_is_ignored() {
    for target in ["x86_64-conda-linux-gnu", "arm64-apple-darwin20.0.0", "x86_64-conda_cos6-linux-gnu"] {
        let vars = [("HOST", target)];
        assert_eq!(settings("", &vars), settings("", &[]));
        assert!(daemon::parse(split("keys"), &env(&vars)).is_ok());
        assert!(
            matches!(desktop::parse(Vec::new(), &env(&vars)), Ok(desktop::Action::Run(launch)) if launch.pinned.is_empty())
        );
    }
}

#[test]
fn health_checks_only_the_broker_that_is_named() {
    let clients = |port| Probe::Clients(([127, 0, 0, 1], port).into());
    let both = &[("TCP_PORT", "1"), ("HTTP_PORT", "2")][..];
    for (flags, vars, expected) in [
        ("", &[][..], Plan::First(vec![Probe::Http(6790), clients(6789)])),
        ("", both, Plan::First(vec![Probe::Http(2), clients(1)])),
        ("", &both[..1], Plan::First(vec![clients(1)])),
        ("", &both[1..], Plan::First(vec![Probe::Http(2)])),
        ("--no-ui", both, Plan::First(vec![clients(1)])),
        ("--port 3", both, Plan::All(vec![clients(3)])),
        ("--ui-port=4 --read-only --unknown extra", both, Plan::All(vec![Probe::Http(4)])),
        ("--port 3 --ui-port 4", both, Plan::All(vec![clients(3), Probe::Http(4)])),
        ("--port 0 --data /d", both, Plan::All(vec![Probe::Database("/d/onceover.db".into())])),
    ] {
        let Ok(Action::Health(check)) = daemon::parse(split(&format!("health {flags}")), &env(vars)) else {
            panic!("{flags} is not a health check")
        };
        assert_eq!(check.plan, Ok(expected), "{flags} {vars:?}");
    }
}

#[test]
fn health_never_ignores_an_address() {
    for flags in ["localhost:26009", "broker", "7000", "--verbose db:7000", "--url=bunqueue://db", "--port 3 db"] {
        let Ok(Action::Health(check)) = daemon::parse(split(&format!("health {flags}")), &env(&[])) else {
            panic!("{flags} is not a health check")
        };
        assert!(check.plan.is_err_and(|error| error.contains("takes no ADDRESS")), "{flags}");
    }
}
