//! Reads, checks and sends the requests of adds. They are encoded as a client's frames, so the same decoder validates them.

use crate::compose::parse_exact;
use crate::core_backend::jobs::planned;
use crate::core_backend::{failure, read, write, write_error};
use onceover_backend::status::ALREADY_RECOVERED;
use onceover_backend::{
    AddEdits, AddRequest, AddResult, Decision, Error, ErrorKind, Job, LogSelection, OriginalAdd, PreparedAdd,
    QueueName, Result,
};
use onceover_backend_bunqueue::{FlowPush, Push, add_key, original_of_logged};
use onceover_broker::add_log::AddEntry;
use onceover_broker::{BrokerHandle, CallResponse, CoreView};
use onceover_engine::api::command::{Command, FlowCommand, ScheduleCommand};
use onceover_engine::api::effects::AddRecord;
use onceover_engine::api::rejection::Rejection;
use onceover_engine::api::reply::Reply;
use onceover_engine::model::job_spec::Add;
use onceover_engine::model::key::{DecisionCode, Outcome};
use onceover_views::compose::send::command;
use onceover_views::payload;
use onceover_views::text::decision::sentence;
use onceover_views::text::notes;
use onceover_views::text::words::{code, short_id};

/// Clients wait while a page of the log is copied.
const PAGE_ADDS_MAX: usize = 100;

pub async fn logged(broker: &BrokerHandle, selection: LogSelection<'_>) -> Result<Vec<OriginalAdd>> {
    let request = |core: &CoreView<'_>, entry: &AddEntry| Some((entry.seq, core.logged_request(entry, command)?));
    let found: Vec<_> = match selection {
        LogSelection::Range(first, last) => {
            let seqs = (first..=last).take(PAGE_ADDS_MAX);
            read(broker, move |core| seqs.filter_map(|seq| request(core, core.add_log.get(seq)?)).collect()).await?
        }
        LogSelection::CreatorOf(job) => {
            let generation = planned(&job.version, false)?.generation;
            Vec::from_iter(read(broker, move |core| request(core, core.add_log.creator(generation)?)).await?)
        }
    };
    Ok(found.into_iter().map(|(seq, request)| editable(original_of_logged(seq, request))).collect())
}

pub async fn rebuild(broker: &BrokerHandle, job: &Job) -> Result<OriginalAdd> {
    let generation = planned(&job.version, false)?.generation;
    let push = read(broker, move |core| {
        let job = core.engine.job_by_generation(generation)?;
        Some(Push { fields: CoreView::rebuilt_fields(job, command), data: core.payload_of(job).ok()? })
    });
    let gone = || failure(format!("Job {} no longer exists, or its payload cannot be read.", code(&job.id)));
    Ok(editable(push.await?.ok_or_else(gone)?.into_original()))
}

/// Writes the payload in the form that [`prepare`] parses, which can express every MessagePack value.
fn editable(mut original: OriginalAdd) -> OriginalAdd {
    if let Some(text) = original.request.packed.as_deref().and_then(payload::edit) {
        original.request.job.data = text;
    }
    original
}

/// Returns the add of a schedule's run, and the same as a request.
pub async fn template(broker: &BrokerHandle, queue: &QueueName, name: &str) -> Result<(Add, OriginalAdd)> {
    let gone = Error::new(ErrorKind::InvalidInput, format!("Schedule {} no longer exists.", code(name)));
    let name = name.to_owned();
    let add = read(broker, move |core| Some(core.engine.schedules().find(|found| *found.rule.name == *name)?.add()));
    let add = add.await?.filter(|add| *add.spec.queue == *queue.name).ok_or(gone)?;
    let push = Push { fields: onceover_wire::json::to_json_value(&command(&add)), data: add.data.clone() };
    Ok((add, push.into_original()))
}

/// The UI passes its options in `base`, because [`AddEdits::job`] has too few.
pub async fn prepare(broker: &BrokerHandle, base: &AddRequest, edits: &AddEdits) -> Result<PreparedAdd> {
    if edits.job.is_some() {
        return Err(super::unsupported());
    }
    let mut request = base.clone();
    if let Some(text) = &edits.data {
        request.packed = parse_exact(text, base.packed.as_deref()).map_err(|cause| Error::invalid("data", cause))?;
        request.job.data.clone_from(text);
    }
    let add = match &request.schedule {
        None => broker.apply_rule(Push::from(&request).decode()?),
        Some(name) => match template(broker, &base.queue, name).await? {
            (add, now) if now.request.options == base.options && now.request.packed == base.packed => add,
            _ => return Err(failure(format!("Schedule {} changed after the preview.", code(name)))),
        },
    };
    let simulate =
        move |core: &CoreView<'_>| (core.engine.dry_run(core.now, &add), core.engine.invalid_option(core.now, &add));
    match read(broker, simulate).await? {
        (record, Some(field)) => Err(Error::invalid(field, record.decision.rejection.unwrap_or_default())),
        (record, None) => {
            Ok(PreparedAdd { key: add_key(&record.add), record: Some(Box::new(record)), ..request.into() })
        }
    }
}

pub async fn send(broker: &BrokerHandle, request: &AddRequest) -> Result<Option<AddResult>> {
    let may_delete = request.may_delete.clone();
    let command = match request.schedule.as_deref() {
        Some(name) => Command::Schedule(ScheduleCommand::RunNow { name: name.into(), may_delete }),
        None => {
            let mut add = Push::from(request).decode()?;
            add.set_may_delete(may_delete);
            Command::Push { add, replay_of: request.seq }
        }
    };
    if request.is_exclusive && request.seq.is_some_and(|seq| !broker.claim_replay(seq)) {
        return Err(failure(ALREADY_RECOVERED.to_owned()));
    }
    let CallResponse { reply, add_seq, .. } = broker.submit(command).await;
    let reply = reply.map_err(write_error)?;
    let logged = read(broker, move |core| Some((add_seq?, core.add_log.get(add_seq?)?.decided()?.clone()))).await?;
    match (logged, reply) {
        (_, Reply::Rejected(Rejection::UnexpectedDeletion)) => Ok(None),
        (Some((seq, record)), _) => result(seq, &record).map(Some),
        (None, Reply::Rejected(reason)) => Err(Error::new(ErrorKind::InvalidInput, reason.to_string())),
        (None, _) => Err(Error::new(ErrorKind::Unconfirmed, "The add is no longer in the add log.")),
    }
}

fn result(seq: u64, record: &AddRecord) -> Result<AddResult> {
    let decision = match record.decision.code {
        code if code.outcome() == Outcome::Rejected => {
            let mut message = sentence(record);
            if let Some(error) = record.decision.rejection.as_ref().filter(|error| !message.contains(*error)) {
                message += &format!(" A client would receive: {error}");
            }
            return Err(Error::new(ErrorKind::InvalidInput, message));
        }
        code if code.outcome() == Outcome::Created && code != DecisionCode::Replaced => Decision::Created,
        code => Decision::parse(code.as_str()),
    };
    let job = record.decision.job.as_ref();
    let mut text = match job {
        Some(id) if record.decision.code.outcome() == Outcome::Created && record.add.rule_skipped().is_none() => {
            format!("Created job {}.", short_id(id))
        }
        _ => sentence(record),
    };
    if let Some(rounded) = record.add.rounded() {
        text += &format!(" {}", notes::rounded(rounded));
    }
    let job = job.map(ToString::to_string).unwrap_or_default();
    Ok(AddResult { logged: Some((seq, text)), ..AddResult::new(decision, job) })
}

pub async fn send_flow(broker: &BrokerHandle, adds: &[OriginalAdd], is_dry_run: bool) -> Result<Vec<AddResult>> {
    let flow = FlowPush::new(adds)?;
    let results = flow.results();
    if is_dry_run {
        let checked = read(broker, move |core| core.engine.check_flow(&flow.jobs)).await?;
        checked.map_err(|(_, reason)| failure(format!("{reason}.")))?;
    } else {
        write(broker, Command::Flow(FlowCommand::Push(flow.jobs))).await?;
    }
    Ok(results)
}
