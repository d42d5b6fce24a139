//! Tests when alerts start and end, what is announced, and what survives a restart. The tests supply the time.

use crate::alerts::monitor::{Check, MINUTE, QueueMetrics};
use crate::alerts::tracker::Tracker;
use crate::history::charts::build_view;
use onceover_broker::alert_store::AlertFile;
use onceover_engine::model::history::{Period, Series};
use onceover_engine::time::Timestamp;
use onceover_views::api::request::{HistoryPeriod, HistoryQuery};
use onceover_views::api::view::{AlertCause, AlertEnd, AlertKind, HistoryView};
use onceover_views::rows::finding::{Code, Finding, Span};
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
    let finding = Finding { count: waiting, ..Finding::error(Code::NoWorkers, String::new(), "") };
    let findings = Vec::from_iter((waiting > 0 && !has_worker).then_some(finding));
    QueueMetrics { queue: "q".to_owned(), waiting: Some(waiting), findings, ..QueueMetrics::default() }
}

fn with(finding: Finding) -> QueueMetrics {
    QueueMetrics { findings: vec![finding], ..queue(0, true) }
}

fn error(code: Code) -> Finding {
    Finding::error(code, String::new(), "")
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
fn an_outage_is_logged_from_its_start_and_announced_after_two_minutes() {
    let mut tracker = tracker();
    let outage = |minute| match minute {
        6..12 => with(Finding {
            count: if minute == 9 { 412 } else { 7 },
            span: Span::of([5 * MINUTE]),
            ..error(Code::NoWorkers)
        }),
        _ => queue(0, true),
    };
    assert_eq!(run(&mut tracker, 0..30, outage), [(7, AlertCause::NoWorker)]);
    assert_eq!(log(&mut tracker, 30), [(5, 12, AlertEnd::Resolved, "peak backlog: 412 jobs".to_owned())]);
    assert!(tracker.view(0, 30 * MINUTE).resolved[0].start_known);
}

#[test]
fn an_alert_is_announced_again_only_after_the_cooldown() {
    let raised = run(&mut tracker(), 0..120, |minute| queue(1, minute == 10 || (30..60).contains(&minute)));
    assert_eq!(raised, [(0, AlertCause::NoWorker), (60, AlertCause::NoWorker)]);
}

#[test]
fn a_dormant_finding_is_not_announced() {
    let dormant = |_| with(Finding { is_error: false, is_dormant: true, ..error(Code::NoWorkers) });
    assert_eq!(run(&mut tracker(), 0..5, dormant), []);
}

#[test]
fn a_mute_of_shared_keys_covers_queued_copies() {
    let mut tracker = tracker();
    assert!(tracker.mute_queue(("q".to_owned(), Some(AlertKind::Twin)), true, None, 0).unwrap().ok);
    run(&mut tracker, 0..1, |_| with(error(Code::QueuedCopies)));
    assert!(tracker.view(0, MINUTE).active[0].muted);
}

#[test]
fn an_alert_keeps_its_start_across_a_short_restart_only() {
    let folder = Folder::new();
    run(&mut folder.start(), 0..10, |minute| queue(9, minute == 0));

    let mut restarted = folder.start();
    assert_eq!(run(&mut restarted, 12..20, |_| queue(4, false)), [], "it has been announced");
    let view = restarted.view(0, 20 * MINUTE);
    assert_eq!((view.active[0].started_at, view.active[0].start_known, view.resolved.len()), (MINUTE, false, 0));

    let mut later = folder.start();
    assert_eq!(run(&mut later, 40..43, |_| queue(4, false)), [(40, AlertCause::NoWorker)]);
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
    run(&mut tracker, 1..2, |_| with(error(Code::StuckKey)));
    tracker.observe(Check { now: 2 * MINUTE, queues: vec![queue(0, true)], lacks_keys: true, ..Check::default() });
    run(&mut tracker, 3..4, |_| with(error(Code::StuckKey)));
    let view = tracker.view(0, 4 * MINUTE);
    assert_eq!((view.active[0].started_at, view.resolved.len()), (MINUTE, 0));
}

#[test]
fn a_queue_that_cannot_be_judged_does_not_resolve_its_alert() {
    let unknown = QueueMetrics { unjudged_kinds: vec![AlertKind::NoWorker], ..queue(1, true) };
    let unsearched = QueueMetrics { lacks_findings: true, ..queue(1, true) };
    for (code, unjudged) in [(Code::NoWorkers, unknown), (Code::FailureRate, unsearched)] {
        let mut tracker = tracker();
        run(&mut tracker, 1..2, |_| with(error(code)));
        run(&mut tracker, 2..4, |_| unjudged.clone());
        assert_eq!(log(&mut tracker, 4)[0].2, AlertEnd::LastSeen);
        run(&mut tracker, 4..5, |_| with(error(code)));
        let view = tracker.view(0, 5 * MINUTE);
        assert_eq!((view.active[0].started_at, view.resolved.len()), (MINUTE, 0));

        run(&mut tracker, 5..20, |_| unjudged.clone());
        run(&mut tracker, 20..21, |_| with(error(code)));
        assert_eq!(tracker.view(0, 21 * MINUTE).active[0].started_at, 20 * MINUTE);
    }
}

#[test]
fn a_new_restart_time_ends_an_alert_only_if_a_job_has_run() {
    let since = |minute| Finding { span: Span::of([minute * MINUTE]), ..error(Code::NoWorkers) };
    let restarting =
        |minute, moved_at| QueueMetrics { missing_workers: Some(since(minute)), moved_at, ..queue(1, true) };
    let mut tracker = tracker();
    run(&mut tracker, 1..3, |_| restarting(1, Some(MINUTE)));
    assert_eq!(tracker.summary().count, 0);
    run(&mut tracker, 3..4, |_| with(since(1)));
    run(&mut tracker, 4..5, |_| restarting(3, Some(MINUTE)));
    assert_eq!((tracker.summary().count, log(&mut tracker, 5).len()), (1, 0));
    run(&mut tracker, 5..6, |_| restarting(5, Some(5 * MINUTE)));
    assert_eq!((tracker.summary().count, log(&mut tracker, 6)[0].2), (0, AlertEnd::Resolved));

    run(&mut tracker, 8..9, |_| with(since(6)));
    run(&mut tracker, 9..10, |_| QueueMetrics { unrecorded_until: Some(9 * MINUTE), ..restarting(8, None) });
    assert_eq!((tracker.summary().count, log(&mut tracker, 10)[0].2), (0, AlertEnd::LastSeen));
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
