//! The line that both programs print with `--json`.

use crate::server::HttpServer;
use onceover_broker::{BrokerHandle, BrokerStatus};
use onceover_inspect::HttpHost;
use serde::Serialize;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

/// The addresses at which a program on this machine reaches a broker.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub struct ReadyLine {
    host: IpAddr,
    port: u16,
    http_url: Option<String>,
    /// Contains the web UI's token.
    ui_url: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    redis_url: Option<String>,
}

impl ReadyLine {
    /// Returns `None` unless the broker is listening for clients.
    #[must_use]
    pub fn new(broker: &BrokerHandle, http: Option<&HttpServer>) -> Option<ReadyLine> {
        let BrokerStatus::Listening { addr } = broker.status() else { return None };
        let host = match addr.ip() {
            IpAddr::V4(host) if host.is_unspecified() => Ipv4Addr::LOCALHOST.into(),
            IpAddr::V6(host) if host.is_unspecified() => Ipv6Addr::LOCALHOST.into(),
            host => host,
        };
        Some(ReadyLine {
            host,
            port: addr.port(),
            http_url: http.and_then(HttpServer::addr).map(|addr| format!("http://{addr}")),
            ui_url: http.and_then(HttpServer::web_ui_link),
            redis_url: None,
        })
    }

    #[must_use]
    pub fn with_redis_url(self, redis_url: Option<String>) -> ReadyLine {
        ReadyLine { redis_url, ..self }
    }
}
