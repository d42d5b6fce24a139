//! Pauses and resumes a queue as BullMQ's own methods do.

use crate::changes::bull;
use crate::changes::script::{self, source};
use crate::keys::libraries;
use crate::layout::flavor;
use crate::transport::connection::Connection;
use crate::transport::keyspace::{Flavor, Keyspace};
use crate::transport::servers::Servers;
use crate::transport::value::number;
use onceover_backend::{Error, QueueName};

pub async fn set_paused(servers: &Servers, queue: &QueueName, is_paused: bool) -> Result<(), Error> {
    let (conn, keyspace, flavor) = connect(servers, queue).await?;
    if flavor == Flavor::Bull {
        return bull::set_paused(&conn, &keyspace, is_paused).await;
    }
    crate::transport::mistyped::check_writable(&conn, &keyspace).await?;
    if is_paused {
        libraries::check_pause(&conn, &keyspace).await?;
    }
    let moves_jobs = is_paused && libraries::pause_moves_jobs(&conn, &keyspace).await?;
    let names = ["meta", "wait", "paused", "prioritized", "delayed", "marker", "events", "meta-paused"];
    let keys = names.map(|name| keyspace.key(name));
    let args = [if is_paused { "paused" } else { "resumed" }, if moves_jobs { "1" } else { "0" }];
    while number(&script::run(&conn, source!("pause.lua"), &keys, &args).await?) > Some(0) {}
    Ok(())
}

pub async fn connect(servers: &Servers, queue: &QueueName) -> Result<(Connection, Keyspace, Flavor), Error> {
    let keyspace = Keyspace::from(queue);
    let conn = servers.for_queue(&keyspace).await?;
    let flavor = flavor::current(&conn, &keyspace).await?;
    Ok((conn, keyspace, flavor))
}
