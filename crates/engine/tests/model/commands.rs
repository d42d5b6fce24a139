//! The steps of a sequence and their text format, so that a printed failing sequence can be parsed again.
//!
//! A job is named by the label of the add that created or returned it, so a step keeps its meaning when other steps are removed. A step
//! whose job does not exist does nothing.

use crate::adding::{AddStep, Words, flags, option};
use crate::flow_steps::{self, FlowStep};
use crate::group_steps::{self, GroupStep};
use crate::groups::PullOptions;
use crate::schedule_steps::{self, ScheduleStep};
use onceover_engine::api::command::DlqPatch;
use onceover_engine::model::job_state::CleanState;
use onceover_engine::time::Millis;
use std::fmt;

/// The interval of a repeating job, in ms.
pub const REPEAT_EVERY: i64 = 10;
pub const QUEUES: [&str; 3] = ["a", "b", "c"];
/// Nearly identical keys, to test exact comparison, then a rule's key and the schedules' keys. Written as `k0` to `k5`.
pub const KEYS: [&str; 6] = ["k", "K", "k ", "rule:[\"é\"]", "cron:s0", "cron:s1"];
/// The index of the key that a rule generates, which never causes an error.
pub const RULE_KEY: u8 = 3;
/// Custom IDs, including some that look numeric. Written as `x0` to `x3`.
pub const IDS: [&str; 4] = ["5", "05", "x:1 /", "X"];

/// The token to send with a step.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub enum Token {
    /// The job's most recent token, if any.
    #[default]
    Valid,
    None,
    /// The job's previous token, or an invalid token if there is none.
    Old,
}

/// The job that a worker's step applies to.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum JobRef {
    /// By label.
    Job(u32),
    /// An active job, counted back from the most recently pulled. Written as `t0`, `t1`.
    Taken(u8),
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub struct ClaimOf {
    pub job: JobRef,
    pub token: Token,
}

#[derive(Clone, Debug, PartialEq)]
pub enum Step {
    /// The broker's settings. Valid only as the first step.
    Settings {
        retain: Option<u32>,
        until_done: bool,
    },
    Push(AddStep),
    Bulk(Vec<AddStep>),
    Tree(FlowStep),
    Group(GroupStep),
    Schedule(ScheduleStep),
    Pull {
        queue: u8,
        conn: u8,
        lock: Option<i64>,
        detach: bool,
        group_options: Option<PullOptions>,
    },
    Ack {
        claim: ClaimOf,
        remove: bool,
    },
    Fail {
        claim: ClaimOf,
        unrecoverable: bool,
        remove: bool,
    },
    Heartbeat(ClaimOf),
    Cancel(u32),
    Remove(u32),
    Discard(ClaimOf),
    Drain(u8),
    Clean {
        queue: u8,
        state: CleanState,
        limit: u32,
    },
    Obliterate(u8),
    /// RemoveDeduplicationRule.
    StopRule(u8),
    Promote(u32),
    Priority {
        job: u32,
        priority: i32,
    },
    Delay {
        claim: ClaimOf,
        delay: i64,
    },
    ToDelayed {
        claim: ClaimOf,
        delay: i64,
    },
    ToWait(ClaimOf),
    ToChildren(ClaimOf),
    RetryDlq {
        queue: u8,
        job: Option<u32>,
        count: Option<u32>,
    },
    RetryCompleted {
        queue: u8,
        job: Option<u32>,
        count: Option<u32>,
    },
    PurgeDlq(u8),
    DlqConfig {
        queue: u8,
        patch: DlqPatch,
    },
    RemoveDlq {
        queue: u8,
        job: u32,
    },
    RemoveKey {
        queue: u8,
        key: u8,
    },
    RemoveJobKey(u32),
    Owner {
        queue: u8,
        key: u8,
    },
    /// Sets a permanent or temporary rate limit, or clears it if `max` is `None`.
    Rate {
        queue: u8,
        max: Option<u32>,
        ttl: Option<i64>,
    },
    /// Sets the concurrency limit, or clears it if `max` is `None`.
    Concurrency {
        queue: u8,
        max: Option<u32>,
    },
    Pause(u8),
    Resume(u8),
    Disconnect(u8),
    /// Advances the clock.
    Pass(i64),
    /// Advances the clock to the nth upcoming deadline, or to one millisecond before or after it.
    Until {
        nth: u8,
        offset: i64,
    },
    /// Writes the changed rows.
    Commit,
    /// Restarts the engine after `down` ms of downtime.
    Restart {
        down: i64,
    },
    /// Restores and checks a second engine from the rows, while the first keeps running.
    Probe,
}

const STATES: [(CleanState, &str); 7] = [
    (CleanState::AnyPending, "pending"),
    (CleanState::Waiting, "waiting"),
    (CleanState::Prioritized, "prioritized"),
    (CleanState::Delayed, "delayed"),
    (CleanState::Completed, "completed"),
    (CleanState::Failed, "failed"),
    (CleanState::Nothing, "nothing"),
];

pub fn queue_name(queue: u8) -> &'static str {
    QUEUES[usize::from(queue)]
}

fn dlq_config(out: &mut fmt::Formatter<'_>, queue: u8, patch: &DlqPatch) -> fmt::Result {
    write!(out, "dlq {}", queue_name(queue))?;
    option(out, "auto", patch.auto_retry)?;
    option(out, "interval", patch.auto_retry_interval.map(|interval| interval.0))?;
    option(out, "retries", patch.max_auto_retries)?;
    option(out, "age", patch.max_age.map(|age| age.map_or("never".to_owned(), |age| age.0.to_string())))?;
    option(out, "kept", patch.max_entries)
}

impl fmt::Display for ClaimOf {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.job {
            JobRef::Job(label) => write!(out, "{label}")?,
            JobRef::Taken(back) => write!(out, "t{back}")?,
        }
        match self.token {
            Token::Valid => Ok(()),
            Token::None => out.write_str(" token=none"),
            Token::Old => out.write_str(" token=old"),
        }
    }
}

impl fmt::Display for Step {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Step::Settings { retain, until_done } => {
                out.write_str("settings")?;
                option(out, "retain", *retain)?;
                flags(out, &[("until-done", *until_done)])
            }
            Step::Push(add) => write!(out, "push {add}"),
            Step::Tree(step) => write!(out, "{step}"),
            Step::Group(step) => write!(out, "{step}"),
            Step::Schedule(step) => write!(out, "{step}"),
            Step::Bulk(adds) => {
                let adds: Vec<String> = adds.iter().map(AddStep::to_string).collect();
                write!(out, "bulk {}", adds.join(" | "))
            }
            Step::Pull { .. } => self.fmt_pull(out),
            Step::Ack { claim, remove } => {
                write!(out, "ack {claim}")?;
                flags(out, &[("remove", *remove)])
            }
            Step::Fail { claim, unrecoverable, remove } => {
                write!(out, "fail {claim}")?;
                flags(out, &[("unrecoverable", *unrecoverable), ("remove", *remove)])
            }
            Step::Heartbeat(claim) => write!(out, "heartbeat {claim}"),
            Step::Cancel(job) => write!(out, "cancel {job}"),
            Step::Remove(job) => write!(out, "remove {job}"),
            Step::Discard(claim) => write!(out, "discard {claim}"),
            Step::Drain(queue) => write!(out, "drain {}", queue_name(*queue)),
            Step::Clean { queue, state, limit } => {
                let text = STATES.iter().find(|(known, _)| known == state).expect("every state has a text").1;
                write!(out, "clean {} {text} limit={limit}", queue_name(*queue))
            }
            Step::Obliterate(queue) => write!(out, "obliterate {}", queue_name(*queue)),
            Step::StopRule(queue) => write!(out, "stop-rule {}", queue_name(*queue)),
            Step::Promote(job) => write!(out, "promote {job}"),
            Step::Priority { job, priority } => write!(out, "priority {job} priority={priority}"),
            Step::Delay { claim, delay } => write!(out, "delay {claim} delay={delay}"),
            Step::ToDelayed { claim, delay } => write!(out, "to-delayed {claim} delay={delay}"),
            Step::ToWait(claim) => write!(out, "to-wait {claim}"),
            Step::ToChildren(claim) => write!(out, "to-children {claim}"),
            Step::RetryDlq { queue, job, count } => {
                write!(out, "retry-dlq {}", queue_name(*queue))?;
                option(out, "job", *job)?;
                option(out, "count", *count)
            }
            Step::RetryCompleted { queue, job, count } => {
                write!(out, "retry-completed {}", queue_name(*queue))?;
                option(out, "job", *job)?;
                option(out, "count", *count)
            }
            Step::DlqConfig { queue, patch } => dlq_config(out, *queue, patch),
            Step::PurgeDlq(queue) => write!(out, "purge-dlq {}", queue_name(*queue)),
            Step::RemoveDlq { queue, job } => write!(out, "remove-dlq {} job={job}", queue_name(*queue)),
            Step::RemoveKey { queue, key } => write!(out, "remove-key {} key=k{key}", queue_name(*queue)),
            Step::RemoveJobKey(job) => write!(out, "remove-job-key {job}"),
            Step::Owner { queue, key } => write!(out, "owner {} key=k{key}", queue_name(*queue)),
            Step::Rate { .. } | Step::Concurrency { .. } | Step::Pause(_) | Step::Resume(_) => self.fmt_held(out),
            Step::Disconnect(conn) => write!(out, "disconnect conn={conn}"),
            Step::Pass(time) => write!(out, "pass {time}"),
            Step::Until { nth, offset } => write!(out, "until {nth} offset={offset}"),
            Step::Commit => out.write_str("commit"),
            Step::Restart { down } => {
                out.write_str("restart")?;
                option(out, "down", Some(*down).filter(|down| *down != 0))
            }
            Step::Probe => out.write_str("probe"),
        }
    }
}

impl Step {
    fn fmt_pull(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Step::Pull { queue, conn, lock, detach, group_options } = self else { return Ok(()) };
        write!(out, "pull {} conn={conn}", queue_name(*queue))?;
        option(out, "lock", *lock)?;
        flags(out, &[("detach", *detach)])?;
        group_options.iter().try_for_each(|options| write!(out, "{options}"))
    }
}

pub fn parse(line: &str) -> Step {
    let (kind, rest) = line.trim().split_once(' ').unwrap_or((line.trim(), ""));
    let words = Words::new(line);
    let queue = || words.queue(1);
    let delay = || words.option("delay").expect("a delay");
    match kind {
        "settings" => Step::Settings { retain: words.option("retain"), until_done: words.flag("until-done") },
        "push" => Step::Push(Words::new(rest).add()),
        "bulk" => Step::Bulk(rest.split('|').map(|add| Words::new(add).add()).collect()),
        "pull" => parse_pull(&words),
        "ack" => Step::Ack { claim: words.claim(), remove: words.flag("remove") },
        "fail" => Step::Fail {
            claim: words.claim(),
            unrecoverable: words.flag("unrecoverable"),
            remove: words.flag("remove"),
        },
        "heartbeat" => Step::Heartbeat(words.claim()),
        "cancel" => Step::Cancel(words.number(1)),
        "remove" => Step::Remove(words.number(1)),
        "discard" => Step::Discard(words.claim()),
        "drain" => Step::Drain(queue()),
        "clean" => {
            let state = STATES.iter().find(|(_, text)| *text == words.words[2]).expect("a state that Clean knows").0;
            Step::Clean { queue: queue(), state, limit: words.option("limit").unwrap_or(1000) }
        }
        "obliterate" => Step::Obliterate(queue()),
        "stop-rule" => Step::StopRule(queue()),
        "promote" => Step::Promote(words.number(1)),
        "priority" => Step::Priority { job: words.number(1), priority: words.option("priority").expect("a priority") },
        "delay" => Step::Delay { claim: words.claim(), delay: delay() },
        "to-delayed" => Step::ToDelayed { claim: words.claim(), delay: delay() },
        "to-wait" => Step::ToWait(words.claim()),
        "to-children" => Step::ToChildren(words.claim()),
        "retry-dlq" => Step::RetryDlq { queue: queue(), job: words.option("job"), count: words.option("count") },
        "retry-completed" => {
            Step::RetryCompleted { queue: queue(), job: words.option("job"), count: words.option("count") }
        }
        "purge-dlq" => Step::PurgeDlq(queue()),
        "dlq" => Step::DlqConfig {
            queue: queue(),
            patch: DlqPatch {
                auto_retry: words.option("auto"),
                auto_retry_interval: words.option("interval").map(Millis),
                max_auto_retries: words.option("retries"),
                max_age: words.all("age").next().map(|age| (age != "never").then(|| Millis(words.value(age)))),
                max_entries: words.option("kept"),
            },
        },
        "remove-dlq" => Step::RemoveDlq { queue: queue(), job: words.option("job").expect("a job") },
        "remove-key" => Step::RemoveKey { queue: queue(), key: words.key().expect("a key") },
        "remove-job-key" => Step::RemoveJobKey(words.number(1)),
        "owner" => Step::Owner { queue: queue(), key: words.key().expect("a key") },
        "rate" => Step::Rate { queue: queue(), max: words.option("max"), ttl: words.option("ttl") },
        "most" => Step::Concurrency { queue: queue(), max: words.option("max") },
        "pause" => Step::Pause(queue()),
        "resume" => Step::Resume(queue()),
        "disconnect" => Step::Disconnect(words.option("conn").expect("a connection")),
        "pass" => Step::Pass(words.number(1)),
        "until" => Step::Until { nth: words.number(1), offset: words.option("offset").unwrap_or(0) },
        "commit" => Step::Commit,
        "restart" => Step::Restart { down: words.option("down").unwrap_or(0) },
        "probe" => Step::Probe,
        _ => parse_flow(kind, rest, &words).unwrap_or_else(|| panic!("unknown step: {line}")),
    }
}

fn parse_pull(words: &Words<'_>) -> Step {
    Step::Pull {
        queue: words.queue(1),
        conn: words.option("conn").unwrap_or(1),
        lock: words.option("lock"),
        detach: words.flag("detach"),
        group_options: words.parse_options(),
    }
}

/// Parses a flow, group or schedule step.
fn parse_flow(kind: &str, rest: &str, words: &Words<'_>) -> Option<Step> {
    let tree = flow_steps::parse(kind, rest, words);
    tree.or_else(|| group_steps::parse(kind, words)).or_else(|| schedule_steps::parse(kind, rest, words))
}
