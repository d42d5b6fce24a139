//! The sentence beside a lane: its latest event during a run, and what became of the last add at the end.

use super::differences::Run;
use super::explain::{inherits_ttl, owner_state};
use super::history::older_finishes_last;
use super::payloads::Payloads;
use onceover_engine::api::effects::AddRecord;
use onceover_engine::model::ids::Origin;
use onceover_engine::model::job_state::JobState;
use onceover_engine::model::key::{DecisionCode, FreedBy};
use onceover_views::api::scenario::RuleSet;
use onceover_views::api::view::{Chip, JobState as SpanState, LaneEnding, LaneJob};
use onceover_views::text::words::chip;

#[derive(Default)]
pub struct Captions {
    pub latest: String,
    latest_at: i64,
    last_add: Option<LastAdd>,
}

struct LastAdd {
    v: u32,
    /// The index of the job that the add became.
    job: Option<usize>,
    chip: Chip,
    /// A clause that explains the decision.
    reason: Option<String>,
    /// Whether the job that had the key or ID has the same payload.
    is_repeat: bool,
}

/// An add with the facts that only its lane knows.
pub struct CaptionedAdd<'a> {
    pub record: &'a AddRecord,
    pub v: u32,
    /// The payload version of the job that had the key or ID.
    pub owner_v: Option<u32>,
    /// The index of the job that the add became.
    pub job: Option<usize>,
}

impl Captions {
    /// Keeps the first event of an instant, because the others follow from it.
    pub fn record_event(&mut self, t: i64, text: &str) {
        if t > self.latest_at || self.latest.is_empty() {
            text.clone_into(&mut self.latest);
            self.latest_at = t;
        }
    }

    pub fn record_add(&mut self, rules: RuleSet, add: &CaptionedAdd<'_>, payloads: &Payloads) {
        let name = payloads.name(add.v);
        self.latest_at = add.record.at.0;
        if add.record.origin == Origin::Internal {
            let result = if add.job.is_some() { "became a job" } else { "did not become a job" };
            self.latest = format!("The deferred add, {name}, {result}.");
            if let Some(last) = &mut self.last_add
                && last.chip == Chip::Held
                && last.v == add.v
            {
                last.job = add.job;
            }
            return;
        }
        let owner = match add.owner_v {
            Some(v) if v != add.v => payloads.name(v),
            _ => "an earlier job".to_owned(),
        };
        let chip = chip(add.record.decision.code);
        let reason = reason(rules, add.record, &owner);
        self.latest = match chip {
            Chip::Replaced => format!("{name} replaced {owner}{}.", ttl_effect(rules, add.record)),
            Chip::Held => format!("{name} was deferred until {owner} finishes."),
            Chip::Rejected => sentence(&format!("{name} was rejected"), reason.as_deref()),
            _ if add.record.decision.code == DecisionCode::Extended => {
                format!("{name} was discarded, but reset the TTL.")
            }
            _ if add.job.is_some() => sentence(&format!("{name} created a job"), reason.as_deref()),
            _ => sentence(&format!("{name} was discarded"), reason.as_deref()),
        };
        self.last_add = Some(LastAdd { v: add.v, job: add.job, chip, reason, is_repeat: add.owner_v == Some(add.v) });
    }

    /// Says what became of the last add, and whether its payload ran last. That is `None` for a repeat or an unfinished job.
    pub fn answer(&self, jobs: &[LaneJob], runs: &[Run], payloads: &Payloads) -> (String, Option<bool>) {
        let Some(last) = &self.last_add else { return (String::new(), None) };
        let subject = format!("The last add, {},", payloads.name(last.v));
        let explained = |result: &str| sentence(&format!("{subject} {result}"), last.reason.as_deref());
        let Some(index) = last.job else {
            return match last.chip {
                Chip::Held => (format!("{subject} is still deferred."), None),
                Chip::Rejected => (explained("was rejected"), Some(false)),
                _ if last.is_repeat => (explained("was deduplicated"), None),
                _ if runs.iter().any(|run| run.v == last.v) => (explained("was discarded"), None),
                _ => (explained("never ran"), Some(false)),
            };
        };
        let has_run = |job: &LaneJob| job.spans.iter().any(|span| span.state == SpanState::Active);
        match (jobs[index].end.as_ref().map(|end| end.how), runs.last()) {
            (None, _) if has_run(&jobs[index]) => (format!("{subject} has not finished yet."), None),
            (None, _) => (format!("{subject} has not run yet."), None),
            (Some(LaneEnding::Failed), _) => (format!("{subject} failed permanently."), Some(false)),
            (Some(LaneEnding::Removed | LaneEnding::Unknown), _) => (format!("{subject} was removed."), Some(false)),
            (_, Some(run)) if run.v != last.v => {
                (format!("{subject} ran, but {} ran after it.", payloads.name(run.v)), Some(false))
            }
            _ if older_finishes_last(jobs) => (format!("{subject} ran, but an older job finished last."), Some(false)),
            _ if jobs[..index].iter().any(|job| job.v == last.v && has_run(job)) => (explained("ran again"), None),
            _ => (explained("ran"), Some(true)),
        }
    }
}

fn sentence(fact: &str, reason: Option<&str>) -> String {
    match reason {
        Some(reason) => format!("{fact}: {reason}."),
        None => format!("{fact}."),
    }
}

fn ttl_effect(rules: RuleSet, record: &AddRecord) -> &'static str {
    if record.key_after.as_ref().is_none_or(|key| key.window.end().is_none()) {
        ""
    } else if inherits_ttl(rules, record) {
        ", but did not reset the TTL"
    } else {
        " and reset the TTL"
    }
}

/// Returns a clause that explains a decision, unless the add met no earlier job.
fn reason(rules: RuleSet, record: &AddRecord, owner: &str) -> Option<String> {
    let progress = match owner_state(record) {
        Some(JobState::Active) => "was already running",
        None | Some(JobState::Completed | JobState::Failed) => "had already finished",
        Some(_) => "was not delayed",
    };
    Some(match record.decision.code {
        DecisionCode::Created
        | DecisionCode::CreatedFreed
        | DecisionCode::CreatedTwin
        | DecisionCode::CreatedMarked
        | DecisionCode::Moved => match record.decision.freed.as_ref().map(|freed| freed.by) {
            _ if record.key_before.is_some() => format!("it took the key from {owner}"),
            Some(FreedBy::TtlExpired) => "the TTL had expired".to_owned(),
            Some(_) => "the key had been released".to_owned(),
            None => return None,
        },
        DecisionCode::CreatedAgain => "the job ID had been freed".to_owned(),
        DecisionCode::Replaced => format!("it replaced {owner}"),
        DecisionCode::ExistingKey if record.add.spec.dedup.replace => format!("{owner} {progress}"),
        DecisionCode::ExistingKey | DecisionCode::ExistingHash | DecisionCode::ExtendedNoTtl => {
            format!("{owner} held the key")
        }
        DecisionCode::Extended => format!("it only reset the TTL of {owner}"),
        DecisionCode::ExistingJobId | DecisionCode::ExistingElsewhere => format!("{owner} had the same job ID"),
        DecisionCode::NextHeld | DecisionCode::NextUpdated => format!("it was deferred until {owner} finished"),
        DecisionCode::RejectedExtend => format!("{owner} {progress}"),
        DecisionCode::RejectedInvalid if rules == RuleSet::Conveyor => "the job ID was in use".to_owned(),
        DecisionCode::RejectedDependents
        | DecisionCode::RejectedInvalid
        | DecisionCode::RejectedLimit
        | DecisionCode::RejectedStorage => record.decision.rejection.clone()?,
    })
}
