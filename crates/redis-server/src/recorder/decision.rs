//! Derives an add's decision from what its script wrote. The codes are those of docs/decisions.md.

use super::request::Request;
use super::{Record, content, requested, text};
use onceover_backend::JobState;
use onceover_backend::trace::{Expiry, Library, OverwrittenJob};
use onceover_broker::add_log::scripted::ScriptedAdd;
use onceover_engine::model::key::DecisionCode as Code;
use onceover_keyspace::{Bytes, Command, Keyspace, Reply, number};
use std::num::NonZeroI64;
use std::sync::Arc;

/// Redis's Lua writes a number from this size on with an exponent and at most 14 digits.
const ROUNDED_ID_MIN: f64 = 1e14;

/// One database, read through ordinary commands.
pub(super) struct Data<'a>(pub(super) &'a mut Keyspace, pub(super) u8);

impl Data<'_> {
    pub(super) fn read(&mut self, args: &[&[u8]]) -> Reply {
        Command::find(args[0]).map_or(Reply::Nil, |command| self.0.execute(self.1, command, args).0)
    }

    pub(super) fn string(&mut self, args: &[&[u8]]) -> Option<Bytes> {
        if let Reply::Bulk(bytes) = self.read(args) { Some(bytes) } else { None }
    }

    /// Returns a job's state without searching a list, so an active job that has lost its lock counts as waiting.
    pub(super) fn job_state(&mut self, prefix: &[u8], id: &[u8]) -> JobState {
        if self.0.kind(self.1, &[prefix, id].concat()).is_none() {
            return JobState::Gone;
        }
        if self.0.kind(self.1, &[prefix, id, b":lock"].concat()).is_some() {
            return JobState::Active;
        }
        let has_job = |state: &JobState| {
            matches!(self.read(&[b"zscore", &[prefix, state.as_str().as_bytes()].concat(), id]), Reply::Double(_))
        };
        let states = [JobState::Delayed, JobState::Completed, JobState::Failed, JobState::WaitingChildren];
        states.into_iter().find(has_job).unwrap_or(JobState::Waiting)
    }

    fn key_expiry(&mut self, request: &Request<'_>, now: i64) -> Option<Expiry> {
        expiry(&self.read(&[b"pttl", &[request.prefix, b"de:", request.key?].concat()]), now)
    }

    fn watch(&mut self, parts: &[&[u8]]) -> Watched {
        let name = Bytes::from(parts.concat());
        Watched { version: self.0.observe(self.1, &name), existed: self.0.kind(self.1, &name).is_some(), name }
    }

    fn finish(&mut self, Watched { name, version, existed }: Watched) -> Effect {
        let is_changed = self.0.version(self.1, &name) != Some(version);
        self.0.unobserve(self.1, &name);
        match (existed, self.0.kind(self.1, &name).is_some()) {
            (false, false) => Effect::Absent,
            (false, true) => Effect::Created,
            (true, false) => Effect::Deleted,
            (true, true) if is_changed => Effect::Changed,
            (true, true) => Effect::Kept,
        }
    }
}

struct Watched {
    name: Bytes,
    version: u64,
    existed: bool,
}

/// What a script did to a key.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Effect {
    Absent,
    Created,
    Deleted,
    Changed,
    Kept,
}

/// The job that held the add's deduplication key before the script.
struct Owner {
    id: Bytes,
    job: Watched,
    data: Option<Bytes>,
    key: Watched,
    deferred_add: Watched,
    /// The reply to `PTTL`.
    ttl: Reply,
}

/// An add whose script is running.
pub(crate) struct PendingAdd<'a> {
    request: Request<'a>,
    db: u8,
    /// The ID that a new job would get.
    id: Bytes,
    job: Watched,
    owner: Option<Owner>,
    /// The job that has the counter's next number as its custom ID.
    in_the_way: Option<Box<OverwrittenJob>>,
}

impl<'a> PendingAdd<'a> {
    /// Returns `None` unless the script is an add. Otherwise, [`PendingAdd::finish`] must follow.
    pub(crate) fn begin(
        keyspace: &mut Keyspace,
        db: u8,
        keys: &[&'a [u8]],
        args: &[&'a [u8]],
    ) -> Option<PendingAdd<'a>> {
        let (request, mut data) = (Request::parse(keys, args)?, Data(keyspace, db));
        let prefix = request.prefix;
        let id: Bytes = if request.custom_id.is_empty() {
            let counter = data.string(&[b"get", &[prefix, b"id"].concat()]);
            let counter = counter.and_then(|counter| number::integer(&counter).ok()).unwrap_or(0);
            counter.saturating_add(1).to_string().as_bytes().into()
        } else {
            Bytes::from(&*request.custom_id)
        };
        let owner = request.key.and_then(|key| {
            let id = data.string(&[b"get", &[prefix, b"de:", key].concat()])?;
            let job = data.watch(&[prefix, &id]);
            let (key, deferred_add) = (data.watch(&[prefix, b"de:", key]), data.watch(&[prefix, b"dn:", key]));
            let ttl = data.read(&[b"pttl", &key.name]);
            Some(Owner { id, ttl, data: data.string(&[b"hget", &job.name, b"data"]), job, key, deferred_add })
        });
        let job = data.watch(&[prefix, &id]);
        let in_the_way = (job.existed && request.custom_id.is_empty()).then(|| {
            let payload = data.string(&[b"hget", &job.name, b"data"]).unwrap_or_default();
            Box::new(OverwrittenJob { state: data.job_state(prefix, &id), data: content(&payload) })
        });
        Some(PendingAdd { request, db, id, job, owner, in_the_way })
    }

    /// Returns `None` if the script declined the add before it wrote anything.
    pub(crate) fn finish(
        self,
        keyspace: &mut Keyspace,
        reply: &Reply,
        now: i64,
        library: Option<Library>,
    ) -> Option<Record<'a>> {
        let PendingAdd { request, db, id, job, owner, in_the_way } = self;
        let mut data = Data(keyspace, db);
        let (job_name, job, has_custom_id) = (job.name.clone(), data.finish(job), !request.custom_id.is_empty());
        let key_before = owner.as_ref().and_then(|owner| expiry(&owner.ttl, now));
        let owner = owner.map(|owner| {
            (owner.id, owner.data, [owner.job, owner.key, owner.deferred_add].map(|key| data.finish(key)))
        });
        let key_after = match &owner {
            Some((_, _, [_, Effect::Kept, _])) => key_before,
            _ => data.key_expiry(&request, now),
        };
        let is_numeric =
            job != Effect::Absent && request.numeric_id.is_some_and(|id| *reply == Reply::Integer(id as i64));
        let returned = if is_numeric { Some(&id) } else { returned_id(reply)? };
        let error = if is_numeric { None } else { returned_error(reply) };
        let mut replaced_job = None;
        let mut existing_data = None;
        let decision = match owner {
            _ if error.is_some() => Some(Code::RejectedInvalid),
            _ if returned == Some(&id) && has_custom_id && matches!(job, Effect::Kept | Effect::Changed) => {
                existing_data = data.string(&[b"hget", &job_name, b"data"]);
                Some(Code::ExistingJobId)
            }
            Some((owner, _, [Effect::Deleted, ..])) if returned == Some(&id) && job == Effect::Created => {
                replaced_job = Some(owner);
                Some(Code::Replaced)
            }
            _ if returned == Some(&id) && matches!(job, Effect::Created | Effect::Changed) => Some(Code::Created),
            Some((owner, data, [_, key, deferred_add])) if returned == Some(&owner) => match deferred_add {
                Effect::Created => Some(Code::NextHeld),
                Effect::Changed => Some(Code::NextUpdated),
                Effect::Absent | Effect::Deleted | Effect::Kept => {
                    existing_data = data;
                    let is_extended = key == Effect::Changed && matches!(key_after, Some(Expiry::At(_)));
                    if is_extended { Some(Code::Extended) } else { Some(Code::ExistingKey) }
                }
            },
            _ => None,
        };
        let is_by_key = matches!(decision, Some(Code::Extended | Code::ExistingKey));
        let existing = returned.filter(|_| is_by_key || decision == Some(Code::ExistingJobId));
        let allows_faults = error.is_none() && (is_numeric || matches!(reply, Reply::Bulk(_)));
        let mut add = describe(&request, existing_data.as_deref());
        add.job = returned.and_then(|id| text(id));
        add.key_after = key_after;
        let common = &mut *add;
        common.decision = decision;
        common.replaced_job = replaced_job.as_deref().and_then(text);
        common.existing_state = match decision {
            Some(Code::Replaced) => Some(JobState::Delayed),
            Some(Code::NextHeld | Code::NextUpdated) => Some(JobState::Active),
            _ => existing.map(|id| data.job_state(request.prefix, id)),
        };
        // Onceover's own scripts say nothing about the version that the application uses.
        common.library =
            library.map(|library| if allows_faults { library } else { Library { newest_feature: None, ..library } });
        common.key_before = key_before;
        common.overwritten = in_the_way.filter(|_| job == Effect::Changed && decision == Some(Code::Created));
        common.is_owner_gone = is_by_key && existing_data.is_none();
        common.error = error.and_then(|error| text(error.as_bytes()));
        Some(Record { prefix: request.prefix, add, allows_faults })
    }
}

/// Returns the job ID in a script's reply, if any. The outer `None` means that the script declined the add.
fn returned_id(reply: &Reply) -> Option<Option<&Bytes>> {
    Some(match reply {
        Reply::Bulk(id) => Some(id),
        // Onceover's own scripts return their decision first.
        Reply::Array(items) => match &items[..] {
            [Reply::Bulk(decision), _] if matches!(&**decision, b"again" | b"collision") => return None,
            [_, Reply::Bulk(id)] => Some(id),
            _ => None,
        },
        _ => None,
    })
}

fn returned_error(reply: &Reply) -> Option<String> {
    match reply {
        Reply::Error(cause) => Some(cause.0.to_string()),
        Reply::Integer(code @ ..0) => Some(code.to_string()),
        _ => None,
    }
}

/// Converts the reply to `PTTL`.
fn expiry(ttl: &Reply, now: i64) -> Option<Expiry> {
    match *ttl {
        Reply::Integer(ttl @ 0..) => Some(Expiry::At(now.saturating_add(ttl))),
        Reply::Integer(-1) => Some(Expiry::Never),
        _ => None,
    }
}

/// Records a request, and the payload of the existing job if it differs.
fn describe(request: &Request<'_>, existing_data: Option<&[u8]>) -> ScriptedAdd {
    let mut add = requested(request.name, Some(request.data), request.options);
    add.key = request.key.and_then(text);
    if !request.custom_id.is_empty() {
        add.custom_id = text(&request.custom_id);
    }
    add.job_timestamp = request.timestamp.and_then(NonZeroI64::new);
    add.has_children = request.has_children;
    if let Some(json) = request.call_site {
        add.call_site = onceover_wire::call_site::parse(json);
    }
    add.has_long_id = request.numeric_id.is_some_and(|id| id.abs() >= ROUNDED_ID_MIN);
    if let Some(existing) = existing_data.filter(|existing| *existing != request.data).map(content)
        && !add.data.as_ref().is_some_and(|data| data.is_same_json(&existing))
    {
        add.existing_data = Some(Arc::new(existing));
    }
    add
}
