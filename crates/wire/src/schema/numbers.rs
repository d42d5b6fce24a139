//! The numeric fields and their ranges. The decoder reads a number by passing one of these constants.
//!
//! Job options accept the same values as bunqueue 2.9.11, whose clients send them unchecked (docs/protocol.md, "Adding jobs").

use onceover_engine::model::limits::{ATTEMPTS_MAX, DURATION_MAX, GROUP_PRIORITY_MAX, PRIORITY_MAX};
use onceover_engine::time::Millis;

/// The largest integer that JavaScript represents exactly.
pub const SAFE_MAX: i64 = (1 << 53) - 1;
/// The latest timestamp of a JavaScript `Date`.
const DATE_MAX: i64 = 8_640_000_000_000_000;

/// A numeric field.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Number {
    pub name: &'static str,
    /// The smallest value, or `i64::MIN` if there is none.
    pub min: i64,
    /// The largest value, or `i64::MAX` if there is none.
    pub max: i64,
    /// A fraction is rejected.
    pub integer: bool,
    /// A string such as `"1000"` is read as its number.
    pub accepts_text: bool,
    /// A smaller value is raised to `min` instead of being rejected.
    pub raises_to_min: bool,
    /// A larger value is lowered to `max` instead of being rejected.
    pub lowers_to_max: bool,
    /// Infinity counts as a value beyond the range instead of being rejected.
    pub accepts_infinity: bool,
}

impl Number {
    pub const fn between(name: &'static str, min: i64, max: i64) -> Number {
        let (integer, accepts_text, raises_to_min, lowers_to_max, accepts_infinity) =
            (false, false, false, false, false);
        Number { name, min, max, integer, accepts_text, raises_to_min, lowers_to_max, accepts_infinity }
    }

    pub const fn any(name: &'static str) -> Number {
        Number::between(name, i64::MIN, i64::MAX)
    }

    pub const fn natural(name: &'static str) -> Number {
        Number::between(name, 0, SAFE_MAX)
    }

    pub const fn positive_integer(name: &'static str) -> Number {
        Number::between(name, 1, SAFE_MAX).integer()
    }

    pub const fn timestamp(name: &'static str) -> Number {
        Number::between(name, -DATE_MAX, DATE_MAX)
    }

    /// A duration option. Longer durations all mean "never", so they are lowered instead of rejected.
    const fn duration(name: &'static str) -> Number {
        Number::between(name, 0, DURATION_MAX.0).or_text().lowered()
    }

    pub const fn integer(self) -> Number {
        Number { integer: true, ..self }
    }

    pub const fn or_text(self) -> Number {
        Number { accepts_text: true, ..self }
    }

    const fn raised(self) -> Number {
        Number { raises_to_min: true, ..self }
    }

    const fn lowered(self) -> Number {
        Number { lowers_to_max: true, ..self }
    }
}

// Job options.
pub const PRIORITY: Number = Number::between("priority", -PRIORITY_MAX, PRIORITY_MAX).or_text();
pub const GROUP_PRIORITY: Number = Number::between("priority", 0, GROUP_PRIORITY_MAX).integer().or_text();
/// A negative delay is a run time that has passed, as in `delay: runAt - Date.now()`.
pub const DELAY: Number = Number::duration("delay").raised();
pub const TIMEOUT: Number = Number::duration("timeout");
pub const JOB_TTL: Number = Number::duration("ttl");
pub const MAX_ATTEMPTS: Number =
    Number { accepts_infinity: true, ..Number::between("maxAttempts", 1, ATTEMPTS_MAX).or_text().lowered() };
pub const BACKOFF: Number = Number::duration("backoff");
pub const BACKOFF_DELAY: Number = Number::duration("delay");
pub const BACKOFF_MAX_DELAY: Number = Number::duration("maxDelay");
pub const STALL_TIMEOUT: Number = Number::natural("stallTimeout").or_text().raised().lowered();
pub const CREATED_AT: Number = Number::timestamp("timestamp").or_text();
pub const STACK_TRACE_LIMIT: Number = Number::natural("stackTraceLimit").or_text().raised().lowered();
pub const KEEP_LOGS: Number = Number::any("keepLogs").or_text();
pub const SIZE_LIMIT: Number = Number::any("sizeLimit").or_text();
pub const DEBOUNCE_TTL: Number = Number::any("debounceTtl").or_text();
pub const GROUP_MAX_SIZE: Number = Number::positive_integer("groupMaxSize").or_text();
pub const DEDUP_TTL: Number = Number::natural("ttl").lowered();

// The `repeat` option.
pub const REPEAT_EVERY: Number = Number::duration("every");
pub const REPEAT_LIMIT: Number = Number::natural("limit").integer();
pub const REPEAT_COUNT: Number = Number::natural("count").integer();
pub const REPEAT_START: Number = Number::timestamp("startDate");
pub const REPEAT_END: Number = Number::timestamp("endDate");
pub const REPEAT_OFFSET: Number = Number::between("offset", -Millis::YEAR.0, Millis::YEAR.0);

// Schedules and rules.
pub const SCHEDULE_EVERY: Number = Number::positive_integer("repeatEvery");
pub const SCHEDULE_LIMIT: Number = Number::between("maxLimit", -SAFE_MAX, SAFE_MAX).integer();
pub const RULE_TTL: Number = Number::between("ttl", 1, Millis::YEAR.0);

// Workers.
pub const PULL_TIMEOUT: Number = Number::between("timeout", 0, 60_000);
pub const PULL_COUNT: Number = Number::between("count", 1, 1_000);
pub const LOCK_TTL: Number = Number::natural("lockTtl");
pub const LOCK_DURATION: Number = Number::natural("duration");
pub const WORKER_CONCURRENCY: Number = Number::natural("concurrency");
pub const WORKER_PID: Number = Number::natural("pid");
pub const WORKER_STARTED_AT: Number = Number::timestamp("startedAt");
pub const WORKER_ACTIVE_JOBS: Number = Number::natural("activeJobs");
pub const WORKER_PROCESSED: Number = Number::natural("processed");
pub const WORKER_FAILED: Number = Number::natural("failed");

// Jobs and queues.
pub const PROGRESS: Number = Number::any("progress");
/// The engine checks the range, because it depends on whether the job is in a group.
pub const NEW_PRIORITY: Number = Number::any("priority").or_text();
pub const WAIT_TIMEOUT: Number = Number::between("timeout", 0, 600_000);
pub const LOGS_END: Number = Number::any("end");
pub const CLEAN_GRACE: Number = Number::natural("grace");
pub const COMPLETED_BEFORE: Number = Number::timestamp("timestamp");
pub const RATE_DURATION: Number = Number::natural("duration");
pub const RATE_TTL: Number = Number::natural("ttl");
pub const MAX_JOBS: Number = Number::natural("maxJobs").integer();

// Dead letters.
pub const OLDER_THAN: Number = Number::timestamp("olderThan");
pub const NEWER_THAN: Number = Number::timestamp("newerThan");
pub const AUTO_RETRY_INTERVAL: Number = Number::natural("autoRetryInterval").raised().lowered();
pub const MAX_AGE: Number = Number::natural("maxAge").raised().lowered();
pub const MAX_AUTO_RETRIES: Number = Number::between("maxAutoRetries", 0, u32::MAX as i64).raised().lowered();
pub const MAX_ENTRIES: Number = Number::between("maxEntries", 1, u32::MAX as i64).raised().lowered();

/// The entry of the add log that a `PUSH`, or a job of a `PUSHF`, replays.
pub const REPLAY_OF: Number = Number::positive_integer("replayOf");
