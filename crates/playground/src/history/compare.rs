//! Builds the scenario that repeats a history with its own options and with the advised ones or two alternatives.

use super::labels::Versions;
use super::record::KeyRecord;
use super::script::{self, millis};
use super::{completed_at, conclusions, lacks_runs, lane, result, runs};
use crate::bad_request;
use crate::builtin::COMPARED_ID;
use crate::describe::duration;
use crate::limits::{ADDS_MAX, KEY_CHARS_MAX, LANES_MAX, RECORDED_MS_MAX, RECORDED_STEPS_MAX};
use crate::rule_set::RuleSetExt;
use crate::simulation;
use crate::timeline::event_times;
use onceover_backend::System;
use onceover_backend::trace::Feature;
use onceover_views::api::scenario::{LaneSpec, LaneStrategy, RuleSet, Scenario, WorkerSpec};
use onceover_views::api::view::{ApiError, Chip, KeyHistory, LaneEnding, LaneView, Trial};
use onceover_views::text::words::{code, plural, queue_name};

const QUEUE_CHARS_MAX: usize = 100;
/// The delay of a debounce, if the real adds had no delay.
const DEBOUNCE_MS: u32 = 2_000;
/// On Redis, a debounce key must expire before the delay ends, or it discards adds.
const DEBOUNCE_MARGIN_MS: u32 = 100;
/// The TTLs that are tried against a repeat: a minute, an hour, a day and a week.
const THROTTLE_MS: [u32; 4] = [60_000, 3_600_000, 86_400_000, 604_800_000];

/// # Errors
/// The history has no adds, or is too long to simulate.
pub fn scenario(record: &KeyRecord) -> Result<Scenario, ApiError> {
    let history = lane(record);
    if history.adds.is_empty() {
        return Err(bad_request("The add log has no adds to compare.".to_owned()));
    }
    let mut scenario = without_lanes(record, &history);
    if scenario.script.len() > RECORDED_STEPS_MAX || scenario.script.iter().any(|step| step.at_ms == RECORDED_MS_MAX) {
        let limit = format!("{} in {}", plural(RECORDED_STEPS_MAX as u64, "event"), duration(RECORDED_MS_MAX));
        return Err(bad_request(format!("This history is too long to simulate. The limit is {limit}.")));
    }
    let mut own = simulate(&scenario, own_lane(record));
    if record.query.job_id && !reproduces(&own, &history) {
        // The log does not say whether finished jobs are removed.
        let removing = simulate(&scenario, LaneSpec { remove_when_finished: true, ..own.spec.clone() });
        own = if reproduces(&removing, &history) { removing } else { own };
    }
    let (lanes, throttle) = match record.query.trial {
        Some(trial) => {
            let advised = simulate(&scenario, advised_lane(&own.spec, trial)?);
            (vec![own, advised], None)
        }
        None => with_alternatives(record, &history, &scenario, own),
    };
    scenario.lanes = lanes.iter().map(|lane| lane.spec.clone()).collect();
    let ends = lanes.iter().flat_map(|lane| event_times(&lane.jobs, &[])).map(millis);
    scenario.length_ms = ends.chain(scenario.script.last().map(|step| step.at_ms)).fold(1, u32::max);
    scenario.explanation = vec![verdict(record, &history, &lanes[0])];
    scenario.explanation.extend(conclusions::lines(&scenario, &history, &lanes, throttle.as_ref()));
    Ok(scenario)
}

/// Returns the lanes to compare, starting with `own`, and the one among them that prevents a repeat.
fn with_alternatives(
    record: &KeyRecord,
    history: &KeyHistory,
    scenario: &Scenario,
    own: LaneView,
) -> (Vec<LaneView>, Option<LaneView>) {
    let mut lanes = Vec::new();
    let runs_newest = |lane: &LaneView| conclusions::processes_last_add(lane, history);
    for spec in alternatives(record, &own.spec) {
        if lanes.iter().filter(|lane| runs_newest(lane)).count() < LANES_MAX - 1 {
            lanes.push(simulate(scenario, spec));
        }
    }
    lanes.sort_by_key(|lane| !runs_newest(lane));
    let throttle = throttle_lane(record, history, &own.spec)
        .map(|spec| simulate(scenario, spec))
        .filter(|lane| lane.jobs.len() < own.jobs.len());
    lanes.insert(0, own);
    lanes.truncate(LANES_MAX - usize::from(throttle.is_some()));
    lanes.extend(throttle.clone());
    (lanes, throttle)
}

/// Applies an advised change to the real options. Every such change uses a key.
fn advised_lane(own: &LaneSpec, trial: Trial) -> Result<LaneSpec, ApiError> {
    let real = crate::producer::dedup_request(own);
    let ttl_ms = trial.ttl_ms.map(millis).or(own.ttl_ms).filter(|ttl| *ttl > 0);
    let strategy = key_strategy(
        trial.keep_last_if_active.unwrap_or(real.keep_last),
        trial.replace.unwrap_or(real.replace),
        trial.extend.unwrap_or(real.extend) && ttl_ms.is_some(),
    );
    if let Some(option) = own.rules.missing_option(strategy) {
        return Err(bad_request(format!("trial: {} has no {option} option", own.rules.name())));
    }
    let delay_ms = trial.delay_ms.map_or(own.delay_ms, millis);
    Ok(LaneSpec { delay_ms, rules: own.rules, ..LaneSpec::new(strategy, ttl_ms) })
}

fn key_strategy(keep_last: bool, replace: bool, extend: bool) -> LaneStrategy {
    match (keep_last, replace, extend) {
        (true, true, _) => LaneStrategy::KeepLastReplace,
        (true, false, _) => LaneStrategy::KeepLast,
        (false, true, true) => LaneStrategy::ExtendReplace,
        (false, true, false) => LaneStrategy::Replace,
        (false, false, true) => LaneStrategy::Extend,
        (false, false, false) => LaneStrategy::Plain,
    }
}

fn without_lanes(record: &KeyRecord, history: &KeyHistory) -> Scenario {
    let (script, query) = (script::steps(record, history), &record.query);
    let noun = if query.job_id { "job ID" } else { "key" };
    let change = if query.trial.is_some() { "the advised change" } else { "other options" };
    // Other systems allow characters that a lane's queue does not.
    let allowed = |c: char| if c.is_ascii_alphanumeric() || "_.".contains(c) { c } else { '-' };
    Scenario {
        id: COMPARED_ID.to_owned(),
        title: "Your adds".to_owned(),
        text: vec![format!(
            "The {noun} {} had {}. What would {change} have done?",
            code(&query.key),
            plural(history.adds.len() as u64, "add")
        )],
        explanation: Vec::new(),
        payloads: history.payloads.clone(),
        queue: queue_name(&query.queue).chars().take(QUEUE_CHARS_MAX).map(allowed).collect(),
        key: query.key.chars().take(KEY_CHARS_MAX).collect(),
        lanes: Vec::new(),
        worker: WorkerSpec { auto: true, duration_ms: script::run_ms(history), fail_every: 0, lease_ms: 30_000 },
        length_ms: RECORDED_MS_MAX,
        recording: Some(script::recording(record, history, &script)),
        script,
    }
}

fn simulate(scenario: &Scenario, lane: LaneSpec) -> LaneView {
    simulation::run(&Scenario { lanes: vec![lane], ..scenario.clone() }, None, false).lanes.swap_remove(0)
}

/// Returns the lane with the real options, without those that the library ignores.
fn own_lane(record: &KeyRecord) -> LaneSpec {
    let (options, rules) = (record.options.clone().unwrap_or_default(), RuleSet::from(record.library.system));
    let dedup = options.dedup;
    let keep_last = dedup.keep_last && is_available(record, LaneStrategy::KeepLast);
    let has_replace = is_available(record, LaneStrategy::Replace);
    // Without options, a key that is still held shows its TTL.
    let owner = record.jobs.last().filter(|_| record.options.is_none());
    let held_ms = owner.and_then(|job| Some(job.expires_at?.abs_diff(job.created_at)));
    let ttl_ms = dedup.ttl_ms.or(held_ms).filter(|_| !record.query.job_id).map(millis);
    let extend = dedup.extend && has_replace && ttl_ms.is_some();
    let strategy = match key_strategy(keep_last, dedup.replace && has_replace, extend) {
        _ if record.query.job_id => LaneStrategy::JobId,
        LaneStrategy::Plain if options.reschedule && is_available(record, LaneStrategy::Reschedule) => {
            LaneStrategy::Reschedule
        }
        strategy => strategy,
    };
    LaneSpec { delay_ms: millis(options.delay_ms), rules, ..LaneSpec::new(strategy, ttl_ms) }
}

fn is_available(record: &KeyRecord, strategy: LaneStrategy) -> bool {
    let feature = match strategy {
        LaneStrategy::None | LaneStrategy::JobId => Feature::JobId,
        LaneStrategy::Plain | LaneStrategy::Ttl | LaneStrategy::Hash => Feature::Key,
        LaneStrategy::Extend | LaneStrategy::Replace | LaneStrategy::ExtendReplace => Feature::Replace,
        LaneStrategy::KeepLast | LaneStrategy::KeepLastReplace => Feature::KeepLast,
        LaneStrategy::Reschedule => Feature::Reschedule,
    };
    let is_in_use = feature == Feature::Key && !record.query.job_id;
    (is_in_use || !record.library.lacks(feature))
        && RuleSet::from(record.library.system).missing_option(strategy).is_none()
}

/// Returns the other options that the library has, with the smallest changes first.
fn alternatives(record: &KeyRecord, own: &LaneSpec) -> Vec<LaneSpec> {
    let with = |strategy, ttl_ms| LaneSpec { strategy, ttl_ms, remove_when_finished: false, ..own.clone() };
    let is_redis = matches!(record.library.system, System::BullMq | System::Bull);
    // BullMQ replaces only delayed jobs.
    let delay_ms = if own.delay_ms <= DEBOUNCE_MARGIN_MS { DEBOUNCE_MS } else { own.delay_ms };
    // The bunqueue client cannot send `keepLastIfActive`, so it is offered only to producers that already do.
    let can_defer = is_redis || matches!(own.strategy, LaneStrategy::KeepLast | LaneStrategy::KeepLastReplace);
    let candidates = [
        (record.query.job_id && is_redis).then(|| LaneSpec { remove_when_finished: true, ..own.clone() }),
        (!is_redis).then(|| with(LaneStrategy::Replace, own.ttl_ms)),
        can_defer.then(|| with(LaneStrategy::KeepLast, None)),
        can_defer.then(|| LaneSpec { delay_ms, ..with(LaneStrategy::KeepLastReplace, None) }),
        is_redis
            .then(|| LaneSpec { delay_ms, ..with(LaneStrategy::ExtendReplace, Some(delay_ms - DEBOUNCE_MARGIN_MS)) }),
        (!is_redis && delay_ms != own.delay_ms)
            .then(|| LaneSpec { delay_ms, ..with(LaneStrategy::Replace, own.ttl_ms) }),
        Some(with(LaneStrategy::Plain, None)),
        // Each step of a lane takes longer with every waiting job.
        (record.adds.len() <= ADDS_MAX).then(|| with(LaneStrategy::None, None)),
    ];
    candidates.into_iter().flatten().filter(|lane| lane != own && is_available(record, lane.strategy)).collect()
}

/// Returns a lane whose TTL covers the newest repeat of a completed job. An unknown payload may be a repeat.
fn throttle_lane(record: &KeyRecord, history: &KeyHistory, own: &LaneSpec) -> Option<LaneSpec> {
    let labels = Versions::new(record).labels;
    let gap = history.jobs.windows(2).rev().find_map(|pair| {
        let (first, second) = (pair[0].spans.first()?.from, pair[1].spans.first()?.from);
        let is_same = pair[0].v == pair[1].v || labels[pair[1].v as usize - 1].is_position();
        (is_same && completed_at(&pair[0])? <= second).then(|| millis(second - first))
    })?;
    let ttl_ms = THROTTLE_MS.into_iter().find(|ttl| *ttl > gap)?;
    let lane =
        LaneSpec { strategy: LaneStrategy::Plain, ttl_ms: Some(ttl_ms), remove_when_finished: false, ..own.clone() };
    is_available(record, lane.strategy).then_some(lane)
}

/// Returns whether the lane created the same jobs and, up to now, ran the same payloads.
fn reproduces(lane: &LaneView, history: &KeyHistory) -> bool {
    let now = history.now - history.started_at;
    let past = |jobs| runs(jobs).into_iter().filter(|(at, _)| *at <= now).map(|(_, v)| v);
    let created = lane.jobs.iter().filter(|job| job.spans.first().is_none_or(|span| span.from <= now));
    past(&lane.jobs).eq(past(&history.jobs)) && created.map(|job| job.v).eq(history.jobs.iter().map(|job| job.v))
}

/// Says whether the first lane shows what really happened.
fn verdict(record: &KeyRecord, history: &KeyHistory, own: &LaneView) -> String {
    let real = result(record, history, &Versions::new(record).labels);
    let lacks_options = record.options.is_none() && !record.query.job_id;
    if !lacks_runs(record, history) && reproduces(own, history) {
        let options = if lacks_options { "inferred options, because yours are unknown" } else { "your options" };
        let forecast = if history.jobs.iter().any(|job| job.end.is_none()) {
            " The lanes also show what will happen once a worker finishes the remaining jobs."
        } else {
            ""
        };
        let what = if record.is_partial { "the known part of the history" } else { "what happened" };
        return format!("The first lane reproduces {what}, with the real times and {options}. {real}{forecast}");
    }
    let options: Vec<_> = record
        .adds
        .iter()
        .filter_map(|add| add.add.trace.options.as_ref())
        .map(|options| (options.dedup, options.delay_ms))
        .collect();
    let removed = history.jobs.iter().filter(|job| job.end.as_ref().is_some_and(|end| end.how == LaneEnding::Removed));
    let cause = if lacks_runs(record, history) || record.is_partial {
        "part of the history is unknown"
    } else if lacks_options {
        "the server did not record your options"
    } else if options.windows(2).any(|pair| pair[0] != pair[1]) {
        "the adds had different options, and the lane uses the newest"
    } else if removed.count() > history.adds.iter().filter(|add| add.add.chip == Chip::Replaced).count() {
        "a job was removed"
    } else {
        "something other than these options affected the key, such as a release or a manual retry"
    };
    format!("The first lane cannot reproduce what happened, because {cause}. The real result: {real}")
}
