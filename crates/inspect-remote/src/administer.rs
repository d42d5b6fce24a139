//! Handles the requests that only local BullMQ and Bull queues support: drain, obliterate, Set TTL and deleting a schedule.

use crate::cache::{generation, key_name};
use crate::compose::if_queue_exists;
use crate::connection::Connection;
use crate::control::{find, queue_gone};
use onceover_activity::Ending;
use onceover_backend::{
    self as backend, Backend, Capability, Cleaned, DeleteSchedule, ErrorKind, Purge, Purged, QueueName, SetKeyTtl,
    Verdict,
};
use onceover_engine::time::{Millis, Timestamp};
use onceover_explain::api::request::{BrokerAction, JobSelection, KeyTtl, Request};
use onceover_explain::api::result::{Outcome, bad_request, done, not_found, refused};
use onceover_explain::api::view::{Action, ActionResult, ApiError, JobCounts, JobsPreview, RefusalCode};
use onceover_explain::changes::keys::{requested_expiry, ttl_message};
use onceover_explain::changes::queues::{STILL_NEEDED, drain_summary, leftover_note, obliterated_message};
use onceover_explain::query::plan_store::Subject;
use onceover_explain::rows::job::add_to_counts;
use onceover_explain::text::plan::joined;
use onceover_explain::text::words::{backend_state_view, code, plural, queue_name};

fn purge_of(action: Action) -> Purge {
    if action == Action::Drain { Purge::Drain } else { Purge::Obliterate }
}

impl Connection {
    pub(crate) async fn preview_purge(&self, action: Action, jobs: JobSelection) -> Result<JobsPreview, ApiError> {
        self.backend.capabilities().require(Capability::Administer)?;
        let JobSelection::Matching { queue: Some(name), .. } = jobs else {
            return Err(bad_request("jobs: must name a queue"));
        };
        let queue = find(self, &name).await?.ok_or_else(|| not_found(queue_gone(&name).message))?;
        let plan = self.backend.plan_purge(queue.name, purge_of(action)).await?;
        let mut counts = JobCounts::default();
        plan.jobs.iter().for_each(|job| add_to_counts(&mut counts, backend_state_view(job.state), 1));
        let kept = (plan.kept > 0).then(|| match plan.purge {
            Purge::Drain => format!("{} that {STILL_NEEDED} will be kept.", plural(plan.kept, "job")),
            _ => format!(
                "The queue will be kept, with {} that a parent in another queue needs.",
                plural(plan.kept, "job")
            ),
        });
        let deferred = plan.jobs.iter().filter(|job| job.has_deferred_add).count();
        let also = |number: usize, noun| {
            (number > 0).then(|| format!("{} will also be deleted.", plural(number as u64, noun)))
        };
        let cache = self.cache();
        Ok(JobsPreview {
            prediction: None,
            revision: cache.revision,
            now: cache.now(),
            total: counts.all + plan.kept,
            possible: counts.all,
            counts,
            keys: plan.jobs.iter().filter(|job| job.holds_key).count() as u64,
            sample: Vec::new(),
            note: joined(
                [also(plan.schedules.len(), "schedule"), also(deferred, "deferred add"), kept].into_iter().flatten(),
            ),
            plan: self.purge_plans.insert(Subject::Queue(action, name), plan.jobs.len(), plan),
        })
    }

    /// Drains or obliterates a queue as its preview showed it, or without one as it is now.
    pub async fn purge(&self, action: Action, name: &str, plan_id: Option<&str>) -> Outcome {
        let Some(queue) = find(self, name).await? else { return Ok(queue_gone(name)) };
        let plan = match self.purge_plans.take(plan_id, &Subject::Queue(action, name.to_owned()))? {
            Some(plan) => plan,
            None => self.backend.plan_purge(queue.name, purge_of(action)).await?,
        };
        let Purged { jobs: Cleaned { removed, kept, skipped, error }, schedules, is_queue_deleted } =
            self.backend.purge(plan).await?;
        if is_queue_deleted {
            return Ok(done(obliterated_message(name)));
        }
        if action == Action::Drain && error.is_none() {
            let message = drain_summary(name, removed, kept + skipped) + &leftover_note(kept, skipped);
            let result =
                if removed == 0 && skipped > 0 { refused(RefusalCode::Changed, message) } else { done(message) };
            return Ok(ActionResult { ending: Some(Ending::of_items(removed, skipped > 0, false)), ..result });
        }
        let also = if schedules > 0 { format!(" and {}", plural(schedules, "schedule")) } else { String::new() };
        let summary = format!("Removed {}{also} from {}", plural(removed, "job"), code(queue_name(name)));
        let rest = "The queue was kept, because it still has jobs or schedules that the preview did not include or that changed since then.";
        let result = match &error {
            Some(error) => refused(RefusalCode::NotPossible, format!("{summary}. {error}")),
            None => refused(RefusalCode::Changed, format!("{summary}. {rest}")),
        };
        let ending = Ending::of_items(
            removed + schedules,
            true,
            error.is_some_and(|error| error.kind == ErrorKind::Unconfirmed),
        );
        Ok(ActionResult { ending: Some(Ending { summary: Some(summary), ..ending }), ..result })
    }

    /// Deletes all cached queues with whatever they contain, and returns their number.
    pub async fn erase_queues(&self) -> Result<u64, ApiError> {
        let queues: Vec<QueueName> = self.cache().queues.keys().cloned().collect();
        for queue in &queues {
            let plan = self.backend.plan_purge(queue.clone(), Purge::Erase).await?;
            self.backend.purge(plan).await?.jobs.error.map_or(Ok(()), Err)?;
        }
        Ok(queues.len() as u64)
    }

    pub async fn delete_schedule(&self, queue: &str, id: &str) -> Outcome {
        let Some(found) = find(self, queue).await? else { return Ok(queue_gone(queue)) };
        let plan = self.backend.plan(DeleteSchedule { queue: found.name, id: id.to_owned() });
        Ok(match self.backend.delete_schedule(plan).await? {
            backend::Outcome::Applied => {
                done(format!("Deleted schedule {}. Jobs that were already due were kept.", code(id)))
            }
            _ => refused(RefusalCode::Gone, format!("Schedule {} no longer exists.", code(id))),
        })
    }

    /// Changes or removes a key's TTL. The result includes an undo request, unless that would make the key stuck again.
    pub async fn set_key_ttl(&self, request: KeyTtl) -> Outcome {
        let (now, label) = (Timestamp(self.backend.now().await?), code(&request.key));
        let until = requested_expiry(request.ttl_ms, request.expires_at, now)?;
        if until.is_some_and(|until| until <= now) {
            return Ok(refused(
                RefusalCode::NotPossible,
                "That time has already passed. Nothing was changed.".to_owned(),
            ));
        }
        let queue = self.cache().names.qualified(&request.queue);
        let found = if_queue_exists(self.backend.key(&queue, &request.key).await)?.flatten();
        let Some(key) = found.filter(|key| key.owner.is_some()) else {
            return Ok(refused(RefusalCode::Gone, format!("Key {label} is already free. Nothing was changed.")));
        };
        let changed = format!("Key {label} or its job has changed since it was loaded. Nothing was changed.");
        if generation(&key) != request.generation {
            return Ok(refused(RefusalCode::Changed, changed));
        }
        let previous = KeyTtl { ttl_ms: None, expires_at: key.expires_at(), ..request.clone() };
        let undo = (key.verdict() != Verdict::Stray)
            .then(|| Box::new(Request::BrokerAction(BrokerAction::SetKeyWindow(previous))));
        let plan =
            self.backend.plan(SetKeyTtl { key: key.clone(), ttl_ms: until.map(|until| until.0.abs_diff(now.0)) });
        Ok(match self.backend.set_key_ttl(plan).await? {
            backend::Outcome::Applied => {
                // Compared with the cached key, a longer TTL would look like a renewal by duplicates.
                self.cache().take_key(&key_name(&key));
                self.refresh_keys(vec![key]).await?;
                ActionResult { undo, ..done(ttl_message(&request.key, request.ttl_ms.map(Millis), until, now)) }
            }
            backend::Outcome::Refused(reason) => refused(RefusalCode::NotPossible, reason),
            _ => refused(RefusalCode::Changed, changed),
        })
    }
}
