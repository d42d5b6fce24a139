//! Interprets the job options that BullMQ and Bull send. Both libraries pass on options that they do not know.

use crate::System;
use crate::scripted::parse_dedup;
use crate::trace::{AddOptions, Feature, Library};
use onceover_engine::model::job_spec::is_same_due_time;
use onceover_engine::time::Millis;
use serde_json::Value;

/// The options that BullMQ sends under shorter names.
const SHORT_NAMES: [(&str, &str); 6] = [
    ("de", "deduplication"),
    ("fpof", "failParentOnFailure"),
    ("cpof", "continueParentOnFailure"),
    ("idof", "ignoreDependencyOnFailure"),
    ("rdof", "removeDependencyOnFailure"),
    ("kl", "keepLogs"),
];
/// The options that change how a job runs, and that a duplicate therefore loses.
const RUN_OPTIONS: &str = "attempts backoff delay lifo priority removeOnComplete removeOnFail";
const SHARED_OPTIONS: &str = "jobId prevMillis repeat repeatJobKey stackTraceLimit timestamp";
const BULL_OPTIONS: &str = "debounce debounce.id debounce.ttl preventParsingData timeout";
const BULLMQ_OPTIONS: &str = "deduplication deduplication.id deduplication.ttl deduplication.extend deduplication.replace \
    deduplication.keepLastIfActive deduplication.reschedule continueParentOnFailure failParentOnFailure group \
    ignoreDependencyOnFailure keepLogs omc parent removeDependencyOnFailure sizeLimit telemetry tm";
const UNKNOWN_OPTIONS_MAX: usize = 10;

/// Returns the name that BullMQ's documentation uses for an option.
pub fn long_name(name: &str) -> &str {
    SHORT_NAMES.iter().find(|(short, _)| *short == name).map_or(name, |(_, long)| long)
}

/// Lists the paths of a library's options, such as `deduplication.ttl`.
pub fn known(library: Library) -> impl Iterator<Item = &'static str> {
    let own = if library.system == System::Bull { BULL_OPTIONS } else { BULLMQ_OPTIONS };

    [own, RUN_OPTIONS, SHARED_OPTIONS]
        .into_iter()
        .flat_map(str::split_whitespace)
        .filter(move |path| !library.lacks(feature(path)))
}

/// Returns the feature that an option belongs to.
pub fn feature(path: &str) -> Feature {
    match path.split_once('.').unwrap_or((path, "")) {
        (_, "reschedule") => Feature::Reschedule,
        (_, "keepLastIfActive") => Feature::KeepLast,
        (_, "replace" | "extend") => Feature::Replace,
        ("deduplication" | "debounce", _) => Feature::Key,
        _ => Feature::JobId,
    }
}

/// Returns whether BullMQ passed on `deduplication` without using it. A version that has the option sends it as `de`.
pub fn has_ignored_key(options: &Value) -> bool {
    !options["deduplication"].is_null()
}

/// Parses the options of an add. For a duplicate, `existing` has those of the job that it returned, and how much earlier that was added.
pub fn parse(library: Library, options: &Value, existing: Option<(&Value, Option<i64>)>) -> AddOptions {
    let mut library = library;
    // Before it had `deduplication`, BullMQ sent its `debounce` option as `de`.
    if library.system == System::BullMq && library.lacks(Feature::Key) && !options["de"].is_null() {
        library.newest_feature = Some(Feature::Key);
    }
    let mut paths = Vec::new();
    let key_option = if library.system == System::Bull { "debounce" } else { "de" };
    for (name, value) in fields(options) {
        paths.push(long_name(name).to_owned());
        if name == key_option && !library.lacks(Feature::Key) {
            paths.extend(fields(value).map(|(field, _)| format!("{}.{field}", long_name(name))));
        }
    }
    paths.retain(|path| !known(library).any(|name| name == path));
    if has_ignored_key(options) && !paths.iter().any(|path| path == "deduplication") {
        paths.insert(0, "deduplication".to_owned());
    }
    paths.truncate(UNKNOWN_OPTIONS_MAX);
    // The libraries send some defaults.
    let is_set =
        |name: &&str| !(options[name].is_null() || options[name] == 0 || (*name == "attempts" && options[name] == 1));
    let differs = |name: &&str| {
        existing.is_some_and(|(existing, age_ms)| {
            existing[name] != options[name] && (*name != "delay" || !has_same_due_time(options, existing, age_ms))
        })
    };
    AddOptions {
        dedup: parse_dedup(options).filter(|_| !options[key_option].is_null()).unwrap_or_default(),
        reschedule: options["de"]["reschedule"] == true,
        has_debounce: false,
        delay_ms: options["delay"].as_f64().unwrap_or(0.0) as u64,
        unknown: paths,
        unused: unused(options, key_option),
        discarded: RUN_OPTIONS.split(' ').filter(is_set).filter(differs).map(str::to_owned).collect(),
    }
}

fn unused(options: &Value, key_option: &str) -> Vec<String> {
    let mut names = Vec::new();
    // A library that schedules a job also numbers its runs.
    if options["repeat"].is_object() && options["repeat"]["count"].is_null() && options["prevMillis"].is_null() {
        names.push("repeat".to_owned());
    }
    let key = &options[key_option];
    if key.is_object() && (key["id"].is_null() || key["id"] == "") {
        names.push(long_name(key_option).to_owned());
    }
    names
}

/// The library computes the delay of a repeatable job, and programs often compute one from a fixed time.
fn has_same_due_time(options: &Value, existing: &Value, age_ms: Option<i64>) -> bool {
    let delay = |options: &Value| Millis(options["delay"].as_f64().unwrap_or(0.0) as i64);
    !options["repeat"].is_null()
        || age_ms.is_some_and(|age| is_same_due_time(delay(existing), Millis(age), delay(options)))
}

fn fields(object: &Value) -> impl Iterator<Item = (&String, &Value)> {
    object.as_object().into_iter().flatten().filter(|(_, value)| !value.is_null())
}
