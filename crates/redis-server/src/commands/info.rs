//! `INFO`, `CONFIG GET` and `COMMAND LIST`. They report only what this server measures.

use super::{Args, Outcome, Target, is, subcommand_error};
use crate::state::State;
use onceover_keyspace::{DATABASES, Reply, glob_matches};

/// The version whose behavior the commands follow. Libraries choose their commands by it.
pub(super) const REDIS_VERSION: &str = "7.2.0";

pub(super) fn info(state: &mut State, args: Args) -> Outcome {
    let (version, uptime) = (env!("CARGO_PKG_VERSION"), (state.now - state.started_at).max(0) / 1000);
    let blocked = state.clients.values().filter(|client| client.blocked.is_some()).count();
    let unsupported: Vec<&str> = state.unsupported.iter().map(String::as_str).collect();
    let databases = state.keyspace.key_counts().enumerate().filter(|(_, (keys, _))| *keys > 0);
    let (memory, memory_max) = (state.keyspace.memory(), state.limits.memory);
    // Bull Board's Redis dialog throws an error without this field.
    let peak = state.peak_memory.max(memory);
    let sections = [
        (
            "Server",
            format!(
                "redis_version:{REDIS_VERSION}\nserver_name:onceover\nonceover_version:{version}\nredis_mode:standalone\n\
                 os:{}\nprocess_id:{}\nrun_id:{:040x}\nuptime_in_seconds:{uptime}\nqueue_index:1\n",
                std::env::consts::OS,
                std::process::id(),
                state.run_id
            ),
        ),
        ("Clients", format!("connected_clients:{}\nblocked_clients:{blocked}\n", state.count_clients(false))),
        (
            "Memory",
            format!(
                "used_memory:{memory}\nused_memory_peak:{peak}\nmaxmemory:{memory_max}\nmaxmemory_policy:noeviction\n"
            ),
        ),
        ("Persistence", "loading:0\n".to_owned()),
        ("Stats", format!("unsupported_commands:{}\n", unsupported.join(","))),
        ("Replication", "role:master\nconnected_slaves:0\n".to_owned()),
        ("Cluster", "cluster_enabled:0\n".to_owned()),
        (
            "Keyspace",
            databases.map(|(db, (keys, expires))| format!("db{db}:keys={keys},expires={expires}\n")).collect(),
        ),
    ];
    let is_named = |name: &str| args[1..].iter().any(|arg| is(arg, name));
    let wants_all = args.len() == 1 || ["all", "default", "everything"].into_iter().any(is_named);
    let wanted = sections.into_iter().filter(|(name, _)| wants_all || is_named(name));
    let texts: Vec<String> = wanted.map(|(name, fields)| format!("# {name}\n{fields}")).collect();
    Ok(Reply::Text(texts.join("\n").replace('\n', "\r\n")))
}

pub(super) fn config(state: &mut State, args: Args) -> Outcome {
    if !is(args[1], "get") || args.len() < 3 {
        return Err(subcommand_error(state, "config", args, &["get"]));
    }
    let settings = [
        ("databases", DATABASES.to_string()),
        ("maxclients", state.limits.connections.to_string()),
        ("maxmemory", state.limits.memory.to_string()),
        ("maxmemory-policy", "noeviction".to_owned()),
    ];
    let is_wanted =
        |name: &str| args[2..].iter().any(|pattern| glob_matches(&pattern.to_ascii_lowercase(), name.as_bytes()));
    let wanted = settings.into_iter().filter(|(name, _)| is_wanted(name));
    Ok(Reply::Map(wanted.flat_map(|(name, value)| [Reply::bulk(name), Reply::bulk(value)]).collect()))
}

pub(super) fn command(state: &mut State, args: Args) -> Outcome {
    let list = |pattern: &[u8]| {
        let names = Target::all().map(Target::name).filter(|name| glob_matches(pattern, name.as_bytes()));
        Ok(Reply::Array(names.map(Reply::bulk).collect()))
    };
    match args[1..] {
        [name] if is(name, "list") => list(b"*"),
        [name, option, kind, pattern] if is(name, "list") && is(option, "filterby") && is(kind, "pattern") => {
            list(&pattern.to_ascii_lowercase())
        }
        [name] if is(name, "count") => Ok(Reply::count(Target::all().count())),
        _ => Err(subcommand_error(state, "command", args, &["list", "count"])),
    }
}
