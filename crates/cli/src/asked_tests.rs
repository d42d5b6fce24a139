//! Command lines as people write them.

use super::*;

fn parse(args: &[&str], names: &[(&str, &str)]) -> Option<Result<Option<Asked>, UsageError>> {
    let lookup = |name: &str| names.iter().find(|(key, _)| *key == name).map(|(_, value)| (*value).to_owned());
    Asked::parse(&args.iter().map(|arg| (*arg).to_owned()).collect::<Vec<_>>(), lookup)
}

fn asked(args: &[&str], names: &[(&str, &str)]) -> Asked {
    match parse(args, names) {
        Some(Ok(Some(asked))) => asked,
        Some(Err(error)) => panic!("{args:?}: {error}"),
        _ => panic!("{args:?}: no command"),
    }
}

fn refusal(args: &[&str]) -> String {
    match parse(args, &[]) {
        Some(Err(error)) => error.to_string(),
        _ => panic!("{args:?} is accepted"),
    }
}

#[test]
fn without_an_address_it_is_the_local_broker() {
    let place = |args: &[&str], names: &[(&str, &str)]| {
        let url = asked(args, names).at;
        (url.to_string().replace("bunqueue://", ""), url.password().map(str::to_owned))
    };
    assert_eq!(place(&["keys"], &[]), ("127.0.0.1:6789".to_owned(), None));
    let names = [("TCP_PORT", "1"), ("AUTH_TOKENS", "a,b")];
    assert_eq!(place(&["keys"], &names), ("127.0.0.1:1".to_owned(), Some("a".to_owned())));
    assert_eq!(place(&["keys", "--port=7"], &names).0, "127.0.0.1:7");
}

#[test]
fn the_last_loose_word_of_a_release_is_the_key() {
    let wanted = |args: &[&str]| match asked(args, &[]) {
        Asked { at, what: Do::Release(wanted) } => (broker_address(&at) == Ok(None), wanted),
        Asked { what, .. } => panic!("{what:?}"),
    };
    let (is_redis, one) = wanted(&["release", "--queue", "q", "a b"]);
    assert!(!is_redis && one.key == "a b" && one.queue == "q" && !one.yes && one.owner.is_none());
    let (is_redis, one) = wanted(&["release", "localhost", "k", "--yes", "--queue=q", "--owner", "7"]);
    assert!(is_redis && one.key == "k" && one.yes && one.owner.as_deref() == Some("7"));
    let (_, one) = wanted(&["release", "--queue", "q", "--", "--yes"]);
    assert!(one.key == "--yes" && !one.yes);
}

#[test]
fn flags_and_their_aliases_mean_the_same() {
    for flag in ["--stuck", "--stray"] {
        assert_eq!(asked(&["keys", flag], &[]).what, Do::Keys(KeysWanted { queue: None, stray: true, json: false }));
        assert_eq!(refusal(&["adds", flag]), format!("unexpected argument '{flag}'."));
    }
    for flag in ["--drop-deferred", "--drop-kept"] {
        let what = asked(&["release", "--queue=q", "k", flag], &[]).what;
        assert!(matches!(what, Do::Release(ReleaseWanted { drop_kept: true, .. })), "{flag}");
    }
}

#[test]
fn the_environment_may_have_the_password() {
    let names = [("REDISCLI_AUTH", "secret")];
    assert!(matches!(asked(&["keys", "localhost"], &names).at, address if !format!("{address:?}").contains("secret")));
}

#[test]
fn wrong_usage_is_refused_by_name() {
    assert_eq!(refusal(&["keys", "--owner", "1"]), "unexpected argument '--owner'.");
    assert_eq!(refusal(&["keys", "--json=1"]), "--json takes no value.");
    assert_eq!(refusal(&["keys", "--queue"]), "--queue needs a value.");
    assert_eq!(refusal(&["release", "k"]), "missing --queue QUEUE.");
    assert_eq!(refusal(&["release", "--queue", "q"]), "missing the KEY to release.");
    assert!(!refusal(&["keys", "redis://:secret@localhost", "b"]).contains("secret"));
    assert!(parse(&["backup", "keys"], &[]).is_none() && parse(&[], &[]).is_none());
    assert!(matches!(parse(&["release", "-h"], &[]), Some(Ok(None))));
}

#[test]
fn each_command_reads_its_own_flags() {
    let what = |args: &[&str]| asked(args, &[]).what;
    let adds = AddsWanted { queue: Some("q".to_owned()), follow: true, json: true };
    assert_eq!(what(&["adds", "localhost", "--queue", "q", "--follow", "--json"]), Do::Adds(adds));
    let query =
        JobsQuery { queue: None, states: vec![JobState::Failed], words: "no stock".to_owned(), skip_data: false };
    let jobs = JobsWanted { query, limit: 7, json: false };
    assert_eq!(what(&["jobs", "--state=failed", "--find", "no stock", "--limit=7"]), Do::Jobs(jobs));
    let job = JobWanted { queue: "q".to_owned(), id: "42".to_owned(), json: false };
    assert_eq!(what(&["jobs", "--queue=q", "--id=42"]), Do::Job(job));
    let change = |change, id: Option<&str>| {
        Do::Change(ChangeWanted { change, queue: "q".to_owned(), id: id.map(str::to_owned), yes: true, json: false })
    };
    assert_eq!(what(&["retry", "--queue=q", "42", "--yes"]), change(JobChange::Retry, Some("42")));
    assert_eq!(what(&["promote", "localhost", "--queue=q", "--all", "--yes"]), change(JobChange::Promote, None));
    assert_eq!(refusal(&["remove", "--queue=q", "--all"]), "unexpected argument '--all'.");
    let data = Some("{}".to_owned());
    let replay = ReplayWanted { queue: "q".to_owned(), id: "42".to_owned(), data, yes: false, json: true };
    assert_eq!(what(&["replay", "--queue=q", "42", "--data", "{}", "--json"]), Do::Replay(replay));
    assert_eq!(refusal(&["jobs", "--state", "lost"]), "--state must be a job state, such as failed.");
    assert_eq!(refusal(&["jobs", "--limit", "many"]), "--limit must be a number.");
    assert_eq!(refusal(&["retry", "--queue=q"]), "missing the job ID.");
}

#[test]
fn port_and_host_flags_complete_an_address_or_agree_with_it() {
    let server = |args: &[&str]| asked(args, &[]).at.to_string();
    assert_eq!(server(&["keys", "redis.example", "--port", "6380"]), "redis.example:6380");
    assert_eq!(server(&["keys", "localhost:6380/2", "--port", "6380", "--host", "127.0.0.1"]), "localhost:6380/2");
    assert_eq!(
        server(&["keys", "bunqueue://secret@db", "--port", "7000"]),
        server(&["keys", "bunqueue://secret@db:7000"])
    );
    for address in ["redis://db:6379", "bunqueue://db:6789", "https://db/#token=a", "unix:///run/redis.sock"] {
        assert!(refusal(&["keys", address, "--port", "7000"]).starts_with("--port and ADDRESS"), "{address}");
        assert!(refusal(&["keys", address, "--host", "127.0.0.1"]).starts_with("--host and ADDRESS"), "{address}");
    }
}
