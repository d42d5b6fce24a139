//! Tracks which servers hold the data behind a Sentinel or in a cluster, through failovers and resharding.

use crate::transport::address::{Address, Endpoint};
use crate::transport::cluster::{self, Announced};
use crate::transport::connection::{Connection, Retry};
use crate::transport::error;
use crate::transport::pin::Pin;
use crate::transport::sentinel::Sentinels;
use crate::transport::value::text;
use onceover_backend::{Error, ErrorKind};
use parking_lot::Mutex;
use std::collections::HashMap;
use std::ops::RangeInclusive;
use std::sync::Arc;
use std::time::{Duration, Instant};

/// How long reads rely on a Sentinel's response. Changes always ask first.
const PRIMARY_MAX_AGE: Duration = Duration::from_secs(2);
/// How long a cluster's slots are reused to find a queue. A node that has failed cannot redirect to its replacement.
const SLOTS_MAX_AGE: Duration = Duration::from_secs(10);
/// How long a change waits for a failover to finish.
const FAILOVER_WAIT: Duration = Duration::from_secs(10);
const FAILOVER_POLL_INTERVAL: Duration = Duration::from_millis(100);

pub struct Topology {
    /// The address that the user gave.
    address: Address,
    kind: Kind,
    pub pin: Arc<Pin>,
    layout: Mutex<Layout>,
    /// One connection for each server, so that a refresh keeps sockets and caches.
    nodes: Mutex<HashMap<Endpoint, Connection>>,
}

pub enum Kind {
    Sentinel(Sentinels),
    /// `is_seed_primary` is the role of the node at the user's address when the connection was opened.
    Cluster {
        is_seed_primary: bool,
    },
}

#[derive(Clone, Default)]
pub struct Layout {
    /// The servers that hold keys.
    pub primaries: Vec<Connection>,
    pub is_resharding: bool,
    slots: Vec<(RangeInclusive<u16>, Connection)>,
    /// Further nodes that can report the layout.
    replicas: Vec<Connection>,
    /// `None` if the layout is known to be outdated.
    read_at: Option<Instant>,
}

impl Topology {
    /// Discovers the servers. `seed` is an open connection to `address`, which a cluster goes on using.
    pub async fn open(address: Address, kind: Kind, pin: &Arc<Pin>, seed: &Connection) -> Result<Arc<Topology>, Error> {
        let topology = Arc::new(Topology {
            address,
            kind,
            pin: Arc::clone(pin),
            layout: Mutex::default(),
            nodes: Mutex::default(),
        });
        if topology.is_cluster() {
            topology.nodes.lock().insert(seed.address.endpoint.clone(), seed.clone().within(&topology));
        }
        topology.refresh().await?;
        Ok(topology)
    }

    pub fn is_cluster(&self) -> bool {
        matches!(self.kind, Kind::Cluster { .. })
    }

    /// Returns the last known layout.
    pub fn layout(&self) -> Layout {
        self.layout.lock().clone()
    }

    /// Returns the server that holds a key.
    pub async fn server_for(self: &Arc<Self>, key: &str) -> Result<Connection, Error> {
        if let Kind::Sentinel(sentinels) = &self.kind {
            return self.primary_for_read(sentinels).await;
        }
        let slot = cluster::slot(key);
        let owner = |layout: &Layout| {
            layout.slots.iter().find(|(slots, _)| slots.contains(&slot)).map(|(_, conn)| conn.clone())
        };
        let known = Some(self.layout()).filter(|layout| layout.read_at.is_some_and(|at| at.elapsed() < SLOTS_MAX_AGE));
        if let Some(conn) = known.as_ref().and_then(owner).filter(|conn| !conn.is_lost()) {
            return Ok(conn);
        }
        owner(&self.refresh().await?).ok_or_else(|| {
            let message = format!("No node of the Redis cluster at {} serves slot {slot}.", self.address);
            Error::new(ErrorKind::Unreachable, message)
        })
    }

    /// Returns the servers that hold keys now. A cluster is always asked, because a scan of its old nodes would not notice a new one.
    pub async fn primaries(self: &Arc<Self>) -> Result<Vec<Connection>, Error> {
        match &self.kind {
            Kind::Sentinel(sentinels) => Ok(vec![self.primary_for_read(sentinels).await?]),
            Kind::Cluster { .. } => Ok(self.refresh().await?.primaries),
        }
    }

    /// Returns the server to use in place of `conn`, which differs after a Sentinel failover.
    pub async fn current(self: &Arc<Self>, conn: &Connection, retry: Retry) -> Result<Connection, Error> {
        match (&self.kind, retry) {
            (Kind::Sentinel(sentinels), Retry::Yes) => self.primary_for_read(sentinels).await,
            (Kind::Sentinel(sentinels), Retry::No) => self.primary_for_change(sentinels).await,
            (Kind::Cluster { .. }, _) => Ok(conn.clone()),
        }
    }

    /// Returns the node that a redirect from `from` names.
    pub fn redirected(self: &Arc<Self>, from: &Connection, to: &Announced, is_ask: bool) -> Connection {
        if !is_ask {
            self.layout.lock().read_at = None;
            from.mark_lost();
        }
        self.node(from.address.announced(&to.0, to.1))
    }

    fn node(self: &Arc<Self>, address: Address) -> Connection {
        let mut nodes = self.nodes.lock();
        nodes.entry(address.endpoint.clone()).or_insert_with(|| Connection::new(address).within(self)).clone()
    }

    async fn refresh(self: &Arc<Self>) -> Result<Layout, Error> {
        let layout = match &self.kind {
            Kind::Sentinel(sentinels) => {
                self.ask_sentinels(sentinels).await?;
                return Ok(self.layout());
            }
            Kind::Cluster { is_seed_primary } => self.ask_cluster(*is_seed_primary).await?,
        };
        let is_in_use = |conn: &Connection| {
            conn.address.endpoint == self.address.endpoint
                || layout.primaries.iter().chain(&layout.replicas).any(|known| known.is_same(conn))
        };
        self.nodes.lock().retain(|_, conn| is_in_use(conn));
        *self.layout.lock() = layout.clone();
        Ok(layout)
    }

    /// Returns the primary, and whether it is being replaced.
    async fn ask_sentinels(self: &Arc<Self>, sentinels: &Sentinels) -> Result<(Connection, bool), Error> {
        let primary = sentinels.primary().await?;
        let conn = self.node(self.address.announced(&primary.host, primary.port));
        self.nodes.lock().retain(|_, known| known.is_same(&conn));
        let read_at = (!primary.is_failing_over).then(Instant::now);
        *self.layout.lock() = Layout { primaries: vec![conn.clone()], read_at, ..Layout::default() };
        Ok((conn, primary.is_failing_over))
    }

    async fn primary_for_read(self: &Arc<Self>, sentinels: &Sentinels) -> Result<Connection, Error> {
        let Layout { mut primaries, read_at, .. } = self.layout();
        let known = primaries.pop();
        let is_recent = read_at.is_some_and(|at| at.elapsed() < PRIMARY_MAX_AGE);
        if let Some(known) = known.as_ref().filter(|known| is_recent && !known.is_lost()) {
            return Ok(known.clone());
        }
        match (self.ask_sentinels(sentinels).await, known) {
            (Ok((primary, _)), _) => Ok(primary),
            // Applications keep using the primary while the Sentinels are down, so it is still worth reading.
            (Err(_), Some(known)) => {
                self.layout.lock().read_at = Some(Instant::now());
                Ok(known)
            }
            (Err(error), None) => Err(error),
        }
    }

    /// Waits for a failover to finish. The old primary accepts changes for a while, and then discards them.
    async fn primary_for_change(self: &Arc<Self>, sentinels: &Sentinels) -> Result<Connection, Error> {
        let started = Instant::now();
        while started.elapsed() < FAILOVER_WAIT {
            if let (primary, false) = self.ask_sentinels(sentinels).await?
                && sentinels.others_agree().await
            {
                return Ok(primary);
            }
            tokio::time::sleep(FAILOVER_POLL_INTERVAL).await;
        }
        let message = format!("A failover of `{}` is in progress. Try again when it has finished.", sentinels.master);
        Err(Error::new(ErrorKind::Unreachable, message))
    }

    /// Reads the layout from the first node that responds.
    async fn ask_cluster(self: &Arc<Self>, is_seed_primary: bool) -> Result<Layout, Error> {
        let (seed, known) = (self.node(self.address.clone()), self.layout());
        let mut others: Vec<Connection> = known.primaries.into_iter().chain(known.replicas).collect();
        others.retain(|conn| !conn.is_same(&seed));
        others.sort_by_key(Connection::is_lost);
        // Behind a tunnel, the seed is the only node that can be reached.
        let position = if seed.is_lost() && known.slots.len() > 1 { others.len() } else { 0 };
        others.insert(position, seed.clone());
        let mut first_error = None;
        for conn in others {
            match self.read_layout(&conn, conn.is_same(&seed).then_some(is_seed_primary)).await {
                Ok(layout) => return Ok(layout),
                Err(error) if error.kind == ErrorKind::Unreachable => first_error = first_error.or(Some(error)),
                Err(error) => return Err(error),
            }
        }
        Err(first_error.unwrap_or_else(|| self.no_slots()))
    }

    /// `is_seed_primary` is `None` unless `conn` is the seed.
    async fn read_layout(self: &Arc<Self>, conn: &Connection, is_seed_primary: Option<bool>) -> Result<Layout, Error> {
        let ranges = cluster::slot_ranges(&conn.check(conn.command(&["CLUSTER", "SLOTS"]).await?)?);
        let first = ranges.first().ok_or_else(|| self.no_slots())?;
        let nodes = read_nodes(conn).await?;
        // With one shard, the seed can stand for its primary, whose announced address may be unreachable. With several, it cannot:
        // it may be a load balancer that picks another node for each connection.
        let is_only_primary = ranges.iter().all(|range| range.primary == first.primary)
            && is_seed_primary.is_some_and(|was_primary| nodes.as_deref().map_or(was_primary, cluster::has_slots));
        let node = |(host, port): &Announced| self.node(conn.address.announced(host, *port));
        let mut layout = Layout { read_at: Some(Instant::now()), ..Layout::default() };
        for range in &ranges {
            let primary = if is_only_primary { conn.clone() } else { node(&range.primary) };
            add_new(&mut layout.primaries, primary.clone());
            range.replicas.iter().for_each(|replica| add_new(&mut layout.replicas, node(replica)));
            layout.slots.push((range.slots.clone(), primary));
        }
        // Only the source of a migration reports it. A primary that is down is reported when its keys are read.
        for primary in layout.primaries.clone().iter().filter(|_| nodes.is_some()) {
            let nodes = if primary.is_same(conn) { nodes.clone() } else { read_nodes(primary).await.ok().flatten() };
            for target in cluster::migration_targets(&nodes.unwrap_or_default()) {
                layout.is_resharding = true;
                add_new(&mut layout.primaries, node(&target));
            }
        }
        Ok(layout)
    }

    fn no_slots(&self) -> Error {
        let message = format!("The Redis cluster at {} has no slots assigned, so it holds no data yet.", self.address);
        Error::new(ErrorKind::Unreachable, message)
    }
}

/// Returns the text of `CLUSTER NODES`, or `None` if that command is unavailable.
async fn read_nodes(conn: &Connection) -> Result<Option<String>, Error> {
    if conn.is_denied("CLUSTER NODES") {
        return Ok(None);
    }
    let response = conn.command(&["CLUSTER", "NODES"]).await?;
    if error::is_unavailable(&response) {
        conn.deny("CLUSTER NODES");
        return Ok(None);
    }
    Ok(text(&conn.check(response)?))
}

fn add_new(conns: &mut Vec<Connection>, conn: Connection) {
    if !conns.iter().any(|known| known.is_same(&conn)) {
        conns.push(conn);
    }
}
