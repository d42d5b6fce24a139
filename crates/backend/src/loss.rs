//! What an add or a replay would delete. Its plan names these losses, and is not applied if there is another one.

use crate::{
    AddJob, Backend, Dedup, Guarded, Job, JobAction, JobCopy, JobState, NewJob, Plan, QueueName, Refusal, ReplayJob,
    ReplaySource, Result,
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
    New {
        queue: &'a QueueName,
        job: &'a NewJob,
    },
    /// The arguments of [`Writer::replay`](crate::Writer::replay).
    Replay {
        job: &'a Job,
        data: Option<&'a str>,
        replace: bool,
    },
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
    /// Sets the payload, which the user can edit after the preview.
    #[must_use]
    pub fn with_data(mut self, data: Option<String>) -> Plan<ReplayJob> {
        self.change.data = data;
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
        self.change.replace = true;
        self.change.losses.push(Loss::Owner(owner));
        self
    }
}

impl Guarded {
    pub async fn plan_add(&self, queue: QueueName, job: NewJob) -> Result<Plan<AddJob>> {
        let losses = self.add_losses(&queue, &job).await?;
        Ok(self.plan(AddJob { queue, job, losses }))
    }

    /// Plans to send an add again, with `data` as its payload if given. Fails if its job does not allow that.
    pub async fn plan_replay(&self, source: ReplaySource, data: Option<String>) -> Result<Plan<ReplayJob>> {
        let (id, add) = self.replay_options(&source, data.as_deref(), false).await?;
        let prediction = self.predict_add(&source.queue().to_string(), id, add).await?;
        let twin = match &prediction.add.key {
            Some(key) if prediction.held.is_none() => self.find_twin(source.queue(), key).await?,
            _ => None,
        };
        let losses = prediction.losses.clone();
        Ok(self.plan(ReplayJob { source, data, replace: false, losses, prediction, twin }))
    }

    /// Reads all that a replay needs of a job that has a custom ID and allows a replay.
    pub async fn copy_job(&self, job: &Job, dedup: Dedup) -> Result<JobCopy> {
        let (fields, data) = self.read(self.backend.stored_add(job)).await?;
        Ok(JobCopy { job: job.clone(), dedup, fields, data })
    }

    /// Returns the key of a new add, which is its own or comes from the queue's rule.
    pub async fn add_key(&self, queue: &QueueName, job: &NewJob) -> Result<AddKey> {
        let dedup = Dedup { ttl_ms: job.ttl_ms, extend: job.extend, replace: job.replace, ..Dedup::default() };
        let own = AddKey { key: job.key.clone(), dedup, is_from_rule: false };
        Ok(self.key_under_rule(AddSource::New { queue, job }).await?.unwrap_or(own))
    }

    pub(crate) async fn add_losses(&self, queue: &QueueName, job: &NewJob) -> Result<Vec<Loss>> {
        self.losses(&queue.to_string(), job.id.as_deref(), self.add_key(queue, job).await?).await
    }

    /// Returns the custom job ID and the key of a replay. Fails if the replay is not allowed.
    async fn replay_options<'a>(
        &self,
        source: &'a ReplaySource,
        data: Option<&str>,
        replace: bool,
    ) -> Result<(Option<&'a str>, AddKey)> {
        let (action, capabilities) = (JobAction::Replay, self.capabilities());
        let (refusal, id, dedup) = match source {
            ReplaySource::Job(job) => {
                action.refusal_by_state(&capabilities, job).map_or(Ok(()), Err)?;
                let links = self.job_links(std::slice::from_ref(job), &[action]).await?.pop().unwrap_or_default();
                (action.refusal(&capabilities, job, &links), links.has_custom_id.then_some(&*job.id), links.dedup)
            }
            ReplaySource::Copy(copy) => (None, Some(&*copy.job.id), copy.dedup),
            ReplaySource::Add(add) => {
                let links = add.links.as_deref().ok_or(Refusal::NotRecorded)?;
                (action.job_refusal(JobState::Waiting, links), add.requested_id.as_deref(), links.dedup)
            }
        };
        refusal.map_or(Ok(()), Err)?;
        let under_rule = match source {
            ReplaySource::Job(job) => self.key_under_rule(AddSource::Replay { job, data, replace }).await?,
            // Only the Redis port records whole adds, and it has no rules. No rule applies to a custom ID.
            ReplaySource::Add(_) | ReplaySource::Copy(_) => None,
        };
        let (key, dedup) = (source.key().map(str::to_owned), Dedup { replace: replace || dedup.replace, ..dedup });
        Ok((id, under_rule.unwrap_or(AddKey { key, dedup, is_from_rule: false })))
    }

    pub(crate) async fn replay_losses(
        &self,
        source: &ReplaySource,
        data: Option<&str>,
        replace: bool,
    ) -> Result<Vec<Loss>> {
        let (id, key) = self.replay_options(source, data, replace).await?;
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
