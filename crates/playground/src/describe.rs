//! The heading, the rule and the result of a lane.

use super::payloads::Payloads;
use crate::rule_set::RuleSetExt;
use onceover_engine::model::key::DedupWindow;
use onceover_engine::time::Millis;
use onceover_views::api::scenario::{LaneSpec, LaneStrategy, RuleSet};
use onceover_views::text::words::{exact_duration, plural};

/// A longer list of payloads is shortened to its first and last.
const LISTED_RUNS_MAX: usize = 4;

/// Returns a title that tells a lane from the other `lanes`, such as `TTL + extend`, and the lane's remaining options.
pub fn heading(lane: &LaneSpec, lanes: &[LaneSpec]) -> (String, String) {
    let is_alike = |other: &LaneSpec, exact| name(other, exact) == name(lane, exact);
    let shows_system = lanes.iter().any(|other| other.rules != lane.rules);
    let shows_name = !shows_system || lanes.iter().any(|other| !is_alike(other, true));
    let names_ttl = !shows_name || lanes.iter().any(|other| is_alike(other, false) && other.ttl_ms != lane.ttl_ms);
    let peers = || lanes.iter().filter(|other| other.rules == lane.rules && is_alike(other, true));
    let parts = [
        (Some(lane.rules.name().to_owned()), shows_system),
        (Some(name(lane, names_ttl)), shows_name),
        (lane.ttl_ms.filter(|_| !names_ttl).map(|ttl| format!("TTL {}", duration(ttl))), false),
        (
            (lane.delay_ms > 0).then(|| format!("delay {}", duration(lane.delay_ms))),
            peers().any(|other| other.delay_ms != lane.delay_ms),
        ),
        (
            lane.remove_when_finished.then(|| "jobs removed".to_owned()),
            peers().any(|other| !other.remove_when_finished),
        ),
    ];
    let join = |in_title: bool| {
        let selected = parts.iter().filter(|(_, differs)| *differs == in_title);
        selected.filter_map(|(text, _)| text.as_deref()).collect::<Vec<_>>().join(", ")
    };
    (join(true), join(false))
}

/// Names a lane by its deduplication options. `exact` includes the length of the TTL.
fn name(lane: &LaneSpec, exact: bool) -> String {
    let ttl = lane.ttl_ms.map(|ttl| if exact { format!("TTL {}", duration(ttl)) } else { "TTL".to_owned() });
    let label = lane.strategy.label();
    match (lane.strategy, ttl) {
        (LaneStrategy::Plain | LaneStrategy::Ttl, ttl) => ttl.unwrap_or_else(|| "Key without TTL".to_owned()),
        (_, Some(ttl)) => format!("{ttl} + {}{}", label[..1].to_lowercase(), &label[1..]),
        (_, None) => label.to_owned(),
    }
}

/// States what a lane's options do. The sentence is true for any script.
pub fn rule(lane: &LaneSpec) -> String {
    let table = lane.rules.table();
    let has_ttl = lane.ttl_ms.is_some_and(|ttl| ttl > 0);
    let replaced = if lane.rules == RuleSet::BullMq { "is still delayed" } else { "has not started" };
    let text = match lane.strategy {
        LaneStrategy::None => "Without deduplication, every add creates a job.",
        LaneStrategy::JobId if table.retains_job_ids && !lane.remove_when_finished => {
            "A job ID blocks new jobs until its job is removed."
        }
        LaneStrategy::JobId => "A job ID blocks new jobs until its job finishes.",
        LaneStrategy::Plain | LaneStrategy::Ttl if !has_ttl => {
            "A key without a TTL discards duplicates while its job waits or runs."
        }
        LaneStrategy::Plain | LaneStrategy::Ttl if table.window == DedupWindow::UntilDone => {
            "A key discards duplicates until its TTL expires or its job finishes."
        }
        LaneStrategy::Plain | LaneStrategy::Ttl => {
            "A TTL starts with the add that creates a job, and duplicates are discarded until it expires."
        }
        LaneStrategy::Extend => "With `extend`, a duplicate creates no job, but resets the TTL.",
        LaneStrategy::Replace if has_ttl && table.replace_keeps_ttl => {
            &format!("With `replace`, a duplicate replaces a job that {replaced}, but does not reset the TTL.")
        }
        LaneStrategy::Replace if has_ttl => {
            &format!("With `replace`, a duplicate replaces a job that {replaced}, and resets the TTL.")
        }
        LaneStrategy::Replace => &format!("With `replace`, a duplicate replaces a job that {replaced}."),
        LaneStrategy::ExtendReplace => {
            &format!("With `extend` and `replace`, a duplicate replaces a job that {replaced}, and resets the TTL.")
        }
        LaneStrategy::Hash => "With a payload hash, only an identical payload is a duplicate.",
        LaneStrategy::KeepLast => {
            "With `keepLastIfActive`, the newest add during a run is deferred until the job finishes."
        }
        LaneStrategy::KeepLastReplace => &format!(
            "With `replace` and `keepLastIfActive`, a duplicate replaces a job that {replaced}, or waits for one that is running."
        ),
        LaneStrategy::Reschedule => "With `reschedule`, a duplicate is discarded, but restarts the job's delay.",
    };
    text.to_owned()
}

pub fn duration(ms: u32) -> String {
    exact_duration(Millis(i64::from(ms)))
}

/// Says how often a job ran and, if the adds differ, with which payloads. `added` and `runs` are payload versions, oldest first.
pub fn headline(added: &[u32], runs: &[u32], payloads: &Payloads) -> String {
    match runs {
        [] if added.is_empty() => "No adds yet".to_owned(),
        [] => "No job has run".to_owned(),
        _ => format!("Ran {}", run_list(added, runs, payloads)),
    }
}

/// Formats one or more runs as `twice` or, if the adds differ, `twice: v1, v4`.
pub fn run_list(added: &[u32], runs: &[u32], payloads: &Payloads) -> String {
    let ran = match runs.len() {
        1 => "once".to_owned(),
        2 => "twice".to_owned(),
        times => format!("{times} times"),
    };
    if added.iter().all(|v| *v == runs[0]) {
        return ran;
    }
    let mut names = Vec::new();
    for same in runs.chunk_by(|first, second| first == second) {
        let name = payloads.plain_name(same[0]);
        match same.len() {
            1 | 2 => names.extend(std::iter::repeat_n(name, same.len())),
            times => names.push(format!("{name} ×{times}")),
        }
    }
    if names.len() > LISTED_RUNS_MAX {
        names.splice(1..names.len() - 1, ["…".to_owned()]);
    }
    format!("{ran}: {}", names.join(", "))
}

/// Formats the number of jobs, and the `others` that are not zero: `2 jobs, 3 deduplicated`.
pub fn counts(jobs: u32, others: [(u32, &str); 6]) -> String {
    let others = others.into_iter().filter(|(count, _)| *count > 0).map(|(count, name)| format!("{count} {name}"));
    [plural(u64::from(jobs), "job")].into_iter().chain(others).collect::<Vec<_>>().join(", ")
}
