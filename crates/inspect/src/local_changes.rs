//! Previews and applies each change on the part of the local server that has its rows. A selection from several parts has one plan for
//! each, and one confirmation.

use crate::Inspector;
use crate::local_queries::{system_of, unexpected_reply};
use crate::query::core_access::read_core;
use crate::server::combine;
use crate::server::merge::PerSource;
use onceover_backend::QueueSystem::{self, Bunqueue};
use onceover_views::api::request::{JobSelection, KeyRef, KeySelection, QueueAction, QueueQuery, Request};
use onceover_views::api::result::{Outcome, bad_request, refused};
use onceover_views::api::view::{
    Action, ActionResult, ApiError, ApiErrorCode, JobsPreview, KeysPreview, RefusalCode, Reply,
};
use std::collections::BTreeMap;

/// An action for one part, with its plan.
type Step = (QueueSystem, QueueAction, Option<String>);

impl Inspector {
    pub(crate) async fn change_queues(&self, action: QueueAction, plan: Option<&str>) -> Outcome {
        self.writable_broker()?;
        let system = match action {
            QueueAction::ReleaseKeys { keys, leave_out_active } => {
                let step = |(system, keys)| (system, QueueAction::ReleaseKeys { keys, leave_out_active }, None);
                return self.change_parts(group_keys(keys).into_iter().map(step).collect()).await;
            }
            QueueAction::RestoreKeys { keys } => {
                let step = |(system, keys)| (system, QueueAction::RestoreKeys { keys }, None);
                return self.change_parts(group_keys(keys).into_iter().map(step).collect()).await;
            }
            QueueAction::BulkJobs { action, jobs } => {
                return self.change_parts(self.job_steps(action, jobs, plan).await?).await;
            }
            QueueAction::ReleaseKey(KeyRef { ref queue, .. })
            | QueueAction::PauseQueue { ref queue }
            | QueueAction::ResumeQueue { ref queue } => system_of(queue),
            QueueAction::CleanQueue(ref request) => system_of(&request.queue),
            QueueAction::SendAdd(ref add) => system_of(&add.queue),
            QueueAction::ReplayFlow { seq } => self.local_server()?.system_of_add(seq).await?,
            QueueAction::RunSchedule(ref schedule) => system_of(&schedule.queue),
            QueueAction::RetryJob { ref id }
            | QueueAction::RemoveJob { ref id }
            | QueueAction::PromoteJob { ref id }
            | QueueAction::ReturnJob { ref id }
            | QueueAction::RemoveFlow { ref id }
            | QueueAction::EditJobData { ref id, .. } => self.local_server()?.system_of_job(id).await?,
            // The broker keeps the alerts and the adds of all queues.
            QueueAction::MuteAlert { .. } | QueueAction::MuteQueue { .. } | QueueAction::ReplayAdds(_) => Bunqueue,
        };
        self.change_part(system, action, plan).await
    }

    async fn change_part(&self, system: QueueSystem, action: QueueAction, plan: Option<&str>) -> Outcome {
        let QueueSystem::BullMq { database } = system else { return Box::pin(self.change_core(action, plan)).await };
        match action {
            QueueAction::SendAdd(ref add) => {
                let origin = add.origin;
                self.add_to_database(database, Request::QueueAction(action), plan, origin).await
            }
            // Each add of a flow names its own original.
            QueueAction::ReplayFlow { .. } | QueueAction::RunSchedule(_) => {
                self.add_to_database(database, Request::QueueAction(action), plan, None).await
            }
            _ => self.change_database(database, Request::QueueAction(action), plan).await,
        }
    }

    async fn add_to_database(
        &self,
        database: u8,
        request: Request,
        plan: Option<&str>,
        replay_of: Option<u64>,
    ) -> Outcome {
        let (result, seq) =
            self.local_server()?.log_own_add(replay_of, self.change_database(database, request, plan)).await?;
        Ok(ActionResult { seq, ..result? })
    }

    async fn change_database(&self, database: u8, request: Request, plan: Option<&str>) -> Outcome {
        let server = self.local_server()?;
        let reply = server.database(database).await?.handle(request, plan).await;
        server.invalidate();
        let Reply::Action(result) = reply? else { return Err(unexpected_reply()) };
        // Updates the handle's revision, which the result reports.
        read_core(server.broker(), |_| *result).await
    }

    /// An error in one part is reported beside the results of the others, which may already have changed their rows.
    async fn change_parts(&self, steps: Vec<Step>) -> Outcome {
        let (is_mixed, mut results) = (steps.len() > 1, Vec::new());
        for (system, action, plan) in steps {
            let result = match self.change_part(system, action, plan.as_deref()).await {
                result if !is_mixed => return result,
                Ok(result) => result,
                Err(error) if results.is_empty() => return Err(error),
                Err(error) => refused(RefusalCode::NotPossible, error.message),
            };
            let is_stopped = result.code == Some(RefusalCode::Stopped);
            results.push(ActionResult { message: combine::labeled(system, &result.message), ..result });
            if is_stopped {
                break;
            }
        }
        results
            .into_iter()
            .reduce(combine::results)
            .ok_or_else(|| bad_request("plan: must be the ID that a preview returned"))
    }

    async fn job_steps(&self, action: Action, jobs: JobSelection, plan: Option<&str>) -> Result<Vec<Step>, ApiError> {
        // Without a preview, a filter reaches only the queues that it names, or else bunqueue's.
        let parts = self.split_jobs(jobs, plan.is_some()).await?;
        let step = |(system, jobs), plan| (system, QueueAction::BulkJobs { action, jobs }, plan);
        let Some(plan) = plan else { return Ok(parts.into_iter().map(|part| step(part, None)).collect()) };
        let mut plans = PerSource::parse(plan)?.into_map();
        if let [(system, _)] = parts[..]
            && let Some(only) = plans.remove(&Bunqueue)
        {
            plans.insert(system, only);
        }
        let steps =
            parts.into_iter().filter_map(|part| plans.remove(&part.0)?.map(|plan| step(part, Some(plan)))).collect();
        let expired = "Nothing was changed, because the queues have changed since the preview. Open it again.";
        if plans.is_empty() { Ok(steps) } else { Err(ApiError::new(ApiErrorCode::Refused, expired)) }
    }

    async fn split_jobs(
        &self,
        mut jobs: JobSelection,
        is_previewed: bool,
    ) -> Result<Vec<(QueueSystem, JobSelection)>, ApiError> {
        let server = self.local_server()?;
        let systems = match jobs {
            JobSelection::Ids { ids, created_at } => {
                return Ok(server
                    .group_jobs(ids)
                    .await?
                    .into_iter()
                    .map(|(system, ids)| (system, JobSelection::Ids { ids, created_at: created_at.clone() }))
                    .collect());
            }
            JobSelection::Matching { queue: Some(ref mut queue), .. } => {
                if is_previewed {
                    *queue = server.resolve(queue).await?;
                }
                vec![system_of(queue)]
            }
            JobSelection::Matching { .. } if is_previewed => {
                [Bunqueue].into_iter().chain(server.databases().await?.into_keys()).collect()
            }
            JobSelection::Matching { .. } => vec![Bunqueue],
        };
        Ok(systems.into_iter().map(|system| (system, jobs.clone())).collect())
    }

    pub(crate) async fn preview_jobs(&self, action: Action, jobs: JobSelection) -> Result<Reply, ApiError> {
        let query = |jobs| QueueQuery::JobsPreview { action, jobs };
        // These two are applied to the queue of a row, whose ID needs no resolving.
        let parts = self.split_jobs(jobs, !matches!(action, Action::Drain | Action::Obliterate)).await?;
        if let [(system, jobs)] = &parts[..] {
            return self.query_part(*system, query(jobs.clone())).await;
        }
        let (mut previews, mut notes, mut plans) = (Vec::new(), Vec::new(), PerSource::default());
        for (system, jobs) in parts {
            if let Some(Reply::JobsPreview(preview)) = self.query_if_supported(system, query(jobs), &mut notes).await? {
                previews.push((system, preview));
            }
        }
        let is_empty = previews.iter().all(|(_, preview)| preview.possible == 0);
        for (system, preview) in previews.iter().filter(|(_, preview)| is_empty || preview.possible > 0) {
            plans.insert(*system, Some(preview.plan.clone()));
        }
        let preview = combine::jobs_previews(previews).ok_or_else(unexpected_reply)?;
        let note = combine::join_notes([preview.note, notes.pop()]);
        Ok(Reply::JobsPreview(JobsPreview { plan: plans.encode().unwrap_or_default(), note, ..preview }))
    }

    pub(crate) async fn preview_keys(&self, keys: KeySelection) -> Result<Reply, ApiError> {
        let (databases, mut notes) = self.readable_databases().await?;
        let parts: Vec<_> = match keys {
            KeySelection::Refs { keys } => {
                group_keys(keys).into_iter().map(|(system, keys)| (system, KeySelection::Refs { keys })).collect()
            }
            KeySelection::Matching { .. } => {
                [Bunqueue].into_iter().chain(databases.into_keys()).map(|system| (system, keys.clone())).collect()
            }
        };
        let mut previews = Vec::new();
        for (system, keys) in parts {
            if let Some(Reply::KeysPreview(preview)) =
                self.query_if_supported(system, QueueQuery::KeysPreview { keys }, &mut notes).await?
            {
                previews.push((system, preview));
            }
        }
        if previews.iter().filter(|(_, preview)| !preview.groups.is_empty()).count() > 1 {
            for (system, preview) in &mut previews {
                preview.groups.iter_mut().for_each(|group| group.owners = combine::labeled(*system, &group.owners));
            }
        }
        let preview = previews
            .into_iter()
            .map(|(_, preview)| preview)
            .reduce(combine::keys_previews)
            .ok_or_else(unexpected_reply)?;
        Ok(Reply::KeysPreview(KeysPreview { note: combine::join_notes([preview.note, notes.pop()]), ..preview }))
    }
}

/// Returns at least one group.
fn group_keys(keys: Vec<KeyRef>) -> BTreeMap<QueueSystem, Vec<KeyRef>> {
    let mut groups = BTreeMap::from_iter(keys.is_empty().then(|| (Bunqueue, Vec::new())));
    keys.into_iter().for_each(|key| groups.entry(system_of(&key.queue)).or_default().push(key));
    groups
}
