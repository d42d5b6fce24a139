//! `EVAL`, `EVALSHA` and `SCRIPT`, and the log of the adds that scripts make.

use super::{Args, Executor, Outcome, is, subcommand_error};
use crate::recorder::{PageRequest, PendingAdd, Record, finished_job, local_id, scheduled_add};
use crate::state::{ScriptRun, State};
use onceover_backend::status::ALREADY_RECOVERED;
use onceover_broker::add_log::scripted::{LateCallSite, ScriptEvent};
use onceover_engine::model::fault::Fault;
use onceover_keyspace::{Error, Reply, number};
use onceover_lua::{NO_SCRIPT, ScriptId};
use std::collections::BTreeMap;

/// Splits a script's arguments into `KEYS` and `ARGV`.
fn split_keys(args: Args) -> Result<(Args, Args), Error> {
    let count = usize::try_from(number::integer(args[2])?);
    let count = count.map_err(|_| Error::fixed("ERR Number of keys can't be negative"))?;
    args[3..].split_at_checked(count).ok_or(Error::fixed("ERR Number of keys can't be greater than number of args"))
}

/// Handles `ONCEOVER CALLSITE json`, with which the hook of `onceoverd run` sends the callers of the previous request's add.
fn late_call_site(state: &mut State, json: &[u8]) -> Reply {
    let client = state.client();
    if let Some(added_at) = client.last_add_at.take()
        && let Some(peer) = client.identity.as_ref().map(|identity| identity.peer)
        && let Some(site) = onceover_wire::call_site::parse(json)
    {
        state.events.push(ScriptEvent::CallSite(Box::new(LateCallSite { peer, added_at, site })));
    }
    Reply::OK
}

/// Handles `ONCEOVER QUEUES` and `ONCEOVER ADDS AFTER|BEFORE number count [queue [job timestamp]]`.
pub(super) fn onceover(state: &mut State, args: Args) -> Outcome {
    if let [_, name, json] = args
        && is(name, "callsite")
    {
        return Ok(late_call_site(state, json));
    }
    let database = state.client().db;
    state.client().is_inspector = true;
    if is(args[1], "queues") {
        let bases = state.queue_index.list(&mut state.keyspace, database);
        return Ok(bases.map_or(Reply::Nil, |bases| Reply::Array(bases.into_iter().map(Reply::Bulk).collect())));
    }
    if is(args[1], "each") && state.client().is_internal() {
        return super::each::run(state, &args[2..]);
    }
    if is(args[1], "timestamps") && state.client().is_internal() {
        return super::timestamps::run(state, &args[2..]);
    }
    if is(args[1], "replay") {
        let (seq, is_exclusive) = match args[2..] {
            [seq] => (seq, false),
            [seq, word] if is(word, "once") => (seq, true),
            _ => return Err(Error::SYNTAX),
        };
        let original = u64::try_from(number::integer(seq)?).ok().filter(|seq| *seq > 0);
        state.client().replay_of = original;
        state.client().exclusive_replay = original.filter(|_| is_exclusive);
        return Ok(Reply::Integer(1));
    }
    if !is(args[1], "adds") {
        return Err(subcommand_error(state, "onceover", args, &["adds"]));
    }
    let mut job = None;
    let (direction, start, count, queue) = match args[2..] {
        [direction, start, count] => (direction, start, count, None),
        [direction, start, count, queue] => (direction, start, count, Some(queue)),
        [direction, start, count, queue, id, timestamp] => {
            job = Some((String::from_utf8_lossy(id).into_owned(), number::integer(timestamp)?));
            (direction, start, count, Some(queue))
        }
        _ => return Err(Error::arity("onceover|adds")),
    };
    // The local server follows new adds only to count them, so it needs no statuses.
    let is_following = is(direction, "follow") && state.client().is_internal();
    let is_ascending = match direction {
        word if is(word, "after") || is_following => true,
        word if is(word, "before") => false,
        _ => return Err(Error::SYNTAX),
    };
    let count = usize::try_from(number::integer(count)?).map_err(|_| Error::NOT_INTEGER)?;
    let (queue, start) =
        (queue.map(|queue| local_id(database, queue)), number::integer(start)?.try_into().unwrap_or(0));
    let request = PageRequest { database, queue, is_ascending, start, count, job, has_statuses: !is_following };
    state
        .observer
        .as_ref()
        .and_then(|observer| observer.read_adds(request))
        .ok_or(Error::fixed("ERR The add log is not available."))
}

impl Executor {
    fn load(&mut self, source: &[u8]) -> Result<ScriptId, Error> {
        let id = self.scripts.load(source)?;
        self.state().libraries.learn(&id, source);
        Ok(id)
    }

    pub(super) fn eval(&mut self, args: Args, is_read_only: bool) -> Outcome {
        let arguments = split_keys(args)?;
        let original = self.state().client().exclusive_replay;
        if original.is_some_and(|seq| self.state().replay_claims.is_claimed(seq)) {
            return Err(Error::fixed(ALREADY_RECOVERED));
        }
        let id = self.load(args[1])?;
        Ok(self.run_script(&id, arguments, is_read_only))
    }

    pub(super) fn eval_cached(&mut self, args: Args, is_read_only: bool) -> Outcome {
        let arguments = split_keys(args)?;
        Ok(self.run_script(&self.scripts.find(args[1]).ok_or(NO_SCRIPT)?, arguments, is_read_only))
    }

    fn run_script(&self, id: &ScriptId, (keys, args): (Args, Args), is_read_only: bool) -> Reply {
        let db = self.state().client().db;
        if !is_read_only && self.state().inject_completion_fault(db, keys, args) {
            return Reply::Integer(0);
        }
        let (reply, record) = self.run_and_decide(id, (keys, args), is_read_only);
        let Some(mut record) = record else { return reply };
        let [duplicated, dropped] = [Fault::DuplicateAdd, Fault::DropResponse].map(|fault| {
            let is_injected = record.allows_faults && self.state().take_fault(record.prefix, fault);
            is_injected.then_some(fault)
        });
        record.add.fault = dropped;
        self.state().record(record);
        if duplicated.is_some()
            && let (_, Some(mut record)) = self.run_and_decide(id, (keys, args), is_read_only)
        {
            record.add.fault = duplicated;
            self.state().record(record);
        }
        if dropped.is_some() {
            let state = &mut *self.state();
            state.close(state.current);
        }
        reply
    }

    /// Also returns the record if the script is an add.
    fn run_and_decide<'a>(
        &self,
        id: &ScriptId,
        (keys, args): (&[&'a [u8]], &[&'a [u8]]),
        is_read_only: bool,
    ) -> (Reply, Option<Record<'a>>) {
        // A `SELECT` in the script does not affect the client.
        let db = self.state().client().db;
        let add = PendingAdd::begin(&mut self.state().keyspace, db, keys, args);
        let finished = finished_job(&mut self.state().keyspace, db, keys, args);
        let first_event = self.state().events.len();
        let reply = self.run_or_undo(id, (keys, args), is_read_only);
        let state = &mut *self.state();
        state.client().db = db;
        if let Some((prefix, outcome)) = finished.filter(|_| !matches!(reply, Reply::Error(_) | Reply::Integer(..0))) {
            state.mark_finished(first_event, outcome.failed, args[3]);
            state.events.push(ScriptEvent::Finished(state.queue_ids.get(db, prefix), outcome));
        }
        let record = match add {
            Some(add) => add.finish(&mut state.keyspace, &reply, state.now, state.libraries.get(id)),
            None => scheduled_add(&mut state.keyspace, db, (keys, args), &reply, state.script.duplicated_run.take()),
        };
        (reply, record.filter(|_| !state.client().waits_for_storage))
    }

    /// Runs a script. If it is stopped, takes back its writes and the messages that it published.
    fn run_or_undo(&self, id: &ScriptId, (keys, args): (Args, Args), is_read_only: bool) -> Reply {
        let (savepoint, own_messages, events) = {
            let mut state = self.state();
            state.script = ScriptRun { is_read_only, recipients: Some(BTreeMap::new()), ..ScriptRun::default() };
            (state.keyspace.savepoint(), state.own_messages.len(), state.events.len())
        };
        let result = self.scripts.run(id, keys, args);
        let mut state = self.state();
        let recipients = state.script.recipients.take();
        if result.is_err() {
            state.keyspace.roll_back_to(savepoint);
            state.own_messages.truncate(own_messages);
            state.events.truncate(events);
            for (id, len) in recipients.into_iter().flatten() {
                state.write(id, |client| client.output.bytes.truncate(len));
            }
        }
        result.into()
    }

    pub(super) fn script(&mut self, args: Args) -> Outcome {
        match &args[1..] {
            [name, source] if is(name, "load") => self.load(source).map(Reply::bulk),
            [name, ids @ ..] if is(name, "exists") && !ids.is_empty() => {
                Ok(Reply::Array(ids.iter().map(|id| Reply::flag(self.scripts.find(id).is_some())).collect()))
            }
            [name] | [name, _] if is(name, "flush") => {
                self.scripts.flush();
                Ok(Reply::OK)
            }
            _ => Err(subcommand_error(&mut self.state(), "script", args, &["load", "exists", "flush"])),
        }
    }
}
