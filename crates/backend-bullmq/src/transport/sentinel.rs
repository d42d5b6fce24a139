//! Asks Sentinels for the current primary.

use crate::transport::address::Address;
use crate::transport::connection::Connection;
use crate::transport::value::{list, text};
use onceover_backend::{Error, ErrorKind};
use parking_lot::Mutex;
use redis::Value;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

/// How long a change waits for each of the other Sentinels. One that takes longer is left out for a few minutes.
const CONFIRMATION_TIMEOUT: Duration = Duration::from_secs(1);

/// The Sentinels that monitor one master.
pub struct Sentinels {
    pub master: String,
    /// The one that responded last comes first.
    known: Mutex<Vec<Connection>>,
    /// The epoch of the primary that [`Sentinels::primary`] returned last.
    epoch: AtomicU64,
}

/// A Sentinel's description of a master or of another Sentinel.
pub struct Instance {
    name: String,
    pub host: String,
    pub port: u16,
    pub is_failing_over: bool,
    /// Increases with each failover.
    epoch: u64,
}

impl Sentinels {
    /// Selects the master, which may be unnamed if there is only one, and learns the other Sentinels that monitor it.
    pub async fn discover(first: Connection, master: Option<&str>) -> Result<Sentinels, Error> {
        let names: Vec<String> = masters(&first).await?.into_iter().map(|master| master.name).collect();
        let master = match (master, &names[..]) {
            (Some(master), _) if names.iter().any(|name| name == master) => master.to_owned(),
            (None, [only]) => only.clone(),
            _ => return Err(unknown_master(&first.address, &names)),
        };
        // Without permission for this command, only the first Sentinel is used.
        let others = instances(&first.command(&["SENTINEL", "SENTINELS", &master]).await?);
        let others = others.iter().map(|other| Connection::new(first.address.announced(&other.host, other.port)));
        let known = Mutex::new([first.clone()].into_iter().chain(others).collect());
        Ok(Sentinels { master, known, epoch: AtomicU64::new(0) })
    }

    /// Returns the primary according to the first Sentinel that responds.
    pub async fn primary(&self) -> Result<Instance, Error> {
        let (mut known, mut first_error) = (self.known.lock().clone(), None);
        for index in 0..known.len() {
            match masters(&known[index]).await {
                Ok(masters) => {
                    if let Some(primary) = masters.into_iter().find(|master| master.name == self.master) {
                        known.rotate_left(index);
                        *self.known.lock() = known;
                        self.epoch.store(primary.epoch, Ordering::Relaxed);
                        return Ok(primary);
                    }
                }
                Err(error) => first_error = first_error.or(Some(error)),
            }
        }
        let cause = first_error.map(|error| format!(" {error}")).unwrap_or_default();
        Err(Error::new(ErrorKind::Unreachable, format!("No Sentinel reports the primary of `{}`.{cause}", self.master)))
    }

    /// Returns whether no other Sentinel that responds knows of a failover or of a newer primary. Only the Sentinel that leads a
    /// failover reports it.
    pub async fn others_agree(&self) -> bool {
        let (known, epoch) = (self.known.lock().clone(), self.epoch.load(Ordering::Relaxed));
        for other in known.iter().skip(1).filter(|other| !other.is_denied("SENTINEL")) {
            let Ok(found) = tokio::time::timeout(CONFIRMATION_TIMEOUT, masters(other)).await else {
                other.deny("SENTINEL");
                continue;
            };
            let master = found.unwrap_or_default().into_iter().find(|master| master.name == self.master);
            if master.is_some_and(|master| master.is_failing_over || master.epoch > epoch) {
                return false;
            }
        }
        true
    }
}

async fn masters(sentinel: &Connection) -> Result<Vec<Instance>, Error> {
    Ok(instances(&sentinel.check(sentinel.command(&["SENTINEL", "MASTERS"]).await?)?))
}

fn instances(response: &Value) -> Vec<Instance> {
    let instance = |fields: &Value| {
        let field = |name| list(fields).as_chunks::<2>().0.iter().find(|pair| text(&pair[0]).as_deref() == Some(name));
        let field = |name| text(&field(name)?[1]);
        Some(Instance {
            name: field("name")?,
            host: field("ip")?,
            port: field("port")?.parse().ok()?,
            epoch: field("config-epoch").and_then(|epoch| epoch.parse().ok()).unwrap_or(0),
            is_failing_over: field("flags").is_some_and(|flags| flags.contains("failover_in_progress")),
        })
    };
    list(response).iter().filter_map(instance).collect()
}

fn unknown_master(sentinel: &Address, names: &[String]) -> Error {
    let message = match names {
        [] => format!("The Sentinel at {sentinel} does not monitor any masters."),
        [first, ..] => format!(
            "The Sentinel at {sentinel} monitors {}. Add the master name to the address, for example #{first}.",
            names.join(", ")
        ),
    };
    Error::new(ErrorKind::InvalidInput, message)
}
