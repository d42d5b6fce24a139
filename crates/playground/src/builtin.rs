//! The built-in scenarios, adapted to each rule set.
//!
//! The files in `scenarios` are ordinary scenario files, written for Onceover. `scenarios/variants.json` replaces the lanes or
//! the explanation where another system lacks an option or gives another result.

use super::scenario::parse;
use onceover_views::api::scenario::{LaneSpec, RuleSet, Scenario};
use serde::Deserialize;
use std::collections::HashMap;

/// The ID of the scenario that repeats a real history.
pub const COMPARED_ID: &str = "your-add";

const FILES: [&str; 12] = [
    include_str!("scenarios/ttl-extend-replace.json"),
    include_str!("scenarios/double-click.json"),
    include_str!("scenarios/webhook-storm.json"),
    include_str!("scenarios/search-as-you-type.json"),
    include_str!("scenarios/latest-settings-win.json"),
    include_str!("scenarios/worker-dies.json"),
    include_str!("scenarios/two-queues.json"),
    include_str!("scenarios/lost-reply.json"),
    include_str!("scenarios/retained-job-id.json"),
    include_str!("scenarios/replace-without-delay.json"),
    include_str!("scenarios/extend-after-finish.json"),
    include_str!("scenarios/custom.json"),
];

/// The parts of a scenario that differ for one rule set.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
struct Variant {
    lanes: Option<Vec<LaneSpec>>,
    length_ms: Option<u32>,
    #[serde(default)]
    explanation: Vec<String>,
}

/// Returns the built-in scenarios for a rule set. The last one has an empty script.
pub fn scenarios(rules: RuleSet) -> Vec<Scenario> {
    let mut variants: HashMap<String, HashMap<RuleSet, Variant>> =
        serde_json::from_str(include_str!("scenarios/variants.json")).expect("built-in variants are valid");
    let adapt = |text| {
        let mut scenario = parse(text).expect("built-in scenarios are valid");
        if let Some(variant) = variants.get_mut(&scenario.id).and_then(|variants| variants.remove(&rules)) {
            scenario.lanes = variant.lanes.unwrap_or(scenario.lanes);
            scenario.length_ms = variant.length_ms.unwrap_or(scenario.length_ms);
            scenario.explanation = variant.explanation;
        }
        // A scenario that compares systems names its own rule sets.
        if scenario.lanes.iter().all(|lane| lane.rules == RuleSet::Onceover) {
            scenario.lanes.iter_mut().for_each(|lane| lane.rules = rules);
        }
        scenario
    };
    FILES.map(adapt).into()
}
