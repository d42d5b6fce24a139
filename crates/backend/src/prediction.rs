//! Predicts the decision for an add. Dry runs, replays, plans and `why` all use [`decide_duplicate`], which applies the engine's rule sets.

use crate::{
    AddKey, Backend, BoxFuture, Dedup, ErrorKind, Guarded, JobAction, JobChange, JobState, Key, Loss, Result, System,
};
use onceover_engine::DedupDecision;
use onceover_engine::model::job_spec::DedupRequest;
use onceover_engine::model::job_state::JobState as EngineState;
use onceover_engine::model::key::{DecisionCode, DedupPolicy, Outcome};
use onceover_engine::model::rule_set::RuleSet;
use onceover_engine::time::{Millis, Timestamp};

/// What an add would do now.
#[derive(Clone, Debug, Default)]
pub struct Prediction {
    pub add: AddKey,
    pub has_custom_id: bool,
    pub decision: DecisionCode,
    /// The held key or job ID on which the decision rests.
    pub held: Option<Key>,
    /// Whether the add would replace the key's owner if it had `replace`.
    pub can_replace: bool,
    pub losses: Vec<Loss>,
}

/// What a decision depends on, apart from the add itself.
#[derive(Clone, Copy, Debug)]
pub struct KeyOwner {
    pub state: JobState,
    /// Whether an unfinished job depends on the owner.
    pub is_awaited: bool,
    pub has_deferred_add: bool,
}

/// Decides an add whose key is held.
pub fn decide_duplicate(system: System, add: &AddKey, owner: KeyOwner) -> DecisionCode {
    let rule_set = match system {
        System::BullMq | System::Bull => RuleSet::BullMq,
        System::Bunqueue => RuleSet::Bunqueue,
        System::Onceover => RuleSet::Onceover,
    };
    let request = DedupRequest {
        from_hash: false,
        ttl: add.dedup.ttl_ms.map(|ttl| Millis(i64::try_from(ttl).unwrap_or(i64::MAX))),
        extend: add.dedup.extend,
        replace: add.dedup.replace,
        keep_last: add.dedup.keep_last && rule_set.rules().has_keep_last,
    };
    let policy = if system == System::Bull { DedupPolicy::Default } else { DedupPolicy::of(&request) };
    match rule_set.decide(engine_state(owner.state), policy, owner.is_awaited, Timestamp(0)) {
        DedupDecision::Admit | DedupDecision::TransferFromFinished => DecisionCode::Created,
        DedupDecision::ReturnOwner => DecisionCode::ExistingKey,
        DedupDecision::ExtendOwner { .. } => DecisionCode::Extended,
        // A rule never causes an error.
        DedupDecision::RejectAndExtend { .. } if add.is_from_rule => DecisionCode::Extended,
        DedupDecision::RejectDependents if add.is_from_rule => DecisionCode::CreatedTwin,
        DedupDecision::RejectAndExtend { .. } => DecisionCode::RejectedExtend,
        DedupDecision::RejectDependents => DecisionCode::RejectedDependents,
        DedupDecision::ReplaceOwner => DecisionCode::Replaced,
        DedupDecision::TransferFromActive => DecisionCode::Moved,
        DedupDecision::Defer if owner.has_deferred_add => DecisionCode::NextUpdated,
        DedupDecision::Defer => DecisionCode::NextHeld,
    }
}

fn engine_state(state: JobState) -> Option<EngineState> {
    match state {
        JobState::Active => Some(EngineState::Active),
        JobState::Prioritized => Some(EngineState::Prioritized),
        JobState::Waiting => Some(EngineState::Waiting),
        JobState::Delayed => Some(EngineState::Delayed),
        JobState::WaitingChildren => Some(EngineState::WaitingChildren),
        JobState::Failed => Some(EngineState::Failed),
        JobState::Completed => Some(EngineState::Completed),
        JobState::Gone | JobState::OtherJob | JobState::InNoList => None,
    }
}

impl Prediction {
    /// Completes the prediction for an add whose job ID is free, and whose key is `held`.
    fn meet_key(&mut self, system: System, held: Key, owner: KeyOwner) {
        let dedup = self.add.dedup;
        let replacing = AddKey { dedup: Dedup { replace: true, ..dedup }, ..self.add.clone() };
        self.decision = decide_duplicate(system, &self.add, owner);
        self.can_replace =
            !self.add.is_from_rule && decide_duplicate(system, &replacing, owner) == DecisionCode::Replaced;
        let owner_id = held.owner.as_ref().map(|owner| owner.id.clone()).unwrap_or_default();
        let clears_ttl =
            system == System::BullMq && dedup.keep_last && dedup.extend && dedup.ttl_ms.is_some() && !dedup.replace;
        match self.decision {
            DecisionCode::Replaced if self.add.is_from_rule => self.losses.push(Loss::OwnerUnderRule(owner_id)),
            DecisionCode::Replaced => self.losses.push(Loss::Owner(owner_id)),
            DecisionCode::NextUpdated => self.losses.push(Loss::DeferredAdd(held.deferred_version.clone())),
            DecisionCode::ExistingKey if clears_ttl && held.ttl_ms.is_some() => self.losses.push(Loss::KeyTtl),
            _ => {}
        }
        if self.decision.outcome() != Outcome::Created {
            self.losses.retain(|loss| !matches!(loss, Loss::FinishedJob(..)));
        }
        self.held = Some(held);
    }
}

impl Guarded {
    /// Reads the job ID and the key of an add, and predicts its decision. The queue need not exist.
    pub fn predict_add<'a>(
        &'a self,
        queue: &'a str,
        id: Option<&'a str>,
        add: AddKey,
    ) -> BoxFuture<'a, Result<Prediction>> {
        Box::pin(async move {
            let mut prediction = Prediction { add, has_custom_id: id.is_some(), ..Prediction::default() };
            match self.complete_prediction(queue, id, &mut prediction).await {
                // The add will create its queue.
                Err(error) if error.kind == ErrorKind::InvalidInput => Ok(prediction),
                result => result.map(|()| prediction),
            }
        })
    }

    async fn complete_prediction(&self, queue: &str, id: Option<&str>, prediction: &mut Prediction) -> Result<()> {
        if let Some(id) = id {
            if let Some(held) = self.job_id(queue, id).await?.filter(Key::blocks_adds) {
                prediction.decision = DecisionCode::ExistingJobId;
                prediction.held = Some(held);
                return Ok(());
            }
            if !self.system().is_on_redis()
                && let Some(finished) = self.job(queue, id).await?
                && !finished.job.state.is_unfinished()
            {
                prediction.losses.push(Loss::FinishedJob(id.to_owned(), finished.job.state));
            }
        }
        let Some(key) = &prediction.add.key else { return Ok(()) };
        let Some(held) = self.key(queue, key).await?.filter(Key::blocks_adds) else { return Ok(()) };
        let system = self.policy(queue).await?.system;
        let owner = self.read_owner(system, &held).await?;
        prediction.meet_key(system, held, owner);
        Ok(())
    }

    async fn read_owner(&self, system: System, held: &Key) -> Result<KeyOwner> {
        let mut found = KeyOwner { state: JobState::Gone, is_awaited: false, has_deferred_add: held.has_deferred_add };
        let Some(owner) = &held.owner else { return Ok(found) };
        found.state = owner.state;
        let may_be_awaited = !system.is_on_redis() && owner.state.is_unfinished();
        // BullMQ treats a job that has reused the owner's ID as the owner.
        if (may_be_awaited || owner.state == JobState::OtherJob)
            && let Some(detail) = self.job(&held.queue.to_string(), &owner.id).await?
        {
            found.state = detail.job.state;
            let links = self.job_links(&[detail.job], &[JobAction::Change(JobChange::Remove)]).await?;
            found.is_awaited = links.iter().any(|links| links.is_awaited);
        }
        Ok(found)
    }
}
