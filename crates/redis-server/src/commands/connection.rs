//! Commands that set up or describe a connection.

use super::info::REDIS_VERSION;
use super::{Args, Outcome, is, subcommand_error, unsubscribe_all};
use crate::client::{Client, ClientId};
use crate::resp::Protocol;
use crate::state::State;
use onceover_keyspace::{Error, Reply, number};
use std::collections::BTreeSet;

const NAME_BYTES_MAX: usize = 4_096;

pub(super) fn ping(state: &mut State, args: Args) -> Outcome {
    match args[1..] {
        [_, _, ..] => Err(Error::arity("ping")),
        _ if state.client().is_resp2_subscriber() => {
            Ok(Reply::Array(vec![Reply::bulk("pong"), Reply::bulk(args.get(1).copied().unwrap_or_default())]))
        }
        [message] => Ok(Reply::bulk(message)),
        [] => Ok(Reply::Status("PONG".into())),
    }
}

pub(super) fn select(state: &mut State, args: Args) -> Outcome {
    state.client().db = number::database(args[1])?;
    Ok(Reply::OK)
}

/// Ignores the user name. Without tokens, any password is accepted, so that a program can keep its production settings.
pub(super) fn auth(state: &mut State, args: Args) -> Outcome {
    let ([password] | [_, password]) = args[1..] else { return Err(Error::SYNTAX) };
    if !state.accepts(state.current, str::from_utf8(password).ok()) {
        return Err(Error::fixed("WRONGPASS invalid password. Use one of the broker's tokens (AUTH_TOKENS)."));
    }
    state.client().is_authenticated = true;
    Ok(Reply::OK)
}

pub(super) fn hello(state: &mut State, args: Args) -> Outcome {
    let protocol = match args.get(1).copied() {
        None => state.client().protocol,
        Some(b"2") => Protocol::Resp2,
        Some(b"3") => Protocol::Resp3,
        Some(_) => return Err(Error::fixed("NOPROTO unsupported protocol version")),
    };
    let (mut options, mut name) = (args.get(2..).unwrap_or_default(), None);
    while !options.is_empty() {
        options = match options {
            [option, _, _, rest @ ..] if is(option, "auth") => auth(state, &options[..3]).map(|_| rest)?,
            [option, text, rest @ ..] if is(option, "setname") => {
                name = Some(label(text)?);
                rest
            }
            _ => return Err(Error::SYNTAX),
        };
    }
    let (id, client) = (state.current, state.client());
    if !client.is_authenticated {
        return Err(Error::fixed("NOAUTH Authentication required. Send AUTH first, or use HELLO's AUTH option."));
    }
    client.protocol = protocol;
    if let Some(name) = name {
        client.name = name;
        state.report_change();
    }
    let fields = [
        ("server", Reply::bulk("onceover")),
        ("version", Reply::bulk(REDIS_VERSION)),
        ("proto", Reply::Integer(protocol as i64)),
        ("id", Reply::Integer(id as i64)),
        ("mode", Reply::bulk("standalone")),
        ("role", Reply::bulk("master")),
        ("modules", Reply::Array(Vec::new())),
    ];
    Ok(Reply::Map(fields.into_iter().flat_map(|(name, value)| [Reply::bulk(name), value]).collect()))
}

pub(super) fn reset(state: &mut State, _: Args) -> Outcome {
    state.unwatch(state.current);
    unsubscribe_all(state, state.current);
    let (is_authenticated, client) = (state.accepts(state.current, None), state.client());
    (client.db, client.protocol, client.transaction) = (0, Protocol::Resp2, None);
    (client.name, client.is_authenticated) = (String::new(), is_authenticated);
    Ok(Reply::Status("RESET".into()))
}

/// Checks a name that will appear in `CLIENT LIST`.
fn label(text: &[u8]) -> Result<String, Error> {
    if text.len() > NAME_BYTES_MAX {
        return Err(Error::new(format!("ERR Client names cannot be longer than {NAME_BYTES_MAX} bytes.")));
    }
    if !text.iter().all(u8::is_ascii_graphic) {
        return Err(Error::fixed("ERR Client names cannot contain spaces, newlines or special characters."));
    }
    Ok(String::from_utf8_lossy(text).into_owned())
}

pub(super) fn client(state: &mut State, args: Args) -> Outcome {
    let (id, now, client) = (state.current, state.now, state.client());
    match args[1..] {
        [name, text] if is(name, "setname") => {
            client.name = label(text)?;
            // Workers are counted by these names.
            state.report_change();
        }
        [name, field, text] if is(name, "setinfo") && is(field, "lib-name") => client.library_name = label(text)?,
        [name, field, text] if is(name, "setinfo") && is(field, "lib-ver") => client.library_version = label(text)?,
        [name] if is(name, "getname") && client.name.is_empty() => return Ok(Reply::Nil),
        [name] if is(name, "getname") => return Ok(Reply::bulk(&client.name)),
        [name] if is(name, "id") => return Ok(Reply::Integer(id as i64)),
        [name] if is(name, "info") => return Ok(Reply::Text(describe(id, client, now))),
        [name] if is(name, "list") => return Ok(list(state, |_, _| true)),
        [name, option, kind] if is(name, "list") && is(option, "type") => {
            return Ok(list(state, |_, client| {
                is(kind, if client.subscription_count() > 0 { "pubsub" } else { "normal" })
            }));
        }
        [name, option, ref ids @ ..] if is(name, "list") && is(option, "id") && !ids.is_empty() => {
            let ids: Result<BTreeSet<i64>, _> = ids.iter().map(|id| number::integer(id)).collect();
            let ids = ids.map_err(|_| Error::fixed("ERR Invalid client ID"))?;
            return Ok(list(state, |id, _| ids.contains(&id.cast_signed())));
        }
        _ => {
            let known = ["setname", "setinfo", "getname", "id", "info", "list"];
            return Err(subcommand_error(state, "client", args, &known));
        }
    }
    Ok(Reply::OK)
}

fn list(state: &State, is_listed: impl Fn(ClientId, &Client) -> bool) -> Reply {
    let mut clients: Vec<_> = state
        .clients
        .iter()
        .filter(|(id, client)| !client.is_closing && !client.is_internal() && is_listed(**id, client))
        .collect();
    clients.sort_unstable_by_key(|(id, _)| **id);
    Reply::Text(clients.into_iter().map(|(id, client)| describe(*id, client, state.now)).collect())
}

fn describe(id: ClientId, client: &Client, now: i64) -> String {
    let Client { address, name, db, last_command, library_name, library_version, .. } = client;
    let flags = match client {
        Client { blocked: Some(_), .. } => 'b',
        Client { transaction: Some(_), .. } => 'x',
        _ if client.subscription_count() > 0 => 'P',
        _ => 'N',
    };
    let [age, idle] = [client.connected_at, client.active_at].map(|time| (now - time).max(0) / 1000);
    let [channels, patterns, shard_channels] = client.subscriptions.each_ref().map(BTreeSet::len);
    format!(
        "id={id} addr={address} name={name} age={age} idle={idle} flags={flags} db={db} sub={channels} psub={patterns} \
         ssub={shard_channels} cmd={last_command} user=default resp={} lib-name={library_name} lib-ver={library_version}\n",
        client.protocol as u8
    )
}
