//! Tests when alerts start and end, what is announced, and what survives a restart. The tests supply the time.

use crate::alerts::monitor::{AffectedKeys, Check, MINUTE, QueueMetrics};
use crate::alerts::tracker::Tracker;
use crate::history::charts::build_view;
use onceover_broker::alert_store::AlertFile;
use onceover_engine::model::history::{Period, Series};
use onceover_engine::time::Timestamp;
use onceover_explain::api::request::{HistoryPeriod, HistoryQuery};
use onceover_explain::api::view::{AlertCause, AlertEnd, AlertKind, HistoryView};
use std::ops::Range;
use std::path::PathBuf;

const CHECKS_PER_MINUTE: i64 = 2;

struct Folder(tempfile::TempDir);

impl Folder {
    fn new() -> Folder {
        Folder(tempfile::tempdir().unwrap())
    }

    /// Dropping the tracker saves nothing, like a killed process.
    fn start(&self) -> Tracker {
        Tracker::local(AlertFile::local(&self.0.path().join("onceover.db")))
    }

    fn file(&self) -> PathBuf {
        self.0.path().join("onceover-alerts.dat")
    }
}

fn tracker() -> Tracker {
    Tracker::local(AlertFile::in_memory())
}

fn queue(waiting: u64, has_worker: bool) -> QueueMetrics {
    QueueMetrics {
        queue: "q".to_owned(),
        waiting: Some(waiting),
        ready: waiting,
        has_worker,
        ..QueueMetrics::default()
    }
}

fn with_keys(kind: AlertKind, since: Option<i64>) -> QueueMetrics {
    let mut keys = AffectedKeys::default();
    keys.add("k", since);
    QueueMetrics { keys: [(kind, keys)].into(), ..queue(0, true) }
}

/// Checks a queue throughout these minutes, and returns each announced alert with its minute.
fn run(tracker: &mut Tracker, minutes: Range<i64>, metrics: impl Fn(i64) -> QueueMetrics) -> Vec<(i64, AlertCause)> {
    let checks = minutes.start * CHECKS_PER_MINUTE..minutes.end * CHECKS_PER_MINUTE;
    let observe = |index: i64| {
        let (now, minute) = (index * MINUTE / CHECKS_PER_MINUTE, index / CHECKS_PER_MINUTE);
        let changes = tracker.observe(Check { now, queues: vec![metrics(minute)], ..Check::default() });
        changes.raised.into_keys().map(move |cause| (minute, cause))
    };
    checks.flat_map(observe).collect()
}

/// Returns the start and end in minutes, the kind of end and the peak of each past alert, newest first.
fn log(tracker: &mut Tracker, minute: i64) -> Vec<(i64, i64, AlertEnd, String)> {
    let resolved = tracker.view(0, minute * MINUTE).resolved.into_iter();
    resolved.map(|alert| (alert.started_at / MINUTE, alert.ended_at / MINUTE, alert.end, alert.peak)).collect()
}

fn history(tracker: &mut Tracker, minute: i64) -> HistoryView {
    let (now, query) =
        (Timestamp(minute * MINUTE), HistoryQuery { queue: Some("q".to_owned()), period: HistoryPeriod::Hour });
    let (mut view, samples) =
        (build_view(&Series::new(Period::HOUR, now), now, Vec::new(), Vec::new()), tracker.samples(&query));
    tracker.complete_history(&mut view, &query, &samples, None);
    view
}

#[test]
fn an_outage_is_logged_from_its_first_check_with_its_peak() {
    let mut tracker = tracker();
    let outage = |minute| match minute {
        5 => QueueMetrics { is_worker_silent: true, ..queue(3, true) },
        6..12 => queue(if minute == 9 { 412 } else { 7 }, false),
        20 => queue(1, false),
        _ => queue(0, true),
    };
    assert_eq!(run(&mut tracker, 0..30, outage), [(8, AlertCause::NoWorker)]);
    assert_eq!(log(&mut tracker, 30), [(5, 12, AlertEnd::Resolved, "peak backlog: 412 jobs".to_owned())]);
    assert!(tracker.view(0, 30 * MINUTE).resolved[0].start_known);
}

#[test]
fn an_alert_is_announced_again_only_after_the_cooldown() {
    let raised = run(&mut tracker(), 0..120, |minute| queue(1, minute == 10 || (30..60).contains(&minute)));
    assert_eq!(raised, [(2, AlertCause::NoWorker), (62, AlertCause::NoWorker)]);
}

#[test]
fn a_long_wait_requires_a_worker() {
    let waiting = |jobs, has_worker| {
        move |minute: i64| QueueMetrics { held_up: (minute >= 15).then(Default::default), ..queue(jobs, has_worker) }
    };
    assert_eq!(run(&mut tracker(), 0..30, waiting(1, true)), [(15, AlertCause::LongWait)]);
    assert_eq!(run(&mut tracker(), 0..30, waiting(1, false)), [(2, AlertCause::NoWorker)]);
    assert_eq!(run(&mut tracker(), 0..30, waiting(0, false)), []);
}

#[test]
fn the_failure_rate_is_compared_with_the_baseline() {
    let failed =
        |minute: i64| 1_000 + 2 * minute + if minute >= 50 { 15 } else { 0 } + if minute >= 100 { 40 } else { 0 };
    let metrics = |minute| QueueMetrics { failed: Some(failed(minute).unsigned_abs()), ..queue(0, true) };
    let mut tracker = tracker();
    assert_eq!(run(&mut tracker, 0..120, metrics), [(3, AlertCause::FailuresRise), (100, AlertCause::FailuresRise)]);
    assert_eq!(run(&mut tracker, 600..601, metrics), [], "failures between two series of checks are not recent");
}

#[test]
fn a_job_that_fails_again_is_counted_once() {
    let text = |metrics: &dyn Fn(i64) -> QueueMetrics| {
        let mut tracker = tracker();
        run(&mut tracker, 0..4, metrics);
        tracker.view(0, 4 * MINUTE - MINUTE / 2).active[0].text.clone()
    };
    // Six jobs fail in minute 1 and are retried in minute 2. In minute 3, they fail again, with two others.
    let local = |minute: i64| {
        let (failed, jobs) = [(0, 0), (6, 6), (6, 0), (14, 8)][usize::try_from(minute).unwrap()];
        let failed_jobs = (0..jobs).map(|job| (job, minute * MINUTE)).collect();
        QueueMetrics { failed: Some(failed), failed_jobs, ..queue(0, true) }
    };
    let remote = |minute| QueueMetrics { failed: Some(100 + local(minute).failed_jobs.len() as u64), ..queue(0, true) };
    for text in [text(&local), text(&remote)] {
        assert!(text.starts_with("8 jobs failed permanently"), "{text}");
    }
}

#[test]
fn debouncing_raises_an_alert_only_if_it_goes_on() {
    let postponed = |_| with_keys(AlertKind::PostponedJobs, Some(0));
    assert_eq!(run(&mut tracker(), 0..2, postponed), []);
    assert_eq!(run(&mut tracker(), 0..3, postponed), [(2, AlertCause::PostponedJobs)]);
}

#[test]
fn an_alert_keeps_its_start_across_a_short_restart_only() {
    let folder = Folder::new();
    run(&mut folder.start(), 0..10, |minute| queue(9, minute == 0));

    let mut restarted = folder.start();
    assert_eq!(run(&mut restarted, 12..20, |_| queue(4, false)), [], "it has been announced");
    let view = restarted.view(0, 20 * MINUTE);
    assert_eq!((view.active[0].started_at, view.active[0].start_known, view.resolved.len()), (MINUTE, true, 0));

    let mut later = folder.start();
    assert_eq!(run(&mut later, 40..43, |_| queue(4, false)), [(42, AlertCause::NoWorker)]);
    assert_eq!(log(&mut later, 43), [(1, 19, AlertEnd::LastSeen, "peak backlog: 9 jobs".to_owned())]);
    let view = later.view(0, 43 * MINUTE);
    assert_eq!((view.active[0].started_at, view.active[0].start_known), (40 * MINUTE, false));
}

#[test]
fn an_alert_that_cleared_between_checks_ends_when_it_was_last_seen() {
    let mut tracker = tracker();
    run(&mut tracker, 0..5, |_| queue(1, false));
    run(&mut tracker, 7..8, |_| queue(0, true));
    assert_eq!(log(&mut tracker, 8), [(0, 4, AlertEnd::LastSeen, "peak backlog: 1 job".to_owned())]);
}

#[test]
fn unread_keys_do_not_resolve_an_alert() {
    let mut tracker = tracker();
    run(&mut tracker, 1..2, |_| with_keys(AlertKind::StuckKeys, None));
    tracker.observe(Check { now: 2 * MINUTE, queues: vec![queue(0, true)], lacks_keys: true, ..Check::default() });
    run(&mut tracker, 3..4, |_| with_keys(AlertKind::StuckKeys, None));
    let view = tracker.view(0, 4 * MINUTE);
    assert_eq!((view.active[0].started_at, view.resolved.len()), (MINUTE, 0));
}

#[test]
fn a_muted_alert_is_logged_and_is_announced_when_the_mute_ends() {
    let folder = Folder::new();
    assert!(folder.start().mute_queue(("q".to_owned(), None), true, Some(20 * MINUTE as u64), 0).unwrap().ok);
    let mut tracker = folder.start();
    assert_eq!(run(&mut tracker, 0..15, |minute| queue(1, minute == 5)), []);
    let view = tracker.view(0, 15 * MINUTE);
    assert_eq!((view.active[0].muted, view.resolved.len(), tracker.summary().count), (true, 1, 0));
    assert!(tracker.by_cause().iter().all(|alert| alert.queues.is_empty()));
    assert_eq!(run(&mut tracker, 15..25, |_| queue(1, false)), [(20, AlertCause::NoWorker)]);
    assert_eq!((tracker.view(0, 25 * MINUTE).muted_queues.len(), tracker.summary().count), (0, 1));
}

#[test]
fn charts_have_depths_bands_and_gaps() {
    let folder = Folder::new();
    let mut first = folder.start();
    run(&mut first, 0..6, |minute| if minute < 4 { queue(10 + minute.unsigned_abs(), false) } else { queue(0, true) });
    first.save();
    let mut second = folder.start();
    run(&mut second, 8..10, |_| queue(2, true));
    let view = history(&mut second, 9);
    let last: Vec<_> = view.points[52..].iter().map(|point| (point.depth, point.gap)).collect();
    let known = |jobs| (Some(jobs), false);
    assert_eq!(last, [known(12), known(13), known(0), known(0), (None, true), (None, true), known(2), known(2)]);
    assert_eq!((view.total.depth, view.depth_now, view.total_before.gap), (Some(13), Some(2), true));
    assert_eq!(
        view.alerts.iter().map(|alert| (alert.started_at, alert.ended_at)).collect::<Vec<_>>(),
        [(0, 4 * MINUTE)]
    );
}

#[test]
fn an_idle_broker_writes_nothing_until_it_stops() {
    let folder = Folder::new();
    let mut tracker = folder.start();
    run(&mut tracker, 0..60, |_| queue(0, false));
    assert!(!folder.file().exists());
    tracker.save();
    assert!(history(&mut folder.start(), 59).points.iter().all(|point| point.depth == Some(0)));
}

#[test]
fn alerts_stay_in_memory_while_the_file_cannot_be_written() {
    let folder = Folder::new();
    std::fs::create_dir(folder.file()).unwrap();
    let mut tracker = folder.start();
    run(&mut tracker, 0..6, |minute| queue(1, minute > 3));
    let view = tracker.view(0, 6 * MINUTE);
    assert_eq!(view.resolved.len(), 1);
    assert!(view.storage_error.unwrap().starts_with("Alerts are kept only until Onceover stops. Cannot use"));
    assert!(!tracker.mute_queue(("q".to_owned(), None), true, None, 6 * MINUTE).unwrap().ok);

    std::fs::remove_dir(folder.file()).unwrap();
    tracker.save();
    assert_eq!(tracker.view(0, 6 * MINUTE).storage_error, None);
    assert_eq!(log(&mut folder.start(), 6), [(0, 4, AlertEnd::Resolved, "peak backlog: 1 job".to_owned())]);
}
