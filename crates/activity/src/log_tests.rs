//! Tests the log with real files.

use crate::lines::{BYTES_MAX, LINES_MAX};
use crate::{ActivityLog, Change, Ending, Location, Outcome, Server, Source, VARIABLE, Verb};
use onceover_broker::DataLocation;
use std::fs;
use std::path::PathBuf;
use std::time::Duration;

struct Folder(tempfile::TempDir);

impl Folder {
    fn new() -> Folder {
        Folder(tempfile::tempdir().unwrap())
    }

    fn file(&self) -> PathBuf {
        self.0.path().join("activity.jsonl")
    }

    fn open(&self) -> ActivityLog {
        ActivityLog::open(&Location::File(self.file()), None, Source::Cli).with_write_wait(Duration::MAX)
    }
}

fn record(log: &ActivityLog, change: Change, ending: Ending) {
    let recording = log.record(Server::remote("redis://db"), change);
    recording.start();
    recording.finish(ending);
}

fn pause(log: &ActivityLog, queue: &str) {
    record(log, Change::set_paused(queue, true), Ending::new(Outcome::Done));
}

fn summaries(log: &ActivityLog) -> Vec<String> {
    log.entries().unwrap().iter().map(|entry| entry.summary.clone()).collect()
}

#[test]
fn a_change_is_unconfirmed_until_it_finishes() {
    let folder = Folder::new();
    let (log, reader) = (folder.open(), folder.open());
    let recording = log.record(Server::remote("redis://db"), Change::clean("mail", "failed", Some("7d".to_owned())));
    assert!(!folder.file().exists());
    recording.start();
    pause(&log, "other");
    assert_eq!(summaries(&reader), ["Paused queue `other`", "Clean failed jobs older than 7d in `mail`"]);
    assert_eq!(reader.entries().unwrap()[1].outcome, Outcome::Unconfirmed);
    recording.finish(Ending::of_items(12_004, true, false).because("Redis is busy."));
    let entries = reader.entries().unwrap();
    assert_eq!((entries.len(), &*entries[1].summary), (2, "Cleaned 12,004 failed jobs older than 7d in `mail`"));
    assert_eq!((entries[1].outcome, entries[1].detail.as_deref()), (Outcome::Partial, Some("Redis is busy.")));
    #[cfg(unix)]
    assert_eq!(std::os::unix::fs::MetadataExt::mode(&folder.file().metadata().unwrap()) & 0o777, 0o600);
}

#[test]
fn an_entry_states_its_count_once() {
    let folder = Folder::new();
    let log = folder.open();
    for (result, detail) in [
        ("Removed 3 jobs. 1 was skipped.", Some("1 was skipped.")),
        ("Removed 3 jobs.", None),
        ("Removed 3 jobs and 1 schedule.", Some("Removed 3 jobs and 1 schedule.")),
    ] {
        record(&log, Change::many(crate::Verb::REMOVE, "job"), Ending::of_items(3, true, false).because(result));
        assert_eq!(log.entries().unwrap()[0].detail.as_deref(), detail);
    }
}

#[test]
fn a_deferred_add_is_not_called_a_duplicate() {
    let folder = Folder::new();
    let log = folder.open();
    for change in [Change::add("mail"), Change::replay(Some("mail"), "7")] {
        let added = Some(("5".to_owned(), onceover_backend::Decision::Deferred));
        record(&log, change, Ending { added, ..Ending::new(Outcome::Done) });
        assert!(summaries(&log)[0].ends_with(", deferred until job `5` finishes"));
    }
}

#[test]
fn a_message_about_a_payload_is_not_recorded() {
    let folder = Folder::new();
    record(&folder.open(), Change::add("mail"), Ending::new(Outcome::Failed).because("Unexpected hunter2."));
    assert!(!fs::read_to_string(folder.file()).unwrap().contains("hunter2"));
}

#[test]
fn concurrent_writers_lose_nothing_while_the_log_is_trimmed() {
    let folder = Folder::new();
    fill(&folder, LINES_MAX - 10, Outcome::Done, "old");
    std::thread::scope(|scope| {
        for writer in 0..4 {
            let log = folder.open();
            scope.spawn(move || (0..3).for_each(|index| pause(&log, &format!("new-{writer}-{index}"))));
        }
    });
    let entries = folder.open().entries().unwrap();
    assert!(entries.len() < LINES_MAX - 1000);
    assert_eq!(entries.iter().filter(|entry| entry.summary.starts_with("Paused queue `new-")).count(), 12);
}

/// Appends copies of one entry.
fn fill(folder: &Folder, count: usize, outcome: Outcome, name: &str) {
    let log = ActivityLog::default();
    record(&log, Change::named(Verb::RETRY, "job", name), Ending::new(outcome));
    let line = serde_json::to_string(&log.entries().unwrap()[0]).unwrap();
    let (old, rest) = (fs::read_to_string(folder.file()).unwrap_or_default(), line.split_once(',').unwrap().1);
    let first = old.lines().count() + 1;
    let new: String = (first..first + count).map(|seq| format!("{{\"seq\":{seq},{rest}\n")).collect();
    fs::write(folder.file(), old + &new).unwrap();
}

#[test]
fn the_log_is_bounded_in_bytes_and_drops_refusals_first() {
    let folder = Folder::new();
    fill(&folder, 1, Outcome::Done, "first");
    fill(&folder, 2_000, Outcome::ReadOnly, &"\u{1f600}".repeat(100_000));
    assert!(folder.file().metadata().unwrap().len() > BYTES_MAX as u64);
    pause(&folder.open(), "last");
    let summaries = summaries(&folder.open());
    assert_eq!(
        (summaries.len(), &*summaries[0], &*summaries[201]),
        (202, "Paused queue `last`", "Retried job `first`")
    );
}

#[test]
fn an_unfinished_line_costs_no_other_entry() {
    let folder = Folder::new();
    pause(&folder.open(), "a");
    let text = fs::read(folder.file()).unwrap();
    fs::write(folder.file(), [&text[..], b"{\"seq\":2,\"at\":1,\"summary\":\"\xc3"].concat()).unwrap();
    pause(&folder.open(), "b");
    assert_eq!(summaries(&folder.open()), ["Paused queue `b`", "Paused queue `a`"]);
}

#[test]
fn another_file_is_left_alone_and_reported() {
    let folder = Folder::new();
    fs::write(folder.file(), "export PATH\n").unwrap();
    let log = folder.open();
    pause(&log, "a");
    assert_eq!(fs::read_to_string(folder.file()).unwrap(), "export PATH\n");
    assert!(log.notice().unwrap().contains("the file has other content"));
    assert!(log.entries().is_err());
}

#[test]
fn a_locked_log_is_reported_and_catches_up() {
    let folder = Folder::new();
    let lock = fs::File::create(folder.0.path().join("activity.jsonl.lock")).unwrap();
    lock.lock().unwrap();
    let log = folder.open().with_write_wait(Duration::ZERO);
    pause(&log, "a");
    assert!(log.notice().unwrap().contains("locked"));
    drop(lock);
    while summaries(&log) != ["Paused queue `a`"] {
        std::thread::yield_now();
    }
}

#[test]
fn the_data_folder_is_used_without_a_writable_home() {
    let folder = Folder::new();
    fs::write(folder.0.path().join("home"), "").unwrap();
    for (index, home) in [None, Some(folder.0.path().join("home/onceover"))].into_iter().enumerate() {
        let log = ActivityLog::for_broker(
            &Location::UserFolder(home),
            &DataLocation::Folder(folder.0.path().to_owned()),
            Source::Web,
        )
        .with_write_wait(Duration::MAX);
        pause(&log, "a");
        assert_eq!((log.notice(), summaries(&folder.open()).len()), (None, index + 1));
    }
}

#[test]
fn an_ephemeral_or_disabled_log_writes_no_file() {
    let folder = Folder::new();
    let ephemeral = ActivityLog::for_broker(&Location::File(folder.file()), &DataLocation::Memory, Source::Web);
    let off = Location::from_env(&|name| (name == VARIABLE).then(|| " OFF ".to_owned()));
    let off = ActivityLog::open(&off, Some(&folder.file()), Source::Cli);
    [&ephemeral, &off].into_iter().for_each(|log| pause(log, "a"));
    assert_eq!(
        (summaries(&ephemeral).len(), summaries(&off).len(), fs::read_dir(&folder.0).unwrap().count()),
        (1, 0, 0)
    );
    assert!(ephemeral.notice().is_some() && off.notice().is_some());
}

#[test]
fn a_change_to_many_items_names_the_first() {
    let release = || Change::many(Verb::RELEASE, "key");
    let spread = release().with_selection([("mail", "a"), ("sync", "b")].into_iter());
    assert_eq!(spread.result(Some(2)), "Released 2 keys (selected: `a` in `mail`, `b` in `sync`)");
    let many =
        release().in_queue("mail").with_selection(["a", "b", "c", "d", "e", "f"].map(|key| ("mail", key)).into_iter());
    assert_eq!(many.result(Some(6)), "Released 6 keys in `mail` (selected: `a`, `b`, `c`, `d`, `e` and 1 more)");
}
