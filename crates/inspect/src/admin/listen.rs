//! Changes the port that the broker listens on.

use crate::query::core_access::read_core;
use onceover_broker::{BrokerHandle, BrokerStatus};
use onceover_views::api::result::{Outcome, bad_request, done, refused};
use onceover_views::api::view::RefusalCode;
use std::net::SocketAddr;

/// Listens on another port at the same IP address.
pub async fn use_port(broker: &BrokerHandle, port: u16) -> Outcome {
    if port == 0 {
        return Err(bad_request("port: must be between 1 and 65535"));
    }
    listen(broker, configured_addr(broker).map(|addr| SocketAddr::new(addr.ip(), port))).await
}

/// Retries listening on the configured address.
pub async fn retry_port(broker: &BrokerHandle) -> Outcome {
    listen(broker, configured_addr(broker)).await
}

/// Returns the configured address, or `None` if the broker has stopped or failed.
pub(super) fn configured_addr(broker: &BrokerHandle) -> Option<SocketAddr> {
    match broker.status() {
        BrokerStatus::Listening { addr } | BrokerStatus::NotListening { requested: addr, .. } => Some(addr),
        BrokerStatus::Failed { .. } | BrokerStatus::Stopped => None,
    }
}

async fn listen(broker: &BrokerHandle, addr: Option<SocketAddr>) -> Outcome {
    let Some(addr) = addr else { return read_core(broker, |_| done(String::new())).await };
    let result = match broker.listen(addr) {
        Ok(bound) => done(format!("Listening for clients on {bound}.")),
        Err(error) => refused(RefusalCode::NotPossible, error.to_string()),
    };
    broker.notify_external_change();
    read_core(broker, |_| result).await
}
