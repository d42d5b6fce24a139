//! Derives an add's decision from what its script wrote. The codes are those of docs/decisions.md.

use super::request::Request;
use super::{shared_text, text};
use onceover_keyspace::{Bytes, Command, Keyspace, Reply, number};

/// One database, read through ordinary commands.
struct Data<'a>(&'a mut Keyspace, u8);

impl Data<'_> {
    fn read(&mut self, args: &[&[u8]]) -> Reply {
        Command::find(args[0]).map_or(Reply::Nil, |command| self.0.execute(self.1, command, args).0)
    }

    fn string(&mut self, args: &[&[u8]]) -> Option<Bytes> {
        if let Reply::Bulk(bytes) = self.read(args) { Some(bytes) } else { None }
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
}

/// An add whose script is running.
pub(crate) struct PendingAdd<'a> {
    request: Request<'a>,
    db: u8,
    /// The ID that a new job would get.
    id: Bytes,
    job: Watched,
    owner: Option<Owner>,
}

impl<'a> PendingAdd<'a> {
    /// Returns `None` unless the script is an add. Otherwise, [`PendingAdd::finish`] must follow.
    pub(crate) fn begin(keyspace: &mut Keyspace, db: u8, keys: &[&[u8]], args: &[&'a [u8]]) -> Option<PendingAdd<'a>> {
        let (request, mut data) = (Request::parse(keys, args)?, Data(keyspace, db));
        let prefix = request.prefix;
        let id: Bytes = if request.custom_id.is_empty() {
            let counter = data.string(&[b"get", &[prefix, b"id"].concat()]);
            let counter = counter.and_then(|counter| number::integer(&counter).ok()).unwrap_or(0);
            counter.saturating_add(1).to_string().as_bytes().into()
        } else {
            request.custom_id.into()
        };
        let owner = request.key.and_then(|key| {
            let id = data.string(&[b"get", &[prefix, b"de:", key].concat()])?;
            let job = data.watch(&[prefix, &id]);
            let (key, deferred_add) = (data.watch(&[prefix, b"de:", key]), data.watch(&[prefix, b"dn:", key]));
            Some(Owner { id, data: data.string(&[b"hget", &job.name, b"data"]), job, key, deferred_add })
        });
        Some(PendingAdd { job: data.watch(&[prefix, &id]), request, db, id, owner })
    }

    /// Returns the fields of the add's record.
    pub(crate) fn finish(self, keyspace: &mut Keyspace, reply: &Reply) -> Vec<(&'static str, Reply)> {
        let (PendingAdd { request, db, id, job, owner }, mut fields) = (self, Vec::with_capacity(14));
        let mut data = Data(keyspace, db);
        let (job_name, job, has_custom_id) = (job.name.clone(), data.finish(job), !request.custom_id.is_empty());
        let owner = owner.map(|owner| {
            let expires = matches!(data.read(&[b"pttl", &owner.key.name]), Reply::Integer(0..));
            (owner.id, owner.data, [owner.job, owner.key, owner.deferred_add].map(|key| data.finish(key)), expires)
        });
        let returned = if let Reply::Bulk(id) = reply { Some(id) } else { None };
        let (decision, existing_data) = match (owner, reply) {
            (_, Reply::Error(_) | Reply::Integer(..0)) => {
                fields.push((
                    "error",
                    if let Reply::Error(error) = reply { text(error.0.as_bytes()) } else { reply.clone() },
                ));
                ("rejected", None)
            }
            _ if returned == Some(&id) && has_custom_id && matches!(job, Effect::Kept | Effect::Changed) => {
                ("existing.job_id", data.string(&[b"hget", &job_name, b"data"]))
            }
            (Some((owner, data, [Effect::Deleted, ..], _)), _) if returned == Some(&id) && job == Effect::Created => {
                fields.push(("replacedJob", shared_text(owner)));
                ("replaced", data)
            }
            _ if returned == Some(&id) && matches!(job, Effect::Created | Effect::Changed) => ("created", None),
            (Some((owner, data, [_, key, deferred_add], expires)), _) if returned == Some(&owner) => {
                let decision = match deferred_add {
                    Effect::Created => "next.held",
                    Effect::Changed => "next.updated",
                    _ if key == Effect::Changed && expires => "extended",
                    _ => "existing.key",
                };
                (decision, data)
            }
            _ => ("unknown", None),
        };
        fields.extend([
            ("decision", Reply::bulk(decision)),
            ("queue", text(&request.prefix[..request.prefix.len() - 1])),
            ("data", text(request.data)),
            ("options", text(request.options)),
        ]);
        let optional = [
            ("job", returned.cloned().map(shared_text)),
            ("name", request.name.map(text)),
            ("key", request.key.map(text)),
            ("existingData", existing_data.map(shared_text)),
        ];
        fields.extend(optional.into_iter().filter_map(|(name, value)| Some((name, value?))));
        fields
    }
}
