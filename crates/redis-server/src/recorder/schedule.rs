//! Records the adds of BullMQ's job schedulers, whose scripts choose the job's ID themselves.

use super::decision::Data;
use super::request::find_prefix;
use super::{Record, requested, text};
use onceover_broker::add_log::scripted::ScriptedAdd;
use onceover_engine::model::key::DecisionCode;
use onceover_keyspace::{Bytes, Keyspace, Reply};
use onceover_wire::msgpack::{Raw, Value};

/// Returns the record of a scheduler's script. Such a script returns an ID only if it has created the job. If the ID is in use, it writes
/// an event with that ID, which is `duplicated`, or else returns an error code.
pub(crate) fn scheduled_add<'a>(
    keyspace: &mut Keyspace,
    db: u8,
    (keys, args): (&[&[u8]], &[&'a [u8]]),
    reply: &Reply,
    duplicated: Option<Bytes>,
) -> Option<Record<'a>> {
    let first = if let Reply::Array(items) = reply { items.first().unwrap_or(reply) } else { reply };
    let mut data = Data(keyspace, db);
    let prefix = || find_prefix(keys, args);
    let add = match (duplicated, first) {
        (Some(id), _) => dropped(&mut data, prefix()?, &id)?,
        (None, Reply::Bulk(id)) if id.starts_with(b"repeat:") => created(&mut data, prefix()?, id)?,
        (None, Reply::Integer(code @ -11..=-10)) if keys.first()?.ends_with(b":repeat") => rejected(args, *code)?,
        _ => return None,
    };
    Some(Record { prefix: prefix()?, add, allows_faults: false })
}

fn created(data: &mut Data<'_>, prefix: &[u8], id: &[u8]) -> Option<ScriptedAdd> {
    let job = [prefix, id].concat();
    let name = data.string(&[b"hget", &job, b"name"])?;
    let payload = data.string(&[b"hget", &job, b"data"]);
    let options = data.string(&[b"hget", &job, b"opts"]).unwrap_or_default();
    let mut add = requested(Some(&name), payload.as_deref(), &options);
    add.decision = Some(DecisionCode::Created);
    add.job = text(id);
    Some(add)
}

/// Takes the name and payload from the scheduler, whose own ID precedes the run's time.
fn dropped(data: &mut Data<'_>, prefix: &[u8], id: &[u8]) -> Option<ScriptedAdd> {
    let scheduler = [prefix, &id[..id.iter().rposition(|byte| *byte == b':')?]].concat();
    let name = data.string(&[b"hget", &scheduler, b"name"]);
    let payload = data.string(&[b"hget", &scheduler, b"data"]);
    let mut add = requested(name.as_deref(), Some(payload.as_deref().unwrap_or(b"{}")), b"{}");
    add.decision = Some(DecisionCode::ExistingJobId);
    add.job = text(id);
    add.custom_id = text(id);
    add.existing_state = Some(data.job_state(prefix, id));
    Some(add)
}

/// Reads the arguments of `upsertJobScheduler`'s script.
fn rejected(args: &[&[u8]], code: i64) -> Option<ScriptedAdd> {
    let &[_, schedule, _, payload, _, options, ..] = args else { return None };
    let Value::Map(schedule) = Raw::parse(schedule).ok()?.value() else { return None };
    let name = if let Some(Value::Str(name)) = schedule.get("name").map(Raw::value) { Some(name) } else { None };
    let mut add = requested(name, Some(payload), options);
    add.decision = Some(DecisionCode::RejectedInvalid);
    add.error = Some(code.to_string().into());
    Some(add)
}
