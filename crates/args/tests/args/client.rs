//! The commands that connect to a server.

use crate::{Vars, env, split, usage_error};
use onceover_args::client::{KeysOptions, Operation, ReleaseOptions, ReplayOptions, Request, RuleAction};
use onceover_args::daemon::{Action, parse};
use onceover_args::jobs::{ChangeOptions, JobsOptions, SearchText};
use onceover_backend::{JobChange, JobState};
use serde_json::json;

fn request(line: &str, vars: Vars) -> Request {
    match parse(split(line), &env(vars)) {
        Ok(Action::Client(request)) => *request,
        other => panic!("{line}: {other:?}"),
    }
}

fn operation(line: &str) -> Operation {
    request(line, &[]).operation
}

fn server(line: &str) -> String {
    request(line, &[]).address.to_string()
}

#[test]
fn the_default_server_is_the_local_broker() {
    let local = |line, vars| {
        let url = request(line, vars).address;
        (url.to_string().replace("bunqueue://", ""), url.password().map(str::to_owned))
    };
    assert_eq!(local("keys", &[]), ("127.0.0.1:6789".to_owned(), None));
    let vars = &[("TCP_PORT", "1"), ("AUTH_TOKENS", "a,b")];
    assert_eq!(local("keys", vars), ("127.0.0.1:1".to_owned(), Some("a".to_owned())));
    assert_eq!(local("keys --port=7", vars).0, "127.0.0.1:7");
}

#[test]
fn the_redis_password_from_the_environment_is_not_printed() {
    let url = request("keys localhost", &[("REDISCLI_AUTH", "secret")]).address;
    assert_eq!(url.password(), Some("secret"));
    assert!(!format!("{url} {url:?}").contains("secret"));
}

#[test]
fn an_address_in_place_of_the_queue_is_rejected_without_its_password() {
    for command in ["keys", "adds", "jobs", "why key", "release key", "retry 1"] {
        let error = usage_error(parse(split(&format!("{command} --queue redis://:s3cret@db")), &env(&[])));
        assert!(error.contains("--queue takes the name of a queue") && !error.contains("s3cret"), "{command}: {error}");
    }
}

#[test]
fn port_and_host_flags_complete_an_address_or_agree_with_it() {
    assert_eq!(server("keys redis.example --port 6380"), "redis.example:6380");
    assert_eq!(server("keys localhost:6380/2 --port 6380 --host 127.0.0.1"), "localhost:6380/2");
    assert_eq!(server("keys bunqueue://secret@db --port 7000"), server("keys bunqueue://secret@db:7000"));
    for address in ["redis://db:6379", "bunqueue://db:6789", "https://db/#token=a", "unix:///run/redis.sock"] {
        for (flag, value) in [("--port", "7000"), ("--host", "127.0.0.1")] {
            let error = usage_error(parse(split(&format!("keys {address} {flag} {value}")), &env(&[])));
            assert!(error.contains(&format!("{flag} and ADDRESS")), "{address}: {error}");
        }
    }
}

#[test]
fn the_last_positional_argument_of_release_is_the_key() {
    let release = |key: &str, owner: Option<&str>, yes| {
        let (queue, key, owner) = ("q".to_owned(), key.to_owned(), owner.map(str::to_owned));
        Operation::Release(ReleaseOptions { queue, key, owner, state: None, drop_deferred: false, yes, json: false })
    };
    for (line, expected, address) in [
        ("release --queue q a+b", release("a b", None, false), ""),
        ("release localhost k --yes --queue=q --owner 7", release("k", Some("7"), true), "localhost"),
        ("release localhost --queue q k", release("k", None, false), "localhost"),
        ("release --queue q -- --yes", release("--yes", None, false), ""),
        ("release --queue q -- localhost -", release("-", None, false), "localhost"),
    ] {
        assert_eq!((operation(line), server(line)), (expected, server(&format!("keys {address}"))), "{line}");
    }
}

#[test]
fn aliases_and_repeated_flags_are_accepted() {
    let stuck = KeysOptions { stuck_only: true, ..KeysOptions::default() };
    assert_eq!(operation("keys --stuck --stuck"), Operation::Keys(stuck));
    let stray = KeysOptions { stray_only: true, check: true, ..KeysOptions::default() };
    assert_eq!(operation("keys --stray --check --stray"), Operation::Keys(stray));
    for flag in ["--drop-deferred", "--drop-kept"] {
        let release = operation(&format!("release --queue=q k {flag}"));
        assert!(matches!(release, Operation::Release(ReleaseOptions { drop_deferred: true, .. })), "{flag}");
    }
    assert_eq!(operation("keys --queue a --queue=a"), operation("keys --queue a"));
}

#[test]
fn a_value_can_start_with_a_dash() {
    for (flags, queue) in
        [("--queue -x", "-x"), ("--queue --yes", "--yes"), ("--queue=--json", "--json"), ("--queue --", "--")]
    {
        let expected = Operation::Keys(KeysOptions { queue: Some(queue.to_owned()), ..KeysOptions::default() });
        assert_eq!(operation(&format!("keys {flags}")), expected);
    }
}

#[test]
fn each_command_reads_its_own_flags() {
    let (queue, id) = (|| "q".to_owned(), || "42".to_owned());
    let search = |words: &str| SearchText {
        words: words.split_terminator(',').map(str::to_owned).collect(),
        ..SearchText::default()
    };
    let change = |change, id, state: Option<JobState>, words: &str| {
        let (states, search) = (state.into_iter().collect(), search(words));
        Operation::Change(ChangeOptions {
            copies_of: None,
            change,
            queue: queue(),
            id,
            states,
            search,
            limit: None,
            yes: true,
            json: false,
        })
    };
    let jobs = JobsOptions {
        removed: false,
        change: None,
        same_server: false,
        queue: None,
        states: vec![JobState::Failed],
        search: search("no stock"),
        limit: 7,
        json: false,
    };
    let replay = ReplayOptions {
        queue: queue(),
        source: onceover_args::client::ReplayOf::Job(id()),
        data: Some("{}".to_owned()),
        yes: false,
        json: true,
    };
    for (line, expected) in [
        (
            "adds localhost --queue q --follow --json",
            Operation::Adds { queue: Some(queue()), filter: String::new(), follow: true, json: true },
        ),
        ("jobs --state=failed --find no+stock --limit=7", Operation::Jobs(jobs)),
        ("jobs --queue=q --id=42", Operation::Job { queue: queue(), id: id(), json: false }),
        ("retry --queue=q 42 --yes", change(JobChange::Retry, Some(id()), Some(JobState::Failed), "")),
        ("promote localhost --queue=q --all --yes", change(JobChange::Promote, None, Some(JobState::Delayed), "")),
        ("remove --queue=q 42 --yes", change(JobChange::Remove, Some(id()), None, "")),
        ("remove --queue=q --all --find a --find b --yes", change(JobChange::Remove, None, None, "a,b")),
        ("replay --queue=q 42 --data {} --json", Operation::Replay(replay)),
        ("mcp --allow-changes --json", Operation::Mcp { allow_changes: true }),
    ] {
        assert_eq!(operation(line), expected, "{line}");
    }
}

#[test]
fn a_rule_is_shown_set_or_removed() {
    let fields = json!({"queue": "mails", "same": ["user", "mail.kind"], "ttl": 600_000, "extend": true, "replace": false, "mark": true});
    let all = json!({"queue": "mails", "same": null, "ttl": null, "extend": false, "replace": true, "mark": false});
    for (args, action) in [
        ("", RuleAction::Show(None)),
        ("mails", RuleAction::Show(Some("mails".to_owned()))),
        ("mails --remove", RuleAction::Remove("mails".to_owned())),
        ("mails --stop", RuleAction::Remove("mails".to_owned())),
        ("mails --same user,mail.kind --within 10m --extend --mark", RuleAction::Set(fields.clone())),
        ("mails --same user --same=mail.kind --within 10m --extend --dry-run", RuleAction::Set(fields.clone())),
        ("mails --same user,mail.kind --within 600,000 --extend --mark", RuleAction::Set(fields.clone())),
        ("--within 10 minutes mails --same user,mail.kind --extend --mark", RuleAction::Set(fields)),
        ("--all --replace mails", RuleAction::Set(all)),
    ] {
        assert_eq!(operation(&format!("rule {args}")), Operation::Rule { action, yes: false, json: false }, "{args}");
    }
}

#[test]
fn the_age_of_jobs_to_clean_needs_a_unit() {
    for age in ["7", "600,000"] {
        let error = usage_error(parse(split(&format!("clean mails --older-than {age}")), &env(&[])));
        assert!(error.contains("--older-than needs a unit"), "{error}");
    }
    assert_eq!(operation("clean mails --older-than 0"), operation("clean mails"));
    assert_eq!(operation("clean mails --older-than 7d"), operation("clean mails --older-than 168h"));
}

#[test]
fn a_queue_given_as_an_argument_points_to_the_flag() {
    for command in ["why", "release", "retry"] {
        let error = usage_error(parse(split(&format!("{command} localhost orders 42")), &env(&[])));
        assert!(error.contains("Pass the queue with --queue"), "{error}");
    }
}

#[test]
fn a_server_url_as_the_only_argument_is_noticed() {
    for (line, expected) in [
        ("remove redis://db --queue q", true),
        ("release bunqueue://db:6789 --queue q", true),
        ("release https://example.com/page --queue q", false),
        ("release user:42 --queue q", false),
        ("remove redis://db --queue q 7", false),
    ] {
        assert_eq!(request(line, &[]).has_address_as_operand, expected, "{line}");
    }
}

#[test]
fn an_address_that_could_be_a_name_gets_a_hint() {
    let hint = |line: &str| request(line, &[]).address_hint;
    for (line, expected) in [
        ("jobs orders", "--queue"),
        ("keys mail.send --stuck", "--queue"),
        ("adds orders", "--queue"),
        ("jobs --queue orders order-42", "--id"),
        ("replay --queue orders --change 7 order-42", "--removed"),
        ("queues orders", "--queue"),
        ("why --queue q orders order-42", "Omit it"),
        ("mcp orders", "Omit it"),
    ] {
        assert!(hint(line).is_some_and(|hint| hint.contains(expected)), "{line}");
    }
    for address in ["", "localhost", "db:6379", "10.0.0.7", "db.example.com", "redis://db"] {
        assert_eq!(hint(&format!("jobs {address}")), None, "{address}");
    }
    assert!(usage_error(parse(split("jobs shop:orders"), &env(&[]))).contains("pass its name with --queue"));
}
