//! Reads the numeric options of jobs and schedules. Embedded bunqueue stores values that its own TCP protocol rejects.
//!
//! Durations are kept even if a new job could not have them: a shorter one would start, stop or expire the job too early.

use super::record::Record;
use super::report::{Note, Reason};
use onceover_engine::model::job_spec::{Backoff, JobSpec, RareOptions};
use onceover_engine::model::limits::{ATTEMPTS_MAX, GROUP_PRIORITY_MAX, PRIORITY_MAX};
use onceover_engine::time::Millis;

/// The largest integer that a JavaScript client reads exactly.
const DURATION_MAX: i64 = (1 << 53) - 1;

/// Reads options from a record, and notes each value that it changes.
pub struct Options<'a, 'n> {
    pub record: Record<'a>,
    pub notes: &'n mut Vec<Note>,
}

impl Options<'_, '_> {
    /// Sets the options that jobs and schedules have in common, except the priority.
    pub fn apply_to(&mut self, spec: &mut JobSpec) {
        if let Some(attempts) = self.integer("maxAttempts", 1, ATTEMPTS_MAX, Reason::AttemptsClamped) {
            spec.max_attempts = attempts as u32;
        }
        spec.backoff = self.backoff();
        let removes = |name| self.record.is_set(name) && !self.record.is_retention(name);
        spec.remove_on_complete = removes("removeOnComplete");
        spec.remove_on_fail = removes("removeOnFail");
        let rare = spec.rare.get_or_insert_default();
        (rare.timeout, rare.ttl) = (self.duration("timeout"), self.duration("ttl"));
        rare.stall_timeout = self.duration("stallTimeout");
        spec.rare.take_if(|rare| **rare == RareOptions::default());
    }

    pub fn priority(&mut self, is_grouped: bool) -> i32 {
        let (min, max) = if is_grouped { (0, GROUP_PRIORITY_MAX) } else { (-PRIORITY_MAX, PRIORITY_MAX) };
        self.integer("priority", min, max, Reason::PriorityClamped).unwrap_or(0) as i32
    }

    pub fn duration(&mut self, name: &str) -> Option<Millis> {
        let millis = self.number(name)?.floor();
        Some(Millis(self.clamp(name, millis, 0, DURATION_MAX, Reason::DurationClamped)))
    }

    fn backoff(&mut self) -> Backoff {
        let default = Backoff::default();
        match self.record.inner("backoffConfig").or_else(|| self.record.inner("backoff")) {
            Some(config) => Backoff {
                delay: Options { record: config, notes: self.notes }.duration("delay").unwrap_or(default.delay),
                fixed: config.text("type").as_deref() == Some("fixed"),
                as_object: true,
                max_delay: Options { record: config, notes: self.notes }.duration("maxDelay"),
            },
            None => Backoff { delay: self.duration("backoff").unwrap_or(default.delay), ..default },
        }
    }

    fn integer(&mut self, name: &str, min: i64, max: i64, reason: Reason) -> Option<i64> {
        let number = self.number(name)?;
        Some(self.clamp(name, number, min, max, reason))
    }

    fn number(&mut self, name: &str) -> Option<f64> {
        self.record.get(name)?;
        let number = self.record.number(name).or_else(|| self.record.text(name)?.trim().parse().ok());
        if number.is_none() {
            self.notes.push(Reason::FieldDropped.with(format!("{name} is not a number")));
        }
        number
    }

    fn clamp(&mut self, name: &str, number: f64, min: i64, max: i64, reason: Reason) -> i64 {
        let clamped = (number.ceil() as i64).clamp(min, max);
        if clamped as f64 != number {
            let was =
                if number.is_infinite() { number.to_string().replace("inf", "Infinity") } else { number.to_string() };
            self.notes.push(reason.with(format!("{name} was {was}, now {clamped}")));
        }
        clamped
    }
}
