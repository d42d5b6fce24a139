//! What an add or a replay would delete. Its plan names these losses, and is not applied if there is another one.

use crate::{
    AddJob, Backend, Capability, Dedup, Guarded, Job, JobAction, JobCopy, JobState, NewJob, Plan, QueueName, Refusal,
    ReplayEdits, ReplayJob, ReplaySource, Result,
};

/// Displays as a sentence.
#[derive(Clone, Debug, PartialEq, Eq, strum::Display)]
pub enum Loss {
    /// `replace` deletes the job with this ID, which holds the key.
    #[strum(to_string = "The add has `replace`, so it deletes job `{0}`, which holds the key.")]
    Owner(String),
    /// Like `Owner`, but the key and `replace` come from the queue's rule.
    #[strum(to_string = "The queue's rule has `replace`, so the add deletes job `{0}`, which it duplicates.")]
    OwnerUnderRule(String),
    /// `keepLastIfActive` overwrites the deferred add that has this [`Key::deferred_version`](crate::Key::deferred_version).
    #[strum(to_string = "The add overwrites a deferred add, whose payload has not run.")]
    DeferredAdd(Option<String>),
    /// The new job takes the ID of this finished job.
    #[strum(to_string = "A new job reuses the ID `{0}`, which deletes the {1} job with that ID.")]
    FinishedJob(String, JobState),
    /// BullMQ makes the key permanent if `keepLastIfActive` meets `ttl` and `extend`.
    #[strum(
        to_string = "The add removes the key's TTL, because it combines `keepLastIfActive` with `ttl` and `extend`. If the key's job has finished, the key then never expires."
    )]
    KeyTtl,
}

/// An add that has not been sent yet.
#[derive(Clone, Copy, Debug)]
pub enum AddSource<'a> {
    New { queue: &'a QueueName, job: &'a NewJob },
    Replay { source: &'a ReplaySource, edits: &'a ReplayEdits },
}

/// The key and the strategy by which the server will deduplicate an add.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct AddKey {
    pub key: Option<String>,
    pub dedup: Dedup,
    /// Whether an enforced rule decided them. `key` is then `None` if the rule skips the add.
    pub is_from_rule: bool,
}

impl Plan<ReplayJob> {
    /// Sets the edits, which the user can make after the preview. The plan is not applied if they would delete anything else.
    #[must_use]
    pub fn with_edits(mut self, edits: ReplayEdits) -> Plan<ReplayJob> {
        self.change.edits = edits;
        self
    }

    /// Replays a copy instead of its job, which has been removed.
    #[must_use]
    pub fn with_copy(mut self, copy: JobCopy) -> Plan<ReplayJob> {
        self.change.source = ReplaySource::Copy(Box::new(copy));
        self
    }

    /// Sets `replace`, and allows the add to delete the job `owner`. The plan is not applied if it would delete another job.
    #[must_use]
    pub fn replacing(mut self, owner: String) -> Plan<ReplayJob> {
        self.change.edits.replace = true;
        self.change.losses.push(Loss::Owner(owner));
        self
    }
}

impl Guarded {
    pub async fn plan_add(&self, queue: QueueName, job: NewJob) -> Result<Plan<AddJob>> {
        let losses = self.add_losses(&queue, &job).await?;
        Ok(self.plan(AddJob { queue, job, losses }))
    }

    /// Plans to send an add again. Fails if its job does not allow that, or if the edited options are invalid.
    pub async fn plan_replay(&self, source: ReplaySource, edits: ReplayEdits) -> Result<Plan<ReplayJob>> {
        let original = self.original_options(&source).await?;
        let (id, add) = self.replay_key(&source, &original, &edits).await?;
        let prediction = self.predict_add(&source.queue().to_string(), id, add).await?;
        let twin = match &prediction.add.key {
            Some(key) if prediction.held.is_none() => self.find_twin(source.queue(), key).await?,
            _ => None,
        };
        let losses = prediction.losses.clone();
        Ok(self.plan(ReplayJob { source, edits, original, losses, prediction, twin }))
    }

    /// Reads all that a replay needs of a job that has a custom ID and allows a replay.
    pub async fn copy_job(&self, job: &Job) -> Result<JobCopy> {
        let links = self.links_of(job, &[JobAction::Replay]).await?;
        let (fields, data) = self.read(self.backend.stored_add(job)).await?;
        Ok(JobCopy { job: job.clone(), links, fields, data })
    }

    /// Plans to add one job from a schedule's template. The schedule is not changed.
    pub async fn plan_schedule_run(&self, queue: &QueueName, id: &str) -> Result<Plan<ReplayJob>> {
        self.capabilities().require(Capability::RunSchedule)?;
        let template = self.read(self.backend.schedule_template(queue, id)).await?;
        self.plan_replay(ReplaySource::Add(Box::new(template)), ReplayEdits::default()).await
    }

    /// Returns the key of a new add, which is its own or comes from the queue's rule.
    pub async fn add_key(&self, queue: &QueueName, job: &NewJob) -> Result<AddKey> {
        let own = AddKey { key: job.key.clone(), dedup: job.dedup(), is_from_rule: false };
        Ok(self.key_under_rule(AddSource::New { queue, job }).await?.unwrap_or(own))
    }

    pub(crate) async fn add_losses(&self, queue: &QueueName, job: &NewJob) -> Result<Vec<Loss>> {
        self.losses(&queue.to_string(), job.id.as_deref(), self.add_key(queue, job).await?).await
    }

    /// Returns [`ReplayJob::original`]. Fails if the replay is not allowed.
    async fn original_options(&self, source: &ReplaySource) -> Result<NewJob> {
        let action = JobAction::Replay;
        let capabilities = self.capabilities();
        let (refusal, id, links) = match source {
            ReplaySource::Job(job) => {
                action.refusal_by_state(&capabilities, job).map_or(Ok(()), Err)?;
                let links = self.links_of(job, &[action]).await?;
                (action.refusal(&capabilities, job, &links), links.has_custom_id.then(|| job.id.clone()), links)
            }
            ReplaySource::Copy(copy) => (None, Some(copy.job.id.clone()), copy.links.clone()),
            ReplaySource::Add(add) => {
                let links = add.links.as_deref().ok_or(Refusal::NotRecorded)?;
                (action.job_refusal(JobState::Waiting, links), add.requested_id.clone(), links.clone())
            }
        };
        refusal.map_or(Ok(()), Err)?;
        let Dedup { ttl_ms, extend, replace, keep_last, reschedule, is_inferred: _ } = links.dedup;
        Ok(NewJob {
            name: source.name().to_owned(),
            id,
            delay_ms: Some(links.delay_ms).filter(|delay| *delay > 0),
            key: source.key().map(str::to_owned),
            ttl_ms,
            extend,
            replace,
            keep_last,
            reschedule,
            ..NewJob::default()
        })
    }

    /// Returns the custom job ID and the key of a replay.
    async fn replay_key<'a>(
        &self,
        source: &ReplaySource,
        original: &'a NewJob,
        edits: &'a ReplayEdits,
    ) -> Result<(Option<&'a str>, AddKey)> {
        if let Some(edited) = &edits.options {
            self.check_add(source.queue(), edited).await?;
        }
        let options = edits.options.as_ref().unwrap_or(original);
        let dedup = Dedup { replace: edits.replace || options.replace, ..options.dedup() };
        let own = AddKey { key: options.key.clone(), dedup, is_from_rule: false };
        let under_rule = self.key_under_rule(AddSource::Replay { source, edits }).await?;
        Ok((options.id.as_deref(), under_rule.unwrap_or(own)))
    }

    pub(crate) async fn replay_losses(&self, source: &ReplaySource, edits: &ReplayEdits) -> Result<Vec<Loss>> {
        let original = self.original_options(source).await?;
        let (id, key) = self.replay_key(source, &original, edits).await?;
        self.losses(&source.queue().to_string(), id, key).await
    }

    async fn losses(&self, queue: &str, id: Option<&str>, add: AddKey) -> Result<Vec<Loss>> {
        let can_reuse_id = id.is_some() && !self.system().is_on_redis();
        if !(can_reuse_id || add.dedup.replace || add.dedup.keep_last) {
            return Ok(Vec::new());
        }
        Ok(self.predict_add(queue, id, add).await?.losses)
    }
}
