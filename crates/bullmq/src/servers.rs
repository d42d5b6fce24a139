//! The servers that have the queues: a single one, the primary that a Sentinel names, or those of a cluster.

use crate::address::Address;
use crate::error;
use crate::link::Link;
use crate::names::Names;
use crate::ranges::EVAL_COMMANDS;
use crate::value::{list, number, text};
use onceover_backend::{Error, ErrorKind};
use redis::{Pipeline, Value};
use std::sync::{Arc, Mutex, PoisonError};

/// How servers belong together.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Kind {
    Single,
    /// A Sentinel says who is the primary.
    Watched,
    /// Each has some of the queues.
    Cluster,
}

/// What was found at an address.
#[derive(Clone)]
struct Found {
    kind: Kind,
    links: Vec<Link>,
    about: About,
}

/// What a server says of itself.
#[derive(Clone, Debug)]
pub struct About {
    /// What it is and where.
    pub title: String,
    /// It takes no changes.
    pub is_replica: bool,
    /// Ways in which it throws keys away.
    pub eviction: Option<String>,
}

/// All of them. Copies share their connections.
#[derive(Clone)]
pub struct Servers {
    address: Address,
    /// What was found at first.
    pub about: About,
    found: Arc<Mutex<Found>>,
}

impl Servers {
    /// Connects, and asks what kind of server it is.
    ///
    /// # Errors
    /// Nobody answers, the login is refused, or a Sentinel leaves a choice.
    pub async fn open(address: Address) -> Result<Servers, Error> {
        let found = find(&address).await?;
        Ok(Servers { address, about: found.about.clone(), found: Arc::new(Mutex::new(found)) })
    }

    /// Those that have queues. They are looked for anew after one was lost.
    pub async fn all(&self) -> Result<Vec<Link>, Error> {
        let known = self.known();
        if known.kind == Kind::Single || !known.links.iter().any(Link::is_lost) {
            return Ok(known.links);
        }
        let found = find(&self.address).await?;
        let links = found.links.clone();
        *self.found.lock().unwrap_or_else(PoisonError::into_inner) = found;
        Ok(links)
    }

    /// The one that has this queue.
    pub async fn of(&self, names: &Names) -> Result<Link, Error> {
        let links = self.all().await?;
        let first = links.first().ok_or_else(|| Error::new(ErrorKind::Other, "The cluster has no servers."))?;
        if links.len() == 1 {
            return Ok(first.clone());
        }
        // Whichever is asked names the right one.
        let mut question = Pipeline::new();
        question.cmd("EXISTS").arg(names.at("meta"));
        let answer = first.try_all(&question).await?.pop().unwrap_or_default();
        let moved = match &answer {
            Value::ServerError(error) if error.code() == "MOVED" => error.details().unwrap_or_default().to_owned(),
            _ => return first.good(answer).map(|_| first.clone()),
        };
        let (host, port) = moved.split(' ').nth(1).and_then(|to| to.rsplit_once(':')).unwrap_or_default();
        let same = first.address.host();
        let address = first.address.at(if host.is_empty() { &same } else { host }, port.parse().unwrap_or_default());
        let known = links.iter().find(|link| link.address.to_string() == address.to_string());
        Ok(known.cloned().unwrap_or_else(|| Link::new(address)))
    }

    /// The same way to a queue as before, or a new one if the server was lost.
    pub async fn still(&self, link: &Link, names: &Names) -> Result<Link, Error> {
        if link.is_lost() { self.of(names).await } else { Ok(link.clone()) }
    }

    /// Returns a warning if reads are slow because this user was denied the commands that check sizes.
    pub fn missing_permissions(&self) -> Option<String> {
        let links = self.known().links;
        let lacks = |commands: &[&str]| links.iter().any(|link| commands.iter().all(|command| link.is_denied(command)));
        let missing =
            [(lacks(&["HSTRLEN"]), "`+hstrlen`"), (lacks(&EVAL_COMMANDS), "`+eval_ro` (`+eval` before Redis 7)")];
        let missing: Vec<&str> =
            missing.into_iter().filter_map(|(is_missing, name)| is_missing.then_some(name)).collect();
        (!missing.is_empty()).then(|| {
            format!(
                "This Redis user does not have permission to check the size of values. Reading is slower, and stops \
                 when Redis is low on memory. Grant {}.",
                missing.join(" and ")
            )
        })
    }

    fn known(&self) -> Found {
        self.found.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }
}

async fn find(address: &Address) -> Result<Found, Error> {
    let (link, info) = greet(address).await?;
    let kind = info.fact("redis_mode").or_else(|| info.fact("server_mode")).unwrap_or_default();
    match kind {
        "sentinel" => {
            let link = Link::new(primary(&link, address).await?);
            let info = Info::of(&link).await?;
            Ok(Found { kind: Kind::Watched, about: info.about(&link.address), links: vec![link] })
        }
        "cluster" => {
            let mut about = info.about(address);
            let links = members(&link).await?;
            about.is_replica = false;
            Ok(Found { kind: Kind::Cluster, about, links })
        }
        _ => Ok(Found { kind: Kind::Single, about: info.about(address), links: vec![link] }),
    }
}

/// The login in an address may be meant for the servers behind a Sentinel, which has none itself.
async fn greet(address: &Address) -> Result<(Link, Info), Error> {
    let link = Link::new(address.clone());
    match Info::of(&link).await {
        Ok(info) => Ok((link, info)),
        Err(failure) if failure.kind == ErrorKind::Unauthenticated => {
            let open = Link::new(address.without_login());
            match Info::of(&open).await {
                Ok(info) if info.fact("redis_mode") == Some("sentinel") => Ok((open, info)),
                _ => Err(failure),
            }
        }
        Err(failure) => Err(failure),
    }
}

/// The address of the primary that a Sentinel watches.
async fn primary(sentinel: &Link, address: &Address) -> Result<Address, Error> {
    let mut question = Pipeline::new();
    question.cmd("SENTINEL").arg("MASTERS");
    let masters = sentinel.all(&question).await?;
    let masters: Vec<Vec<String>> =
        masters.iter().flat_map(list).map(|one| list(one).iter().filter_map(text).collect()).collect();
    let fact = |one: &[String], name: &str| one.chunks(2).find(|pair| pair[0] == name)?.get(1).cloned();
    let names: Vec<String> = masters.iter().filter_map(|one| fact(one, "name")).collect();
    let meant = match &address.master {
        Some(name) => masters.iter().find(|one| fact(one, "name").as_ref() == Some(name)),
        None if masters.len() == 1 => masters.first(),
        None => None,
    };
    let Some(meant) = meant else {
        let text = match &names[..] {
            [] => format!("The Sentinel at {address} does not monitor any masters."),
            names => format!(
                "The Sentinel at {address} monitors {}. Add the master name to the address, for example #{}.",
                names.join(", "),
                names[0]
            ),
        };
        return Err(Error::new(ErrorKind::InvalidInput, text));
    };
    let port = fact(meant, "port").and_then(|port| port.parse().ok()).unwrap_or_default();
    Ok(address.at(&fact(meant, "ip").unwrap_or_default(), port))
}

/// The primaries of a cluster.
async fn members(link: &Link) -> Result<Vec<Link>, Error> {
    let mut question = Pipeline::new();
    question.cmd("CLUSTER").arg("SLOTS");
    let answer = link.all(&question).await?;
    let mut found: Vec<Link> = Vec::new();
    for range in answer.iter().flat_map(list) {
        let Some([host, port, ..]) = list(range).get(2).map(list) else { continue };
        // A server that does not know its own name leaves it out.
        let host = text(host).filter(|host| !host.is_empty() && host != "?").unwrap_or_else(|| link.address.host());
        let port = number(port).and_then(|port| u16::try_from(port).ok()).unwrap_or_default();
        let address = link.address.at(&host, port);
        if !found.iter().any(|known| known.address.to_string() == address.to_string()) {
            found.push(Link::new(address));
        }
    }
    Ok(found)
}

/// What `INFO` tells.
struct Info(String);

impl Info {
    async fn of(link: &Link) -> Result<Info, Error> {
        let mut commands = Pipeline::new();
        for section in ["server", "memory", "replication"] {
            commands.cmd("INFO").arg(section);
        }
        let mut told = String::new();
        for answer in link.try_all(&commands).await? {
            // Some services and users may not tell. What can be read shows later.
            if !error::lacks_command(&answer) {
                told.push_str(&text(&link.good(answer)?).unwrap_or_default());
            }
        }
        Ok(Info(told))
    }

    fn fact(&self, name: &str) -> Option<&str> {
        self.0.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(':'))
    }

    fn about(&self, address: &Address) -> About {
        let server = match (self.fact("valkey_version"), self.fact("redis_version")) {
            (Some(version), _) => format!("Valkey {version}"),
            (None, Some(version)) => format!("Redis {version}"),
            (None, None) => "Redis".to_owned(),
        };
        let policy = self.fact("maxmemory_policy").filter(|policy| *policy != "noeviction");
        About {
            title: format!("{server} at {address}"),
            is_replica: self.fact("role") == Some("slave"),
            eviction: policy.filter(|_| self.fact("maxmemory") != Some("0")).map(str::to_owned),
        }
    }
}
