//! Builds a scenario from a deduplicated add: the existing job and the duplicate, with the add's own strategy and with others.
//!
//! The key, the options and the state of the existing job are the user's. The timing is fixed, so that a run takes seconds.

use super::describe::duration;
use super::limits::{DELAY_OR_TTL_MS, KEY_CHARS_MAX, LANES_MAX, PAYLOAD_CHARS_MAX};
use crate::rule_set::RuleSetExt;
use onceover_explain::api::scenario::{
    ComparedAdd, LaneSpec, LaneStrategy, RuleSet, Scenario, ScriptAction, ScriptStep, WorkerAction, WorkerSpec,
};
use onceover_explain::api::view::{JobState, Named};
use onceover_explain::text::words::code;
use serde_json::Value;

const FIRST_ADD_MS: u32 = 400;
const DUPLICATE_MS: u32 = 2_000;
/// The delay, and the shortest TTL. Both must last until the duplicate arrives.
const HELD_MS: u32 = 2_000;
const LENGTH_MS: u32 = 5_400;
const QUEUE_CHARS_MAX: usize = 100;
/// A shortened label keeps this many characters before the first difference.
const CONTEXT_CHARS: usize = 4;

pub fn scenario(add: &ComparedAdd) -> Scenario {
    // Each pair is the start and the end of an attempt.
    let (arrival, attempts): (_, &[(u32, u32)]) = match add.key_before.as_ref().map(|key| key.owner_state) {
        Some(JobState::Active) => ("while the job is running", &[(1_000, 2_800), (3_000, 4_800)]),
        Some(JobState::Completed | JobState::Failed | JobState::Gone) => {
            ("after the job has finished", &[(600, 1_400), (3_000, 3_800)])
        }
        _ => ("before the job starts", &[(4_200, 5_000)]),
    };
    let is_queued = attempts.len() == 1;
    let step = |at_ms, act| ScriptStep { at_ms, act, note: None };
    let adds = [(FIRST_ADD_MS, 1), (DUPLICATE_MS, 2)];
    let work = attempts.iter().flat_map(|(from, to)| [(*from, WorkerAction::PickUp), (*to, WorkerAction::Complete)]);
    let mut script = adds.map(|(at, v)| step(at, ScriptAction::Add { v, key: None, queue: None })).to_vec();
    script.extend(work.map(|(at, what)| step(at, ScriptAction::Work { what, lane: None })));
    script.sort_by_key(|step| step.at_ms);

    let payloads = labels(&add.kept, &add.discarded);
    let question = format!(
        "A job with {} holds the key {}. Which payload runs if your add with {} arrives {arrival}?",
        code(&payloads[0]),
        code(&add.key),
        code(&payloads[1])
    );
    let (own, note) = own_lane(add, is_queued);
    // Other systems allow characters that a lane's queue does not.
    let allowed = |c: char| if c.is_ascii_alphanumeric() || "_.".contains(c) { c } else { '-' };
    Scenario {
        id: "your-add".to_owned(),
        title: "Your add".to_owned(),
        text: vec![question],
        explanation: vec![answer(add.rules), note],
        payloads: payloads.into(),
        queue: add.queue.chars().take(QUEUE_CHARS_MAX).map(allowed).collect(),
        key: add.key.chars().take(KEY_CHARS_MAX).collect(),
        lanes: lanes(&own, is_queued),
        worker: WorkerSpec { auto: false, duration_ms: 800, fail_every: 0, lease_ms: 5_000 },
        script,
        length_ms: LENGTH_MS,
    }
}

fn answer(rules: RuleSet) -> String {
    let condition = if rules == RuleSet::BullMq { ", but only while the existing job is delayed" } else { "" };
    format!("By default, and with `extend`, a duplicate is discarded. With `replace`, it becomes a job{condition}.")
}

/// Returns the lane with the add's options, and a note that says how it differs from the real add.
fn own_lane(add: &ComparedAdd, is_queued: bool) -> (LaneSpec, String) {
    let options = flatten(&add.options);
    let find =
        |is_named: &dyn Fn(&str) -> bool| options.iter().find(|(name, _)| is_named(name)).map(|(_, value)| value);
    // Servers call the group `dedup`, `deduplication`, `debounce` or `de`.
    let dedup = |option: &str| find(&|name| name.starts_with("de") && name.ends_with(option));
    let is_set = |option| dedup(option).is_some_and(|value| *value == true);
    let real_ttl = dedup("ttl").and_then(Value::as_i64).or(add.key_before.as_ref().and_then(|key| key.ttl_ms));
    let real_ttl = real_ttl.filter(|ttl| *ttl > 0);
    let ttl_ms = real_ttl.map(|ttl| u32::try_from(ttl).unwrap_or(u32::MAX).clamp(HELD_MS, *DELAY_OR_TTL_MS.end()));
    let strategy = match (is_set("keeplastifactive"), is_set("replace"), is_set("extend") && ttl_ms.is_some()) {
        (true, _, _) => LaneStrategy::KeepLast,
        (_, true, true) => LaneStrategy::ExtendReplace,
        (_, true, false) => LaneStrategy::Replace,
        (_, false, true) => LaneStrategy::Extend,
        (_, false, false) => LaneStrategy::Plain,
    };
    let strategy = if add.rules.missing_option(strategy).is_some() { LaneStrategy::Plain } else { strategy };
    let has_delay = is_queued && find(&|name| name == "delay").and_then(Value::as_f64).is_some_and(|delay| delay > 0.0);
    let delay_ms = if has_delay { HELD_MS } else { 0 };

    let mut note = match add.options.is_empty() {
        true => "The options of your add are not available, so the first lane uses the default strategy.",
        false if add.key_before.is_none() => "The first lane uses the options that the server recorded for the job.",
        false => "The first lane uses your add's strategy.",
    }
    .to_owned();
    note.push_str(" The timing is simulated");
    if let Some(ttl) = ttl_ms.filter(|ttl| Some(i64::from(*ttl)) != real_ttl) {
        note.push_str(&format!(", with a TTL of {} instead of yours", duration(ttl)));
    }
    note.push_str(". Your queue is not affected.");
    (LaneSpec { delay_ms, rules: add.rules, ..LaneSpec::new(strategy, ttl_ms) }, note)
}

/// Returns the add's own lane, followed by the alternatives that are most likely to run the newer payload.
fn lanes(own: &LaneSpec, is_queued: bool) -> Vec<LaneSpec> {
    let with = |strategy| LaneSpec { strategy, ..own.clone() };
    let is_bullmq = own.rules == RuleSet::BullMq;
    let alternatives = [
        Some(with(LaneStrategy::Replace)),
        // BullMQ replaces only delayed jobs.
        (is_bullmq && is_queued).then(|| LaneSpec { delay_ms: HELD_MS, ..with(LaneStrategy::Replace) }),
        Some(with(LaneStrategy::Plain)),
        own.ttl_ms.map(|_| with(LaneStrategy::Extend)),
    ];
    let mut lanes = vec![own.clone()];
    for lane in alternatives.into_iter().flatten() {
        if lanes.len() < LANES_MAX && !lanes.contains(&lane) && lane.rules.missing_option(lane.strategy).is_none() {
            lanes.push(lane);
        }
    }
    lanes
}

/// Returns the options by lowercase name. The fields of an object are named like `deduplication.ttl`.
fn flatten(options: &[Named]) -> Vec<(String, Value)> {
    let fields = |Named { name, value }: &Named| match value.parse().unwrap_or(Value::Null) {
        Value::Object(fields) => fields.into_iter().map(|(field, value)| (format!("{name}.{field}"), value)).collect(),
        value => vec![(name.clone(), value)],
    };
    options.iter().flat_map(fields).map(|(name, value)| (name.to_lowercase(), value)).collect()
}

/// Labels two payloads with the first values in which they differ.
fn labels(kept: &str, discarded: &str) -> [String; 2] {
    let texts = match (kept.parse(), discarded.parse()) {
        (Ok(kept), Ok(discarded)) => first_difference("", &kept, &discarded),
        _ => [kept, discarded].map(str::to_owned),
    };
    let common = texts[0].chars().zip(texts[1].chars()).take_while(|(a, b)| a == b).count();
    let is_long = texts.iter().any(|text| text.chars().count() > PAYLOAD_CHARS_MAX);
    let skipped = if is_long { common.saturating_sub(CONTEXT_CHARS) } else { 0 };
    let labels = texts.map(|text| {
        let mut label: Vec<char> = (skipped > 0).then_some('…').into_iter().chain(text.chars().skip(skipped)).collect();
        if label.len() > PAYLOAD_CHARS_MAX {
            label.splice(PAYLOAD_CHARS_MAX - 1.., ['…']);
        }
        String::from_iter(label)
    });
    let is_usable =
        labels[0] != labels[1] && labels.iter().all(|label| !label.trim().is_empty() && !label.contains('`'));
    if is_usable { labels } else { ["older data", "newer data"].map(str::to_owned) }
}

/// Returns the first values that differ, as text. Values that are not words get the name of their field, as in `amount=2`.
fn first_difference(field: &str, a: &Value, b: &Value) -> [String; 2] {
    let children: Vec<(&str, &Value, &Value)> = match (a, b) {
        (Value::Object(a), Value::Object(b)) => {
            a.iter().filter_map(|(name, a)| Some((&**name, a, b.get(name)?))).collect()
        }
        (Value::Array(a), Value::Array(b)) => a.iter().zip(b).map(|(a, b)| (field, a, b)).collect(),
        _ => Vec::new(),
    };
    if let Some((field, a, b)) = children.into_iter().find(|(_, a, b)| a != b) {
        return first_difference(field, a, b);
    }
    let is_word = |value: &Value| value.as_str().is_some_and(|text| text.contains(char::is_alphabetic));
    let texts = [a, b].map(|value| value.as_str().map_or_else(|| value.to_string(), str::to_owned));
    let named = texts.each_ref().map(|text| format!("{field}={text}"));
    let fits = named.iter().all(|text| text.chars().count() <= PAYLOAD_CHARS_MAX);
    if fits && !field.is_empty() && !(is_word(a) && is_word(b)) { named } else { texts }
}
