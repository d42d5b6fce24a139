//! All deduplication keys: first those that absorbed adds lately, then the rest, found by one walk over all names.

use crate::events;
use crate::link::Link;
use crate::lists::Lists;
use crate::names::{Names, as_key, literally};
use crate::owners::{AT_ONCE, Wanted, read};
use crate::queues;
use crate::servers::Servers;
use crate::walk::{Walk, are_queues, glance, size};
use onceover_backend::{Error, Key, Page, Pages, async_trait};
use std::collections::{HashMap, HashSet, VecDeque};
use std::hash::{BuildHasher, RandomState};

/// Steps after which somebody who watches hears of the progress.
const STEPS: usize = 100;
/// Names that end in `:de:…`, `:dn:…` or `:meta`, and a few others.
const KEYS_AND_QUEUES: &str = "*:[dm][en][:t]*";

/// All deduplication keys, or those of a queue.
pub struct KeyPass {
    servers: Servers,
    /// What somebody typed.
    queue: Option<String>,
    /// Servers that are still to be walked through; none before the first step.
    ahead: Option<VecDeque<Link>>,
    walk: Option<Walk>,
    /// What names begin with that may be those of a queue, and whether there is one.
    queues: HashMap<String, bool>,
    /// Keys told so far, as numbers: a walk can come across a name twice.
    told: HashSet<u64>,
    hasher: RandomState,
    lists: Lists,
    found: Vec<Wanted>,
    seen: u64,
    of: Option<u64>,
}

impl KeyPass {
    /// From the beginning.
    pub fn new(servers: Servers, queue: Option<&str>) -> KeyPass {
        KeyPass {
            servers,
            queue: queue.map(str::to_owned),
            ahead: None,
            walk: None,
            queues: HashMap::new(),
            told: HashSet::new(),
            hasher: RandomState::new(),
            lists: Lists::default(),
            found: Vec::new(),
            seen: 0,
            of: None,
        }
    }

    async fn step(&mut self) -> Result<Option<Page<Key>>, Error> {
        if self.ahead.is_none() {
            self.begin().await?;
        }
        if self.walk.is_none() {
            let Some(link) = self.ahead.as_mut().and_then(VecDeque::pop_front) else { return Ok(None) };
            let at_once = self.at_once(&link).await;
            self.walk = Some(Walk::new(link, self.pattern()));
            self.meet(at_once?).await?;
            return self.part().await;
        }
        for _ in 0..STEPS {
            let Some(walk) = &mut self.walk else { break };
            match walk.next().await? {
                Some(names) => self.take(names).await?,
                None if self.found.is_empty() => {
                    (self.walk, self.seen) = (None, self.seen + walk.seen);
                    return Ok(Some(Page { rows: Vec::new(), scanned: self.seen, total: self.of }));
                }
                None => break,
            }
            if self.found.len() >= AT_ONCE {
                break;
            }
        }
        self.part().await
    }

    /// Reads the keys that were found.
    async fn part(&mut self) -> Result<Option<Page<Key>>, Error> {
        let Some(walk) = &self.walk else { return Ok(None) };
        let rows = read(&walk.link, &mut self.lists, &self.found).await?;
        self.found.clear();
        Ok(Some(Page { rows, scanned: self.seen + walk.seen, total: self.of }))
    }

    async fn begin(&mut self) -> Result<(), Error> {
        let links = match &self.queue {
            Some(queue) if queue.contains(':') => vec![self.servers.of(&Names::new(queue)).await?],
            _ => self.servers.all().await?,
        };
        let mut all = Some(0);
        for link in &links {
            all = all.zip(size(link).await?).map(|(all, more)| all + more);
        }
        (self.of, self.ahead) = (all, Some(links.into()));
        Ok(())
    }

    fn pattern(&self) -> String {
        match &self.queue {
            Some(queue) if queue.contains(':') => format!("{}:d[en]:*", literally(queue)),
            Some(queue) => format!("*:{}:d[en]:*", literally(queue)),
            None => KEYS_AND_QUEUES.to_owned(),
        }
    }

    /// The queues that can be found without a walk.
    async fn at_once(&self, link: &Link) -> Result<Vec<String>, Error> {
        let found = match &self.queue {
            Some(queue) => queues::usual(link, queue).await?.into_iter().collect(),
            None => glance(link).await?,
        };
        Ok(found.iter().map(|names| names.beginning().to_owned()).collect())
    }

    /// Whether a queue is wanted whose names begin so.
    fn fits(&self, beginning: &str) -> bool {
        match &self.queue {
            Some(queue) if queue.contains(':') => beginning == queue,
            Some(queue) => beginning.rsplit(':').next() == Some(queue),
            None => true,
        }
    }

    /// Looks for keys in the newest events of queues that are new: those that absorb adds are there.
    async fn meet(&mut self, queues: Vec<String>) -> Result<(), Error> {
        let Some(link) = self.walk.as_ref().map(|walk| walk.link.clone()) else { return Ok(()) };
        for beginning in queues {
            let names = Names::new(&beginning);
            for key in events::newest_keys(&link, &names).await? {
                self.find(&names, &key);
            }
            self.queues.insert(beginning, true);
        }
        Ok(())
    }

    /// Keeps the names of deduplication keys that are new.
    async fn take(&mut self, names: Vec<String>) -> Result<(), Error> {
        let Some(link) = self.walk.as_ref().map(|walk| walk.link.clone()) else { return Ok(()) };
        let unknown: HashSet<&str> = names
            .iter()
            .flat_map(|name| as_key(name).map(|(beginning, _)| beginning).chain(name.strip_suffix(":meta")))
            .filter(|beginning| self.fits(beginning) && !self.queues.contains_key(*beginning))
            .collect();
        let unknown: Vec<&str> = unknown.into_iter().collect();
        let known = are_queues(&link, &unknown).await?;
        let (queues, others): (Vec<_>, Vec<_>) = unknown.into_iter().zip(known).partition(|(_, known)| *known);
        self.queues.extend(others.into_iter().map(|(beginning, _)| (beginning.to_owned(), false)));
        self.meet(queues.into_iter().map(|(beginning, _)| beginning.to_owned()).collect()).await?;
        for name in &names {
            let is_queue = |(beginning, _): &(&str, &str)| self.queues.get(*beginning) == Some(&true);
            let Some((beginning, key)) = as_key(name).find(is_queue) else { continue };
            self.find(&Names::new(beginning), key);
        }
        Ok(())
    }

    /// After a failure: another server may have taken the place, and one that was started anew has other cursors. What was told is
    /// not told again.
    fn begin_anew(&mut self) {
        for one in std::mem::take(&mut self.found) {
            self.told.remove(&self.hasher.hash_one((&one.names, one.key.as_str())));
        }
        self.queues.clear();
        (self.ahead, self.walk, self.seen) = (None, None, 0);
    }

    fn find(&mut self, names: &Names, key: &str) {
        if self.told.insert(self.hasher.hash_one((names, key))) {
            self.found.push(Wanted { names: names.clone(), key: key.to_owned() });
        }
    }
}

#[async_trait]
impl Pages<Key> for KeyPass {
    async fn next(&mut self) -> Result<Option<Page<Key>>, Error> {
        let part = self.step().await;
        if part.is_err() {
            self.begin_anew();
        }
        part
    }
}
