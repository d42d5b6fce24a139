//! Tests the alert file's limits, its use by several processes, and files that cannot be used.

use super::file::{FILE_NAME, SERVERS_MAX};
use super::*;
use crate::fixtures::TempDir;
use onceover_engine::model::history::{ALL_QUEUES, HISTORY_QUEUES_MAX, Period};

const MINUTE: i64 = 60_000;

fn alert(started_at: i64, ended_at: i64, peak: u64) -> LoggedAlert {
    let (kind, queue) = ("no_worker".to_owned(), "q".to_owned());
    LoggedAlert { kind, queue, started_at, is_start_known: true, ended_at, is_resolved: false, peak }
}

fn save(file: &mut AlertFile, alerts: &[LoggedAlert]) {
    file.save(alerts, &Samples::default()).unwrap();
}

fn depth(jobs: u64) -> Sample {
    Sample { depth: Some(jobs), ..Sample::default() }
}

#[test]
fn overlapping_records_become_one_alert() {
    let mut file = AlertFile::in_memory();
    save(&mut file, &[alert(10, 20, 7), alert(40, 50, 1)]);
    save(&mut file, &[LoggedAlert { is_resolved: true, ..alert(15, 30, 3) }]);
    assert_eq!(file.alerts(0).unwrap(), [LoggedAlert { is_resolved: true, ..alert(10, 30, 7) }, alert(40, 50, 1)]);
}

#[test]
fn the_oldest_alerts_and_servers_are_deleted() {
    let mut file = AlertFile::in_memory();
    save(&mut file, &(0..=ALERTS_MAX as i64).map(|at| alert(at, at, 1)).collect::<Vec<_>>());
    let kept = file.alerts(0).unwrap();
    assert_eq!((kept.len(), kept[0].started_at), (ALERTS_MAX, 1));

    let folder = TempDir::new();
    let server = |number: usize| AlertFile::remote(folder.path(), &number.to_string());
    (0..=SERVERS_MAX).for_each(|number| save(&mut server(number), &[alert(1, 2, 1)]));
    assert_eq!([0, 1, SERVERS_MAX].map(|number| server(number).alerts(0).unwrap().len()), [0, 1, 1]);
    let conn = rusqlite::Connection::open(folder.file().with_file_name(FILE_NAME)).unwrap();
    assert_eq!(conn.query_row("SELECT count(*) FROM alerts", [], |row| row.get(0)), Ok(SERVERS_MAX as i64));
}

#[test]
fn samples_are_limited_in_age_and_in_queues() {
    let (mut file, mut samples) = (AlertFile::in_memory(), Samples::default());
    samples.record(0, 0, ALL_QUEUES, depth(1));
    (0..=HISTORY_QUEUES_MAX).for_each(|queue| samples.record(0, 0, &queue.to_string(), depth(1)));
    file.save(&[], &samples).unwrap();
    let stored = file.samples(Period::HOUR, None).unwrap();
    let interval = stored.interval(Period::HOUR, 0).unwrap();
    assert_eq!((interval.len(), interval[ALL_QUEUES].is_partial), (HISTORY_QUEUES_MAX + 1, true));

    let mut later = Samples::default();
    later.record(120 * MINUTE, 120 * MINUTE, ALL_QUEUES, depth(9));
    file.save(&[], &later).unwrap();
    assert_eq!(file.samples(Period::HOUR, None).unwrap().interval(Period::HOUR, 0), None);
    let month = file.samples(Period::MONTH, None).unwrap();
    assert_eq!(month.interval(Period::MONTH, 0).unwrap()[ALL_QUEUES].depth, Some(9));
}

#[test]
fn jobs_that_two_processes_counted_are_stored_once() {
    let mut file = AlertFile::in_memory();
    for range in [(0, 10), (5, 12), (12, 20)] {
        let mut samples = Samples::default();
        let failed = FinishedJobs { counted: 4, ..FinishedJobs::default() };
        samples.record(range.1, range.1, "q", Sample { failed, ..Sample::default() });
        samples.counted_range = Some(range);
        file.save(&[], &samples).unwrap();
    }
    let stored = file.samples(Period::HOUR, Some("q")).unwrap();
    assert_eq!(stored.interval(Period::HOUR, 0).unwrap()["q"].failed.counted, 8);
}

#[test]
fn retained_jobs_include_those_that_were_removed_before() {
    let mut samples = Samples::default();
    for (retained, removed) in [(10, 0), (0, 3), (9, 0), (0, 9)] {
        let failed = FinishedJobs { retained, counted: 0, removed };
        samples.record(0, 0, "q", Sample { failed, ..Sample::default() });
    }
    assert_eq!(samples.interval(Period::HOUR, 0).unwrap()["q"].failed.retained, 12);
}

#[test]
fn reading_creates_no_file_and_a_damaged_one_is_moved_aside() {
    let folder = TempDir::new();
    let (mut file, path) = (AlertFile::local(&folder.file()), folder.file().with_file_name(FILE_NAME));
    assert_eq!((file.alerts(0).unwrap().len(), path.exists()), (0, false));
    std::fs::write(&path, "not a database, but long enough to have a header").unwrap();
    save(&mut file, &[alert(1, 2, 3)]);
    assert_eq!(file.alerts(0).unwrap(), [alert(1, 2, 3)]);
    assert!(std::fs::read_to_string(file.damaged_copy().unwrap()).unwrap().starts_with("not a database"));
}

#[test]
fn foreign_and_newer_files_are_not_changed() {
    let cases = [
        ("CREATE TABLE notes (text)", "another program"),
        ("PRAGMA application_id = 0x4f6e6341; PRAGMA user_version = 2", "newer version"),
    ];
    for (setup, cause) in cases {
        let folder = TempDir::new();
        let path = folder.file().with_file_name(FILE_NAME);
        rusqlite::Connection::open(&path).unwrap().execute_batch(setup).unwrap();
        let before = std::fs::read(&path).unwrap();
        let error = AlertFile::local(&folder.file()).save(&[alert(1, 2, 3)], &Samples::default()).unwrap_err();
        assert!(error.to_string().contains(cause), "{error}");
        assert_eq!(std::fs::read(&path).unwrap(), before);
    }
}
