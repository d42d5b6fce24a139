//! The plan of every single add: a new job, a replay, or a schedule's run. It names what the add would delete, and is not applied if the add
//! would delete anything else.

use crate::interrupt::shielded;
use crate::{
    AddEdits, AddRequest, AddResult, Backend, BoxFuture, Capability, Consequence, Content, Error, Guarded, Intent, Job,
    JobState, NewJob, OWNER_UNKNOWN, OriginalAdd, Plan, Prediction, QueueName, Refusal, Result,
};

const OWNER_CHANGED: &str = "The job that holds the key or ID changed after the preview, so the add would delete work that the preview did not name. Try again, and stop the key's producers if it keeps changing.";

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
    /// BullMQ drops the deferred add of a key whose owner is gone.
    #[strum(
        to_string = "The key's owner no longer exists, so the add takes the key and deletes its deferred add, whose payload has not run."
    )]
    OrphanedDeferredAdd,
    /// The new job takes the ID of this finished job, which can be in another queue.
    #[strum(
        to_string = "A new job reuses the ID `{0}`, which deletes the {1} job with that ID in `{2}`. If a parent waits for that ID, the new job can unblock it."
    )]
    FinishedJob(String, JobState, QueueName),
    /// BullMQ makes the key permanent if `keepLastIfActive` meets `ttl` and `extend`.
    #[strum(
        to_string = "The add removes the key's TTL, because it combines `keepLastIfActive` with `ttl` and `extend`. If the key's job has finished, the key then never expires."
    )]
    KeyTtl,
}

/// Adds a job, and creates the queue if necessary. Only [`Guarded::plan_request`] creates one.
#[derive(Debug)]
#[non_exhaustive]
pub struct AddJob {
    /// Exactly what is sent.
    pub request: AddRequest,
    /// The decision at the time of the preview.
    pub prediction: Prediction,
    /// Whether an edit has changed the payload.
    pub has_new_payload: bool,
    /// Set if a deferred add with the same custom ID could not be ruled out.
    pub unchecked_id: Option<Consequence>,
    /// Whether the user has entered the custom ID, which then gets only a quick search for deferred adds.
    pub(crate) has_new_id: bool,
    /// The job by which the user selected a replay, and whether its payload matters.
    pub(crate) selected: Option<(Box<Job>, bool)>,
}

impl Plan<AddJob> {
    /// Applies the plan only while this job exists, and with `has_its_payload` only while that is unchanged.
    #[must_use]
    pub fn selected_by(mut self, job: &Job, has_its_payload: bool) -> Plan<AddJob> {
        self.change.selected = Some((Box::new(job.clone()), has_its_payload));
        self
    }
}

impl OriginalAdd {
    /// Fails if the add cannot be replayed with these edits.
    pub fn check(&self, edits: &AddEdits) -> Result<(), Refusal> {
        match &self.refusal {
            Some(refusal) => Err(refusal.clone()),
            None if !self.has_payload && edits.data.is_none() => Err(Refusal::NoPayload),
            None => Ok(()),
        }
    }
}

impl Guarded {
    /// Returns whether the job of a request would be stored without its `replace` option, as on bunqueue with PostgreSQL.
    pub async fn drops_replace(&self, request: &AddRequest) -> Result<bool> {
        if !request.job.replace || self.system() != crate::System::Bunqueue {
            return Ok(false);
        }
        Ok(!self.read(self.backend.keeps_former_owner()).await?)
    }

    /// See [`Writer::keeps_numeric_id`](crate::Writer::keeps_numeric_id).
    pub async fn keeps_numeric_id(&self, request: &AddRequest) -> Result<bool> {
        if request.job.id.is_none() {
            return Ok(false);
        }
        self.read(self.backend.keeps_numeric_id(request)).await
    }

    /// Plans to send `base` with these edits. Fails if the server is known to reject the add.
    pub fn plan_request<'a>(
        &'a self,
        base: &'a AddRequest,
        edits: &'a AddEdits,
    ) -> BoxFuture<'a, Result<Plan<AddJob>>> {
        Box::pin(async move {
            self.capabilities().require(Capability::Add)?;
            let prepared = self.read(self.backend.prepare_add(base, edits)).await?;
            let prediction = self.predict_add(&prepared).await?;
            let intent = Intent::Add { request: &prepared.request, is_duplicate: prediction.held.is_some() };
            self.check_intent(&prepared.request.queue, intent).await?;
            let request = prepared.request;
            self.check_custom_id(&request, &prediction).await?;
            let has_new_id = request.job.id != base.job.id;
            let unchecked_id = self.check_deferred_adds(&request, &prediction, has_new_id).await?;
            let has_new_payload = edits
                .data
                .as_deref()
                .is_some_and(|data| !Content::from(data).is_same_json(&base.job.data.as_str().into()));
            Ok(self.plan(AddJob { request, prediction, has_new_payload, unchecked_id, has_new_id, selected: None }))
        })
    }

    /// Fails if the add and other work would compete for its custom ID, so that one of them is lost.
    async fn check_custom_id(&self, request: &AddRequest, prediction: &Prediction) -> Result<()> {
        let Some(id) = &request.job.id else { return Ok(()) };
        if prediction.meets_generated_id {
            let message = format!("The server has generated the ID `{id}` for an unfinished job. Use another ID.");
            return Err(Error::invalid("jobId", message));
        }
        let deletes_failed_job =
            prediction.losses.iter().any(|loss| matches!(loss, Loss::FinishedJob(_, JobState::Failed, _)));
        if prediction.is_deferred()
            && deletes_failed_job
            && let Some(dependent) = self.dependents(std::slice::from_ref(id)).await?.concat().first()
        {
            let message = format!(
                "The add would be deferred, and would then delete the failed job `{id}`, which job `{dependent}` depends on. Try again \
                 after the key's owner has finished."
            );
            return Err(Error::invalid("jobId", message));
        }
        Ok(())
    }

    /// Reads a job's current payload, if its server stores MessagePack.
    pub async fn packed_payload(&self, job: &Job) -> Result<Option<Vec<u8>>> {
        Ok(self.read(self.backend.rebuild_add(job, true)).await?.request.packed.map(|bytes| bytes.to_vec()))
    }

    pub async fn plan_add(&self, queue: QueueName, mut job: NewJob) -> Result<Plan<AddJob>> {
        let edits = AddEdits { data: Some(std::mem::take(&mut job.data)), job: Some(job) };
        self.plan_request(&AddRequest { queue, ..AddRequest::default() }, &edits).await
    }

    /// Plans to add one job from a schedule's template. The schedule's next run is not changed.
    pub async fn plan_schedule_run(&self, queue: &QueueName, id: &str) -> Result<Plan<AddJob>> {
        self.capabilities().require(Capability::RunSchedule)?;
        let template = self.read(self.backend.schedule_template(queue, id)).await?;
        let edits = AddEdits::default();
        template.check(&edits)?;
        self.plan_request(&AddRequest { schedule: Some(id.to_owned()), ..template.request }, &edits).await
    }

    /// Sends a planned add. The inner error says what has changed since the preview, in which case nothing was added.
    pub fn add(&self, plan: Plan<AddJob>) -> BoxFuture<'_, Result<Result<AddResult, &'static str>>> {
        Box::pin(async move {
            let mut plan = self.open(plan, Capability::Add).await?;
            let at_risk = self.prepare_step(self.work_at_risk(&plan)).await?;
            // The versions are read first, so they cannot be those of a job that appears after the check or the copy.
            if plan.prediction.add.key.is_some() || plan.prediction.has_custom_id {
                plan.request.may_delete =
                    self.prepare_step(self.read(self.backend.work_versions(&at_risk.jobs))).await?;
            }
            plan.request.needs_deferred_add_check = !plan.prediction.is_deferred_add_unchecked;
            if let Some(change) = self.prepare_step(self.change_since(&plan)).await? {
                return Ok(Err(change));
            }
            let mut sending: BoxFuture<'_, _> = Box::pin(self.send_add(&plan, at_risk));
            // On bunqueue, `replace` is an add and a removal.
            if plan.request.job.replace {
                sending = Box::pin(shielded(sending));
            }
            Ok(self.write_one(Capability::Add, sending).await?.ok_or(OWNER_CHANGED))
        })
    }

    /// Saves and removes the failed job whose ID a request will take if it is deferred. For an add that its caller sends without a plan.
    pub async fn free_id_of_deferred_add(&self, request: &AddRequest) -> Result<()> {
        if request.job.id.is_none() || !request.job.keep_last {
            return Ok(());
        }
        let plan = self.plan_request(request, &AddEdits::default()).await?;
        let plan = self.open(plan, Capability::Add).await?;
        self.free_job_id(&plan.prediction).await.map(drop)
    }

    async fn change_since(&self, plan: &AddJob) -> Result<Option<&'static str>> {
        if let Some((job, has_its_payload)) = &plan.selected {
            let current = self.job(&job.queue.to_string(), &job.id).await?.map(|detail| detail.job);
            if !current
                .is_some_and(|now| now.added_at == job.added_at && (!has_its_payload || now.may_have_data_of(job)))
            {
                return Ok(Some("The job was edited or removed after it was loaded."));
            }
        }
        if self.has_lost_id(plan).await? {
            return Ok(Some("A deferred add now has the same job ID. Try again to see its key."));
        }
        // The queue's rule or library may have changed too.
        let prepared = self.read(self.backend.prepare_add(&plan.request, &AddEdits::default())).await?;
        let can_reuse_id = plan.request.job.id.is_some() && !self.system().is_on_redis();
        if !(can_reuse_id || prepared.key.dedup.replace || prepared.key.dedup.keep_last) {
            return Ok(None);
        }
        let unnamed = self.predict_add(&prepared).await?.unnamed_loss(&plan.prediction.loss_versions());
        Ok(unnamed.map(|loss| if loss == OWNER_UNKNOWN { OWNER_UNKNOWN } else { OWNER_CHANGED }))
    }
}
