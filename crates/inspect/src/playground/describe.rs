//! Descriptions of a lane's strategy and of which payloads ran.

use super::payloads::Payloads;
use crate::api::scenario::{LaneSpec, LaneStrategy};
use crate::text::words::exact_duration;
use onceover_engine::time::Millis;
use std::collections::BTreeSet;

/// Formats a lane's strategy, for example `extend, TTL 3s`.
pub fn title(lane: &LaneSpec) -> String {
    let mut title = match lane.strategy {
        LaneStrategy::None => "no deduplication",
        LaneStrategy::JobId => "job ID",
        LaneStrategy::Plain if lane.ttl_ms.is_none() => "key, no TTL",
        LaneStrategy::Plain | LaneStrategy::Ttl => "key",
        LaneStrategy::Extend => "extend",
        LaneStrategy::Replace => "replace",
        LaneStrategy::ExtendReplace => "extend + replace",
        LaneStrategy::Hash => "payload hash",
        LaneStrategy::KeepLast => "keepLastIfActive",
    }
    .to_owned();
    if let Some(ttl) = lane.ttl_ms {
        title.push_str(&format!(", TTL {}", exact_duration(Millis(i64::from(ttl)))));
    }
    if lane.delay_ms > 0 {
        title.push_str(&format!(", delay {}", exact_duration(Millis(i64::from(lane.delay_ms)))));
    }
    if lane.remove_when_finished {
        title.push_str(", removed when finished");
    }
    title
}

/// Describes which payloads ran. `added` and `runs` hold payload versions in chronological order.
pub fn run_summary(added: &[u32], runs: &[u32], payloads: &Payloads) -> String {
    let (Some(oldest), Some(newest)) = (added.iter().min(), added.iter().max()) else {
        return "No adds yet.".to_owned();
    };
    let Some(last) = runs.last() else { return "No job has run yet.".to_owned() };
    let name = payloads.name(*last);
    if oldest == newest {
        return match runs.len() {
            1 => format!("{name} ran once."),
            2 => format!("{name} ran twice."),
            times => format!("{name} ran {times} times."),
        };
    }
    let payload = match (last == newest, last == oldest) {
        (true, _) => "the newest payload",
        (false, true) => "the first payload",
        (false, false) => "an older payload",
    };
    let missed: BTreeSet<u32> = added.iter().filter(|v| !runs.contains(v)).copied().collect();
    let missed_note = match missed.len() {
        0 => String::new(),
        1 => format!(" The {} payload was not processed.", format_versions(&missed, payloads)),
        _ => format!(" Payloads {} were not processed.", format_versions(&missed, payloads)),
    };
    match runs.iter().all(|run| run == last) {
        true => format!("Only {payload} ({name}) ran."),
        false => format!("The last job ran with {payload} ({name}).{missed_note}"),
    }
}

/// Formats versions as ranges: `v2`, `v2 and v3`, `v2 to v5`, `v2 and v4 to v6`.
fn format_versions(versions: &BTreeSet<u32>, payloads: &Payloads) -> String {
    let mut ranges: Vec<(u32, u32)> = Vec::new();
    for v in versions {
        match ranges.last_mut() {
            Some((_, to)) if *to + 1 == *v => *to = *v,
            _ => ranges.push((*v, *v)),
        }
    }
    let mut names: Vec<String> = Vec::new();
    for (from, to) in ranges {
        match to - from {
            0 => names.push(payloads.name(from)),
            1 => names.extend([payloads.name(from), payloads.name(to)]),
            _ => names.push(format!("{} to {}", payloads.name(from), payloads.name(to))),
        }
    }
    match names.split_last() {
        Some((last, [])) => last.clone(),
        Some((last, rest)) => format!("{} and {last}", rest.join(", ")),
        None => String::new(),
    }
}
