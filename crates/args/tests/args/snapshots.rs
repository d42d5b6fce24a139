//! Compares every help page and the common errors with the files in `snapshots`. Set `UPDATE_SNAPSHOTS=1` to rewrite the files.

use crate::{env, split, usage_error};
use onceover_args::{Exit, daemon, desktop};
use std::path::Path;

const ERRORS: &str = "\
onceoverd kyes
onceoverd --port 1 start
onceoverd redis://db --no-ui
onceoverd redis://db:port
onceoverd redis://db keys
onceoverd --ports 1
onceoverd --port
onceoverd --port x
onceoverd --no-ui=1
onceoverd --tls-key k
onceoverd --dedup-window always
onceoverd --dedup-window untildone
onceoverd --data=~ada/jobs
onceoverd --rename-queue a=b
onceoverd keys --stuk
onceoverd keys --owner 1
onceoverd keys --json=1
onceoverd keys --queue
onceoverd keys --queue a --queue b
onceoverd keys localhost extra
onceoverd adds --stray
onceoverd jobs --state lost
onceoverd jobs --state faild
onceoverd jobs --limit many
onceoverd jobs --id 7
onceoverd release k
onceoverd release --queue q
onceoverd release --queue q -dash
onceoverd retry --queue q
onceoverd retry --queue q --all localhost 7
onceoverd remove --queue q --all
onceoverd rule --all
onceoverd rule mails --within 10m
onceoverd rule mails --all --within soon
onceoverd rule mails --all --same a
onceoverd rule mails --all --stop
onceoverd rule mails --all --within 1s --within 2s
onceoverd rule mails --same --mark
onceoverd rule mails --sames a
onceoverd backup --data /d
onceoverd backup -
onceoverd backup a restore
onceoverd backup x --rename-queue a=b
onceoverd reset now
onceoverd import x --rename-queue a
onceoverd move
onceoverd move bunqueue://db --queue a --queue b
onceover bakup
onceover shop:6379
onceover --prot 1
onceover --data
onceover --port 70000
onceover restore
onceover restore redis://production
onceover reset redis://production
onceover redis://production reset";

fn run(line: &str) -> Result<(), Exit> {
    match split(line).split_first() {
        Some((program, args)) if program == "onceover" => desktop::parse(args.to_vec(), &env(&[])).map(drop),
        Some((_, args)) => daemon::parse(args.to_vec(), &env(&[])).map(drop),
        None => panic!("empty command line"),
    }
}

fn assert_snapshot(name: &str, lines: impl Iterator<Item = String>, output: impl Fn(&str) -> String) {
    let actual: String = lines.map(|line| format!("$ {line}\n{}\n", output(&line))).collect();
    assert_generated(&format!("tests/args/snapshots/{name}"), &actual);
}

/// Compares a file, whose path is relative to this crate, with the text that it is generated from.
pub fn assert_generated(name: &str, actual: &str) {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join(name);
    if std::env::var_os("UPDATE_SNAPSHOTS").is_some() {
        std::fs::write(&path, actual).expect("the snapshot is writable");
    }
    let expected = std::fs::read_to_string(&path).expect("the snapshot is readable");
    let difference = actual.lines().zip(expected.lines()).find(|(actual, expected)| actual != expected);
    assert!(
        actual.lines().eq(expected.lines()),
        "{name} differs: {difference:?}. Run with UPDATE_SNAPSHOTS=1 and review the diff."
    );
}

/// Returns the command line for each help page.
fn help_lines() -> impl Iterator<Item = String> {
    [daemon::command(), desktop::command()].into_iter().flat_map(|root| {
        let names = root.get_subcommands().map(|command| format!(" {}", command.get_name()));
        [String::new()]
            .into_iter()
            .chain(names)
            .map(|name| format!("{}{name} --help", root.get_name()))
            .collect::<Vec<_>>()
    })
}

fn help(line: &str) -> String {
    match run(line) {
        Err(Exit::Help(text)) => text,
        other => panic!("{line}: {other:?}"),
    }
}

#[test]
fn help_pages() {
    assert_snapshot("help.txt", help_lines(), help);
}

#[test]
fn common_errors() {
    assert_snapshot("errors.txt", ERRORS.lines().map(str::to_owned), |line| usage_error(run(line)));
}

#[test]
fn every_help_page_has_valid_examples() {
    for line in help_lines() {
        let page = help(&line);
        let (_, rest) = page.split_once("Examples:\n").expect("the page has examples");
        for example in rest.lines().take_while(|example| !example.is_empty()) {
            // Drops leading variables and the trailing description, and keeps quoted JSON in one argument.
            let example = &example[example.find("onceover").expect("the example runs a program")..];
            let example = example.split("  ").next().unwrap_or(example).replace("\": ", "\":");
            assert_eq!(run(&example), Ok(()), "{example}");
        }
    }
}

#[test]
fn errors_do_not_echo_secrets() {
    let commands =
        ["", "serve", "keys x", "jobs --state", "release --queue q a b", "reset", "restore", "move x", "redis://db"];
    let secrets = [
        "redis://:s3cret@db",
        "--password=s3cret",
        "--redis://:s3cret@db",
        "-ps3cret",
        "--no-ui=s3cret",
        "--json=s3cret",
    ];
    let values = ["--port :s3cret@db", "--host db/#token=s3cret", "db/#token=s3cret x y", "-- redis://:s3cret@db x"];
    let mut errors = 0;
    for program in ["onceover", "onceoverd"] {
        for (command, secret) in
            commands.iter().flat_map(|command| secrets.iter().chain(&values).map(move |secret| (command, secret)))
        {
            if let Err(Exit::Usage(text)) = run(&format!("{program} {command} {secret}")) {
                assert!(!text.contains("s3cret"), "{program} {command} {secret}: {text}");
                errors += 1;
            }
        }
    }
    // The remaining lines are valid addresses for the web UI.
    assert!(errors >= 2 * commands.len() * (secrets.len() + values.len()) - 3, "{errors}");
}
