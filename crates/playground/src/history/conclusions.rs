//! Says what the lanes of a comparison show, and what they assume.

use super::{older_finishes_last, runs};
use crate::describe::heading;
use crate::payloads::Payloads;
use crate::timeline::retries;
use onceover_backend::join_list;
use onceover_engine::time::Millis;
use onceover_views::api::scenario::Scenario;
use onceover_views::api::view::{Chip, KeyHistory, LaneView};
use onceover_views::text::words::{duration, plural};

/// Returns whether the lane ends by processing the last add. Identical payloads need a run that starts after that add.
pub fn processes_last_add(lane: &LaneView, history: &KeyHistory) -> bool {
    let Some((last, (started_at, v))) = history.adds.last().zip(runs(&lane.jobs).pop()) else { return false };
    v == last.add.v && (history.payloads.len() > 1 || started_at >= last.add.t) && !older_finishes_last(&lane.jobs)
}

/// Returns at most four lines. `throttle` is the lane that prevents a repeat after completion.
pub fn lines(
    scenario: &Scenario,
    history: &KeyHistory,
    lanes: &[LaneView],
    throttle: Option<&LaneView>,
) -> Vec<String> {
    let title = |lane: &LaneView| format!("“{}”", heading(&lane.spec, &scenario.lanes).0);
    let titles = |test: &dyn Fn(&LaneView) -> bool| {
        lanes.iter().any(test).then(|| join_list(lanes.iter().filter(|lane| test(lane)).map(title), "or"))
    };
    let found = titles(&|lane| processes_last_add(lane, history)).unwrap_or_else(|| "none of these options".to_owned());
    let last_add = match history.adds.last() {
        Some(last) if history.payloads.len() > 1 => {
            let name = Payloads::new(&history.payloads).name(last.add.v);
            Some(format!("The newest payload, {name}, runs last with {found}."))
        }
        _ if history.adds.len() > 1 => Some(format!(
            "The payloads are identical. The job that finishes last starts after the last add with {found}."
        )),
        _ => None,
    };
    let overlap = titles(&|lane| older_finishes_last(&lane.jobs))
        .map(|found| {
            format!("With {found}, jobs overlap and an older one finishes last, so it can overwrite the newer result.")
        })
        .or_else(|| {
            let found = titles(&|lane| lane.adds.iter().any(|add| add.chip == Chip::Moved))?;
            Some(format!("With {found}, an older job can finish last unless the queue runs one job at a time."))
        });
    let repeat = throttle.map(|lane| {
        format!(
            "{} holds the key after its job completes. It discards repeats, and also real changes, until it expires.",
            title(lane)
        )
    });
    [last_add, overlap, repeat, Some(assumptions(scenario, history))].into_iter().flatten().collect()
}

fn assumptions(scenario: &Scenario, history: &KeyHistory) -> String {
    let has_retries = history.jobs.iter().any(|job| retries(job) > 0);
    let retry = if has_retries { "Deduplication does not prevent retries. " } else { "" };
    let jobs = plural(scenario.recording.as_ref().map_or(1, |recording| recording.concurrency.into()), "job");
    let run = duration(Millis(scenario.worker.duration_ms.into()));
    format!(
        "{retry}The lanes reuse your real wait and run times, with {jobs} at a time. Any other run takes {run}. Your queue is not affected."
    )
}
