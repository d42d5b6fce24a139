//! Estimates the size of requests and responses, in memory and on the wire. Only limits depend on it, so it can be rough.

use crate::outbox::Outgoing;
use onceover_engine::api::command::Batch;
use onceover_engine::api::event::{Event, EventKind};
use onceover_engine::api::reply::{FlowReply, JobRecord, Reply, RuleReply, ScheduleReply, WebhookReply};
use onceover_engine::api::worker_command::{Ack, Renewal};
use onceover_engine::model::job::Blob;
use onceover_engine::model::job_spec::{Add, JobSpec, RareOptions};
use onceover_wire::request::Request;
use std::mem::size_of;

/// Bytes of anything that has no payload.
const SMALL: usize = 128;
/// Bytes of a job record without its payloads.
const RECORD: usize = 1_024;

/// Bytes of a short ID or string, including its slot in a list.
const LISTED: usize = 64;

/// Estimates the size of a decoded request if it can exceed its frame's: a list entry may be a single byte on the wire.
pub fn of_request(request: &Request) -> usize {
    let Request::Engine(command) = request else { return 0 };
    match command.batch() {
        Batch::Adds([add]) => of_rare(add),
        Batch::Adds(adds) => adds.iter().map(of_add).sum(),
        Batch::Flow(jobs) => jobs.iter().map(|job| of_add(&job.add)).sum(),
        Batch::Acks(acks) => acks.len() * (size_of::<Ack>() + LISTED),
        Batch::Renewals(renewals) => renewals.len() * (size_of::<Renewal>() + LISTED),
        Batch::Pull(_) | Batch::None => 0,
    }
}

fn of_add(add: &Add) -> usize {
    size_of::<Add>() + size_of::<JobSpec>() + LISTED + add.data.as_ref().map_or(0, |data| data.len()) + of_rare(add)
}

fn of_rare(add: &Add) -> usize {
    let Some(rare) = &add.spec.rare else { return 0 };
    size_of::<RareOptions>() + (rare.depends_on.len() + rare.children_ids.len() + rare.tags.len()) * LISTED
}

/// Estimates the size of one message to a client.
pub fn of_outgoing(out: &Outgoing) -> usize {
    match out {
        Outgoing::Reply { reply, .. } => of_reply(reply),
        Outgoing::Error { text, .. } => SMALL + text.len(),
        Outgoing::Hello { .. } | Outgoing::Pong { .. } | Outgoing::Unsubscribed { .. } | Outgoing::Close => SMALL,
        Outgoing::Event(event) => of_event(event),
        Outgoing::Metrics { body, .. } => of_metrics(body),
    }
}

fn of_metrics(body: &serde_json::Value) -> usize {
    match body {
        serde_json::Value::Array(items) => SMALL + items.iter().map(of_metrics).sum::<usize>(),
        serde_json::Value::Object(members) => {
            members.iter().map(|(name, value)| name.len() + of_metrics(value)).sum::<usize>()
        }
        serde_json::Value::String(text) => text.len(),
        serde_json::Value::Null | serde_json::Value::Bool(_) | serde_json::Value::Number(_) => 8,
    }
}

fn of_event(event: &Event) -> usize {
    let payload = match &event.kind {
        EventKind::Completed { result } => result.as_ref().map_or(0, |bytes| bytes.len()),
        EventKind::Failed { error, data, .. } => {
            error.as_ref().map_or(0, String::len) + data.as_ref().map_or(0, of_blob)
        }
        EventKind::Progress { message, .. } => message.as_ref().map_or(0, String::len),
        EventKind::Pushed
        | EventKind::Duplicated { .. }
        | EventKind::Pulled
        | EventKind::Retried
        | EventKind::Stalled { .. }
        | EventKind::Delayed { .. }
        | EventKind::Waiting { .. }
        | EventKind::WaitingChildren
        | EventKind::Removed { .. }
        | EventKind::Paused
        | EventKind::Resumed => 0,
    };
    SMALL + payload
}

fn of_reply(reply: &Reply) -> usize {
    match reply {
        Reply::Pulled { job, .. } => job.as_ref().map_or(SMALL, |job| of_record(&job.record)),
        Reply::PulledBulk { jobs, .. } => SMALL + jobs.iter().map(|job| of_record(&job.record)).sum::<usize>(),
        Reply::Job(record) | Reply::JobWithVersion(record, _) | Reply::JobByCustomId(record) => of_record(record),
        Reply::Jobs(records) | Reply::Dlq(records) => SMALL + records.iter().map(of_record).sum::<usize>(),
        Reply::Result { result, .. } | Reply::Waited { result, .. } => SMALL + of_blob(result),
        Reply::AddedBulk(added) => SMALL + added.len() * 64,
        Reply::AckBulkIgnored { ignored } => SMALL + ignored.len() * 64,
        Reply::Cleaned(ids) => SMALL + ids.len() * 48,
        Reply::Workers { workers, .. } => SMALL + workers.len() * RECORD,
        Reply::Webhook(WebhookReply::List(webhooks)) => SMALL + webhooks.len() * RECORD,
        Reply::Flow(response) => of_flow(response),
        Reply::Keys { keys, .. } => SMALL + keys.iter().map(|key| SMALL + key.key.len()).sum::<usize>(),
        Reply::Queues(names) => SMALL + names.iter().map(|name| name.len()).sum::<usize>(),
        Reply::Schedule(ScheduleReply::One(_)) | Reply::Rule(RuleReply::One(_)) => RECORD,
        Reply::Rule(RuleReply::All(rules)) => SMALL + rules.len() * RECORD,
        Reply::Schedule(ScheduleReply::All(schedules)) => SMALL + schedules.len() * RECORD,
        Reply::Logs { lines, .. } => SMALL + lines.iter().map(|line| line.message.len() + 64).sum::<usize>(),
        Reply::PriorityCounts { counts, .. } => SMALL + counts.len() * 16,
        Reply::Progress { message, .. } => SMALL + message.as_ref().map_or(0, String::len),
        Reply::Ok
        | Reply::Rejected(_)
        | Reply::Added(_)
        | Reply::AlreadyFinalized
        | Reply::DataOk
        | Reply::Renewed { .. }
        | Reply::Count(_)
        | Reply::Imported { .. }
        | Reply::Worker(_)
        | Reply::WorkerRemoved
        | Reply::Webhook(WebhookReply::Added(_) | WebhookReply::Removed)
        | Reply::State { .. }
        | Reply::Counts(_)
        | Reply::LogAdded
        | Reply::KeyOwner(_)
        | Reply::KeysRemoved(_)
        | Reply::Removed(_)
        | Reply::Moved
        | Reply::Paused(_)
        | Reply::DlqStats { .. }
        | Reply::StallConfig(_)
        | Reply::Limits(_)
        | Reply::Group(_)
        | Reply::DlqConfig(_)
        | Reply::Totals { .. } => SMALL,
    }
}

fn of_flow(response: &FlowReply) -> usize {
    match response {
        FlowReply::Pushed(records) => SMALL + records.iter().map(of_record).sum::<usize>(),
        FlowReply::Values(values) => SMALL + values.iter().map(|child| SMALL + of_blob(&child.value)).sum::<usize>(),
        FlowReply::Failures(failures) => SMALL + failures.iter().map(|child| SMALL + child.error.len()).sum::<usize>(),
        FlowReply::Detached(_) => SMALL,
    }
}

fn of_record(record: &JobRecord) -> usize {
    RECORD + of_blob(&record.job.data) + of_blob(&record.job.result)
}

/// Counts on-disk payloads as 0, because they are loaded before the final size is computed.
fn of_blob(blob: &Blob) -> usize {
    match blob {
        Blob::InMemory(bytes) => bytes.len(),
        Blob::Absent | Blob::OnDisk => 0,
    }
}
