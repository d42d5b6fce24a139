//! Tracks whether a server is a replica, and whether its data is current.

use crate::transport::connection::Connection;
use crate::transport::error;
use crate::transport::servers::Servers;
use crate::transport::value::text;
use onceover_backend::{Error, Omission, Page, Pages, async_trait};

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Role {
    /// Also a server that does not report its role.
    #[default]
    Primary,
    /// `is_linked` is `None` if the server does not report the link to its primary.
    Replica { is_linked: Option<bool> },
}

impl Role {
    /// Parses the fields `role` and `master_link_status`.
    pub fn parse(role: Option<&str>, link: Option<&str>) -> Role {
        match role {
            Some("slave" | "replica") => Role::Replica { is_linked: link.map(|link| link == "up") },
            _ => Role::Primary,
        }
    }

    /// Explains why the data may be older than a working replica's.
    pub fn doubt(self) -> Option<&'static str> {
        match self {
            Role::Primary | Role::Replica { is_linked: Some(true) } => None,
            Role::Replica { is_linked: Some(false) } => Some(
                "This server is a replica whose link to its primary is down, so its data may be out of date. Connect to the primary.",
            ),
            Role::Replica { is_linked: None } => Some(
                "This server is a replica, and its data may be out of date. Grant `+info` so that its link can be checked, or connect to the primary.",
            ),
        }
    }

    pub fn warning(self) -> Option<&'static str> {
        let label =
            "This server is a read-only replica. Its data can lag behind the primary's, and it cannot report workers.";
        self.doubt().or((self != Role::Primary).then_some(label))
    }
}

/// Reads a server's role again. A failover can change it while the connection stays open.
pub async fn refresh(conn: &Connection) -> Result<Role, Error> {
    if !conn.is_denied("INFO") {
        let response = conn.command(&["INFO", "replication"]).await?;
        if error::is_unavailable(&response) {
            conn.deny("INFO");
        } else if let Some(info) = text(&response) {
            let field = |name: &str| info.lines().find_map(|line| line.strip_prefix(name));
            conn.cache().role = Role::parse(field("role:"), field("master_link_status:"));
        }
    }
    Ok(conn.cache().role)
}

/// A list that is not complete if the server's data is out of date when the list ends.
pub struct Checked<P> {
    servers: Servers,
    pages: P,
    is_outdated: bool,
}

impl<P> Checked<P> {
    pub fn new(servers: Servers, pages: P) -> Checked<P> {
        Checked { servers, pages, is_outdated: false }
    }
}

#[async_trait]
impl<T: Send, P: Pages<T>> Pages<T> for Checked<P> {
    async fn next(&mut self) -> Result<Option<Page<T>>, Error> {
        let page = self.pages.next().await?;
        if page.is_none() {
            self.is_outdated = self.servers.refresh_role().await?.doubt().is_some();
        }
        Ok(page)
    }

    fn omissions(&self) -> Vec<Omission> {
        self.is_outdated.then_some(Omission::Outdated).into_iter().chain(self.pages.omissions()).collect()
    }
}
