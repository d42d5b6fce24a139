//! Finds queues: those with many keys at once, the others by a walk over all names.

use crate::link::Link;
use crate::names::Names;
use crate::queues;
use crate::servers::Servers;
use crate::walk::{Walk, are_queues, glance, size};
use onceover_backend::Error;
use std::collections::{HashSet, VecDeque};

/// Steps after which somebody who watches hears of the progress.
const STEPS: usize = 20;

/// All queues, or the one that somebody named.
pub struct Finder {
    /// Where it looks.
    pub servers: Servers,
    queue: Option<String>,
    /// Servers that are still to be walked through; none before the first step.
    ahead: Option<VecDeque<Link>>,
    walk: Option<Walk>,
    told: HashSet<Names>,
    /// Names looked at so far, about.
    pub seen: u64,
    /// Out of how many.
    pub of: Option<u64>,
}

impl Finder {
    /// From the beginning.
    pub fn new(servers: Servers, queue: Option<&str>) -> Finder {
        let queue = queue.map(str::to_owned);
        Finder { servers, queue, ahead: None, walk: None, told: HashSet::new(), seen: 0, of: None }
    }

    /// Queues of one server that were not told before; none at the end. After a failure it begins anew.
    pub async fn next(&mut self) -> Result<Option<(Link, Vec<Names>)>, Error> {
        let found = self.step().await;
        if found.is_err() {
            self.begin_anew(&[]);
        }
        found
    }

    /// Tells these queues once more, because something went wrong with them. Another server may have taken the place.
    pub fn begin_anew(&mut self, queues: &[Names]) {
        for names in queues {
            self.told.remove(names);
        }
        (self.ahead, self.walk, self.seen) = (None, None, 0);
    }

    async fn step(&mut self) -> Result<Option<(Link, Vec<Names>)>, Error> {
        if let Some(queue) = &self.queue {
            if !self.told.is_empty() {
                return Ok(None);
            }
            let (link, names) = queues::named(&self.servers, queue).await?;
            return Ok(Some(self.fresh(link, vec![names])));
        }
        if self.ahead.is_none() {
            let links = self.servers.all().await?;
            let mut all = Some(0);
            for link in &links {
                all = all.zip(size(link).await?).map(|(all, more)| all + more);
            }
            (self.of, self.ahead) = (all, Some(links.into()));
        }
        let Some(walk) = &mut self.walk else {
            let Some(link) = self.ahead.as_mut().and_then(VecDeque::pop_front) else { return Ok(None) };
            let found = glance(&link).await?;
            self.walk = Some(Walk::new(link.clone(), "*:meta".to_owned()));
            return Ok(Some(self.fresh(link, found)));
        };
        let (link, mut found) = (walk.link.clone(), Vec::new());
        let mut at_end = false;
        for _ in 0..STEPS {
            let before = walk.seen;
            let Some(names) = walk.next().await? else {
                at_end = true;
                break;
            };
            self.seen += walk.seen - before;
            let maybe: Vec<&str> = names.iter().filter_map(|name| name.strip_suffix(":meta")).collect();
            let known = are_queues(&link, &maybe).await?;
            found.extend(maybe.iter().zip(known).filter(|(_, known)| *known).map(|(one, _)| Names::new(one)));
        }
        if at_end {
            self.walk = None;
        }
        Ok(Some(self.fresh(link, found)))
    }

    fn fresh(&mut self, link: Link, found: Vec<Names>) -> (Link, Vec<Names>) {
        (link, found.into_iter().filter(|names| self.told.insert(names.clone())).collect())
    }
}
