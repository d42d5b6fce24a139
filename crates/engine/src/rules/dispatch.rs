//! Routes each command to its handler. Every `match` is exhaustive, so that a new command cannot be overlooked.

use crate::api::command::{Command, JobCommand, KeyCommand, Query, QueueCommand};
use crate::api::effects::Effects;
use crate::api::rejection::Rejection;
use crate::api::reply::Reply;
use crate::model::ids::Origin;
use crate::model::limits::UNCHUNKED_ACKS_MAX;
use crate::state::Engine;
use crate::state::chunked::{Acks, ChunkedWork};
use crate::time::Timestamp;

impl Engine {
    /// Runs a command. Returns `None` if the response comes later, because the request is parked or runs in chunks.
    pub(crate) fn dispatch(
        &mut self,
        now: Timestamp,
        origin: Origin,
        command: Command,
        effects: &mut Effects,
    ) -> Result<Option<Reply>, Rejection> {
        let reply = match command {
            Command::Push { add, replay_of } => self.push(now, origin, add, replay_of, effects)?,
            Command::PushBulk { adds } => self.push_bulk(now, origin, adds, effects)?,
            Command::PushWithRule { rule, adds } => return self.add_with_rule(now, origin, &rule, *adds, effects),
            Command::Flow(request) => self.flow(now, origin, request, effects)?,
            Command::Pull(pull) => return self.pull(now, origin, pull, effects),
            Command::WaitJob { id, timeout } => return self.wait_job(now, origin, &id, timeout),
            Command::Ack(ack) => self.ack(now, ack, effects)?,
            Command::AckBulk { acks } if acks.len() > UNCHUNKED_ACKS_MAX => {
                return self.begin(now, origin, ChunkedWork::Acks(Acks::new(acks)), effects).transpose();
            }
            Command::AckBulk { acks } => self.ack_bulk(now, acks, effects)?,
            Command::Fail(fail) => self.fail(now, fail, effects)?,
            Command::JobHeartbeat(renewal) => self.job_heartbeat(now, &renewal)?,
            Command::JobHeartbeatBulk { renewals } => self.job_heartbeats(now, &renewals),
            Command::ExtendLock(renewal) => self.extend_lock(now, &renewal)?,
            Command::ExtendLocks { renewals } => self.extend_locks(now, &renewals),
            Command::RegisterWorker(info) => self.register_worker(now, origin, info)?,
            Command::WorkerHeartbeat { id, active_jobs, processed, failed } => {
                self.workers.heartbeat(now, &id, active_jobs, processed, failed)?
            }
            Command::UnregisterWorker { id } => self.workers.unregister(&id)?,
            Command::ListWorkers => self.workers.list(now),
            Command::Limit(request) => self.dispatch_limit(now, request),
            Command::Group(request) => self.dispatch_group(now, request),
            Command::Webhook(request) => self.webhook(now, request, effects)?,
            Command::DeadLetter(request) => self.dead_letters(now, request)?,
            Command::Schedule(request) => self.dispatch_schedule(now, origin, request, effects)?,
            Command::Job(change) => {
                let first = effects.attempts.len();
                let reply = self.change_job(now, change, effects)?;
                effects.attribute_edits(first, origin);
                reply
            }
            Command::Key(change) => self.change_key(now, change)?,
            Command::Queue(change) => self.change_queue(now, change, effects),
            Command::Rule(request) => return self.dispatch_rule(now, origin, request, effects),
            Command::Chunked(change) => {
                let work = self.chunked_work(now, change);
                return self.begin(now, origin, work, effects).transpose();
            }
            Command::Import(items) => self.import(now, items, effects),
            Command::Query(query) => self.query(now, query)?,
        };
        Ok(Some(reply))
    }

    pub(crate) fn change_job(
        &mut self,
        now: Timestamp,
        change: JobCommand,
        effects: &mut Effects,
    ) -> Result<Reply, Rejection> {
        match change {
            JobCommand::Progress { id, progress, message } => self.set_progress(now, &id, progress, message, effects),
            JobCommand::UpdateFailed { id, data } => self.update_failed(now, &id, data, effects),
            JobCommand::Update { id, data } => self.update_data(now, &id, data, effects),
            JobCommand::ChangePriority { id, priority, lifo } => self.change_priority(now, &id, priority, lifo),
            JobCommand::ChangeDelay { claim, delay } => self.change_delay(now, &claim, delay, effects),
            JobCommand::MoveToDelayed { claim, delay } => self.move_to_delayed(now, &claim, delay, effects),
            JobCommand::MoveToWait { claim } => self.move_to_wait(now, &claim, effects),
            JobCommand::MoveToWaitingChildren { claim } => self.move_to_waiting_children(now, &claim, effects),
            JobCommand::Promote { id } => self.promote(now, &id),
            JobCommand::Cancel { id, may_delete } => {
                self.check_removal(now, &id, may_delete.as_deref())?;
                self.cancel(now, &id, effects)
            }
            JobCommand::Discard { claim } => self.discard(now, &claim, effects),
            JobCommand::RemoveJob { id } => self.remove_manually(now, &id, effects),
            JobCommand::RemoveMoved { id, copied } => self.remove_moved(now, &id, copied, effects),
            JobCommand::EditData { id, generation, expected_fingerprint, data } => {
                self.edit_manually(now, &id, generation, expected_fingerprint, data, effects)
            }
            JobCommand::RetryJob { id } => self.retry_manually(now, &id),
            JobCommand::ApplyPlan { change, jobs } => Ok(self.apply_plan(now, &change, &jobs, effects)),
            JobCommand::AddLog { id, message, level } => self.add_log(now, &id, message, level),
            JobCommand::ClearLogs { id, keep } => Ok(self.clear_logs(&id, keep)),
        }
    }

    fn change_key(&mut self, now: Timestamp, change: KeyCommand) -> Result<Reply, Rejection> {
        Ok(match change {
            KeyCommand::RemoveDeduplicationKey { queue, key } => self.remove_key(now, &queue, &key),
            KeyCommand::RemoveJobDeduplicationKey { id } => self.remove_key_of_job(now, &id),
            KeyCommand::ReleaseKey { queue, key, owner, generation } => {
                self.release_key(now, &queue, &key, &owner, generation)?
            }
            KeyCommand::SetKeyTtl(change) => self.set_ttl_manually(now, change)?,
            KeyCommand::RestoreKey { queue, key, generation } => self.restore_key(now, &queue, &key, generation)?,
        })
    }

    pub(crate) fn change_queue(&mut self, now: Timestamp, change: QueueCommand, effects: &mut Effects) -> Reply {
        match change {
            QueueCommand::Pause { queue } => self.pause(now, &queue, effects),
            QueueCommand::Resume { queue } => self.resume(now, &queue, effects),
            QueueCommand::SetStallConfig { queue, patch } => self.set_stall_config(&queue, patch),
        }
    }

    fn query(&self, now: Timestamp, query: Query) -> Result<Reply, Rejection> {
        Ok(match query {
            Query::GetJob { id } => self.get_job(now, &id)?,
            Query::GetJobWithVersion { id } => self.get_job_with_version(now, &id)?,
            Query::GetJobByCustomId { id } => self.get_job_by_custom_id(now, &id)?,
            Query::GetState { id } => self.get_state(now, id),
            Query::GetResult { id } => self.get_result(id),
            Query::GetProgress { id } => self.get_progress(now, &id)?,
            Query::GetJobs { queue, states, unknown_state, offset, limit, ascending } => {
                let limit = if unknown_state && states.is_empty() { 0 } else { limit };
                self.get_jobs(now, &queue, &states, offset, limit, ascending)?
            }
            Query::GetJobCounts { queue } => Reply::Counts(self.counts(Some(&queue))),
            Query::GetCountsPerPriority { queue } => self.counts_per_priority(queue),
            Query::Count { queue } => self.count_queued(&queue),
            Query::GetLogs { id, start, end } => self.get_logs(&id, start, end),
            Query::GetDeduplicationJobId { queue, key } => self.key_owner(now, &queue, &key),
            Query::ListDeduplicationKeys { filter, offset, limit } => self.list_keys(now, &filter, offset, limit),
            Query::IsPaused { queue } => {
                Reply::Paused(self.queues.find(&queue).is_some_and(|queue| queue.settings.paused))
            }
            Query::ListQueues => self.list_queues(),
            Query::GetStallConfig { queue } => Reply::StallConfig(self.stall_of(&queue)),
            Query::Totals => self.broker_metrics(),
        })
    }
}
