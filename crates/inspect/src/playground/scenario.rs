//! A scenario: what the lanes do, how the worker works, and what is sent when. The same JSON is shipped, shared and loaded.
//!
//! A scenario from a file is checked in full before anything runs: every mistake names its field. It runs nothing itself.

use super::limits::{
    ADDS_MAX, KEY_CHARS_MAX, LANES_MAX, LEASE_MS, LENGTH_MS_MAX, TEXT_CHARS_MAX, TEXT_LINES_MAX, TITLE_CHARS_MAX,
    WORK_MS, ZERO_MS,
};
use crate::api::scenario::{LaneSpec, LaneStrategy, Scenario, ScriptAct, ScriptStep, WorkerSpec};
use crate::compose::send::check_queue;
use std::ops::RangeInclusive;

impl LaneStrategy {
    /// Whether it has a key, and so may have a window.
    #[must_use]
    pub fn has_key(self) -> bool {
        match self {
            LaneStrategy::None | LaneStrategy::JobId => false,
            LaneStrategy::Plain
            | LaneStrategy::Ttl
            | LaneStrategy::Extend
            | LaneStrategy::Replace
            | LaneStrategy::ExtendReplace
            | LaneStrategy::Hash
            | LaneStrategy::KeepLast => true,
        }
    }

    /// Whether it means nothing without a window.
    #[must_use]
    fn needs_ttl(self) -> bool {
        matches!(self, LaneStrategy::Ttl | LaneStrategy::Extend | LaneStrategy::ExtendReplace)
    }
}

impl Scenario {
    /// Whether it plays by itself.
    #[must_use]
    pub fn is_scripted(&self) -> bool {
        !self.script.is_empty()
    }

    /// # Errors
    /// The first mistake, with the name of its field.
    pub fn check(&self) -> Result<(), String> {
        chars("title", &self.title, TITLE_CHARS_MAX)?;
        if self.text.len() > TEXT_LINES_MAX || self.text.iter().any(|line| line.chars().count() > TEXT_CHARS_MAX) {
            return Err(format!(
                "text: must have at most {TEXT_LINES_MAX} lines of up to {TEXT_CHARS_MAX} characters each"
            ));
        }
        check_queue(&self.queue).map_err(|why| format!("queue: {why}"))?;
        chars("key", &self.key, KEY_CHARS_MAX)?;
        if !(1..=LANES_MAX).contains(&self.lanes.len()) {
            return Err(format!("lanes: must have 1 to {LANES_MAX} entries"));
        }
        for (at, lane) in self.lanes.iter().enumerate() {
            lane.check().map_err(|why| format!("lanes[{at}].{why}"))?;
        }
        self.worker.check().map_err(|why| format!("worker.{why}"))?;
        ranged("lengthMs", self.length_ms, 0..=LENGTH_MS_MAX)?;
        self.check_script()
    }

    fn check_script(&self) -> Result<(), String> {
        if self.script.len() > ADDS_MAX {
            return Err(format!("script: must have at most {ADDS_MAX} steps"));
        }
        let mut before = 0;
        for (at, step) in self.script.iter().enumerate() {
            if step.at_ms < before {
                return Err(format!("script[{at}].atMs: must not be earlier than the previous step"));
            }
            if step.at_ms > self.length_ms {
                return Err(format!("script[{at}].atMs: must not exceed lengthMs ({})", self.length_ms));
            }
            before = step.at_ms;
            step.check(self.lanes.len()).map_err(|why| format!("script[{at}].{why}"))?;
        }
        Ok(())
    }
}

impl LaneSpec {
    fn check(&self) -> Result<(), String> {
        ranged("delayMs", self.delay_ms, ZERO_MS)?;
        match self.ttl_ms {
            Some(_) if !self.strategy.has_key() => Err("ttlMs: not allowed for a strategy without a key".to_owned()),
            None if self.strategy.needs_ttl() => Err("ttlMs: required for this strategy".to_owned()),
            Some(ttl) => ranged("ttlMs", ttl, ZERO_MS),
            None => Ok(()),
        }
    }
}

impl WorkerSpec {
    /// # Errors
    /// The first mistake, with the name of its field.
    pub fn check(&self) -> Result<(), String> {
        ranged("durationMs", self.duration_ms, WORK_MS)?;
        ranged("failEvery", self.fail_every, 0..=100)?;
        ranged("leaseMs", self.lease_ms, LEASE_MS)
    }
}

impl ScriptStep {
    fn check(&self, lanes: usize) -> Result<(), String> {
        if self.note.as_ref().is_some_and(|note| note.chars().count() > TEXT_CHARS_MAX) {
            return Err(format!("note: must be at most {TEXT_CHARS_MAX} characters"));
        }
        match &self.act {
            ScriptAct::Add { v, key, queue } => {
                check_add(*v, key.as_deref(), queue.as_deref()).map_err(|why| format!("act.{why}"))
            }
            ScriptAct::Work { lane: Some(lane), .. } if usize::from(*lane) >= lanes => {
                Err(format!("act.lane: must be between 0 and {}", lanes - 1))
            }
            ScriptAct::Work { .. } => Ok(()),
        }
    }
}

/// # Errors
/// The first mistake of an add, with the name of its field.
pub fn check_add(v: u32, key: Option<&str>, queue: Option<&str>) -> Result<(), String> {
    ranged("v", v, 1..=u32::MAX)?;
    if let Some(key) = key {
        chars("key", key, KEY_CHARS_MAX)?;
    }
    queue.map_or(Ok(()), check_queue).map_err(|why| format!("queue: {why}"))
}

fn chars(name: &str, text: &str, max: usize) -> Result<(), String> {
    match text.chars().count() {
        0 => Err(format!("{name}: must not be empty")),
        count if count > max => Err(format!("{name}: must be at most {max} characters")),
        _ => Ok(()),
    }
}

fn ranged(name: &str, value: u32, range: RangeInclusive<u32>) -> Result<(), String> {
    if range.contains(&value) {
        return Ok(());
    }
    Err(format!("{name}: must be between {} and {}", range.start(), range.end()))
}

/// The scenario in a file, or in a text as chats and editors pass it on.
///
/// # Errors
/// It is not one; the text says where and why.
pub fn parse(text: &str) -> Result<Scenario, String> {
    let mut json = serde_json::Deserializer::from_str(without_wrapping(text));
    let read = serde_path_to_error::deserialize(&mut json).map_err(|error| match &*error.path().to_string() {
        // The text as a whole.
        "." | "?" => error.inner().to_string(),
        field => format!("{field}: {}", error.inner()),
    });
    let whole = read.and_then(|read: Scenario| json.end().map(|()| read).map_err(|error| error.to_string()));
    let scenario = whole.map_err(|why| format!("Invalid scenario: {why}."))?;
    scenario.check().map_err(|why| format!("Cannot run this scenario: {why}."))?;
    Ok(scenario)
}

/// Without the mark that editors put in front of UTF-8, and the fence that chats put around code.
fn without_wrapping(text: &str) -> &str {
    let text = text.trim_start_matches('\u{feff}').trim();
    let fenced = text.strip_prefix("```").and_then(|text| text.strip_suffix("```"));
    fenced.map_or(text, |inside| inside.trim_start_matches("json"))
}

/// The scenarios that come with the program, the one to play by hand last.
#[must_use]
pub fn shipped() -> Vec<Scenario> {
    let files = [
        include_str!("scenarios/double-click.json"),
        include_str!("scenarios/webhook-storm.json"),
        include_str!("scenarios/search-as-you-type.json"),
        include_str!("scenarios/latest-settings-win.json"),
        include_str!("scenarios/worker-dies.json"),
        include_str!("scenarios/two-queues.json"),
        include_str!("scenarios/lost-reply.json"),
        include_str!("scenarios/custom.json"),
    ];
    files.into_iter().map(|text| parse(text).expect("a test runs every shipped scenario")).collect()
}
