//! Publish/subscribe.

use super::{Args, Outcome, is, subcommand_error};
use crate::client::{ClientId, item_bytes};
use crate::resp::Encoder;
use crate::state::State;
use onceover_keyspace::{Bytes, Reply, glob_matches};
use std::collections::BTreeSet;

/// Indexes into the subscriptions of a client and of the server.
pub(super) const CHANNELS: usize = 0;
pub(super) const PATTERNS: usize = 1;
pub(super) const SHARD_CHANNELS: usize = 2;

fn confirm(state: &mut State, action: &str, kind: usize, name: Reply) {
    let [channels, patterns, shard_channels] = state.client().subscriptions.each_ref().map(BTreeSet::len);
    let count = Reply::count(if kind == SHARD_CHANNELS { shard_channels } else { channels + patterns });
    state.send(state.current, &Reply::Push(vec![Reply::bulk(action), name, count]));
}

pub(super) fn subscribe(state: &mut State, args: Args, kind: usize) {
    for name in &args[1..] {
        let (name, client) = (Bytes::from(*name), state.client());
        if !client.is_closing && client.subscriptions[kind].insert(name.clone()) {
            client.held_bytes += item_bytes(&name);
            state.subscribers[kind].entry(name.clone()).or_default().insert(state.current);
        }
        confirm(state, ["subscribe", "psubscribe", "ssubscribe"][kind], kind, Reply::Bulk(name));
    }
}

pub(super) fn unsubscribe(state: &mut State, args: Args, kind: usize) {
    let action = ["unsubscribe", "punsubscribe", "sunsubscribe"][kind];
    let names: Vec<Bytes> = match &args[1..] {
        [] => state.client().subscriptions[kind].iter().cloned().collect(),
        names => names.iter().map(|name| Bytes::from(*name)).collect(),
    };
    if names.is_empty() {
        confirm(state, action, kind, Reply::Nil);
    }
    for name in names {
        remove(state, state.current, kind, &name);
        confirm(state, action, kind, Reply::Bulk(name));
    }
}

pub(crate) fn unsubscribe_all(state: &mut State, id: ClientId) {
    for kind in [CHANNELS, PATTERNS, SHARD_CHANNELS] {
        while let Some(name) = state.clients.get(&id).and_then(|client| client.subscriptions[kind].first().cloned()) {
            remove(state, id, kind, &name);
        }
    }
}

fn remove(state: &mut State, id: ClientId, kind: usize, name: &[u8]) {
    if let Some(client) = state.clients.get_mut(&id)
        && client.subscriptions[kind].remove(name)
        && let Some(subscribers) = state.subscribers[kind].get_mut(name)
    {
        client.held_bytes -= item_bytes(name);
        subscribers.remove(&id);
        if subscribers.is_empty() {
            state.subscribers[kind].remove(name);
        }
    }
}

pub(crate) fn publish(state: &mut State, args: Args) -> Outcome {
    deliver(state, args, CHANNELS)
}

pub(super) fn deliver(state: &mut State, args: Args, kind: usize) -> Outcome {
    let direct = state.subscribers[kind].get(args[1]).map(|ids| (None, ids.clone()));
    let patterns =
        state.subscribers[PATTERNS].iter().filter(|(pattern, _)| kind == CHANNELS && glob_matches(pattern, args[1]));
    let audiences: Vec<_> =
        direct.into_iter().chain(patterns.map(|(name, ids)| (Some(name.clone()), ids.clone()))).collect();
    let mut count = 0;
    for (pattern, ids) in audiences {
        let kind = Reply::bulk(["message", "pmessage", "smessage"][if pattern.is_some() { PATTERNS } else { kind }]);
        let body = [Reply::bulk(args[1]), Reply::bulk(args[2])];
        let message = Reply::Push([kind].into_iter().chain(pattern.map(Reply::Bulk)).chain(body).collect());
        count += ids.len();
        for id in ids {
            if id == state.current {
                let (protocol, bytes_max) = (state.client().protocol, state.limits.client_bytes);
                Encoder { output: &mut state.own_messages, protocol, bytes_max }.reply(&message);
            } else {
                if let (Some(recipients), Some(client)) = (&mut state.script.recipients, state.clients.get(&id)) {
                    recipients.entry(id).or_insert(client.output.bytes.len());
                }
                state.send(id, &message);
            }
        }
    }
    Ok(Reply::count(count))
}

pub(super) fn introspect(state: &mut State, args: Args) -> Outcome {
    let is_sharded = is(args[1], "shardchannels") || is(args[1], "shardnumsub");
    let channels = &state.subscribers[if is_sharded { SHARD_CHANNELS } else { CHANNELS }];
    match &args[1..] {
        [name, patterns @ ..] if (is(name, "channels") || is(name, "shardchannels")) && patterns.len() <= 1 => {
            let found = channels.keys().filter(|channel| patterns.iter().all(|pattern| glob_matches(pattern, channel)));
            Ok(Reply::Array(found.cloned().map(Reply::Bulk).collect()))
        }
        [name, names @ ..] if is(name, "numsub") || is(name, "shardnumsub") => {
            let count = |name: &&[u8]| [Reply::bulk(name), Reply::count(channels.get(*name).map_or(0, BTreeSet::len))];
            Ok(Reply::Array(names.iter().flat_map(count).collect()))
        }
        [name] if is(name, "numpat") => Ok(Reply::count(state.subscribers[PATTERNS].len())),
        _ => Err(subcommand_error(state, "pubsub", args, &["channels", "numsub", "numpat", "shardchannels"])),
    }
}
