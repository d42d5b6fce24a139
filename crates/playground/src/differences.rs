//! Finds where lanes with the same options but different rule sets diverged, and says why.

use super::explain;
use super::payloads::Payloads;
use crate::rule_set::RuleSetExt;
use onceover_engine::api::effects::AddRecord;
use onceover_engine::time::Millis;
use onceover_views::api::scenario::{LaneSpec, RuleSet, ScriptAction, ScriptStep};
use onceover_views::api::view::{Chip, LaneDifference};
use onceover_views::text::words::{chip, exact_duration};

/// What has happened in one lane.
pub struct History<'a> {
    pub spec: &'a LaneSpec,
    /// Every lane receives the same adds, so equal indexes refer to the same add.
    pub adds: &'a [AddOutcome],
    pub runs: &'a [Run],
    /// The payload versions of the unfinished jobs.
    pub unfinished: Vec<u32>,
}

/// The start of an attempt.
pub struct Run {
    pub t: i64,
    /// The payload version.
    pub v: u32,
}

/// What a lane did with an add.
pub struct AddOutcome {
    t: i64,
    v: u32,
    effect: Chip,
    /// Completes a sentence that starts with the system's name.
    predicate: String,
}

impl AddOutcome {
    pub fn new(rules: RuleSet, record: &AddRecord, v: u32) -> AddOutcome {
        // Group the decisions that leave the same jobs.
        let effect = match chip(record.decision.code) {
            Chip::Moved => Chip::Created,
            Chip::Extended => Chip::Returned,
            other => other,
        };
        AddOutcome { t: record.at.0, v, effect, predicate: explain::predicate(rules, record) }
    }
}

impl History<'_> {
    fn is_comparable(&self, other: &History<'_>) -> bool {
        self.spec.rules != other.spec.rules && *other.spec == LaneSpec { rules: other.spec.rules, ..self.spec.clone() }
    }

    /// Returns what a user would notice: the payloads that ran, those still to run, and the adds that failed.
    fn result(&self) -> (Vec<u32>, &[u32], Vec<bool>) {
        let rejected = self.adds.iter().map(|add| add.effect == Chip::Rejected).collect();
        (self.runs.iter().map(|run| run.v).collect(), &self.unfinished, rejected)
    }
}

/// Compares each lane with the first earlier lane that has the same options and another rule set.
pub fn find(lanes: &[History<'_>], steps: &[ScriptStep], payloads: &Payloads) -> Vec<LaneDifference> {
    let mut differences: Vec<LaneDifference> = Vec::new();
    for (second, b) in (0..).zip(lanes) {
        let Some((first, a)) = (0..second).zip(lanes).find(|(_, a)| a.is_comparable(b)) else { continue };
        if a.result() == b.result() {
            continue;
        }
        let pair = [first, second];
        let divergence = at_add(a, b, payloads).or_else(|| at_run(a, b, first_separate_action(steps, pair), payloads));
        let Some((t, cause)) = divergence else { continue };
        let (names, time) = ([a, b].map(|lane| lane.spec.rules.name()), exact_duration(Millis(t)));
        let text = format!("{} and {} diverged at {time}, {cause}.", names[0], names[1]);
        if differences.iter().all(|difference| difference.text != text) {
            differences.push(LaneDifference { lanes: pair, t, text });
        }
    }
    differences
}

/// Describes the first add that the lanes decided differently.
fn at_add(a: &History<'_>, b: &History<'_>, payloads: &Payloads) -> Option<(i64, String)> {
    let (left, right) = a.adds.iter().zip(b.adds).find(|(left, right)| left.effect != right.effect)?;
    let (payload, first, second) = (payloads.name(left.v), a.spec.rules.name(), b.spec.rules.name());
    let cause = format!("when {payload} was added. {first} {}. {second} {}", left.predicate, right.predicate);
    Some((left.t, cause))
}

/// Describes the first attempt that ran different payloads, for lanes that decided every add alike.
fn at_run(a: &History<'_>, b: &History<'_>, separate_at: Option<i64>, payloads: &Payloads) -> Option<(i64, String)> {
    let (left, right) = a.runs.iter().zip(b.runs).find(|(left, right)| left.v != right.v)?;
    let t = left.t.max(right.t);
    let reason = match separate_at.is_some_and(|at| at <= t) {
        true => "their workers received different manual actions",
        false => "their retries returned to the queue in a different order",
    };
    let ran = |lane: &History<'_>, run: &Run| format!("{} ran {}", lane.spec.rules.name(), payloads.name(run.v));
    Some((t, format!("when {} but {}, because {reason}", ran(a, left), ran(b, right))))
}

/// Returns the time of the first worker action that reached only one of the two lanes.
fn first_separate_action(steps: &[ScriptStep], pair: [u8; 2]) -> Option<i64> {
    let is_separate =
        |step: &&ScriptStep| matches!(step.act, ScriptAction::Work { lane: Some(lane), .. } if pair.contains(&lane));
    steps.iter().find(is_separate).map(|step| i64::from(step.at_ms))
}
