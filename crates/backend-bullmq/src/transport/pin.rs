//! Checks that a new socket leads to the deployment that the backend was opened on.

use crate::transport::address::Address;
use crate::transport::error;
use crate::transport::identify::Mode;
use crate::transport::socket::Socket;
use crate::transport::value::{list, text};
use onceover_backend::{Error, IdentityCheck};
use parking_lot::Mutex;
use redis::{ConnectionLike, RedisResult, Value, cmd};
use std::collections::HashSet;
use std::sync::Arc;

/// The IDs by which a deployment is recognized. A server belongs to it if it reports one of them.
pub struct Pin {
    mode: Mode,
    /// `None` before the first server has been asked, and empty if it reported none.
    known: Mutex<Option<HashSet<String>>>,
    pub check: Arc<IdentityCheck>,
}

impl Pin {
    pub fn new(mode: Mode) -> Arc<Pin> {
        Arc::new(Pin { mode, known: Mutex::default(), check: Arc::default() })
    }

    /// Fails with [`ErrorKind::ServerChanged`](onceover_backend::ErrorKind::ServerChanged) if the socket leads to another server.
    pub fn verify(&self, socket: &mut Socket, address: &Address) -> Result<(), Error> {
        self.check.require_same()?;
        let response = self.request(socket).map_err(|cause| error::from_redis(&cause, address))?;
        self.accept(&response, address)
    }

    pub fn known_ids(&self) -> Vec<String> {
        let mut ids: Vec<String> = self.known.lock().iter().flatten().cloned().collect();
        ids.sort();
        ids
    }

    pub fn request(&self, socket: &mut Socket) -> RedisResult<Value> {
        socket.req_command(&match self.mode {
            Mode::Single => cmd("INFO").arg("server").clone(),
            Mode::Sentinel => cmd("INFO"),
            Mode::Cluster => cmd("CLUSTER").arg("SLOTS").clone(),
        })
    }

    /// Compares the response to [`Pin::request`] with the known IDs, and remembers its own.
    pub fn accept(&self, response: &Value, address: &Address) -> Result<(), Error> {
        if let Value::ServerError(cause) = response
            && !error::is_unavailable(response)
        {
            return Err(error::from_response(cause, address));
        }
        let (ids, mut known) = (self.ids(response), self.known.lock());
        match known.as_ref() {
            // A node that has just joined its cluster knows no slots yet.
            Some(known) if ids.is_empty() && (known.is_empty() || self.mode == Mode::Cluster) => {
                self.check.record_unverified()
            }
            Some(known) if known.is_disjoint(&ids) => return Err(self.check.record_change()),
            _ => known.get_or_insert_default().extend(ids),
        }
        Ok(())
    }

    fn ids(&self, response: &Value) -> HashSet<String> {
        let names: &[&str] = match self.mode {
            Mode::Single => &["run_id"],
            // A promoted replica reports its former primary's replication ID as its second one.
            Mode::Sentinel => &["run_id", "master_replid", "master_replid2"],
            Mode::Cluster => return cluster_ids(response),
        };
        let info = text(response).unwrap_or_default();
        let fields = info.lines().filter_map(|line| line.split_once(':'));
        let is_id = |(name, id): &(&str, &str)| names.contains(name) && id.bytes().any(|digit| digit != b'0');
        fields.filter(is_id).map(|(_, id)| id.to_owned()).collect()
    }
}

/// Returns the node IDs in the response to `CLUSTER SLOTS`. Each primary gets a second ID, so that saved jobs can tell a failover.
fn cluster_ids(slots: &Value) -> HashSet<String> {
    let mut ids = HashSet::new();
    for range in list(slots) {
        for (index, node) in list(range).iter().skip(2).enumerate() {
            let Some(id) = list(node).get(2).and_then(text) else { continue };
            if index == 0 {
                ids.insert(format!("primary:{id}"));
            }
            ids.insert(id);
        }
    }
    ids
}
