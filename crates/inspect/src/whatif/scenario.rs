//! Converts logged adds to a playground scenario with two lanes, one without the rule and one with it.
//!
//! Time is scaled down so that the TTL is at most 10s. A gap between adds that exceeds the TTL is shortened, but still
//! exceeds it.

use crate::whatif::analysis::{Analysis, Group};
use onceover_engine::time::Millis;
use onceover_views::api::scenario::{LaneSpec, LaneStrategy, Scenario, ScriptAction, ScriptStep, WorkerSpec};
use onceover_views::text::words::{code, duration, exact_duration, plural};
use std::cmp::Reverse;

const ADDS_MAX: usize = 24;
const TTL_MS_MAX: i64 = 10_000;
/// Longest gap between adds if the rule has no TTL.
const GAP_MS_MAX: i64 = 3_000;
/// How long the run continues after its last job.
const TRAILING_MS: u32 = 1_000;
/// Bounds on a job's run time: long enough to see, short enough to wait for.
const WORK_MS: (i64, i64) = (200, 1_000);

/// Builds the scenario, or returns `None` if the rule applies to no add.
pub fn build(analysis: &Analysis) -> Option<Scenario> {
    let adds = select_adds(analysis);
    let first = *adds.first()?;
    let ttl = analysis.rule.ttl.map(|ttl| ttl.0);
    // Scale by the TTL or, without one, by the typical job duration.
    let reference_ms = ttl.or(analysis.estimate.time_to_finish.map(|time| time.0)).unwrap_or(TTL_MS_MAX).max(1);
    let target_ms = if ttl.is_some() { TTL_MS_MAX } else { WORK_MS.1 };
    let scale =
        |time: i64| if reference_ms <= target_ms { time } else { time.saturating_mul(target_ms) / reference_ms };
    let gap_max = ttl.map_or(GAP_MS_MAX, |ttl| scale(ttl) + 1_000);
    let at = |add: usize| analysis.sample.adds[add].at;
    // Adds that all fit into the scaled TTL keep their real times, so that they stay apart on the timeline.
    let fits = ttl.is_some() && at(*adds.last()?).since(at(first)).0 < TTL_MS_MAX;
    let pace = |time: i64| if fits { time } else { scale(time) };
    let mut at_ms = 0;
    let mut script = Vec::with_capacity(adds.len());
    for (index, add) in adds.iter().enumerate() {
        let gap = index.checked_sub(1).map_or(0, |previous| pace(at(*add).since(at(adds[previous])).0));
        at_ms += milliseconds(gap.min(gap_max));
        // Equal payloads share a version number.
        let same = adds[..index].iter().position(|previous| !analysis.fields.differ(*previous, *add));
        let v = u32::try_from(same.unwrap_or(index)).unwrap_or(u32::MAX).saturating_add(1);
        let act = ScriptAction::Add { v, key: analysis.keys[*add].clone(), queue: None };
        script.push(ScriptStep { at_ms, act, note: None });
    }
    let job_ms = analysis.estimate.time_to_finish.map_or(WORK_MS.0, |time| pace(time.0)).clamp(WORK_MS.0, WORK_MS.1);
    let worker = WorkerSpec { auto: true, duration_ms: milliseconds(job_ms), fail_every: 0, lease_ms: 30_000 };
    // Allow time for a single worker to run every job in the lane without the rule.
    let work_ms = worker.duration_ms * u32::try_from(adds.len()).unwrap_or(u32::MAX);
    let queue = analysis.sample.queue();
    Some(Scenario {
        id: "from-the-log".to_owned(),
        title: "From the add log".to_owned(),
        text: description(analysis, adds.len(), reference_ms > target_ms),
        explanation: Vec::new(),
        payloads: Vec::new(),
        queue: queue.to_owned(),
        key: analysis.keys[first].clone()?,
        lanes: vec![LaneSpec::new(LaneStrategy::None, None), rule_lane(analysis, scale)],
        worker,
        script,
        length_ms: at_ms + work_ms + TRAILING_MS,
        recording: None,
    })
}

/// Selects adds from the groups with the most differing payloads, then from the largest. Returns them oldest first.
fn select_adds(analysis: &Analysis) -> Vec<usize> {
    let mut groups: Vec<&Group> = analysis.groups.iter().collect();
    groups.retain(|group| group.adds.first().is_some_and(|add| analysis.keys[*add].is_some()));
    groups.sort_by_key(|group| (Reverse(group.different_payloads), Reverse(group.adds.len())));
    let mut adds: Vec<usize> = groups.iter().flat_map(|group| &group.adds).copied().take(ADDS_MAX).collect();
    adds.sort_unstable();
    adds
}

fn rule_lane(analysis: &Analysis, scale: impl Fn(i64) -> i64) -> LaneSpec {
    let rule = &analysis.rule;
    let strategy = match (rule.replace, rule.extend, rule.ttl) {
        (true, _, _) => LaneStrategy::Replace,
        (false, true, _) => LaneStrategy::Extend,
        (false, false, Some(_)) => LaneStrategy::Ttl,
        (false, false, None) => LaneStrategy::Plain,
    };
    LaneSpec::new(strategy, rule.ttl.map(|ttl| milliseconds(scale(ttl.0))))
}

fn description(analysis: &Analysis, adds: usize, is_scaled: bool) -> Vec<String> {
    let queue = code(analysis.sample.queue());
    let mut summary = format!("{} to {queue}, in the order received.", plural(adds as u64, "add"));
    if let Some(ttl) = analysis.rule.ttl.filter(|_| is_scaled) {
        summary.push_str(&format!(
            " The {} TTL is scaled down to {}.",
            exact_duration(ttl),
            duration(Millis(TTL_MS_MAX))
        ));
    }
    vec![summary, "The timeline shows which payloads run under the rule and which are discarded.".to_owned()]
}

fn milliseconds(time: i64) -> u32 {
    u32::try_from(time.max(0)).unwrap_or(u32::MAX)
}
