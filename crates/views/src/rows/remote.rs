//! Converts the jobs, keys and adds of a backend to facts, for connections, the command line and MCP.

use crate::api::view::{AddRow, IdKind, KeyAlertCode, KeyKind, Strategy};
use crate::rows::add::{self, AddFacts};
use crate::rows::alert_codes::AlertCodes;
use crate::rows::job::JobFacts;
use crate::rows::key::KeyFacts;
use crate::rows::values::{Data, Id, Queue};
use crate::text::decision::{logged_remote_sentence, short_remote_sentence, traced_facts};
use crate::text::record::end_view;
use crate::text::words::decision_code;
use onceover_backend::scripted::is_uuid;
use onceover_backend::{Add, Content, Job, JobState, Key, KeyKind as BackendKind, Owner};
use onceover_engine::model::key::DecisionCode;

/// The alerts that can be derived from what a server reports.
pub const REPORTED_ALERTS: [&str; 7] =
    ["owner_missing", "owner_ended", "retained", "renewed", "blocked", "may_be_stuck", "worker_gone"];
/// The fields of an add that no backend reports.
pub const UNREPORTED_ADD_FIELDS: [add::Field; 3] = [add::Field::Latency, add::Field::Replay, add::Field::Run];

pub fn job_facts<'a>(job: &'a Job, queue: Queue<'a>, now: i64) -> JobFacts<'a> {
    JobFacts {
        id: Id::Remote { queue, id: &job.id },
        queue,
        name: &job.name,
        state: job.state,
        key: job.key.as_deref(),
        error: job.error.as_ref().map(Content::known_text),
        is_error_partial: job.error.as_ref().is_some_and(|error| !error.is_loaded()),
        reason: None,
        started_attempts: job.started_attempts(),
        priority: job.priority,
        added_at: job.added_at,
        runs_at: job.runs_at,
        started_at: job.started_at,
        finished_at: job.finished_at,
        data: Some(Data::Json(&job.data)),
        now,
    }
}

/// Leaves the key's number and its counts of adds at 0. A caller that does not set them must refuse filters on those counts.
pub fn key_facts<'a>(
    key: &'a Key,
    queue: Queue<'a>,
    now: i64,
) -> KeyFacts<'a, impl Fn() -> (JobState, Option<Strategy>)> {
    let owner = key.owner.as_ref();
    let mut alerts = AlertCodes::default();
    alerts.insert_stuck(key);
    alerts.insert_if(KeyAlertCode::WorkerGone, !alerts.is_stuck() && owner.is_some_and(|owner| owner.abandoned));
    KeyFacts {
        id: 0,
        kind: if key.kind == BackendKind::JobId { KeyKind::JobId } else { KeyKind::Dedup },
        queue,
        key: &key.key,
        owner_id: owner.map(|owner| Id::Remote { queue, id: &owner.id }),
        owner: move || {
            let strategy = owner.filter(|_| key.kind == BackendKind::Key).and_then(strategy);
            (owner.map_or(JobState::Gone, |owner| owner.state), strategy)
        },
        held_since: owner.and_then(|owner| owner.added_at),
        ttl_ms: owner.and_then(ttl_ms),
        expires_at: key.expires_at(),
        last_add_at: None,
        deduplicated: 0,
        extended: 0,
        replaced: 0,
        alerts,
        now,
    }
}

pub fn add_facts<'a>(seq: u64, add: &'a Add, queue: Queue<'a>, now: i64) -> AddFacts<'a, impl Fn() -> Option<String>> {
    AddFacts {
        seq,
        at: add.at,
        queue: Some(queue),
        name: add.name.as_deref(),
        key: add.key.as_deref(),
        requested_id: add.custom_id().map(Id::Text),
        job: add.job.as_ref().map(|id| Id::Remote { queue, id }),
        decision: decision_code(&add.decision),
        is_late: add.is_late(),
        status: add.trace.status.as_ref().map(|report| report.status),
        client: || add.client.clone(),
        callers: add.trace.callers(),
        data: add.data.as_ref().map(Data::Json),
        data_bytes: add.data_bytes.or_else(|| add.data.as_ref()?.bytes()),
        latency_us: None,
        replay_of: None,
        run: None,
        now,
    }
}

/// Returns the strategy of the owner's add, if the server records it.
pub fn strategy(owner: &Owner) -> Option<Strategy> {
    Some(match owner.dedup.filter(|dedup| !dedup.is_inferred)? {
        dedup if dedup.keep_last => Strategy::KeepLast,
        dedup if dedup.replace => Strategy::Replace,
        dedup if dedup.extend => Strategy::Extend,
        _ => Strategy::Plain,
    })
}

pub fn ttl_ms(owner: &Owner) -> Option<i64> {
    i64::try_from(owner.dedup?.ttl_ms?).ok()
}

/// Builds the row of an add that a backend or the Redis server has reported. It says nothing about the key's current state.
pub fn add_row<C: Fn() -> Option<String>>(facts: &AddFacts<'_, C>, add: &Add) -> AddRow {
    let notes = traced_facts(add);
    let warn = add.is_created() && notes.iter().any(|note| note.warn);
    let may_lack_key =
        (add.data.is_none() && add.client.is_none()) || facts.decision == Some(DecisionCode::RejectedInvalid);
    let add = Add { data: None, existing_data: None, ..add.clone() };
    let (why, short) = (logged_remote_sentence(&add), short_remote_sentence(&add));
    let row = facts.row(why, short, if may_lack_key { IdKind::Unknown } else { IdKind::None });
    let is_generated = add.schedule.is_some() || (add.requested_id.is_none() && is_uuid(&row.id_text));
    let row = if row.id_kind == IdKind::JobId && add.is_created() && is_generated {
        AddRow { id_kind: IdKind::None, id_text: String::new(), ..row }
    } else {
        row
    };
    let work = add.trace.status.as_deref().map(add::work_view);
    AddRow { facts: notes, warn, work, end: add.trace.end.as_deref().map(end_view), ..row }
}
