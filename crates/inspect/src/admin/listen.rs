//! The port on which clients connect.

use crate::api::view::{ApiError, ApiErrorCode, RefusalCode};
use crate::query::core_access::{Outcome, done, read_core, refused};
use onceover_broker::{BrokerHandle, BrokerStatus};
use std::net::SocketAddr;

/// Listens for clients on another port of the same host.
pub async fn use_port(broker: &BrokerHandle, port: u16) -> Outcome {
    if port == 0 {
        let message = "port: must be between 1 and 65535".to_owned();
        return Err(ApiError { code: ApiErrorCode::BadRequest, message });
    }
    match wanted(broker) {
        Some(addr) => listen(broker, SocketAddr::new(addr.ip(), port)).await,
        None => read_core(broker, |_| done(String::new())).await,
    }
}

/// Tries the wanted address once more.
pub async fn retry_port(broker: &BrokerHandle) -> Outcome {
    match wanted(broker) {
        Some(addr) => listen(broker, addr).await,
        None => read_core(broker, |_| done(String::new())).await,
    }
}

/// The configured address; none once the broker has stopped.
fn wanted(broker: &BrokerHandle) -> Option<SocketAddr> {
    match broker.status() {
        BrokerStatus::Listening { addr } | BrokerStatus::NotListening { wanted: addr, .. } => Some(addr),
        BrokerStatus::Failed { .. } | BrokerStatus::Stopped => None,
    }
}

async fn listen(broker: &BrokerHandle, addr: SocketAddr) -> Outcome {
    let result = match broker.listen(addr) {
        Ok(bound) => done(format!("Listening for clients on {bound}.")),
        Err(error) => refused(RefusalCode::NotPossible, error.to_string()),
    };
    broker.changed_outside();
    read_core(broker, |_| result).await
}
