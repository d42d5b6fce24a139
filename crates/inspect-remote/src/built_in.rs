//! The built-in connections to the local broker's Redis port. They behave like saved, writable ones while the port is open.

use crate::Connections;
use crate::saved::record::Record;
use onceover_connect::ServerUrl;
use onceover_explain::api::view::{Environment, Overview, RedisPortView};
use onceover_explain::text::words::code;
use onceover_redis_server::{PortStatus, RedisPort};

const NAME: &str = "Local BullMQ";

/// Returns the connections to database 0 and to each other database that has received an add.
fn records(status: &PortStatus) -> impl Iterator<Item = (u8, Record)> {
    let databases = [0].into_iter().chain(status.usage.databases.iter().copied().filter(|database| *database != 0));
    databases.filter_map(|database| {
        let path = if database == 0 { String::new() } else { format!("/{database}") };
        let url = ServerUrl::parse(&format!("redis://{}{path}", status.address?)).ok()?;
        let mut record = Record::new(&url, None);
        record.id = format!("built-in-{database}");
        record.name = if database == 0 { NAME.to_owned() } else { format!("{NAME}, database {database}") };
        (record.environment, record.read_only) = (Environment::Development, false);
        Some((database, record))
    })
}

/// Returns the built-in connection that has this redacted address.
pub fn find(port: &RedisPort, address: &str) -> Option<Record> {
    records(&port.status()).map(|(_, record)| record).find(|record| record.address() == address)
}

/// Closes the built-in connections in all windows. A port that is opened again counts as another server.
pub fn disconnect(connections: &Connections) {
    records(&connections.redis_port().status()).for_each(|(_, record)| connections.close(&record.address()));
}

pub fn view(port: &RedisPort) -> RedisPortView {
    let status = port.status();
    let with_adds = records(&status).find(|(database, _)| status.usage.databases.contains(database));
    RedisPortView {
        connections: records(&status).map(|(_, record)| record.view()).collect(),
        clients: status.usage.clients as u64,
        adds_at: with_adds.map(|(_, record)| record.address()),
        warning: warning(&status),
    }
}

/// Adds the port's warning to the overview of a built-in connection.
pub fn add_warning(port: &RedisPort, address: &str, overview: &mut Overview) {
    if let Some(connection) = overview.place.as_mut().filter(|_| find(port, address).is_some()) {
        connection.warnings.extend(warning(&port.status()));
    }
}

fn warning(status: &PortStatus) -> Option<String> {
    if let Some(error) = &status.error {
        return Some(format!(
            "Not running: {error} Turn the switch on to try again. If the port is in use, a free one is chosen."
        ));
    }
    let commands: Vec<String> = status.usage.unsupported.iter().map(|name| code(name)).collect();
    (!commands.is_empty()).then(|| format!("Clients sent unsupported Redis commands: {}.", commands.join(", ")))
}
