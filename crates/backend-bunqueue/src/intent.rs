//! Finds the refusals of a server before a change is sent.

use crate::bunqueue::excess::Excess;
use crate::bunqueue::features::{Feature, UPGRADE};
use crate::bunqueue::{deferred, keep_last, limits, postgres};
use crate::{Client, Push, ServerKind};
use onceover_backend::{Error, Intent, JobState, QueueName};
use serde_json::{Value, json};

impl Client {
    pub(crate) async fn check_intent(&self, queue: &QueueName, intent: Intent<'_>) -> Result<(), Error> {
        if self.connection.is_http() {
            // This command needs write access, and has no effect over HTTP. Only a read-only link makes it an error.
            let _response = self.connection.try_query(json!({ "cmd": "UnsubscribeEvents" })).await?;
        }
        let Intent::Add { request, is_duplicate } = intent else { return Ok(()) };
        let push = Push::from(request);
        match self.kind() {
            ServerKind::Bunqueue => {
                let fitted = Excess::of(self, request).map(|excess| Push::from(&excess.request));
                limits::check(self, fitted.as_ref().unwrap_or(&push))?;
                if is_duplicate {
                    let mut is_deferred = false;
                    if let Some(owner) = deferred::read_owner(self, request).await? {
                        keep_last::check_options(self, request, &owner.record).await?;
                        is_deferred = keep_last::is_deferred(request, &owner.record);
                    }
                    postgres::check_job_id(self, request, is_deferred).await?;
                } else {
                    postgres::check_waiting_parents(self, request).await?;
                }
                self.check_features(request.job.id.as_deref(), &push.fields).await
            }
            ServerKind::Onceover if is_duplicate => Ok(()),
            ServerKind::Onceover => self.check_group(queue, &push.fields).await,
        }
    }

    async fn check_features(&self, id: Option<&str>, fields: &Value) -> Result<(), Error> {
        if self.lacks(Feature::BackoffObject) && fields["backoff"].is_object() {
            return Err(Error::invalid(
                "backoff",
                format!("This bunqueue version rejects a `backoff` with a type. {UPGRADE}"),
            ));
        }
        if let Some(id) = id.filter(|_| self.lacks(Feature::IdReuse))
            && self.state(id).await? == Some(JobState::Completed)
        {
            let message = format!(
                "A completed job has the ID `{id}`. Reusing it would stop this bunqueue version from storing jobs. {UPGRADE}"
            );
            return Err(Error::invalid("jobId", message));
        }
        Ok(())
    }

    async fn check_group(&self, queue: &QueueName, fields: &Value) -> Result<(), Error> {
        let Some(max) = fields["groupMaxSize"].as_u64() else { return Ok(()) };
        let Some(group) = fields["groupId"].as_str() else { return Ok(()) };
        let request = json!({ "cmd": "GetGroupJobsCount", "queue": queue.name, "groupId": group });
        if self.connection.query(request).await?["data"]["count"].as_u64() < Some(max) {
            return Ok(());
        }
        let message =
            format!("Group `{group}` has reached its maximum size of {max}. Wait until one of its jobs has started.");
        Err(Error::invalid("groupMaxSize", message))
    }
}
