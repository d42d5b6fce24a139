//! Follows a cluster's redirects. A redirected command has not run, so this is also safe for changes.

use crate::transport::cluster::{self, Redirect};
use crate::transport::connection::{Connection, Retry};
use crate::transport::topology::Topology;
use onceover_backend::Error;
use redis::{Arg, Cmd, Pipeline, Value};
use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

/// Maximum number of times that a command is sent again.
const ATTEMPTS_MAX: u32 = 12;
/// Attempts without a pause. Two redirects are normal while a slot moves: to its owner, and from there to its target.
const IMMEDIATE_ATTEMPTS: u32 = 2;
/// Time for a slot to finish moving between later attempts.
const PAUSE: Duration = Duration::from_millis(100);

/// One command, or a whole transaction.
struct Unit {
    commands: Range<usize>,
    /// The node that responded last.
    node: Connection,
    is_ask: bool,
}

/// Returns whether the cluster did not run a command because its slot has moved or is moving.
pub fn is_needed(response: &Value) -> bool {
    matches!(response, Value::ServerError(error) if matches!(error.code(), "MOVED" | "ASK" | "TRYAGAIN"))
}

/// Replaces the responses that ask for another node or a later attempt. Those that still do so in the end are left as they are.
pub async fn follow(
    topology: &Arc<Topology>,
    from: &Connection,
    commands: &Pipeline,
    responses: &mut [Value],
    retry: Retry,
) -> Result<(), Error> {
    let commands: Vec<&Cmd> = commands.cmd_iter().collect();
    let mut units = split(&commands, from);
    for attempt in 0..ATTEMPTS_MAX {
        units.retain(|unit| responses[unit.commands.clone()].iter().any(is_needed));
        if units.is_empty() {
            break;
        }
        if attempt >= IMMEDIATE_ATTEMPTS {
            tokio::time::sleep(PAUSE).await;
        }
        let mut by_node: BTreeMap<String, Vec<&Unit>> = BTreeMap::new();
        for unit in &mut units {
            // A script on the slot's new node takes the keys that have not moved yet for missing, so a change waits for the whole slot.
            if let Some(Redirect { to, is_ask }) = responses[unit.commands.clone()].iter().find_map(cluster::redirect)
                && (!is_ask || retry == Retry::Yes)
            {
                (unit.node, unit.is_ask) = (topology.redirected(&unit.node, &to, is_ask), is_ask);
            }
            by_node.entry(unit.node.address.to_string()).or_default().push(unit);
        }
        for units in by_node.values() {
            resend(units, &commands, responses, retry).await?;
        }
    }
    Ok(())
}

/// Sends units that belong to the same node in one round trip.
async fn resend(units: &[&Unit], commands: &[&Cmd], responses: &mut [Value], retry: Retry) -> Result<(), Error> {
    let mut pipeline = Pipeline::new();
    for unit in units {
        if unit.is_ask {
            // If this is denied, the node redirects again, and the request fails as one to a cluster that is resharding.
            pipeline.cmd("ASKING").ignore();
        }
        for command in &commands[unit.commands.clone()] {
            pipeline.add_command((*command).clone());
        }
    }
    let received = units[0].node.send(&pipeline, retry).await?;
    for (index, response) in units.iter().flat_map(|unit| unit.commands.clone()).zip(received) {
        responses[index] = response;
    }
    Ok(())
}

fn split(commands: &[&Cmd], node: &Connection) -> Vec<Unit> {
    let (mut units, mut start, mut in_transaction) = (Vec::new(), 0, false);
    for (index, command) in commands.iter().enumerate() {
        in_transaction = is_named(command, "MULTI") || (in_transaction && !is_named(command, "EXEC"));
        if !in_transaction {
            units.push(Unit { commands: start..index + 1, node: node.clone(), is_ask: false });
            start = index + 1;
        }
    }
    units
}

pub fn is_named(command: &Cmd, name: &str) -> bool {
    matches!(command.args_iter().next(), Some(Arg::Simple(first)) if first.eq_ignore_ascii_case(name.as_bytes()))
}
