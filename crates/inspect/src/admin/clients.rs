//! Connected clients, grouped by process, and their protocol errors.
//!
//! The protocol carries no program name, so commands are used only to infer a client's role.

use onceover_broker::CoreView;
use onceover_broker::common::client::Client;
use onceover_broker::observe::connections::{ConnInfo, ProblemEntry};
use onceover_engine::api::reply::WorkerRecord;
use onceover_engine::api::view::{JobsQuery, ScanAction};
use onceover_engine::model::ids::ConnId;
use onceover_engine::model::job_state::JobState;
use onceover_redis_server::ClientReport;
use onceover_views::api::view::{ClientProcess, ClientRole, ClientsView, Lease, ProtocolProblem, WorkerRow};
use onceover_views::query::limits::{LEASES_SHOWN_MAX, PROBLEMS_MAX};
use std::collections::{BTreeMap, HashMap};

/// Connections are grouped by process if it is known.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Group {
    Process(u32),
    Connection(u64),
}

/// Lists clients, most recently connected first. Runs on the core thread. In read-only mode, raw bytes are left out,
/// because they may contain a token.
pub fn view(core: &CoreView<'_>, redis: &[ClientReport], read_only: bool) -> ClientsView {
    let mut groups: BTreeMap<Group, Vec<&ConnInfo>> = BTreeMap::new();
    for conn in core.connections.iter() {
        groups.entry(group(conn)).or_default().push(conn);
    }
    let leases = leases(core);
    let mut processes: BTreeMap<Group, ClientProcess> =
        groups.iter().map(|(group, conns)| (*group, process(core, conns, &leases))).collect();
    for client in redis {
        add_redis_client(
            processes.entry(group_of(&client.identity)).or_insert_with(|| idle_process(&client.identity)),
            client,
        );
    }
    let mut processes: Vec<ClientProcess> = processes.into_values().collect();
    processes.sort_by_key(|process| std::cmp::Reverse(process.since));
    ClientsView {
        revision: core.revision,
        now: core.now.0,
        processes,
        problems: core.connections.problems().take(PROBLEMS_MAX).map(|entry| problem(entry, read_only)).collect(),
    }
}

/// Counts clients. Connections from the same process count as one.
pub fn count(core: &CoreView<'_>, redis: &[ClientReport]) -> u64 {
    let mut groups: Vec<Group> =
        core.connections.iter().map(group).chain(redis.iter().map(|client| group_of(&client.identity))).collect();
    groups.sort_unstable();
    groups.dedup();
    groups.len() as u64
}

/// Counts the workers of connected clients. For a client that registers none, each connection that pulls jobs is a worker.
pub fn workers(core: &CoreView<'_>, redis: &[ClientReport]) -> u32 {
    let mut counts: BTreeMap<Group, (u32, u32)> = BTreeMap::new();
    for conn in core.connections.iter().filter(|conn| conn.pulls > 0) {
        counts.entry(group(conn)).or_default().1 += 1;
    }
    for conn in core.engine.workers().filter_map(|worker| core.connections.get(ConnId(worker.conn))) {
        counts.entry(group(conn)).or_default().0 += 1;
    }
    counts.values().map(|(registered, pulling)| if *registered > 0 { registered } else { pulling }).sum::<u32>()
        + redis.iter().filter(|client| client.waits_for.is_some()).count() as u32
}

fn group(conn: &ConnInfo) -> Group {
    group_of(&conn.client)
}

fn group_of(client: &Client) -> Group {
    client.process().map_or(Group::Connection(client.conn.0), |process| Group::Process(process.pid))
}

fn idle_process(client: &Client) -> ClientProcess {
    ClientProcess {
        label: client.process().map_or_else(|| client.peer.to_string(), |process| process.name.clone()),
        pid: client.process().map(|process| process.pid),
        since: client.connected_at.0,
        ..ClientProcess::default()
    }
}

fn add_redis_client(process: &mut ClientProcess, client: &ClientReport) {
    process.uses_redis = true;
    process.connections.push(client.identity.conn.0);
    process.connections.sort_unstable();
    process.since = process.since.min(client.identity.connected_at.0);
    process.commands += client.commands;
    process.commands_per_s += client.commands_per_s;
    process.errors += client.errors;
    if client.commands > 0 && process.last_command_at < Some(client.active_at) {
        (process.last_command, process.last_command_at) =
            (client.last_command.to_ascii_uppercase(), Some(client.active_at));
    }
    let roles = [
        (ClientRole::Producer, client.has_added),
        (ClientRole::Worker, client.has_worked || client.waits_for.is_some()),
    ];
    process.roles = roles
        .into_iter()
        .filter(|(role, applies)| *applies || process.roles.contains(role))
        .map(|(role, _)| role)
        .collect();
    if process.roles.is_empty() {
        process.roles.push(ClientRole::Observer);
    }
    process.workers.extend(client.waits_for.as_ref().map(|queue| WorkerRow {
        name: client.identity.label(),
        host: client.identity.peer.ip().to_string(),
        queues: vec![queue.to_string()],
        concurrency: None,
        active: None,
        processed: None,
        failed: None,
        last_seen_at: client.active_at,
    }));
}

/// Returns the active jobs of each connection. The scan is cheap because worker concurrency bounds their number.
fn leases(core: &CoreView<'_>) -> HashMap<ConnId, Vec<Lease>> {
    let query = JobsQuery { state: Some(JobState::Active), limit: usize::MAX, ..JobsQuery::default() };
    let mut leases: HashMap<ConnId, Vec<Lease>> = HashMap::new();
    core.engine.jobs_page(&query, core.now, &mut |job| {
        if let Some((delivery, conn)) = job.delivery.as_deref().and_then(|delivery| Some((delivery, delivery.conn?))) {
            leases.entry(conn).or_default().push(Lease {
                id: job.id.to_string(),
                queue: job.spec.queue.to_string(),
                connection: conn.0,
                started_at: job.started_at.map(|at| at.0),
                ends_at: delivery.lock.as_ref().map(|lock| lock.expires_at.0),
            });
        }
        ScanAction::Skip
    });
    leases
}

fn process(core: &CoreView<'_>, conns: &[&ConnInfo], leases: &HashMap<ConnId, Vec<Lease>>) -> ClientProcess {
    let first = conns.first().expect("a group has a connection");
    let newest = conns.iter().filter(|conn| conn.last_cmd.is_some()).max_by_key(|conn| conn.last_at);
    let owns = |worker: &&WorkerRecord| conns.iter().any(|conn| conn.client.conn.0 == worker.conn);
    let workers: Vec<WorkerRow> = core.engine.workers().filter(owns).map(worker).collect();
    let any_conn = |predicate: fn(&ConnInfo) -> bool| conns.iter().any(|conn| predicate(conn));
    let roles = [
        (ClientRole::Producer, any_conn(|conn| conn.adds > 0)),
        (ClientRole::Worker, any_conn(|conn| conn.pulls > 0) || !workers.is_empty()),
        (ClientRole::Observer, any_conn(|conn| conn.subscribed.is_some() || conn.commands > conn.adds + conn.pulls)),
    ];
    let mut roles: Vec<ClientRole> = roles.into_iter().filter_map(|(role, applies)| applies.then_some(role)).collect();
    if roles.len() > 1 {
        // Producers and workers also send queries, so report Observer only if it is the sole role.
        roles.retain(|role| *role != ClientRole::Observer);
    }
    let held_leases = || conns.iter().filter_map(|conn| leases.get(&conn.client.conn)).flatten();
    ClientProcess {
        connections: conns.iter().map(|conn| conn.client.conn.0).collect(),
        roles,
        since: conns.iter().map(|conn| conn.client.connected_at.0).min().unwrap_or_default(),
        commands_per_s: conns.iter().map(|conn| conn.commands_rate.per_second(core.now)).sum(),
        commands: conns.iter().map(|conn| conn.commands).sum(),
        last_command: newest.and_then(|conn| conn.last_cmd.as_deref()).unwrap_or_default().to_owned(),
        last_command_at: newest.and_then(|conn| conn.last_at).map(|at| at.0),
        leases: u32::try_from(held_leases().count()).unwrap_or(u32::MAX),
        leased: held_leases().take(LEASES_SHOWN_MAX).cloned().collect(),
        errors: conns.iter().map(|conn| conn.errors).sum(),
        workers,
        ..idle_process(&first.client)
    }
}

fn worker(record: &WorkerRecord) -> WorkerRow {
    WorkerRow {
        name: record.name.clone(),
        host: record.hostname.clone(),
        queues: record.queues.iter().map(ToString::to_string).collect(),
        concurrency: Some(record.concurrency),
        active: Some(u32::try_from(record.active_jobs).unwrap_or(u32::MAX)),
        processed: Some(record.processed),
        failed: Some(record.failed),
        last_seen_at: record.last_seen.0,
    }
}

fn problem(entry: &ProblemEntry, read_only: bool) -> ProtocolProblem {
    let bytes = if read_only { &[][..] } else { &entry.problem.bytes };
    let hex: Vec<String> = bytes.iter().map(|byte| format!("{byte:02x}")).collect();
    ProtocolProblem {
        at: entry.at.0,
        client: entry.client.label(),
        label: entry.problem.label.to_owned(),
        text: entry.problem.text.clone(),
        bytes_hex: hex.join(" "),
        bytes_text: bytes.iter().map(|byte| printable(*byte)).collect(),
    }
}

fn printable(byte: u8) -> char {
    if byte.is_ascii_graphic() || byte == b' ' { char::from(byte) } else { '.' }
}
