//! Predicts the decision for an add. Dry runs, replays, plans and `why` all use [`decide_duplicate`], which applies the engine's rule sets.

use crate::{
    AddKey, AddRequest, Backend, BoxFuture, Consequence, Dedup, Error, ErrorKind, Guarded, Job, JobAction, JobChange,
    JobState, Key, Loss, PreparedAdd, Result, System,
};
use onceover_engine::DedupDecision;
use onceover_engine::api::effects::AddRecord;
use onceover_engine::model::job_spec::DedupRequest;
use onceover_engine::model::job_state::JobState as EngineState;
use onceover_engine::model::key::{DecisionCode, DedupPolicy, Outcome};
use onceover_engine::model::rule_set::RuleSet;
use onceover_engine::time::{Millis, Timestamp};

/// Why an add is not sent if [`Prediction::is_deferred_add_unchecked`] has become true after its preview.
pub const OWNER_UNKNOWN: &str = "The key's owner can no longer be looked up, so the add could delete a deferred add without a \
    copy. Try again, and read the warning in the preview.";

/// What an add would do now.
#[derive(Clone, Debug, Default)]
pub struct Prediction {
    pub add: AddKey,
    pub has_custom_id: bool,
    pub decision: DecisionCode,
    /// The held key or job ID on which the decision rests.
    pub held: Option<Key>,
    /// The add's key, if it is free but still has a deferred add, as on BullMQ after a release.
    pub leftover: Option<Key>,
    /// Whether an unfinished bunqueue job has the add's custom ID as its generated ID. Older servers would overwrite that job.
    pub meets_generated_id: bool,
    /// Whether the key could not be looked up. The decision then assumes that it is free.
    pub is_key_unknown: bool,
    /// Whether the add can delete a deferred add that was not found, and so cannot be saved.
    pub is_deferred_add_unchecked: bool,
    /// Whether the add would replace the key's owner if it had `replace`.
    pub can_replace: bool,
    pub losses: Vec<Loss>,
    /// What deleting the replaced job does to other work.
    pub consequences: Vec<Consequence>,
    /// The IDs of the deleted jobs that have a [`Tie`](crate::saved::Tie).
    pub tied_jobs: Vec<String>,
    /// When the job of a [`Loss::FinishedJob`] was added.
    pub finished_job_added_at: Option<i64>,
    /// See [`PreparedAdd::record`]. It supplies the decision, and more facts for its explanation.
    pub record: Option<Box<AddRecord>>,
}

/// What a decision depends on, apart from the add itself.
#[derive(Clone, Copy, Debug)]
pub struct KeyOwner {
    pub state: JobState,
    /// Whether an unfinished job depends on the owner.
    pub is_awaited: bool,
    pub has_deferred_add: bool,
    /// See [`Key::accepts_extend`].
    pub accepts_extend: bool,
}

/// Decides an add whose key is held. The add must have no options that its server lacks.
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
        keep_last: add.dedup.keep_last,
    };
    let policy = if system == System::Bull { DedupPolicy::Default } else { DedupPolicy::of(&request) };
    // The rule sets have no column for a job that waits for its dependencies.
    let rejects_blocked_owner =
        system == System::Bunqueue && owner.state == JobState::WaitingChildren && !owner.accepts_extend;
    match rule_set.decide(engine_state(owner.state), policy, owner.is_awaited, Timestamp(0)) {
        DedupDecision::Admit | DedupDecision::TransferFromFinished => DecisionCode::Created,
        DedupDecision::ReturnOwner => DecisionCode::ExistingKey,
        DedupDecision::ExtendOwner { .. } if rejects_blocked_owner => DecisionCode::RejectedExtend,
        DedupDecision::ExtendOwner { .. } => DecisionCode::Extended,
        // A rule never causes an error.
        DedupDecision::RejectAndExtend { .. } if add.is_from_rule => DecisionCode::Extended,
        DedupDecision::RejectAndExtend { .. } if owner.accepts_extend => DecisionCode::Extended,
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
    pub fn deletes_unfinished_work(&self) -> bool {
        self.losses.iter().any(|loss| matches!(loss, Loss::Owner(_) | Loss::OwnerUnderRule(_) | Loss::DeferredAdd(_)))
    }

    pub fn is_deferred(&self) -> bool {
        matches!(self.decision, DecisionCode::NextHeld | DecisionCode::NextUpdated)
    }

    /// Returns whether the add replaces this job, or for `None` a deferred add.
    pub fn deletes_work_of(&self, job: Option<&str>) -> bool {
        self.losses.iter().any(|loss| match loss {
            Loss::Owner(id) | Loss::OwnerUnderRule(id) => job == Some(id),
            Loss::DeferredAdd(_) => job.is_none(),
            Loss::FinishedJob(..) | Loss::KeyTtl | Loss::OrphanedDeferredAdd => false,
        })
    }

    /// Identifies each loss together with the creation time of its job, because another job can take the same ID.
    pub fn loss_versions(&self) -> Vec<String> {
        let owner_added_at = self.held.as_ref().and_then(|key| key.owner.as_ref()?.added_at);
        let version = |loss: &Loss| match loss {
            Loss::FinishedJob(..) => format!("{loss:?} {:?} {}", self.finished_job_added_at, self.is_deferred()),
            _ => format!("{loss:?} {owner_added_at:?}"),
        };
        let unchecked = self.is_deferred_add_unchecked.then(|| OWNER_UNKNOWN.to_owned());
        self.losses.iter().map(version).chain(unchecked).collect()
    }

    /// Returns the first of the [`Prediction::loss_versions`] that a preview has not `named`.
    pub fn unnamed_loss(&self, named: &[String]) -> Option<String> {
        self.loss_versions().into_iter().find(|loss| !named.contains(loss))
    }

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
            // A deferred add deletes the job later, when no copy could be saved. See `Guarded::free_job_id`.
            let is_deferred = self.is_deferred();
            self.losses.retain(|loss| match loss {
                Loss::FinishedJob(_, state, _) => is_deferred && *state == JobState::Failed,
                _ => true,
            });
        }
        self.held = Some(held);
    }
}

impl Guarded {
    /// Reads the job ID and the key of an add, and predicts its decision. The queue need not exist.
    pub(crate) fn predict_add<'a>(&'a self, add: &'a PreparedAdd) -> BoxFuture<'a, Result<Prediction>> {
        Box::pin(async move {
            let mut prediction = Prediction {
                add: add.key.clone(),
                has_custom_id: add.request.job.id.is_some(),
                record: add.record.clone(),
                ..Prediction::default()
            };
            match self.complete_prediction(&add.request, &mut prediction).await {
                // The add will create its queue.
                Err(error) if error.kind == ErrorKind::InvalidInput => {}
                result => result?,
            }
            let is_owner_unknown =
                prediction.is_key_unknown || prediction.held.as_ref().is_some_and(|held| held.may_have_other_owner);
            prediction.is_deferred_add_unchecked = add.can_delete_deferred_add && is_owner_unknown;
            if let Some(record) = &add.record {
                prediction.decision = record.decision.code;
            }
            if prediction.decision.outcome() == Outcome::Rejected {
                prediction.losses.clear();
            }
            Ok(prediction)
        })
    }

    async fn complete_prediction(&self, request: &AddRequest, prediction: &mut Prediction) -> Result<()> {
        let queue = &request.queue.to_string();
        if let Some(id) = &request.job.id {
            // bunqueue's job IDs span all queues.
            let mut same_id = None;
            if !self.system().is_on_redis() {
                same_id = self.flow_nodes(std::slice::from_ref(id), 0).await?.pop().map(|node| node.job);
            }
            // Each request counts toward bunqueue's rate limit.
            let is_free =
                self.system() == System::Bunqueue && same_id.as_ref().is_some_and(|job| !job.state.is_unfinished());
            if !is_free && let Some(held) = self.job_id(queue, id).await?.filter(Key::blocks_adds) {
                prediction.decision = DecisionCode::ExistingJobId;
                prediction.held = Some(held);
                return Ok(());
            }
            if let Some(job) = same_id {
                if matches!(job.state, JobState::Completed | JobState::Failed) {
                    prediction.losses.push(Loss::FinishedJob(id.to_owned(), job.state, job.queue));
                    prediction.finished_job_added_at = job.added_at;
                    prediction.tied_jobs.extend(job.links.is_tied.then(|| id.clone()));
                } else if self.system() == System::Bunqueue {
                    prediction.meets_generated_id = job.links.has_generated_id == Some(true);
                }
            }
        }
        let Some(key) = &prediction.add.key else { return Ok(()) };
        let held = match self.key(queue, key).await {
            // The add deletes no job that the preview has not named.
            Err(Error { kind: ErrorKind::TooLarge | ErrorKind::Forbidden, .. })
                if self.system() == System::Bunqueue =>
            {
                prediction.is_key_unknown = true;
                None
            }
            held => held?,
        };
        if let Some(stale) = held.as_ref().filter(|held| held.heals_on_own_add) {
            prediction.losses.extend(stale.has_deferred_add.then_some(Loss::OrphanedDeferredAdd));
            return Ok(());
        }
        let Some(held) = held else { return Ok(()) };
        if !held.blocks_adds() {
            prediction.leftover = held.has_deferred_add.then_some(held);
            return Ok(());
        }
        let system = self.policy(queue).await?.system;
        let (owner, job, mut consequences) = self.read_owner(system, &held, prediction.add.dedup.replace).await?;
        prediction.meet_key(system, held, owner);
        if prediction.decision == DecisionCode::Replaced
            && let Some(job) = job
        {
            consequences.retain(|consequence| match consequence {
                // An Onceover broker checks the dependents itself.
                Consequence::UncheckedDependents => self.system() == System::Bunqueue,
                // An add with `repeat` continues the series.
                Consequence::EndsSeries => !request.repeats(),
                _ => false,
            });
            if job.state == JobState::WaitingChildren {
                consequences.push(Consequence::LeavesDependencies);
            }
            prediction.consequences = consequences;
            prediction.tied_jobs.extend(job.links.is_tied.then_some(job.id));
        }
        Ok(())
    }

    /// Also returns the owner's job and the consequences of removing it, if they were read.
    async fn read_owner(
        &self,
        system: System,
        held: &Key,
        has_replace: bool,
    ) -> Result<(KeyOwner, Option<Job>, Vec<Consequence>)> {
        let mut consequences = Vec::new();
        let mut found = KeyOwner {
            state: JobState::Gone,
            is_awaited: false,
            has_deferred_add: held.has_deferred_add,
            accepts_extend: held.accepts_extend,
        };
        let Some(owner) = &held.owner else { return Ok((found, None, consequences)) };
        found.state = owner.state;
        let may_be_awaited = !system.is_on_redis() && owner.state.is_unfinished();
        // BullMQ treats a job that has reused the owner's ID as the owner.
        let may_be_replaced = owner.state == JobState::OtherJob || (has_replace && owner.state == JobState::Delayed);
        if !may_be_awaited && !may_be_replaced {
            return Ok((found, None, consequences));
        }
        let mut job = self.job(&held.queue.to_string(), &owner.id).await?.map(|detail| detail.job);
        if let Some(job) = &mut job {
            found.state = job.state;
            let removal = [JobAction::Change(JobChange::Remove)];
            if let Some(links) = self.job_links(std::slice::from_ref(job), &removal).await?.pop() {
                job.links.is_tied |= system.is_on_redis() && links.tie().is_some();
                consequences = links.consequences;
                found.is_awaited =
                    may_be_awaited && (links.is_awaited || consequences.contains(&Consequence::LeavesParentWaiting));
            }
        }
        Ok((found, job, consequences))
    }
}
