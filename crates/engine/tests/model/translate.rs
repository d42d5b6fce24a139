//! Translates between the engine and the model: steps into engine commands and expected responses, and the engine's replies and decisions
//! into the model's types.

use crate::adding::{AddStep, IdOf};
use crate::commands::{ClaimOf, IDS, JobRef, KEYS, QUEUES, REPEAT_EVERY, Step, Token};
use crate::drive::Harness;
use crate::flow_steps::{self, ParentOf};
use crate::flows::Parent;
use crate::limits::RATE_DURATION;
use crate::naive::{Code, Id, Rejection, Response, Spec, State};
use crate::{group_steps, schedule_steps};
use onceover_engine::api::command::{
    ChunkedCommand, DeadLetterCommand, JobCommand, KeyCommand, LimitCommand, Query, QueueCommand, *,
};
use onceover_engine::api::effects::AddRecord;
use onceover_engine::api::reply::Reply;
use onceover_engine::api::worker_command::{Ack, Claim, Fail, Pull, Renewal};
use onceover_engine::model::ids::JobId;
use onceover_engine::model::job_spec::{Add, Backoff, DedupRequest, JobSpec, Payload, RareOptions, Repeat};
use onceover_engine::model::key::DecisionCode;
use onceover_engine::model::schedule::Timing;
use onceover_engine::model::settings::Rate;
use onceover_engine::time::Millis;
use std::rc::Rc;
use std::sync::{Arc, LazyLock};

/// A token that was never issued.
const NO_TOKEN: usize = usize::MAX;

/// `QUEUES` as shared strings.
pub static QUEUE_TEXTS: LazyLock<Vec<Arc<str>>> =
    LazyLock::new(|| QUEUES.iter().map(|name| Arc::from(*name)).collect());
/// `KEYS` as shared strings.
pub static KEY_TEXTS: LazyLock<Vec<Arc<str>>> = LazyLock::new(|| KEYS.iter().map(|key| Arc::from(*key)).collect());
static ID_TEXTS: LazyLock<Vec<JobId>> = LazyLock::new(|| IDS.iter().map(|id| JobId::parse(id)).collect());

/// A connection ID, a command and the model's response.
pub type Exchange = (u64, Command, Response);

fn queue_text(queue: u8) -> Arc<str> {
    QUEUE_TEXTS[usize::from(queue)].clone()
}

/// Converts a decision to the model's type. The reason that a key was free is not part of the contract.
pub fn code_of(code: DecisionCode) -> Code {
    match code {
        DecisionCode::Created
        | DecisionCode::CreatedFreed
        | DecisionCode::CreatedTwin
        | DecisionCode::CreatedAgain
        | DecisionCode::CreatedMarked => Code::New,
        DecisionCode::ExistingKey | DecisionCode::ExistingHash => Code::SameKey,
        DecisionCode::ExistingJobId => Code::SameJobId,
        DecisionCode::ExistingElsewhere => Code::OtherQueue,
        DecisionCode::Extended => Code::Extended,
        DecisionCode::ExtendedNoTtl => Code::NoTtl,
        DecisionCode::Replaced => Code::Replaced,
        DecisionCode::Moved => Code::Moved,
        DecisionCode::NextHeld => Code::Held,
        DecisionCode::NextUpdated => Code::Updated,
        DecisionCode::RejectedExtend => Code::RejectedExtend,
        DecisionCode::RejectedDependents => Code::RejectedDependents,
        DecisionCode::RejectedInvalid | DecisionCode::RejectedLimit | DecisionCode::RejectedStorage => Code::Invalid,
    }
}

/// Checks that a dry run predicted the add's decision, apart from the identity of a new job.
pub fn same_decision(dry: &AddRecord, real: &AddRecord) -> Result<(), String> {
    if dry.key_before != real.key_before {
        return Err(format!("a dry run meets {:?}, the add {:?}", dry.key_before, real.key_before));
    }
    let (dry, real) = (&dry.decision, &real.decision);
    let is_new = matches!(code_of(real.code), Code::New | Code::Replaced | Code::Moved);
    let mut real = real.clone();
    if is_new {
        real.job = dry.job.clone();
        real.generation = dry.generation;
    }
    if *dry == real { Ok(()) } else { Err(format!("a dry run says {dry:?}, the add does {real:?}")) }
}

impl Harness {
    pub fn job_id(&self, id: Id) -> JobId {
        match id {
            Id::Custom(at) => ID_TEXTS[usize::from(at)].clone(),
            Id::Generated(generation) => self.known[generation].0.clone(),
            Id::Flow(label) => JobId::parse(&format!("t{label}")),
        }
    }

    /// Converts an engine ID to the model's ID.
    pub fn id_of(&self, id: &JobId) -> Option<Id> {
        if let Some(at) = ID_TEXTS.iter().position(|text| text == id) {
            return Some(Id::Custom(at as u8));
        }
        let at = self.known.iter().position(|(known, _)| known == id)?;
        Some(self.model.jobs[at].id)
    }

    pub fn spec(&self, add: &AddStep) -> Rc<Spec> {
        let id = match add.id {
            Some(IdOf::Custom(at)) => Some(Id::Custom(at)),
            Some(IdOf::Job(label)) => self.model.by_label(label),
            None => None,
        };
        let resolved = |labels: &[u32]| {
            let mut ids: Vec<Id> = Vec::new();
            // Skip dependencies on the job's own reused ID, which the model does not cover.
            for known in labels.iter().filter_map(|label| self.model.by_label(*label)) {
                if Some(known) != id && !ids.contains(&known) {
                    ids.push(known);
                }
            }
            ids
        };
        let children = resolved(&add.children);
        let after = resolved(&[&add.children[..], &add.after].concat());
        let (parent, named_queue) = self.parent_of(add);
        Rc::new(Spec { step: add.clone(), id, after, parent, named_queue, children, schedule: None })
    }

    /// Returns an add's parent, and the parent queue that its payload names.
    fn parent_of(&self, add: &AddStep) -> (Option<Parent>, Option<u8>) {
        let of = |label: u32| {
            let id = self.model.by_label(label)?;
            Some((id, self.model.by_id(id).map_or(0, |at| self.model.jobs[at].spec.step.queue)))
        };
        match add.parent {
            None => (None, None),
            Some(ParentOf::Pending) => (Some(Parent::Pending), Some(add.queue)),
            Some(ParentOf::Bare(label)) => (of(label).map(|(id, _)| Parent::Of(id)), None),
            Some(ParentOf::Joins(label)) => of(label).map(|(id, home)| (Parent::Of(id), home)).unzip(),
            Some(ParentOf::OtherQueue(label)) => of(label).map(|(id, home)| (Parent::Of(id), (home + 1) % 3)).unzip(),
        }
    }

    pub fn add(&self, spec: &Spec) -> Add {
        let step = &spec.step;
        let dedup_key = step.key.map(|key| KEY_TEXTS[usize::from(key)].clone());
        let dedup = match dedup_key {
            Some(_) => DedupRequest {
                from_hash: false,
                ttl: step.ttl.map(Millis),
                extend: step.extend,
                replace: step.replace,
                keep_last: step.keep,
            },
            None => DedupRequest::default(),
        };
        let rare = {
            let mut options = RareOptions {
                depends_on: spec.after.iter().map(|id| self.job_id(*id)).collect(),
                ttl: step.job_ttl.map(Millis),
                timeout: step.timeout.map(Millis),
                schedule: spec.schedule.map(|(name, _)| schedule_steps::name_text(name)),
                drop_if_lost: spec.schedule.is_some_and(|(_, drops)| drops),
                group: group_steps::group_of(step.group, step.group_max),
                repeat: step
                    .repeat
                    .map(|limit| Repeat { limit: Some(limit), ..Repeat::new(Timing::Every(Millis(REPEAT_EVERY))) }),
                ..RareOptions::default()
            };
            flow_steps::options_of(self, spec, &mut options);
            (options != RareOptions::default()).then(|| Box::new(options))
        };
        let backoff = Backoff {
            delay: Millis(if step.slow { 100_000 } else { 0 }),
            fixed: true,
            as_object: false,
            max_delay: None,
        };
        let new = JobSpec {
            queue: queue_text(step.queue),
            name: Arc::from(step.label.to_string()),
            dedup,
            priority: step.priority,
            delay: Millis(step.delay),
            max_attempts: step.attempts,
            backoff,
            lifo: false,
            remove_on_complete: step.forget_done,
            remove_on_fail: step.forget_failed,
            durable: false,
            rare,
        };
        let custom_id = spec.id.map(|id| self.job_id(id));
        Add { custom_id, dedup_key, data: Some(Payload::from(step.label.to_le_bytes())), ..Add::new(new) }
    }

    /// Resolves a claim's job and token for both the model and the engine.
    fn claim(&self, claim: ClaimOf) -> Option<(Id, Option<usize>, Claim)> {
        let id = match claim.job {
            JobRef::Job(label) => self.model.by_label(label)?,
            JobRef::Taken(back) => self.model.taken(back)?,
        };
        let mut numbers =
            self.model.locked_deliveries.iter().rev().filter(|(of, _)| *of == id).map(|(_, number)| *number);
        let token = match claim.token {
            Token::Valid => numbers.next(),
            Token::None => None,
            Token::Old => Some(numbers.nth(1).unwrap_or(NO_TOKEN)),
        };
        let text = token.map(|number| self.tokens.get(number).cloned().unwrap_or_else(|| "never given".to_owned()));
        Some((id, token, Claim { id: self.job_id(id), token: text }))
    }

    /// Translates a step into an engine command and the model's response. Returns `None` if the step's job does not exist.
    pub fn translate(&mut self, step: &Step) -> Option<Exchange> {
        let exchange = match step {
            Step::Push(add) => {
                let spec = self.spec(add);
                let add = self.add(&spec);
                (1, Command::Push { add, replay_of: None }, self.model.push(&spec))
            }
            Step::Bulk(adds) => {
                let specs: Vec<Rc<Spec>> = adds.iter().map(|add| self.spec(add)).collect();
                let adds = specs.iter().map(|spec| self.add(spec)).collect();
                (1, Command::PushBulk { adds }, self.model.bulk(&specs))
            }
            Step::Pull { queue, conn, lock, detach, group_options } => {
                let pull = Pull {
                    queue: queue_text(*queue),
                    count: 1,
                    bulk: false,
                    timeout: Millis(0),
                    owner: lock.map(|_| Arc::from("w")),
                    lock_ttl: Millis(lock.unwrap_or(30_000)),
                    detach: *detach,
                    group: group_steps::translate_options(*group_options),
                };
                let conn_id = self.conns[usize::from(*conn)];
                (conn_id, Command::Pull(pull), self.model.pull(*queue, *conn, *lock, *detach, *group_options))
            }
            Step::Ack { claim, remove } => {
                let (id, token, Claim { id: name, token: text }) = self.claim(*claim)?;
                let job = self.model.by_id(id).map(|at| self.model.jobs[at].spec.step.label);
                // Jobs whose label is a multiple of four complete without a result.
                let label = job.filter(|label| !label.is_multiple_of(4));
                let result = label.map(|label| Payload::from(label.to_le_bytes()));
                let ack = Ack { id: name, token: text, result, remove: *remove };
                (1, Command::Ack(ack), self.model.ack(id, token, *remove))
            }
            Step::Fail { claim, unrecoverable, remove } => {
                let (id, token, Claim { id: name, token: text }) = self.claim(*claim)?;
                let fail = Fail {
                    id: name,
                    token: text,
                    error: Some("boom".to_owned()),
                    unrecoverable: *unrecoverable,
                    stack: Vec::new(),
                    remove: *remove,
                };
                (1, Command::Fail(fail), self.model.fail(id, token, *unrecoverable, *remove))
            }
            Step::Tree(step) => return self.translate_flow(step),
            Step::Schedule(step) => self.translate_schedule(step),
            Step::Group(step) => self.translate_group(*step),
            _ => return self.translate_move(step),
        };
        Some(exchange)
    }

    fn translate_move(&mut self, step: &Step) -> Option<Exchange> {
        let (command, response) = match step {
            Step::Heartbeat(claim) => {
                let (id, token, claim) = self.claim(*claim)?;
                (Command::JobHeartbeat(Renewal { claim, duration: None }), self.model.heartbeat(id, token))
            }
            Step::Discard(claim) => {
                let (id, token, claim) = self.claim(*claim)?;
                (Command::Job(JobCommand::Discard { claim }), self.model.discard(id, token))
            }
            Step::Delay { claim, delay } => {
                let (id, token, claim) = self.claim(*claim)?;
                (
                    Command::Job(JobCommand::ChangeDelay { claim, delay: Millis(*delay) }),
                    self.model.delay(id, token, *delay),
                )
            }
            Step::ToDelayed { claim, delay } => {
                let (id, token, claim) = self.claim(*claim)?;
                (
                    Command::Job(JobCommand::MoveToDelayed { claim, delay: Millis(*delay) }),
                    self.model.move_to_delayed(id, token, *delay),
                )
            }
            Step::ToWait(claim) => {
                let (id, token, claim) = self.claim(*claim)?;
                (Command::Job(JobCommand::MoveToWait { claim }), self.model.move_to_wait(id, token))
            }
            Step::ToChildren(claim) => {
                let (id, token, claim) = self.claim(*claim)?;
                (
                    Command::Job(JobCommand::MoveToWaitingChildren { claim }),
                    self.model.move_to_waiting_children(id, token),
                )
            }
            Step::Cancel(label) => {
                let id = self.model.by_label(*label)?;
                (Command::Job(JobCommand::Cancel { id: self.job_id(id), may_delete: None }), self.model.cancel(id))
            }
            Step::Remove(label) => {
                let id = self.model.by_label(*label)?;
                (Command::Job(JobCommand::RemoveJob { id: self.job_id(id) }), self.model.remove(id))
            }
            Step::Promote(label) => {
                let id = self.model.by_label(*label)?;
                (Command::Job(JobCommand::Promote { id: self.job_id(id) }), self.model.promote(id))
            }
            Step::Priority { job, priority } => {
                let id = self.model.by_label(*job)?;
                let command = Command::Job(JobCommand::ChangePriority {
                    id: self.job_id(id),
                    priority: i64::from(*priority),
                    lifo: None,
                });
                (command, self.model.priority(id, *priority))
            }
            Step::RemoveJobKey(label) => {
                let id = self.model.by_label(*label)?;
                (
                    Command::Key(KeyCommand::RemoveJobDeduplicationKey { id: self.job_id(id) }),
                    self.model.remove_job_key(id),
                )
            }
            _ => return self.translate_queue(step),
        };
        Some((1, command, response))
    }

    fn translate_queue(&mut self, step: &Step) -> Option<Exchange> {
        let key_text = |key: &u8| KEY_TEXTS[usize::from(*key)].clone();
        let count_of = |count: &Option<u32>| count.map(|count| count as usize);
        let (command, response) = match step {
            Step::Drain(at) => {
                (Command::Chunked(ChunkedCommand::Drain { queue: queue_text(*at) }), self.model.drain(*at))
            }
            Step::Clean { queue: at, state, limit } => {
                let (queue, state, limit) = (queue_text(*at), *state, *limit as usize);
                (
                    Command::Chunked(ChunkedCommand::Clean { queue, grace: Millis(0), state, limit }),
                    self.model.clean(*at, state, limit),
                )
            }
            Step::Obliterate(at) => {
                (Command::Chunked(ChunkedCommand::Obliterate { queue: queue_text(*at) }), self.model.obliterate(*at))
            }
            Step::RetryDlq { queue: at, job, count } => {
                let id = job.map(|label| self.model.by_label(label).ok_or(())).transpose().ok()?;
                let (queue, name, max) = (queue_text(*at), id.map(|id| self.job_id(id)), count_of(count));
                let command = Command::Chunked(ChunkedCommand::RetryDlq { queue, id: name, count: max, filter: None });
                (command, self.model.retry_all(*at, State::Failed, id, *count))
            }
            Step::RetryCompleted { queue: at, job, count } => {
                let id = job.map(|label| self.model.by_label(label).ok_or(())).transpose().ok()?;
                let (queue, name, max) = (queue_text(*at), id.map(|id| self.job_id(id)), count_of(count));
                let command =
                    Command::Chunked(ChunkedCommand::RetryCompleted { queue, id: name, count: max, until: None });
                (command, self.model.retry_all(*at, State::Completed, id, *count))
            }
            Step::PurgeDlq(at) => {
                (Command::Chunked(ChunkedCommand::PurgeDlq { queue: queue_text(*at) }), self.model.purge_dlq(*at))
            }
            Step::DlqConfig { queue: at, patch } => {
                let command =
                    Command::DeadLetter(DeadLetterCommand::Configure { queue: queue_text(*at), patch: *patch });
                (command, self.model.set_dlq(*at, *patch))
            }
            Step::RemoveDlq { queue: at, job } => {
                let id = self.model.by_label(*job)?;
                let request =
                    DeadLetterCommand::Remove { queue: queue_text(*at), id: self.job_id(id), may_delete: None };
                (Command::DeadLetter(request), self.model.remove_dlq(*at, id))
            }
            Step::StopRule(at) => {
                (Command::Rule(RuleCommand::Remove { queue: queue_text(*at) }), self.model.stop_rule(*at))
            }
            Step::RemoveKey { queue: at, key } => {
                let (queue, text) = (queue_text(*at), key_text(key));
                (
                    Command::Key(KeyCommand::RemoveDeduplicationKey { queue, key: text }),
                    self.model.remove_key(*at, *key),
                )
            }
            Step::Owner { queue: at, key } => {
                let (queue, text) = (queue_text(*at), key_text(key));
                (Command::Query(Query::GetDeduplicationJobId { queue, key: text }), self.model.owner(*at, *key))
            }
            Step::Pause(at) => {
                self.model.paused[usize::from(*at)] = true;
                (Command::Queue(QueueCommand::Pause { queue: queue_text(*at) }), Response::Ok)
            }
            Step::Resume(at) => {
                self.model.paused[usize::from(*at)] = false;
                (Command::Queue(QueueCommand::Resume { queue: queue_text(*at) }), Response::Ok)
            }
            _ => return self.translate_limit(step),
        };
        Some((1, command, response))
    }

    fn translate_limit(&mut self, step: &Step) -> Option<Exchange> {
        let (command, response) = match step {
            Step::Rate { queue: at, max, ttl } => {
                let queue = queue_text(*at);
                let request = match max {
                    None => LimitCommand::ClearRate { queue },
                    Some(max) => {
                        let rate = Rate { max: u64::from(*max), duration: Millis(RATE_DURATION) };
                        LimitCommand::SetRate { queue, rate, ttl: ttl.map(Millis) }
                    }
                };
                (Command::Limit(request), self.model.rate(*at, *max, *ttl))
            }
            Step::Concurrency { queue: at, max } => {
                let queue = queue_text(*at);
                let request = match max {
                    None => LimitCommand::ClearConcurrency { queue },
                    Some(max) => LimitCommand::SetConcurrency { queue, limit: u64::from(*max) },
                };
                (Command::Limit(request), self.model.set_concurrency(*at, *max))
            }
            _ => return None,
        };
        Some((1, command, response))
    }

    /// Converts a reply to the model's type. Returns `None` for replies that no step produces.
    pub fn response_of(&self, reply: &Reply) -> Option<Response> {
        let id_of = |id: &JobId| self.id_of(id);
        Some(match reply {
            Reply::Ok => Response::Ok,
            Reply::Added(added) => Response::Added {
                id: id_of(&added.id)?,
                duplicate: added.duplicate,
                replaced: match &added.replaced {
                    Some(id) => Some(id_of(id)?),
                    None => None,
                },
            },
            Reply::AddedBulk(added) => {
                Response::AddedBulk(added.iter().map(|added| id_of(&added.id)).collect::<Option<_>>()?)
            }
            Reply::Pulled { job: None, .. } => Response::Pulled(None),
            Reply::AlreadyFinalized => Response::Finalized,
            Reply::DataOk => Response::DataOk,
            Reply::Count(count) => Response::Count(*count),
            Reply::KeysRemoved(count) => Response::KeysRemoved(*count),
            Reply::Removed(removed) => Response::Removed(*removed),
            Reply::KeyOwner(None) => Response::Owner(None),
            Reply::KeyOwner(Some(id)) => Response::Owner(Some(id_of(id)?)),
            Reply::Cleaned(ids) => Response::Cleaned(ids.iter().map(id_of).collect::<Option<_>>()?),
            Reply::Moved => Response::Moved,
            Reply::Schedule(onceover_engine::api::reply::ScheduleReply::One(it)) => {
                Response::Schedule(it.next_run.0, it.executions)
            }
            Reply::Group(response) => Response::Group(*response),
            Reply::Flow(response) => return self.flow_response(response),
            _ => return None,
        })
    }

    /// Returns the expected error message, or an empty string if any message is acceptable.
    pub fn rejection_text(&self, rejection: &Rejection) -> String {
        let name = |id: &Id| self.job_id(*id);
        match rejection {
            Rejection::Extend => "Duplicate unique_key (extended TTL)".to_owned(),
            Rejection::Replace(id) => {
                format!("Cannot replace deduplicated job {} because live jobs depend on it", name(id))
            }
            Rejection::Dependency(id) => format!("Dependency job not found: {}", name(id)),
            Rejection::InBatch(at, reason) => format!("jobs[{at}]: {}", self.rejection_text(reason)),
            Rejection::Consumers(id) => {
                format!("Custom ID {} still has unresolved dependency consumers", name(id))
            }
            Rejection::Cycle => "flow contains a dependency cycle".to_owned(),
            Rejection::NotFound => "Job not found".to_owned(),
            Rejection::NotInProcessing(id) => format!("Job not found or not in processing state: {}", name(id)),
            Rejection::TokenRequired(id) => format!("Lock token required for job {}", name(id)),
            Rejection::TokenInvalid(id) => format!("Invalid or expired lock token for job {}", name(id)),
            Rejection::Heartbeat => "Job not found or not active (or invalid token)".to_owned(),
            Rejection::WrongState(state) => format!("Job is not active (current state: {state})"),
            Rejection::NotActive => "Job is not active".to_owned(),
            Rejection::NotInQueue => "Job not found or not in queue".to_owned(),
            Rejection::CannotChangeDelay => "Job not found or cannot change delay".to_owned(),
            Rejection::CannotMoveToWait(state) => format!("Cannot move job from state '{state}' to waiting"),
            Rejection::NotInDlq => "Failed job not in DLQ".to_owned(),
            Rejection::NotDelayed => "Job not found or not delayed".to_owned(),
            Rejection::CannotCancel => "Job not found or cannot be cancelled".to_owned(),
            Rejection::NoSchedule => "Cron job not found".to_owned(),
            Rejection::Flow(rejection) => self.flow_rejection(rejection),
            Rejection::Some => String::new(),
        }
    }
}
