//! Changes the port that the broker listens on.

use crate::query::core_access::read_core;
use onceover_broker::{BrokerHandle, BrokerStatus};
use onceover_explain::api::result::{Outcome, done, refused};
use onceover_explain::api::view::{ApiError, ApiErrorCode, RefusalCode};
use std::net::SocketAddr;

/// Listens on another port at the same IP address.
pub async fn use_port(broker: &BrokerHandle, port: u16) -> Outcome {
    if port == 0 {
        let message = "port: must be between 1 and 65535".to_owned();
        return Err(ApiError::new(ApiErrorCode::BadRequest, message));
    }
    match configured_addr(broker) {
        Some(addr) => listen(broker, SocketAddr::new(addr.ip(), port)).await,
        None => read_core(broker, |_| done(String::new())).await,
    }
}

/// Retries listening on the configured address.
pub async fn retry_port(broker: &BrokerHandle) -> Outcome {
    match configured_addr(broker) {
        Some(addr) => listen(broker, addr).await,
        None => read_core(broker, |_| done(String::new())).await,
    }
}

/// Returns the configured address, or `None` if the broker has stopped or failed.
fn configured_addr(broker: &BrokerHandle) -> Option<SocketAddr> {
    match broker.status() {
        BrokerStatus::Listening { addr } | BrokerStatus::NotListening { requested: addr, .. } => Some(addr),
        BrokerStatus::Failed { .. } | BrokerStatus::Stopped => None,
    }
}

async fn listen(broker: &BrokerHandle, addr: SocketAddr) -> Outcome {
    let result = match broker.listen(addr) {
        Ok(bound) => done(format!("Listening for clients on {bound}.")),
        Err(error) => refused(RefusalCode::NotPossible, error.to_string()),
    };
    broker.notify_external_change();
    read_core(broker, |_| result).await
}
