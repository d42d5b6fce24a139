//! Reads the original add of a replay from the add log, or from the name, payload and options that its job stores.

use crate::adds::add_log;
use crate::changes::{add, flow_replay};
use crate::layout::fields::{self, Selection};
use crate::transport::keyspace::Keyspace;
use crate::transport::servers::Servers;
use onceover_backend::scripted::{loose_flag, loose_number, parse_dedup, requested_id};
use onceover_backend::{
    Add, AddRequest, BatchMember, Caveat, Content, Error, ErrorKind, Job, LogSelection, NewJob, OriginalAdd, QueueName,
    Refusal, RetryDelay, System,
};
use serde_json::Value as Json;

/// Interprets an add. `options` is JSON, and is sent with its exact text unless it is edited.
pub fn original(queue: &QueueName, name: &str, key: Option<&str>, options: &str, data: Option<&str>) -> OriginalAdd {
    let parsed: Json = options.parse().unwrap_or_default();
    let positive = |option: &Json| loose_number(option).filter(|number| *number > 0.0);
    let dedup = if key.is_some() { &parsed["de"] } else { &Json::Null };
    let job = NewJob {
        name: name.to_owned(),
        data: data.unwrap_or_default().to_owned(),
        id: requested_id(&parsed["jobId"]).filter(|id| !id.is_empty()),
        delay_ms: positive(&parsed["delay"]).map(|delay| delay as u64),
        priority: positive(&parsed["priority"]).map(|priority| priority as i32),
        attempts: positive(&parsed["attempts"]).map(|attempts| attempts as u32),
        backoff: RetryDelay::parse(&parsed["backoff"]),
        lifo: loose_flag(&parsed["lifo"]),
        remove_on_complete: parsed["removeOnComplete"] == true,
        remove_on_fail: parsed["removeOnFail"] == true,
        key: key.map(str::to_owned),
        ttl_ms: key.and(parse_dedup(&parsed)).and_then(|dedup| dedup.ttl_ms),
        extend: loose_flag(&dedup["extend"]),
        replace: loose_flag(&dedup["replace"]),
        keep_last: loose_flag(&dedup["keepLastIfActive"]),
        reschedule: loose_flag(&dedup["reschedule"]),
    };
    // Our script does not apply these options. `repeat` comes first, because an existing job's links can overrule the others.
    let refusals = [("repeat", Refusal::Scheduled), ("group", Refusal::InGroup), ("parent", Refusal::InFlow)];
    OriginalAdd {
        request: AddRequest { queue: queue.clone(), job, options: Some(options.to_owned()), ..AddRequest::default() },
        refusal: refusals.into_iter().find(|(option, _)| !parsed[option].is_null()).map(|(_, refusal)| refusal),
        has_payload: data.is_some(),
        caveats: Vec::new(),
        node: None,
    }
}

pub async fn rebuild(servers: &Servers, job: &Job, with_data: bool) -> Result<OriginalAdd, Error> {
    let keyspace = Keyspace::from(&job.queue);
    let conn = servers.for_queue(&keyspace).await?;
    let hash = keyspace.key(&job.id);
    // `deid` is the job's deduplication key.
    let values: &[&str] = if with_data { &["name", "opts", "deid", "data"] } else { &["name", "opts", "deid"] };
    let selection = Selection { values, ..Selection::default() };
    let mut record = fields::read(&conn, std::slice::from_ref(&hash), selection).await?.pop().unwrap_or_default();
    for (field, what) in [("name", "the job's name"), ("opts", "the job's options"), ("data", "the job's payload")] {
        record.load(&conn, &hash, field, what).await?;
    }
    match ["name", "opts", "deid", "data"].map(|field| record.text(field)) {
        [Some(name), Some(options), key, data] if data.is_some() == with_data => {
            Ok(original(&job.queue, name, key, options, data))
        }
        _ => Err(Error::new(
            ErrorKind::InvalidInput,
            format!("Job {} no longer exists, or its payload is not UTF-8 text.", job.id),
        )),
    }
}

pub async fn logged(servers: &Servers, selection: LogSelection<'_>) -> Result<Vec<OriginalAdd>, Error> {
    if !servers.info.has_add_log {
        return Ok(Vec::new());
    }
    let mut found: Vec<OriginalAdd> = add_log::select(servers, selection).await?.iter().filter_map(of_logged).collect();
    if let (LogSelection::CreatorOf(job), [add]) = (selection, &mut found[..]) {
        // Comparing the payloads also finds an edit during a run, and ignores one that was reverted.
        let is_edited = !job.may_have_data_of(&Job { data: add.request.job.data.as_str().into(), ..Job::default() });
        add.caveats = Vec::from_iter(is_edited.then_some(Caveat::EditedLater));
    }
    Ok(found)
}

fn of_logged(add: &Add) -> Option<OriginalAdd> {
    if !add.has_request {
        return None;
    }
    let sent = add.options.as_ref()?.text()?;
    let parsed: Json = sent.parse().ok()?;
    // BullMQ's scripts drop the options that a client sends as nil.
    let stored = add::without_nulls(parsed.clone());
    let options = if stored == parsed { sent.to_owned() } else { stored.to_string() };
    let data = add.data.as_ref().and_then(Content::text);
    let mut found = original(&add.queue, add.name.as_deref()?, add.key.as_deref(), &options, data);
    found.request.seq = add.seq();
    found.request.is_bullmq = add.trace.library.is_some_and(|library| library.system == System::BullMq);
    found.request.status.clone_from(&add.trace.status);
    if add.trace.job.as_ref().is_some_and(|job| job.is_edited) {
        found.caveats.push(Caveat::EditedLater);
    }
    found.refusal = found
        .refusal
        .or(add.trace.is_in_flow.then_some(Refusal::InFlow))
        .or(add.schedule.is_some().then_some(Refusal::Scheduled));
    let id = if add.is_injected_duplicate() { None } else { add.unused_id.as_ref().or(add.job.as_ref()) };
    found.node = Some(BatchMember {
        batch: add.trace.batch,
        name: id.map(|id| Keyspace::from(&add.queue).key(id)),
        has_parent: !parsed["parent"].is_null(),
        links: Vec::from_iter(flow_replay::parent_hash(&parsed)),
    });
    Some(found)
}
