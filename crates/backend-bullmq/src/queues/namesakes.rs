//! Finds the queues that have one name under different prefixes.

use crate::layout::flavor::{self, marked_base};
use crate::layout::scan::Scanner;
use crate::queues::queue_list::find_exact;
use crate::transport::connection::Connection;
use crate::transport::keyspace::{Keyspace, escape_glob};
use crate::transport::servers::Servers;
use onceover_backend::{Error, Omission, Page, Pages, QueueName, async_trait};

/// Scans every server for the queues with a name that has no prefix.
pub struct NameScan {
    servers: Servers,
    name: String,
    /// One for each server that has not been scanned to its end, or `None` before the first step.
    scanners: Option<Vec<Scanner>>,
    has_tried_default: bool,
    /// Bases that look like such a queue by the name of a key, in case this user may not read them.
    pub candidates: Vec<(Connection, String)>,
}

impl NameScan {
    pub fn new(servers: &Servers, name: &str) -> NameScan {
        NameScan {
            servers: servers.clone(),
            name: name.to_owned(),
            scanners: None,
            has_tried_default: false,
            candidates: Vec::new(),
        }
    }

    /// Returns the next queues, or `None` at the end. A queue can be returned more than once.
    pub async fn step(&mut self) -> Result<Option<Vec<(Connection, Keyspace)>>, Error> {
        if self.scanners.is_none() {
            let pattern = format!("*:{}:[mi][ed]*", escape_glob(&self.name));
            let conns = self.servers.all().await?;
            self.scanners = Some(conns.into_iter().map(|conn| Scanner::new(conn, pattern.clone())).collect());
        }
        let scanners = self.scanners.get_or_insert_default();
        let Some(scanner) = scanners.last_mut() else { return Ok(None) };
        let conn = scanner.conn.clone();
        let Some(redis_keys) = scanner.next().await? else {
            scanners.pop();
            return Ok(Some(Vec::new()));
        };
        let bases = redis_keys.iter().filter_map(|key| marked_base(key));
        let bases: Vec<&str> = bases.filter(|base| base.rsplit(':').next() == Some(&self.name)).collect();
        self.candidates.extend(bases.first().map(|base| (conn.clone(), (*base).to_owned())));
        let queues = flavor::queues(&conn, &bases).await?;
        Ok(Some(queues.into_iter().map(|keyspace| (conn.clone(), keyspace)).collect()))
    }
}

#[async_trait]
impl Pages<QueueName> for NameScan {
    async fn next(&mut self) -> Result<Option<Page<QueueName>>, Error> {
        let found = if self.has_tried_default {
            self.step().await?
        } else {
            Some(Vec::from_iter(find_exact(&self.servers, &self.name).await?))
        };
        self.has_tried_default = true;
        let Some(found) = found else { return Ok(None) };
        let rows = found.iter().map(|(_, keyspace)| keyspace.queue()).filter(|queue| queue.name == self.name).collect();
        Ok(Some(Page { rows, scanned: 0, total: None }))
    }

    fn omissions(&self) -> Vec<Omission> {
        Vec::new()
    }
}
