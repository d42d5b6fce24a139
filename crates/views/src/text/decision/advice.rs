//! Says which options would have changed a decision, and what they cost. Advice never asks for an option that the add already has,
//! or that its library lacks. If the version of the library is unknown, it names the version that an option needs.

use crate::api::view::Trial;
use crate::text::versions;

use onceover_backend::trace::{AddOptions, Expiry, Feature, KeyEnd, Library, PreviousJob, has_started};
use onceover_backend::{Add, Decision, Dedup, JobState, System};
use onceover_engine::model::deduplication_rule::is_rule_key;

const RUN_AGAIN: &str = "To run again after such an add";
const LOAD_IN_HANDLER: &str = "To process the newest data, put only an ID in the payload, and load the data in the handler, at the cost of one more read.";
/// The TTL that a trial starts with if the advice names none.
const TRIAL_TTL_MS: u64 = 5_000;
const REPEATS: &str = "A repeated request can then run twice.";

struct Advice {
    text: String,
    trial: Option<Trial>,
}

impl Advice {
    fn new(text: String, trial: Trial) -> Advice {
        Advice { text, trial: Some(trial) }
    }

    fn without_trial(text: impl Into<String>) -> Advice {
        Advice { text: text.into(), trial: None }
    }
}

/// Says how a duplicate could have been processed, or how a second job could have been prevented.
pub fn advice(add: &Add) -> Option<String> {
    advise(add).map(|advice| advice.text)
}

/// Returns the options that [`advice`] proposes, if it proposes any.
pub fn advised_trial(add: &Add) -> Option<Trial> {
    advise(add)?.trial
}

fn advise(add: &Add) -> Option<Advice> {
    let is_by_id = add.decision == Decision::ExistingJobId;
    let AddOptions { dedup, delay_ms, .. } = **add.trace.options.as_ref()?;
    let adviser = Adviser { add, library: add.trace.library?, dedup, delay_ms, is_by_id };
    if add.schedule.is_some() {
        return None;
    }
    if add.is_created() {
        return adviser.prevent_second_job(add.trace.previous.as_deref().filter(|_| !adviser.has_rule_key())?);
    }
    let state = add.existing_state.filter(|_| add.is_dropped())?;
    let is_pending = has_started(state) == Some(false);
    // On Redis, a deferred add that a newer one overwrote looks like a duplicate.
    let may_have_been_deferred = dedup.is_inferred && dedup.keep_last && !is_by_id && state == JobState::Active;
    if (is_pending && !add.has_lost_change()) || may_have_been_deferred || add.ends_deferral() {
        return None;
    }
    let Advice { text: advice, trial } = match adviser.library.system {
        System::Onceover | System::Bunqueue => adviser.use_replace(is_pending),
        System::BullMq | System::Bull if is_pending => adviser.use_newest_payload(state),
        System::BullMq | System::Bull => adviser.run_again(state),
    };
    let separate = match (adviser.has_rule_key(), is_by_id) {
        (true, _) => "If these are different tasks, compare more fields in the queue's rule.",
        (false, true) => "If these are different tasks, give them different job IDs.",
        (false, false) => "If these are different tasks, give them different keys.",
    };
    let text = match (add.has_lost_change(), dedup.is_inferred) {
        (true, _) => format!("{separate} {advice}"),
        (false, true) => format!("{advice} {separate}"),
        (false, false) => advice,
    };
    Some(Advice { text, trial })
}

struct Adviser<'a> {
    add: &'a Add,
    library: Library,
    dedup: Dedup,
    delay_ms: u64,
    is_by_id: bool,
}

impl Adviser<'_> {
    fn has_rule_key(&self) -> bool {
        self.library.system == System::Onceover && self.add.key.as_deref().is_some_and(is_rule_key)
    }

    /// Returns the start of a trial. A `jobId` that caused the duplicate must go.
    fn trial(&self) -> Trial {
        Trial { prefers_key: self.is_by_id, ..Trial::default() }
    }

    fn key_option(&self) -> &'static str {
        // A BullMQ that sent a key although it lacks `deduplication` has the older `debounce`.
        if self.library.system == System::Bull || self.library.lacks(Feature::Key) {
            "debounce"
        } else {
            "deduplication"
        }
    }

    fn lacks_keys(&self) -> bool {
        self.library.lacks(Feature::Key) && self.add.key.is_none()
    }

    /// Names the version that a feature needs, unless the library is known to have it.
    fn needs(&self, feature: Feature) -> String {
        let is_known = self.library.newest_feature.is_some() || (feature == Feature::Key && self.add.key.is_some());
        if is_known { String::new() } else { versions::needs(self.library.system, feature) }
    }

    /// Returns the change that makes a deduplication option apply. A `jobId` must go, because it is checked first.
    fn enable(&self, option: &str, is_set: bool) -> String {
        match (self.is_by_id, self.add.key.is_some()) {
            (true, false) => format!("replace `jobId` with `deduplication: {{ id, {option}: true }}`"),
            (true, true) if is_set => "remove `jobId`, which is checked before `deduplication`".to_owned(),
            (true, true) => format!("remove `jobId`, and set `{option}: true` in `deduplication`"),
            (false, _) => format!("set `{option}: true` in `deduplication`"),
        }
    }

    /// Advises on a bunqueue duplicate. There, `replace` applies to a job in any state.
    fn use_replace(&self, is_pending: bool) -> Advice {
        let change = match self.has_rule_key() {
            true => "choose Replace in the queue's rule".to_owned(),
            false => self.enable("replace", self.dedup.replace),
        };
        let goal = if is_pending { "To run the newest payload" } else { RUN_AGAIN };
        let cost = match (self.dedup.keep_last, is_pending || self.has_rule_key()) {
            (true, _) => REPEATS,
            (false, true) => {
                "The earlier payload is then discarded. If the first job has already started, both jobs run."
            }
            (false, false) => {
                "Two jobs can then run at the same time, and the older one can overwrite the newer result. One worker with `concurrency: 1` prevents that. So does `keepLastIfActive`, but the official TypeScript and Python clients do not send it."
            }
        };
        let trial = Trial { replace: Some(true), ..self.trial() };
        Advice { text: format!("{goal}, {change}. {cost}"), trial: (!self.has_rule_key()).then_some(trial) }
    }

    fn use_newest_payload(&self, state: JobState) -> Advice {
        if self.library.lacks(Feature::Replace) || (self.dedup.replace && !self.is_by_id && self.delay_ms > 0) {
            return Advice::without_trial(LOAD_IN_HANDLER);
        }
        let replace = self.enable("replace", self.dedup.replace);
        let effect = format!("The earlier payload is then discarded.{}", self.needs(Feature::Replace));
        let cost = format!("Each job then starts later, and can be replaced only during that delay. {effect}");
        let text = match (state, self.delay_ms) {
            (JobState::Delayed, 0) if !self.dedup.is_inferred => format!(
                "To run the newest payload, {replace}. That works only while the job is delayed, as it is before a retry. {effect}"
            ),
            (JobState::Delayed, _) => format!(
                "To run the newest payload, {replace}. Each add then restarts the delay, so constant adds keep postponing the job. {effect}"
            ),
            (JobState::Waiting, 0) if self.dedup.replace && !self.is_by_id => {
                format!("{LOAD_IN_HANDLER} Or set a `delay`. {cost}")
            }
            (JobState::Waiting, 0) => format!("{LOAD_IN_HANDLER} Or {replace}, and set a `delay`. {cost}"),
            _ => return Advice::without_trial(LOAD_IN_HANDLER),
        };
        if state == JobState::Waiting {
            // The first choice changes the handler, which cannot be simulated.
            return Advice::without_trial(text);
        }
        Advice::new(text, Trial { replace: Some(true), ..self.trial() })
    }

    /// Advises on a BullMQ or Bull duplicate whose job had started.
    fn run_again(&self, state: JobState) -> Advice {
        let (dedup, has_keep_last) = (self.dedup, !self.library.lacks(Feature::KeepLast));
        if !self.is_by_id && state != JobState::Active {
            if self.add.trace.key_after == Some(Expiry::Never)
                || self.add.held_key.as_ref().is_some_and(|key| key.ttl_ms.is_none())
            {
                return Advice::without_trial(
                    "The key had no TTL and outlived its job. If it is still held, release it and send the add again.",
                );
            }
            if dedup.ttl_ms.is_none() || (dedup.keep_last && has_keep_last) {
                let fix = format!("the same `{}` options for every add with this key", self.key_option());
                let is_ttl_known = self.add.trace.key_after.is_some() || self.add.held_key.is_some();
                return Advice::without_trial(if is_ttl_known {
                    format!("An earlier add or Set TTL gave the key a TTL. Use {fix}.")
                } else {
                    format!("The key outlived its job. If it is stuck, release it. Otherwise, use {fix}.")
                });
            }
        }
        if !has_keep_last {
            return self.expire_before_start();
        }
        if dedup.keep_last && !self.is_by_id {
            return Advice::without_trial("Use the same `deduplication` options for every add with this key.");
        }
        let change = match dedup.ttl_ms.filter(|_| !self.is_by_id) {
            Some(_) if dedup.extend => "replace `ttl` and `extend` with `keepLastIfActive: true`".to_owned(),
            Some(_) => "replace `ttl` with `keepLastIfActive: true`".to_owned(),
            None => self.enable("keepLastIfActive", dedup.keep_last),
        };
        let version = self.needs(Feature::KeepLast);
        let is_debounce = !self.is_by_id && dedup.replace && self.delay_ms > 0 && dedup.ttl_ms >= Some(self.delay_ms);
        let gap = if self.add.has_lost_change() || dedup.is_inferred {
            " An add that arrives while the job waits is still discarded."
        } else {
            ""
        };
        let first_choice = if is_debounce {
            "make `ttl` shorter than `delay`, which lets two jobs run at the same time. Or "
        } else {
            ""
        };
        let trial = Trial { ttl_ms: Some(0), extend: Some(false), keep_last_if_active: Some(true), ..self.trial() };
        Advice::new(format!("{RUN_AGAIN}, {first_choice}{change}. {REPEATS}{gap}{version}"), trial)
    }

    /// Advises a library without `keepLastIfActive` to free the key before its job can start.
    fn expire_before_start(&self) -> Advice {
        if self.lacks_keys() {
            return Advice::without_trial(format!("{RUN_AGAIN}, remove `jobId`. Every add then creates a job."));
        }
        let mut changes = Vec::new();
        match (self.is_by_id, self.add.key.is_some()) {
            (true, false) => changes.push(format!("replace `jobId` with `{}: {{ id }}`", self.key_option())),
            (true, true) => changes.push("remove `jobId`".to_owned()),
            (false, _) => {}
        }
        if self.dedup.extend && !self.dedup.replace && !self.library.lacks(Feature::Replace) {
            changes.push("remove `extend`".to_owned());
        }
        let timing = match (self.dedup.ttl_ms, self.delay_ms) {
            _ if self.dedup.is_inferred => Some("use a `ttl` together with a longer `delay`"),
            (None, 0) => Some("set a `ttl` and a longer `delay`"),
            (None, _) => Some("set a `ttl` shorter than `delay`"),
            (Some(_), 0) => Some("set a `delay` longer than `ttl`"),
            (Some(ttl), delay) => (ttl >= delay).then_some("make `ttl` shorter than `delay`"),
        };
        changes.extend(timing.map(str::to_owned));
        if changes.is_empty() {
            return Advice::without_trial(
                "The job started before its `delay` had passed. Release its key when you promote a job.",
            );
        }
        let ttl_ms = match (self.dedup.ttl_ms, self.delay_ms) {
            (ttl, 0) => ttl.unwrap_or(TRIAL_TTL_MS),
            (ttl, delay) => ttl.filter(|ttl| *ttl < delay).unwrap_or(delay.div_ceil(2)),
        };
        let delay_ms = (self.delay_ms <= ttl_ms).then(|| ttl_ms.saturating_mul(2));
        let trial = Trial { ttl_ms: Some(ttl_ms), extend: Some(false), delay_ms, ..self.trial() };
        let text = format!(
            "{RUN_AGAIN}, {}. The key then expires before its job starts, so two jobs can run at the same time. Adds within the TTL are still discarded.{}",
            changes.join(", and "),
            self.needs(Feature::Key)
        );
        Advice::new(text, trial)
    }

    fn prevent_second_job(&self, previous: &PreviousJob) -> Option<Advice> {
        let (dedup, is_own_engine) = (self.dedup, self.library.system == System::Onceover);
        // These options ask for a second job.
        if dedup.keep_last || (dedup.replace && is_own_engine) || dedup.ttl_ms.is_some_and(|ttl| ttl < self.delay_ms) {
            return None;
        }
        if previous.state.is_unfinished() {
            let advice = "To hold the key until its job finishes, remove `ttl`. An add that arrives while the job runs is then discarded.";
            return (dedup.ttl_ms.is_some() && matches!(previous.key_end, Some(KeyEnd::Expired(_)))).then(|| {
                Advice::new(advice.to_owned(), Trial { ttl_ms: Some(0), extend: Some(false), ..Trial::default() })
            });
        }
        if previous.state != JobState::Completed || dedup.ttl_ms.is_some() {
            return None;
        }
        let goal = "If a repeated add must not run after the first job has finished";
        if self.lacks_keys() {
            return Some(Advice::without_trial(format!(
                "{goal}, keep completed jobs. They use memory, and block their IDs until they are removed."
            )));
        }
        let condition = if is_own_engine { ", unless the broker uses `--dedup-window until-done`" } else { "" };
        let text = format!(
            "{goal}, use `{}` with a `ttl`. Every add within that time is then discarded{condition}.{}",
            self.key_option(),
            self.needs(Feature::Key)
        );
        Some(Advice::new(text, Trial { prefers_key: true, ttl_ms: Some(3_600_000), ..Trial::default() }))
    }
}
