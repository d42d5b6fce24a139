//! Chart data for a period and for the preceding period.

use onceover_broker::alert_store::Samples;
use onceover_engine::model::history::{ALL_QUEUES, Period, Series, Tally};
use onceover_engine::time::Timestamp;
use onceover_views::api::request::{HistoryPeriod, HistoryQuery};
use onceover_views::api::view::{HistoryPoint, HistoryView};

pub fn period(requested: HistoryPeriod) -> Period {
    match requested {
        HistoryPeriod::Hour => Period::HOUR,
        HistoryPeriod::Day => Period::DAY,
        HistoryPeriod::Week => Period::WEEK,
        HistoryPeriod::Month => Period::MONTH,
    }
}

/// Builds the chart data for any backend. `curve` holds the preceding period followed by the requested one.
pub fn build_view(curve: &Series, now: Timestamp, queues: Vec<String>, notes: Vec<String>) -> HistoryView {
    let steps = curve.period.steps as usize;
    let [(before, total_before), (points, total)] = [0, steps].map(|first| {
        let mut sum = Tally::default();
        curve.tallies[first..first + steps].iter().for_each(|tally| sum.add(tally));
        let points = (first..first + steps).map(|step| point(curve.step_start(step), &curve.tallies[step]));
        (points.collect(), point(curve.step_start(first), &sum))
    });
    let (now, step_ms, depth_now, alerts) = (now.0, curve.period.step.0, None, Vec::new());
    HistoryView { now, queues, step_ms, points, total, before, total_before, depth_now, alerts, notes }
}

/// Fills in the queue depth, and marks the intervals without data. `adds_since` is the time from which a remote server's adds are
/// known, and `None` for the local broker, which counts adds whenever it runs.
pub fn add_samples(view: &mut HistoryView, query: &HistoryQuery, samples: &Samples, adds_since: Option<i64>) {
    let (queue, period) = (query.queue.as_deref().unwrap_or(ALL_QUEUES), period(query.period));
    for (points, total) in [(&mut view.before, &mut view.total_before), (&mut view.points, &mut view.total)] {
        for point in points.iter_mut() {
            let sample = |queue| samples.interval(period, point.at)?.get(queue);
            let checked = sample(ALL_QUEUES);
            // Empty queues have no sample.
            let empty = checked.filter(|all| !all.is_partial).map(|_| 0);
            point.depth = sample(queue).and_then(|sample| sample.depth).or(empty);
            let has_adds = point.created + point.absorbed + point.replaced + point.rejected > 0;
            let has_data = checked.is_some() || point.completed + point.failed > 0 || point.oldest_wait.is_some();
            point.adds_unknown = !has_adds && adds_since.map_or(!has_data, |since| point.at + period.step.0 <= since);
            point.gap = point.adds_unknown && !has_data;
        }
        total.depth = points.iter().filter_map(|point| point.depth).max();
        total.gap = points.iter().all(|point| point.gap);
        total.adds_unknown = points.iter().all(|point| point.adds_unknown);
    }
}

fn point(at: Timestamp, tally: &Tally) -> HistoryPoint {
    HistoryPoint {
        at: at.0,
        created: tally.created,
        absorbed: tally.deduplicated,
        replaced: tally.replaced,
        rejected: tally.rejected,
        completed: tally.completed,
        failed: tally.failed,
        waited_median: tally.wait_time.percentile(50).map(|ms| ms.0),
        waited_p95: tally.wait_time.percentile(95).map(|ms| ms.0),
        ran_median: tally.run_time.percentile(50).map(|ms| ms.0),
        ran_p95: tally.run_time.percentile(95).map(|ms| ms.0),
        oldest_wait: Some(tally.oldest_wait.0).filter(|ms| *ms > 0),
        depth: None,
        gap: false,
        adds_unknown: false,
    }
}
