//! Parsing and validation of scenarios. Built-in, shared and imported scenarios use the same JSON format.
//!
//! Validation stops at the first invalid field, and the error starts with that field's path.

use super::limits::{
    KEY_CHARS_MAX, LANES_MAX, LEASE_MS, Limits, PAYLOAD_CHARS_MAX, TEXT_CHARS_MAX, TEXT_LINES_MAX, TITLE_CHARS_MAX,
    WORK_MS_MIN,
};
use crate::parse_error::describe;
use crate::rule_set::RuleSetExt;
use onceover_views::api::scenario::{LaneSpec, Scenario, ScriptAction, ScriptStep, WorkerSpec};
use onceover_views::compose::send::check_queue;
use std::ops::RangeInclusive;

pub trait Validate {
    fn validate(&self) -> Result<(), String>;
}

impl Validate for Scenario {
    fn validate(&self) -> Result<(), String> {
        let limits = Limits::of(self);
        validate_length("title", &self.title, TITLE_CHARS_MAX)?;
        validate_lines("text", &self.text)?;
        validate_lines("explanation", &self.explanation)?;
        validate_payloads(self)?;
        check_queue(&self.queue).map_err(|error| format!("queue: {error}"))?;
        validate_length("key", &self.key, KEY_CHARS_MAX)?;
        if !(1..=LANES_MAX).contains(&self.lanes.len()) {
            return Err(format!("lanes: must have 1 to {LANES_MAX} entries"));
        }
        for (index, lane) in self.lanes.iter().enumerate() {
            validate_lane(lane, limits).map_err(|error| format!("lanes[{index}].{error}"))?;
        }
        validate_worker(&self.worker, limits).map_err(|error| format!("worker.{error}"))?;
        validate_range("lengthMs", self.length_ms, 0..=limits.length_ms)?;
        if let Some(recording) = &self.recording {
            validate_range("recording.concurrency", recording.concurrency, 1..=u32::MAX)?;
            if recording.busy.len() > limits.steps || !recording.busy.as_flattened().is_sorted() {
                return Err(format!("recording.busy: must have at most {} periods, in time order", limits.steps));
            }
        }
        validate_script(self)
    }
}

fn validate_lane(lane: &LaneSpec, limits: Limits) -> Result<(), String> {
    if let Some(option) = lane.rules.missing_option(lane.strategy) {
        let system = lane.rules.name();
        return Err(format!("strategy: {system} has no {option} option. Choose another strategy or rule set"));
    }
    validate_range("delayMs", lane.delay_ms, 0..=limits.delay_or_ttl_ms)?;
    match lane.ttl_ms {
        Some(_) if !lane.strategy.has_key() => Err("ttlMs: not allowed for a strategy without a key".to_owned()),
        None if lane.strategy.needs_ttl() => Err("ttlMs: required for this strategy".to_owned()),
        Some(ttl) => validate_range("ttlMs", ttl, 0..=limits.delay_or_ttl_ms),
        None => Ok(()),
    }
}

fn validate_worker(worker: &WorkerSpec, limits: Limits) -> Result<(), String> {
    validate_range("durationMs", worker.duration_ms, WORK_MS_MIN..=limits.length_ms)?;
    validate_range("failEvery", worker.fail_every, 0..=100)?;
    validate_range("leaseMs", worker.lease_ms, LEASE_MS)
}

fn validate_payloads(scenario: &Scenario) -> Result<(), String> {
    let max = Limits::of(scenario).steps;
    if scenario.payloads.len() > max {
        return Err(format!("payloads: must have at most {max} entries"));
    }
    for (index, label) in scenario.payloads.iter().enumerate() {
        validate_length(&format!("payloads[{index}]"), label, PAYLOAD_CHARS_MAX)?;
        if let Some(first) = scenario.payloads[..index].iter().position(|earlier| earlier == label) {
            return Err(format!("payloads[{index}]: must differ from payloads[{first}]"));
        }
    }
    Ok(())
}

fn validate_script(scenario: &Scenario) -> Result<(), String> {
    let max = Limits::of(scenario).steps;
    if scenario.script.len() > max {
        return Err(format!("script: must have at most {max} steps"));
    }
    let mut previous_ms = 0;
    for (index, step) in scenario.script.iter().enumerate() {
        if step.at_ms < previous_ms {
            return Err(format!("script[{index}].atMs: must not be earlier than the previous step"));
        }
        if step.at_ms > scenario.length_ms {
            return Err(format!("script[{index}].atMs: must not exceed lengthMs ({})", scenario.length_ms));
        }
        previous_ms = step.at_ms;
        validate_step(step, scenario).map_err(|error| format!("script[{index}].{error}"))?;
    }
    Ok(())
}

fn validate_step(step: &ScriptStep, scenario: &Scenario) -> Result<(), String> {
    let lanes = scenario.lanes.len();
    if step.note.as_ref().is_some_and(|note| note.chars().count() > TEXT_CHARS_MAX) {
        return Err(format!("note: must be at most {TEXT_CHARS_MAX} characters"));
    }
    match &step.act {
        ScriptAction::Add { v, key, queue } => {
            validate_add(*v, key.as_deref(), queue.as_deref()).map_err(|error| format!("act.{error}"))
        }
        ScriptAction::Work { lane: Some(lane), .. } if usize::from(*lane) >= lanes => {
            Err(format!("act.lane: must be between 0 and {}", lanes - 1))
        }
        ScriptAction::Job { .. } if scenario.recording.is_none() => Err("act.do: job requires a recording".to_owned()),
        ScriptAction::Work { .. } | ScriptAction::Job { .. } => Ok(()),
    }
}

fn validate_add(v: u32, key: Option<&str>, queue: Option<&str>) -> Result<(), String> {
    validate_range("v", v, 1..=u32::MAX)?;
    if let Some(key) = key {
        validate_length("key", key, KEY_CHARS_MAX)?;
    }
    queue.map_or(Ok(()), check_queue).map_err(|error| format!("queue: {error}"))
}

fn validate_lines(name: &str, lines: &[String]) -> Result<(), String> {
    if lines.len() > TEXT_LINES_MAX || lines.iter().any(|line| line.chars().count() > TEXT_CHARS_MAX) {
        return Err(format!(
            "{name}: must have at most {TEXT_LINES_MAX} lines of up to {TEXT_CHARS_MAX} characters each"
        ));
    }
    Ok(())
}

fn validate_length(name: &str, text: &str, max: usize) -> Result<(), String> {
    match text.chars().count() {
        0 => Err(format!("{name}: must not be empty")),
        count if count > max => Err(format!("{name}: must be at most {max} characters")),
        _ => Ok(()),
    }
}

fn validate_range(name: &str, value: u32, range: RangeInclusive<u32>) -> Result<(), String> {
    if range.contains(&value) {
        return Ok(());
    }
    Err(format!("{name}: must be between {} and {}", range.start(), range.end()))
}

/// Parses and validates a scenario, ignoring a byte order mark or a Markdown code fence.
pub fn parse(text: &str) -> Result<Scenario, String> {
    let text = strip_wrapping(text);
    let mut json = serde_json::Deserializer::from_str(text);
    let parsed = serde_path_to_error::deserialize(&mut json)
        .map_err(|error| describe(text, &error.path().to_string(), error.inner()));
    let complete =
        parsed.and_then(|parsed: Scenario| json.end().map(|()| parsed).map_err(|error| describe(text, ".", &error)));
    let valid = complete.and_then(|scenario| scenario.validate().map(|()| scenario));
    valid.map_err(|error| format!("Invalid scenario: {error}."))
}

/// Strips the byte order mark that editors add and the code fence that chat programs add.
fn strip_wrapping(text: &str) -> &str {
    let text = text.trim_start_matches('\u{feff}').trim();
    let fenced = text.strip_circumfix("```", "```");
    fenced.map_or(text, |inside| inside.trim_start_matches("json"))
}
