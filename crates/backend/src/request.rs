//! An add as it is sent, and the original add that a replay starts from.

use crate::{
    Add, Backend, BoxFuture, Capability, Consequence, Dedup, Error, ErrorKind, Guarded, Job, JobAction, NewJob,
    QueueName, Refusal, Result,
};
use onceover_engine::api::effects::AddRecord;
use onceover_engine::model::job_spec::Payload;
use serde_json::Value;

/// A job whose timestamp is later than an add by more than this is another job. Producers set it from their own clocks.
pub const CLOCK_SKEW_MAX_MS: i64 = 60_000;

/// One add in its server's own format, so that a replay keeps the options and values that Onceover does not interpret.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct AddRequest {
    pub queue: QueueName,
    /// The name, the payload as text, and the options that all servers have.
    pub job: NewJob,
    /// JSON: the job options of BullMQ or Bull, or the fields of a `PUSH` command. `None` until a new add has been prepared.
    pub options: Option<String>,
    /// The payload of a `PUSH` command, as MessagePack.
    pub packed: Option<Payload>,
    /// The entry of the add log that this request comes from.
    pub seq: Option<u64>,
    /// The schedule whose template this is.
    pub schedule: Option<String>,
    /// The status that the original add had when it was read.
    pub status: Option<Box<crate::status::StatusReport>>,
    /// The job from which the request was read.
    pub source_job: Option<SourceJob>,
    /// Makes the broker refuse the replay if it has just accepted another exclusive one of the same add.
    pub is_exclusive: bool,
    /// On Redis, when the job becomes ready, whatever `delay` its options have.
    pub due_at: Option<i64>,
    /// On Redis, the state of the copied job that this add sends again.
    pub saved_state: Option<crate::JobState>,
    /// Whether the job is known to come from a BullMQ queue. Its options can look like Bull's, and the queue may no longer exist.
    pub is_bullmq: bool,
    /// The [versions](crate::Writer::work_versions) of all the work that the add may delete. `None` sets no condition.
    pub may_delete: Option<Vec<String>>,
    /// Whether the add must be refused if it could delete a deferred add that cannot be looked up.
    pub needs_deferred_add_check: bool,
    /// The only jobs to remove after the add has taken their key, on a server that cannot check the owner. `None` allows any.
    pub may_replace: Option<Vec<String>>,
}

/// Identifies a job, whose ID can be reused.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SourceJob {
    pub id: String,
    pub added_at: i64,
    /// See [`Consequence::MayHaveSucceeded`].
    pub may_have_succeeded: bool,
}

impl SourceJob {
    pub(crate) fn of(job: &Job) -> Option<SourceJob> {
        Some(SourceJob { id: job.id.clone(), added_at: job.added_at?, may_have_succeeded: false })
    }
}

impl AddRequest {
    /// Returns the logged add that the broker must link the replay to. A broker that reports no status cannot do that.
    pub fn replay_of(&self) -> Option<u64> {
        self.seq.filter(|_| self.status.is_some())
    }

    /// Returns whether the add has the `repeat` option.
    pub fn repeats(&self) -> bool {
        let options = self.options.as_deref().and_then(|text| text.parse::<serde_json::Value>().ok());
        options.is_some_and(|options| options["repeat"].is_object())
    }
}

/// How an add differs from the request that it starts from.
#[derive(Clone, Debug, Default)]
pub struct AddEdits {
    /// The payload as JSON.
    pub data: Option<String>,
    /// The name and options. Only those that differ from [`AddRequest::job`] are changed, and the payload is ignored.
    pub job: Option<NewJob>,
}

/// A request that the server is expected to accept.
pub struct PreparedAdd {
    pub request: AddRequest,
    pub key: AddKey,
    /// The engine's own dry run, if the broker is in this process.
    pub record: Option<Box<AddRecord>>,
    /// Whether any add can delete the deferred add of its key, as on bunqueue with PostgreSQL once the key has expired.
    pub can_delete_deferred_add: bool,
}

/// The key and the strategy by which the server will deduplicate an add.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct AddKey {
    pub key: Option<String>,
    pub dedup: Dedup,
    /// Whether an enforced rule decided them. `key` is then `None` if the rule skips the add.
    pub is_from_rule: bool,
}

impl From<AddRequest> for PreparedAdd {
    /// For an add that is deduplicated by its own key and options.
    fn from(request: AddRequest) -> PreparedAdd {
        let key = AddKey { key: request.job.key.clone(), dedup: request.job.dedup(), is_from_rule: false };
        PreparedAdd { request, key, record: None, can_delete_deferred_add: false }
    }
}

/// An earlier add, as far as it is known.
#[derive(Clone, Debug)]
pub struct OriginalAdd {
    pub request: AddRequest,
    /// Why the add cannot be replayed on its own.
    pub refusal: Option<Refusal>,
    pub has_payload: bool,
    pub caveats: Vec<Caveat>,
    /// Set only for a logged add.
    pub node: Option<crate::BatchMember>,
}

/// What a preview must say about the request of a replay. Displays as sentences.
#[derive(Clone, Debug, PartialEq, Eq, strum::Display)]
pub enum Caveat {
    #[strum(to_string = "The original request is not available, so the add was rebuilt from job `{0}` as it is now.")]
    Rebuilt(String),
    #[strum(
        to_string = "The payload was too large for the add log, so the add was rebuilt with the current payload of job `{0}`."
    )]
    PayloadOfJob(String),
    #[strum(to_string = "The job's payload was edited later. The replay starts from the original payload.")]
    EditedLater,
    #[strum(
        to_string = "The add names other jobs in `dependsOn` or `parentId`. The replay adds only this job of the flow, with the same links."
    )]
    Dependent,
    #[strum(to_string = "The add has `repeat`, so the new job repeats too.")]
    Repeats,
}

impl OriginalAdd {
    /// Returns the refusal that applies unless the user has selected this very add, instead of its job or a list of adds.
    pub fn refusal_unless_named(&self) -> Option<Refusal> {
        self.caveats.iter().find_map(|caveat| match caveat {
            Caveat::Dependent => Some(Refusal::InFlow),
            Caveat::Repeats => Some(Refusal::Scheduled),
            _ => None,
        })
    }
}

/// Selects entries of a broker's add log.
#[derive(Clone, Copy, Debug)]
pub enum LogSelection<'a> {
    /// The entries with these numbers, inclusive.
    Range(u64, u64),
    /// The entry that is recorded as having created this very job, and not another job with its ID.
    CreatorOf(&'a Job),
}

/// Changes the fields of `options` in which `after` differs from `before`, and leaves all others as they are.
pub fn apply_option_edits(options: &mut Value, before: &Value, after: &Value) {
    let (Value::Object(fields), Value::Object(old), Value::Object(new)) = (&mut *options, before, after) else {
        return options.clone_from(after);
    };
    for name in old.keys().chain(new.keys()).filter(|name| before[name] != after[name]) {
        if after[name].is_null() {
            fields.remove(name);
        } else {
            apply_option_edits(fields.entry(name).or_insert(Value::Null), &before[name], &after[name]);
        }
    }
}

impl Guarded {
    /// Reads the add that created a job from the add log, or else rebuilds it. Without `with_data`, the payload may be left out.
    pub fn original_of_job<'a>(&'a self, job: &'a Job, with_data: bool) -> BoxFuture<'a, Result<OriginalAdd>> {
        Box::pin(async move {
            JobAction::Replay.refusal_by_state(&self.capabilities(), job).map_or(Ok(()), Err)?;
            let logged = self.logged_requests(LogSelection::CreatorOf(job)).await?.pop();
            self.complete_from_job(logged, job, with_data).await
        })
    }

    /// Reads a listed add like [`Guarded::original_of_job`], with the same request if the add created that job.
    pub fn original_of_add<'a>(&'a self, add: &'a Add, with_data: bool) -> BoxFuture<'a, Result<OriginalAdd>> {
        Box::pin(async move {
            self.capabilities().require(Capability::Replay)?;
            let Some(seq) = add.seq() else { return self.rebuild_listed(add, with_data).await };
            if add.is_created()
                && let Some(job) = self.job_of(add).await?
            {
                let creator = self.logged_requests(LogSelection::CreatorOf(&job)).await?.pop();
                if let Some(creator) = creator.filter(|creator| creator.request.seq == Some(seq)) {
                    // The job's links would refuse such an add.
                    if creator.refusal_unless_named().is_some() {
                        return self.with_payload_of(creator, &job, with_data).await;
                    }
                    return self.complete_from_job(Some(creator), &job, with_data).await;
                }
            }
            Ok(self.logged_requests(LogSelection::Range(seq, seq)).await?.pop().ok_or(Refusal::NotRecorded)?)
        })
    }

    /// Returns why a listed add cannot be replayed, without loading a large payload. If that cannot be read, the replay reports it.
    pub async fn replay_refusal(&self, add: &Add) -> Option<String> {
        let refusal: BoxFuture<'_, Result<Option<Refusal>>> = Box::pin(async move {
            if add.seq().is_none() {
                return self.job_replay_refusal(&self.stand_in(add).await?).await;
            }
            let original = self.original_of_add(add, false).await?;
            let has_payload = original.has_payload || matches!(original.caveats[..], [.., Caveat::PayloadOfJob(_)]);
            Ok(original.refusal.or((!has_payload).then_some(Refusal::NotRecorded)))
        });
        match refusal.await {
            Ok(refusal) => refusal.map(|refusal| refusal.to_string()),
            Err(error) => (error.kind == ErrorKind::Forbidden).then_some(error.message),
        }
    }

    async fn job_replay_refusal(&self, job: &Job) -> Result<Option<Refusal>> {
        Ok(JobAction::Replay.job_refusal(job.state, &self.links_of(job, &[JobAction::Replay]).await?))
    }

    pub async fn logged_requests(&self, selection: LogSelection<'_>) -> Result<Vec<OriginalAdd>> {
        self.read(self.backend.logged_requests(selection)).await
    }

    async fn complete_from_job(&self, logged: Option<OriginalAdd>, job: &Job, with_data: bool) -> Result<OriginalAdd> {
        // A job can join a flow after its add.
        let links = self.links_of(job, &[JobAction::Replay]).await?;
        let refusal = JobAction::Replay.job_refusal(job.state, &links);
        let original = match logged {
            Some(logged) => logged,
            None => OriginalAdd {
                caveats: vec![Caveat::Rebuilt(job.id.clone())],
                ..self.read(self.backend.rebuild_add(job, with_data)).await?
            },
        };
        // On Redis, an add's options can name a parent or group that its job does not have. But a BullMQ 5 worker applies `repeat`.
        let by_options = original.refusal.filter(|found| !self.system().is_on_redis() || *found == Refusal::Scheduled);
        let refusal = refusal.or(by_options);
        let mut original = self.with_payload_of(OriginalAdd { refusal, ..original }, job, with_data).await?;
        if let Some(source) = &mut original.request.source_job {
            source.may_have_succeeded = links.consequences.contains(&Consequence::MayHaveSucceeded);
        }
        Ok(original)
    }

    /// Takes the job's payload if the add log has only part of it.
    async fn with_payload_of(&self, mut original: OriginalAdd, job: &Job, with_data: bool) -> Result<OriginalAdd> {
        if !original.has_payload && original.node.is_some() {
            original.caveats.retain(|caveat| *caveat != Caveat::EditedLater);
            original.caveats.push(Caveat::PayloadOfJob(job.id.clone()));
            if with_data {
                let stored = self.read(self.backend.rebuild_add(job, true)).await?;
                original.request.job.data = stored.request.job.data;
                original.request.packed = stored.request.packed;
                original.has_payload = stored.has_payload;
            }
        }
        original.request.source_job = SourceJob::of(job);
        Ok(original)
    }

    /// On a server without an add log, the options come from the job that the add created or returned.
    async fn stand_in(&self, add: &Add) -> Result<Job> {
        if !add.is_created() && !add.data.as_ref().is_some_and(|data| data.is_loaded()) {
            return Err(Refusal::NoPayload.into());
        }
        let refused = |message: &str| Error::new(ErrorKind::Forbidden, message);
        let job = self.job_of(add).await?.filter(|job| job.added_at <= Some(add.at.saturating_add(CLOCK_SKEW_MAX_MS)));
        let job = job.ok_or_else(|| refused("The options are not available because the job no longer exists."))?;
        if add.name.as_ref().is_some_and(|name| *name != job.name) {
            return Err(refused("The server did not record this add's options, and the job has another name."));
        }
        Ok(job)
    }

    async fn rebuild_listed(&self, add: &Add, with_data: bool) -> Result<OriginalAdd> {
        let job = self.stand_in(add).await?;
        let mut original = self.complete_from_job(None, &job, with_data && add.is_created()).await?;
        if !add.is_created() {
            let edits = AddEdits { data: add.data.as_ref().map(|data| data.known_text().to_owned()), job: None };
            original.request = self.read(self.backend.prepare_add(&original.request, &edits)).await?.request;
            original.has_payload = true;
        }
        original.request.status.clone_from(&add.trace.status);
        Ok(original)
    }

    /// Reads the job that now has the ID of an add's job.
    async fn job_of(&self, add: &Add) -> Result<Option<Job>> {
        let Some(id) = &add.job else { return Ok(None) };
        match self.job(&add.queue.to_string(), id).await {
            // The queue no longer exists.
            Err(error) if error.kind == ErrorKind::InvalidInput => Ok(None),
            detail => Ok(detail?.map(|detail| detail.job)),
        }
    }
}
