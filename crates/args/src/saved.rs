//! The flags of `onceoverd replay` that bring back removed jobs, or send a job to the local broker.

use crate::client::{ChangeArgs, Operation, Request};
use crate::server::with_default_password;
use crate::{Env, Result, environment};
use clap::{ArgGroup, Args};
use onceover_broker::common::config::{PORT_DEFAULT, parse_port};
use onceover_connect::ServerUrl;
use std::net::{Ipv4Addr, SocketAddr};

/// Selects saved copies.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SavedOptions {
    pub queue: Option<String>,
    /// The ID of a job.
    pub id: Option<String>,
    /// The ID of the change that removed the jobs.
    pub change: Option<String>,
    pub again: bool,
    pub same_server: bool,
    pub yes: bool,
    pub json: bool,
}

/// Selects one removed job.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RemovedJob {
    pub queue: String,
    pub id: String,
    /// Selects the copy that this change saved, instead of the newest job with the ID.
    pub change: Option<String>,
}

/// The request's address is that of the local broker, which is the server that changes.
#[derive(Debug, PartialEq, Eq)]
pub struct LocalReplayOptions {
    pub source: ServerUrl,
    pub queue: String,
    pub id: String,
    pub is_removed: bool,
    /// See [`RemovedJob::change`].
    pub change: Option<String>,
    pub same_server: bool,
    pub yes: bool,
    pub json: bool,
}

#[derive(Args)]
#[command(group = ArgGroup::new("saved").multiple(true))]
pub(crate) struct SavedArgs {
    /// Bring back the removed job with this ID. To list them, pass --removed to `onceoverd jobs`
    #[arg(long, value_name = "ID", group = "saved", conflicts_with_all = ["id", "add", "data", "not_run"])]
    removed: Option<String>,
    /// Bring back all jobs that this change removed, or with --removed only one. `onceoverd activity` shows its ID
    #[arg(long, value_name = "ID", group = "saved", conflicts_with_all = ["id", "add", "data", "not_run"])]
    change: Option<String>,
    /// Bring a job back a second time, or the missing jobs of a change
    #[arg(long, requires = "saved", conflicts_with_all = ["id", "add", "not_run", "local"])]
    again: bool,
    /// With --yes, bring jobs back although the server has restarted or cannot be identified. With --change, also if its address has changed
    #[arg(long, requires = "saved", conflicts_with_all = ["id", "add", "not_run"])]
    same_server: bool,
    /// Send the job to the local broker instead, and change nothing at ADDRESS
    #[arg(long, conflicts_with_all = ["add", "data", "not_run"])]
    local: bool,
    /// With --local, the port of the local broker [default: 6789]
    #[arg(long, value_name = "PORT", requires = "local", conflicts_with_all = ["add", "data", "not_run"])]
    local_port: Option<String>,
}

impl SavedArgs {
    pub fn is_given(&self) -> bool {
        self.removed.is_some() || self.change.is_some() || self.local
    }

    pub fn resolve(self, common: ChangeArgs, id: Option<String>, env: Env) -> Result<Request> {
        let ChangeArgs { queue, yes, mut server } = common;
        let json = server.json;
        let SavedArgs { removed, change, again, same_server, local, local_port } = self;
        let options = SavedOptions {
            queue: Some(queue.clone()),
            id: removed.clone(),
            change: change.clone(),
            again,
            same_server,
            yes,
            json,
        };
        if !local {
            return server.request(Operation::BringBack(options), env);
        }
        let is_removed = removed.is_some();
        if change.is_some() && !is_removed {
            return Err("--local sends one job. With --change, also pass --removed ID.".into());
        }
        let id = removed.or_else(|| server.take_operand(id)).ok_or("missing the job ID.")?;
        let remote = server.request(Operation::BringBack(options), env)?;
        if remote.is_default_address {
            return Err("--local needs the ADDRESS of the server that has the job.".into());
        }
        let port = local_port.map(|port| parse_port("--local-port", &port)).transpose()?;
        let socket =
            SocketAddr::new(Ipv4Addr::LOCALHOST.into(), environment::client_port(port, env)?.unwrap_or(PORT_DEFAULT));
        Ok(Request {
            address: with_default_password(ServerUrl::broker(socket), env)?,
            address_hint: Some("Start the local broker, or pass its port with --local-port."),
            operation: Operation::ReplayLocally(Box::new(LocalReplayOptions {
                source: remote.address,
                queue,
                id,
                is_removed,
                change,
                same_server,
                yes,
                json,
            })),
            ..remote
        })
    }
}
