//! Gathers the facts for an answer from the local broker.

use crate::query::core_access::read_core;
use crate::query::{local_key, local_queue};
use crate::server::combine::join_notes;
use onceover_actions::queue_name;
use onceover_actions::why::recent::{RecentAdds, is_relevant};
use onceover_actions::why::{EMPTY_TEXT, Facts, is_held_in, search_result};
use onceover_backend::{Add, Omission, QueueName, Refusal, System};
use onceover_broker::observe::add_log::{AddEntry, LoggedAdd};
use onceover_broker::{BrokerHandle, BrokerStatus, CoreView};
use onceover_connect::ServerUrl;
use onceover_engine::api::view::BlockerCache;
use onceover_engine::model::ids::JobId;
use onceover_engine::model::job::Job;
use onceover_engine::model::key::DecisionCode;
use onceover_explain::api::result::not_found;
use onceover_explain::api::view::{ApiError, ApiErrorCode, Why, WhySearch};
use onceover_explain::query::limits::WHY_LOCAL_QUEUES_MAX;
use onceover_explain::text::content::incomplete_note;
use onceover_explain::text::decision::logged_sentence;

use onceover_explain::text::words::{backend_state, visible};
use std::net::Ipv4Addr;

/// Answers what an add to `queue` with this key or job ID would do now.
///
/// # Errors
/// The text is empty, the queue is unknown (`NotFound`), or the broker has stopped.
pub async fn ask_broker(broker: &BrokerHandle, queue: String, text: String) -> Result<Why, ApiError> {
    if text.is_empty() {
        return Err(ApiError::new(ApiErrorCode::BadRequest, EMPTY_TEXT));
    }
    let facts = read_core(broker, move |core| {
        let facts = read(core, &queue, &text);
        check_queue(core, &facts).map(|()| Facts { recent: recent_adds(core, &queue, &text), ..facts })
    });
    Ok(facts.await??.answer(address(broker).map(|address| address.arguments()).as_deref()).why)
}

/// Answers for one queue, or for the queues in which the text is in use.
pub async fn search(broker: &BrokerHandle, queue: Option<String>, text: String) -> Result<WhySearch, ApiError> {
    if let Some(queue) = queue {
        let why = Why { recent_adds: None, recent_adds_note: None, ..ask_broker(broker, queue, text).await? };
        return Ok(WhySearch { answers: vec![why], note: None });
    }
    read_core(broker, move |core| {
        let queues = core.engine.queues();
        let checked = queues.len().min(WHY_LOCAL_QUEUES_MAX);
        let read_queue = |name: &str| {
            let facts = read(core, name, &text);
            let job_id = facts.job_id.filter(|id| is_held_in(id, &facts.queue));
            (job_id.is_some() || facts.key.is_some()).then_some(Facts { job_id, ..facts })
        };
        let found = queues[..checked].iter().filter_map(|queue| read_queue(&queue.name)).collect();
        search_result(&text, found, checked, queues.len())
    })
    .await
}

/// Returns the address at which a command on this machine reaches the broker, or `None` if it accepts no clients.
pub(crate) fn address(broker: &BrokerHandle) -> Option<ServerUrl> {
    let BrokerStatus::Listening { mut addr } = broker.status() else { return None };
    if addr.ip().is_unspecified() {
        addr.set_ip(Ipv4Addr::LOCALHOST.into());
    }
    Some(ServerUrl::broker(addr))
}

fn read(core: &CoreView<'_>, queue: &str, text: &str) -> Facts {
    let found = core.engine.job_by_id(&JobId::parse(text));
    let job = found.filter(|job| job.is_live());
    let finished = found.filter(|job| !job.is_live() && *job.spec.queue == *queue);
    let mut blockers = BlockerCache::default();
    let key = core.engine.key(queue, text, core.now);
    let owner = key.and_then(|entry| core.engine.job_by_generation(entry.owner));
    let second_block = job.and_then(|job| {
        core.engine
            .key(&job.spec.queue, job.dedup_key.as_deref()?, core.now)
            .filter(|entry| entry.owner != job.generation)
    });
    let facts = Facts {
        rule: core.engine.rule_of(queue).map(|rule| (*rule).clone()),
        key: key.map(|entry| local_key::key(core, entry, &mut blockers)),
        job_id: job.map(|job| local_key::job_id(core, job, &mut blockers)),
        cannot_remove: job.and_then(|job| removal_refusal(core, job)).map(|refusal| refusal.to_string()),
        cannot_remove_owner: owner
            .filter(|job| job.is_live())
            .and_then(|job| removal_refusal(core, job))
            .map(|refusal| refusal.to_string()),
        second_block: second_block.map(|entry| local_key::key(core, entry, &mut blockers)),
        finished: finished.map(|job| backend_state(Some(job.state_name(core.now)))),
        ..Facts::new(local_key::queue(queue), text, System::Onceover)
    };
    let find = |name: &QueueName| local_queue::all(core).map(|(_, queue)| queue).find(|queue| queue.name == *name);
    // A search reads every queue, and each of them finds the same job ID.
    let owner_queue = facts.queue_of_ready_owner().filter(|name| **name == facts.queue).and_then(find);
    Facts { owner_queue, ..facts }
}

/// Returns why `onceoverd remove` would refuse an unfinished job.
fn removal_refusal(core: &CoreView<'_>, job: &Job) -> Option<Refusal> {
    if job.delivery.is_some() {
        return Some(Refusal::Locked);
    }
    core.engine.dependents_of(&job.id).next().map(|_| Refusal::Awaited)
}

fn check_queue(core: &CoreView<'_>, facts: &Facts) -> Result<(), ApiError> {
    let known: Vec<QueueName> = core.engine.queues().iter().map(|queue| local_key::queue(&queue.name)).collect();
    let name = &facts.queue.name;
    if known.contains(&facts.queue) || core.engine.schedules().any(|schedule| *schedule.rule.spec.queue == **name) {
        return Ok(());
    }
    let message = queue_name::unlisted(name, "this broker", &known)?;
    if facts.shows_queue_is_in_use() { Ok(()) } else { Err(not_found(message)) }
}

fn recent_adds(core: &CoreView<'_>, queue: &str, text: &str) -> RecentAdds {
    let mut recent = RecentAdds::start();
    for entry in core.add_log.iter().filter(|entry| entry.queue() == Some(queue)) {
        let decision = entry.decided().map(|record| &record.decision);
        let code = decision.map_or(DecisionCode::RejectedInvalid, |decision| decision.code).as_str();
        let job = decision.and_then(|decision| decision.job.as_ref()).map(ToString::to_string);
        let replacement = decision.filter(|decision| decision.code == DecisionCode::Replaced);
        let replaced = replacement.and_then(|decision| decision.owner.as_ref()).map(|owner| owner.id.to_string());
        let is_wanted = entry.custom_id().as_deref() == Some(text)
            || is_relevant(text, entry.key(), job.as_deref(), replaced.as_deref(), code);
        if !recent.record(is_wanted.then(|| logged_add(entry))) {
            break;
        }
    }
    recent.note =
        join_notes([recent.note.take(), incomplete_note(Omission::log_gaps(core.add_log.gaps()).as_slice(), "add")]);
    recent
}

/// Converts a log entry to what a client of `ListAdds` reads, as far as an answer shows it.
fn logged_add(entry: &AddEntry) -> Add {
    let explanation = match &entry.add {
        LoggedAdd::Decided(record) => logged_sentence(record),
        LoggedAdd::Scripted(add) => return add.to_add(entry),
        LoggedAdd::Invalid(refused) => visible(&refused.text),
    };
    Add {
        explanation: Some(explanation),
        rounded_field: entry.decided().and_then(|record| record.add.rounded()).map(|rounded| rounded.field.clone()),
        ..entry.to_add()
    }
}
