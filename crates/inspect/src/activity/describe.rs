//! Says which of the UI's requests are changes, and how each ended.
//!
//! The matches have no wildcard, so a new request does not compile until it is described here.

use onceover_actions::queues::clean_change;
use onceover_activity::{Change, Ending, Outcome, Verb, quoted};
use onceover_connect::ServerUrl;
use onceover_views::api::request::{
    BrokerAction, ConnectionRequest, JobSelection, KeyRef, QueueAction, Request, SavedRequest, WebhookVerb,
};
use onceover_views::api::view::{Action, ApiError, ApiErrorCode, DataChoice, RefusalCode, Reply, SettingChange};
use onceover_views::rows::values::split_qualified_id;
use onceover_views::text::words::{plural, queue_name, state_name, state_word};
use std::path::Path;

const RESTORE_KEYS: Verb = Verb::new("restore-keys", "Restore", "Restored");

/// Returns the change that a request makes on a server, if it makes one.
pub fn describe(request: &Request, remote: Option<&ServerUrl>) -> Option<Change> {
    match request {
        Request::QueueQuery(_) | Request::BrokerQuery(_) | Request::App(_) | Request::Activity(_) => None,
        Request::QueueAction(action) => queue_action(action, remote.is_some()),
        Request::BrokerAction(action) => broker_action(action),
        Request::Connection(request) => connection_request(request),
        Request::Saved(SavedRequest::BringBack { id }) => Some(Change::bring_back(None).with_target(id)),
        Request::Saved(SavedRequest::ReplayLocally { id }) => {
            Some(Change::replay_locally(job_name(id, true).1, &remote?.to_string()))
        }
        Request::Saved(SavedRequest::EraseSavedJobs { queue, .. }) => Some(Change::erase_saved(queue.as_deref())),
        Request::Saved(
            SavedRequest::SavedCopy { .. }
            | SavedRequest::SavedCopyData { .. }
            | SavedRequest::BringBackPreview { .. }
            | SavedRequest::ReplayLocallyPreview { .. }
            | SavedRequest::ErasePreview { .. }
            | SavedRequest::ChangeProgress { .. }
            | SavedRequest::StopChange { .. },
        ) => None,
    }
}

fn queue_action(action: &QueueAction, is_remote: bool) -> Option<Change> {
    let job = |verb, noun, id: &str| {
        let (queue, id) = job_name(id, is_remote);
        Change::named(verb, noun, id).in_queue(queue.as_deref())
    };
    Some(match action {
        QueueAction::ReleaseKey(key) => keys(Verb::RELEASE, std::slice::from_ref(key)),
        QueueAction::ReleaseKeys { keys: refs, .. } => keys(Verb::RELEASE, refs),
        QueueAction::RestoreKeys { keys: refs } => keys(RESTORE_KEYS, refs),
        QueueAction::RetryJob { id } => job(Verb::RETRY, "job", id),
        QueueAction::RemoveJob { id } => job(Verb::REMOVE, "job", id),
        QueueAction::PromoteJob { id } => job(Verb::PROMOTE, "job", id),
        QueueAction::ReturnJob { id } => job(Verb::REQUEUE, "active job", id),
        QueueAction::RemoveFlow { id } => job(Verb::REMOVE, "the flow of job", id),
        QueueAction::RunSchedule(schedule) => {
            Change::named(Verb::new("schedule", "Run", "Ran"), "schedule", &schedule.name).in_queue(&*schedule.queue)
        }
        QueueAction::BulkJobs { action, jobs } => bulk_jobs(*action, jobs, is_remote)?,
        QueueAction::SendAdd(add) => match (add.source.as_ref().and_then(|source| source.job.as_deref()), add.origin) {
            (Some(id), _) => Change::replay(Some(&add.queue), job_name(id, is_remote).1),
            (None, Some(seq)) => Change::replay_logged(Some(&add.queue), seq),
            (None, None) => Change::add(&add.queue),
        },
        QueueAction::ReplayAdds(_) => Change::replay_many(None),
        QueueAction::ReplayFlow { seq } => {
            Change::new(Verb::new("replay", "Replay", "Replayed"), format!("the flow of add #{seq}"))
                .with_target(seq)
                .confidential()
        }
        QueueAction::EditJobData { id, .. } => {
            job(Verb::new("edit", "Edit", "Edited"), "the payload of job", id).confidential()
        }
        QueueAction::PauseQueue { queue } => Change::set_paused(queue, true),
        QueueAction::ResumeQueue { queue } => Change::set_paused(queue, false),
        QueueAction::CleanQueue(clean) => {
            clean_change(&clean.queue, state_word(state_name(clean.state)), clean.older_than_ms)
        }
        // Muting changes nothing on a server.
        QueueAction::MuteAlert { .. } | QueueAction::MuteQueue { .. } => return None,
    })
}

/// Returns a job's queue, which only the ID of a remote or BullMQ job includes, and its own ID.
fn job_name(id: &str, is_remote: bool) -> (Option<String>, &str) {
    split_qualified_id(id)
        .filter(|(queue, _)| is_remote || queue_name(queue) != queue)
        .map_or((None, id), |(queue, id)| (Some(queue), id))
}

fn keys(verb: Verb, refs: &[KeyRef]) -> Change {
    let queue = refs.first().map(|key| &*key.queue).filter(|queue| refs.iter().all(|key| key.queue == *queue));
    match refs {
        [only] => Change::named(verb, "key", &only.key).in_queue(queue),
        _ => Change::many(verb, "key").in_queue(queue).with_selection(refs.iter().map(|key| (&*key.queue, &*key.key))),
    }
}

/// Returns `None` for an action that is not a bulk action, which is a bad request.
fn bulk_jobs(action: Action, jobs: &JobSelection, is_remote: bool) -> Option<Change> {
    let verbs = [(Action::Retry, Verb::RETRY), (Action::Remove, Verb::REMOVE), (Action::Promote, Verb::PROMOTE)];
    let (_, verb) = verbs.into_iter().find(|(known, _)| *known == action)?;
    Some(match jobs {
        JobSelection::Ids { ids, .. } => {
            let queue = ids.first().and_then(|id| job_name(id, is_remote).0);
            let queue = queue.filter(|queue| ids.iter().all(|id| job_name(id, is_remote).0.as_ref() == Some(queue)));
            match &ids[..] {
                [only] => Change::named(verb, "job", job_name(only, is_remote).1).in_queue(queue.as_deref()),
                _ => Change::many(verb, "job").in_queue(queue.as_deref()),
            }
        }
        // The filter is left out, because it can quote a payload.
        JobSelection::Matching { queue, state, .. } => {
            let item = state.map_or_else(|| "job".to_owned(), |state| format!("{} job", state_word(state_name(state))));
            Change::many(verb, &item).in_queue(queue.as_deref())
        }
    })
}

fn broker_action(action: &BrokerAction) -> Option<Change> {
    let change = |action| Verb::new(action, "Change", "Changed");
    Some(match action {
        BrokerAction::SetKeyWindow(key) => {
            Change::named(change("set-ttl"), "the TTL of key", &key.key).in_queue(&*key.queue)
        }
        BrokerAction::StartRun(run) => {
            let words = format!("a run of {} to", plural(run.times.into(), "add"));
            Change::of_queue(Verb::new("load-run", "Start", "Started"), &words, &run.add.queue).confidential()
        }
        BrokerAction::StopRun { id } => Change::new(Verb::new("load-run", "Stop", "Stopped"), format!("run {id}")),
        // The demo changes none of the user's data, and must leave no trace.
        BrokerAction::StartDemo | BrokerAction::RemoveDemo => return None,
        BrokerAction::ClearLog => Change::new(Verb::new("clear-log", "Clear", "Cleared"), "the add log"),
        BrokerAction::FailJob { id } => Change::named(Verb::new("fail", "Force-fail", "Force-failed"), "job", id),
        BrokerAction::DrainQueue(at) => Change::of_queue(Verb::new("drain", "Drain", "Drained"), "queue", &at.queue),
        BrokerAction::ObliterateQueue(at) => {
            Change::of_queue(Verb::new("obliterate", "Obliterate", "Obliterated"), "queue", &at.queue)
        }
        BrokerAction::ConfigureQueue(at) => Change::of_queue(change("setting"), "the settings of", &at.queue),
        BrokerAction::UseRule(set) => Change::rule(&set.queue, set.rule.as_ref().map(|_| set.mark)),
        BrokerAction::ChangeLimits(at) => Change::of_queue(change("limits"), "the limits of", &at.queue),
        BrokerAction::PauseGroup(at) => {
            let verb = if at.paused { Verb::PAUSE } else { Verb::RESUME };
            Change::named(verb, "group", &at.group).in_queue(&*at.queue)
        }
        BrokerAction::ActOnSchedule(schedule) => {
            Change::named(Verb::new("schedule", "Delete", "Deleted"), "schedule", &schedule.name)
                .in_queue(schedule.queue.as_deref())
        }
        BrokerAction::AddWebhook(new) => {
            Change::new(Verb::new("webhook", "Add", "Added"), "a webhook").in_queue(new.queue.as_deref()).confidential()
        }
        BrokerAction::ActOnWebhook(webhook) => {
            let (imperative, past) = match webhook.act {
                WebhookVerb::Enable => ("Enable", "Enabled"),
                WebhookVerb::Disable => ("Disable", "Disabled"),
                WebhookVerb::Remove => ("Remove", "Removed"),
            };
            Change::named(Verb::new("webhook", imperative, past), "webhook", &webhook.id).confidential()
        }
        BrokerAction::UsePort { port } => Change::new(change("setting"), format!("the broker's port to {port}")),
        BrokerAction::RetryPort => Change::new(Verb::new("setting", "Open", "Opened"), "the broker's port"),
        BrokerAction::SkipAhead { .. } => Change::new(Verb::new("clock", "Advance", "Advanced"), "the broker's clock"),
        BrokerAction::ChangeSetting { change } => setting(change)?,
    })
}

fn setting(setting: &SettingChange) -> Option<Change> {
    let (change, open) = (Verb::new("setting", "Change", "Changed"), Verb::new("setting", "Open", "Opened"));
    let switch = |on| {
        if on { Verb::new("setting", "Turn on", "Turned on") } else { Verb::new("setting", "Turn off", "Turned off") }
    };
    Some(match setting {
        SettingChange::Address { host, port } => {
            Change::new(change, format!("the broker's address to {}", quoted(&format!("{host}:{port}"))))
        }
        SettingChange::Tokens { .. } => Change::new(change, "the client tokens").confidential(),
        SettingChange::Data { data: DataChoice::File { path } } => Change::named(open, "the database", path),
        SettingChange::Data { data: DataChoice::Temporary } => Change::new(open, "a temporary database"),
        SettingChange::Empty { .. } => Change::new(Verb::new("obliterate", "Obliterate", "Obliterated"), "all queues"),
        SettingChange::BackUp { path } => Change::backup(Path::new(path)),
        SettingChange::Restore { path, .. } => Change::restore(Path::new(path)),
        SettingChange::StartAfresh { .. } => Change::reset(),
        SettingChange::Import { path, .. } => Change::import(Path::new(path)),
        SettingChange::MoveOut { preview: true, .. } => return None,
        SettingChange::MoveOut { address, queue, preview: false, .. } => {
            Change::move_out(queue.as_deref(), ServerUrl::parse(address).ok().map(|url| url.to_string()))
        }
        SettingChange::ReadOnly { on } => Change::new(switch(*on), "read-only mode"),
        SettingChange::Http { on } => Change::new(switch(*on), "the HTTP API"),
        SettingChange::RedisPort { on } => Change::new(switch(*on), "the Redis port"),
        SettingChange::DedupWindow { .. } => Change::new(change, "when keys with a TTL are released"),
    })
}

fn connection_request(request: &ConnectionRequest) -> Option<Change> {
    match request {
        ConnectionRequest::Capture { for_ms: Some(_) } => {
            Some(Change::new(Verb::new("capture", "Start", "Started"), "live capture"))
        }
        ConnectionRequest::AllowChanges { allowed: true, .. } => {
            Some(Change::new(Verb::new("allow-changes", "Allow", "Allowed"), "changes"))
        }
        ConnectionRequest::Poll
        | ConnectionRequest::Capture { for_ms: None }
        | ConnectionRequest::AllowChanges { allowed: false, .. } => None,
    }
}

/// Returns how a change ended, from its response.
pub fn ending(response: &Result<Reply, ApiError>) -> Ending {
    match response {
        Ok(Reply::Action(result)) => {
            let outcome = Outcome::of_items(u64::from(result.ok), !result.ok || !result.left_alone.is_empty(), false);
            let ending = result.ending.clone().unwrap_or_else(|| Ending::new(outcome));
            let is_about_state = matches!(result.code, Some(RefusalCode::Changed | RefusalCode::Gone));
            if ending.is_detail_safe && ending.detail.is_some() {
                return ending;
            }
            Ending { is_detail_safe: ending.is_detail_safe || is_about_state, ..ending }.because(&result.message)
        }
        Ok(_) => Ending::new(Outcome::Done),
        Err(ApiError { code: ApiErrorCode::ReadOnly | ApiErrorCode::LookingOnly, .. }) => {
            Ending::new(Outcome::ReadOnly)
        }
        Err(error) => {
            let is_about_connection = matches!(
                error.code,
                ApiErrorCode::NotRunning | ApiErrorCode::NotOpen | ApiErrorCode::Away | ApiErrorCode::Password
            );
            // The broker was asked and did not respond.
            let outcome = if error.code == ApiErrorCode::Internal { Outcome::Unconfirmed } else { Outcome::Failed };
            Ending {
                is_detail_safe: is_about_connection || error.is_safe_to_log,
                ..Ending::new(outcome).because(error)
            }
        }
    }
}
