//! Prints the broker's addresses at startup: a banner for a person at a terminal, and fixed lines for scripts.

use onceover_terminal::{self as terminal, Style, Text};
use std::net::SocketAddr;

const NO_TOKENS: &str = "The read-only link restricts only the web UI. Set AUTH_TOKENS to protect the HTTP API too.";

/// The addresses of a running broker. The links contain the web UI's tokens.
#[derive(Default)]
pub struct Addresses {
    pub clients: Option<SocketAddr>,
    /// Whether clients must use TLS.
    pub has_tls: bool,
    /// Whether Redis clients can use the same address.
    pub serves_redis: bool,
    /// The URL for Redis clients.
    pub redis: Option<String>,
    /// The title of the server that the web UI opens on.
    pub connection: Option<String>,
    /// Whether the broker's database is deleted at exit. Such a broker only hosts the web UI.
    pub is_temporary: bool,
    /// Whether the broker keeps its data in memory only.
    pub is_ephemeral: bool,
    pub web_ui: Option<String>,
    /// The read-write link for other machines.
    pub remote: Option<String>,
    pub read_only: Option<String>,
    /// Whether the broker accepts changes from anyone who can reach it.
    pub is_open: bool,
}

impl Addresses {
    pub fn print(&self) {
        if terminal::is_interactive() { self.print_banner() } else { self.print_lines() }
    }

    /// Scripts parse these lines, so their wording must not change.
    fn print_lines(&self) {
        let lines = [
            // Comes first, so that a script that waits for the next line has already received it.
            ("Redis at", &self.redis),
            ("onceoverd listening on", &self.clients.map(|address| address.to_string())),
            ("window at", &self.web_ui),
            ("from elsewhere at", &self.remote),
            ("only to look at", &self.read_only),
            ("connected to", &self.connection),
        ];
        for (label, value) in lines {
            value.iter().for_each(|value| terminal::print(format!("{label} {value}")));
        }
        if self.is_open && self.read_only.is_some() {
            tracing::info!("{NO_TOKENS}");
        }
    }

    fn print_banner(&self) {
        let remark = match (self.has_tls, self.serves_redis) {
            (true, _) => " (TLS)",
            (false, true) => " (BullMQ, Bull and bunqueue)",
            (false, false) => "",
        };
        let rows = [
            ("Connected to", &self.connection),
            ("Broker", &self.clients.filter(|_| !self.is_temporary).map(|address| format!("{address}{remark}"))),
            ("Redis", &self.redis),
            ("Web UI", &self.web_ui),
            ("Remote link", &self.remote),
            ("Read-only link", &self.read_only),
        ];
        terminal::print(Text::styled(Style::Strong, concat!("Onceover ", env!("CARGO_PKG_VERSION"), "\n")));
        for (label, value) in rows {
            if let Some(value) = value {
                terminal::print(Text::from(format!("  {label:<16}")).then(Text::styled(Style::Accent, value)));
            }
        }
        if self.is_open && self.read_only.is_some() {
            terminal::print(Text::styled(Style::Dim, format!("\n{NO_TOKENS}")));
        }
        if self.is_ephemeral {
            terminal::print("\nThis broker is ephemeral. Its data is deleted when it stops.");
        }
        terminal::print(Text::styled(Style::Dim, "\nPress Ctrl-C to stop."));
    }
}
