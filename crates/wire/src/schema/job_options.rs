//! The fields of the commands that add jobs.

use super::numbers as n;
use super::{Field, Kind, field, flag, id, number, queue, text};
use std::sync::LazyLock;

pub static PUSH: LazyLock<Vec<Field>> = LazyLock::new(|| {
    let own = vec![queue(), number(n::REPLAY_OF), flag("replayOnce"), field("mayDelete", Kind::Text.list())];
    [own, job(), identity()].concat()
});

/// An entry of `PUSHB`. Clients send its ID as `customId`.
pub static BATCH_JOB: LazyLock<Vec<Field>> = LazyLock::new(|| [job(), vec![id("customId")], identity()].concat());

/// The fields of `dedup` and of its alias `deduplication`.
pub static DEDUP: LazyLock<Vec<Field>> = LazyLock::new(|| {
    let strategies = ["extend", "replace", "keepLastIfActive"].map(flag);
    [vec![id("key"), id("id"), flag("hash"), number(n::DEDUP_TTL)], strategies.to_vec()].concat()
});

pub static BACKOFF: LazyLock<Vec<Field>> = LazyLock::new(|| {
    let kind = field("type", Kind::Choice(&["exponential", "fixed"]));
    vec![kind, number(n::BACKOFF_DELAY), number(n::BACKOFF_MAX_DELAY)]
});

/// The options that a job in a flow can have too.
fn job() -> Vec<Field> {
    let flags = ["lifo", "removeOnComplete", "removeOnFail", "durable"];
    let policies =
        ["failParentOnFailure", "removeDependencyOnFailure", "continueParentOnFailure", "ignoreDependencyOnFailure"];
    let numbers = [n::PRIORITY, n::DELAY, n::MAX_ATTEMPTS, n::TIMEOUT, n::JOB_TTL, n::STALL_TIMEOUT];
    let rare_numbers = [n::GROUP_MAX_SIZE, n::CREATED_AT, n::STACK_TRACE_LIMIT, n::KEEP_LOGS, n::SIZE_LIMIT];
    [
        vec![text("name"), field("data", Kind::Any)],
        numbers.map(number).to_vec(),
        vec![backoff()],
        flags.map(flag).to_vec(),
        vec![id("parentId"), field("dependsOn", Kind::Id.list()), field("childrenIds", Kind::Id.list())],
        policies.map(flag).to_vec(),
        vec![field("tags", Kind::Text.list()), text("groupId"), field("callSite", Kind::Text.or(Kind::Text.list()))],
        rare_numbers.map(number).to_vec(),
    ]
    .concat()
}

/// The options that a job in a flow cannot have.
fn identity() -> Vec<Field> {
    let repeat = vec![
        number(n::REPEAT_EVERY),
        text("pattern"),
        text("tz"),
        id("jobId"),
        flag("immediately"),
        number(n::REPEAT_LIMIT),
        number(n::REPEAT_COUNT),
        number(n::REPEAT_START),
        number(n::REPEAT_END),
        number(n::REPEAT_OFFSET),
        field("prevMillis", Kind::Unused),
    ];
    let rest = vec![field("repeat", Kind::Object(repeat)), id("debounceId"), number(n::DEBOUNCE_TTL)];
    [vec![id("jobId")], key(), rest].concat()
}

fn key() -> Vec<Field> {
    let options = |name| field(name, Kind::Object(DEDUP.clone()));
    vec![id("uniqueKey"), options("dedup"), options("deduplication")]
}

fn backoff() -> Field {
    field("backoff", Kind::Number(n::BACKOFF).or(Kind::Object(BACKOFF.clone())))
}

pub fn push_bulk() -> Vec<Field> {
    vec![queue(), field("jobs", Kind::Object(BATCH_JOB.clone()).list()).required()]
}

pub fn push_flow() -> Vec<Field> {
    let rejected = identity().into_iter().filter(|field| field.name != "jobId");
    let input = job().into_iter().map(|field| if field.name == "data" { field.required() } else { field });
    let input = input.chain([text("customId")]).chain(rejected.map(|other| field(other.name, Kind::Rejected)));
    let input = field("input", Kind::Object(input.collect())).required();
    let entry = vec![text("id").required(), queue(), number(n::REPLAY_OF), input];
    vec![field("jobs", Kind::Object(entry).list()).required()]
}

pub fn schedule() -> Vec<Field> {
    let numbers = [n::DELAY, n::MAX_ATTEMPTS, n::TIMEOUT, n::STALL_TIMEOUT].map(number);
    let options = [numbers.to_vec(), vec![backoff(), flag("removeOnComplete"), flag("removeOnFail")]].concat();
    [
        vec![id("name").required(), queue(), text("schedule"), number(n::SCHEDULE_EVERY), text("timezone")],
        vec![text("jobName"), field("data", Kind::Any), number(n::PRIORITY), number(n::SCHEDULE_LIMIT)],
        ["immediately", "skipMissedOnRestart", "skipIfNoWorker", "preventOverlap"].map(flag).to_vec(),
        key(),
        vec![field("jobOptions", Kind::Object(options))],
    ]
    .concat()
}
