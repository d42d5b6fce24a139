//! Which jobs wait. Lists can have millions of entries, and Redis serves nobody else while it searches one, so they are read in
//! parts, once for all keys of a queue.

use crate::link::Link;
use crate::names::Names;
use crate::value::list;
use onceover_backend::Error;
use redis::{Pipeline, Value};
use std::collections::{HashMap, HashSet};
use std::hash::{BuildHasher, RandomState};

/// Entries of a part: 0.1 ms.
const PART: isize = 1_000;
/// Entries that are read twice: a list that loses entries while it is read moves up.
const OVERLAP: isize = 100;
/// Ready jobs. BullMQ 4 and 5 keep those of a paused queue in the second.
const LISTS: [&str; 2] = ["wait", "paused"];

/// The jobs that were seen to wait, of each queue that was asked for.
#[derive(Default)]
pub struct Lists {
    /// Ids as numbers, so that millions of them fit.
    queues: HashMap<Names, HashSet<u64>>,
    hasher: RandomState,
}

impl Lists {
    /// Whether a job waits, or did when its queue was read. Jobs that came since are looked for at both ends.
    pub async fn has(&mut self, link: &Link, names: &Names, job: &str) -> Result<bool, Error> {
        let id = self.hasher.hash_one(job.as_bytes());
        match self.queues.get(names) {
            Some(ids) if ids.contains(&id) => return Ok(true),
            Some(_) => self.read_ends(link, names).await?,
            None => self.read_all(link, names).await?,
        }
        Ok(self.queues.get(names).is_some_and(|ids| ids.contains(&id)))
    }

    /// It waited when it was read before, and is in no other place now.
    pub fn remember(&mut self, names: &Names, job: &str) {
        self.queues.entry(names.clone()).or_default().insert(self.hasher.hash_one(job.as_bytes()));
    }

    /// The next question about this queue reads it anew.
    pub fn forget(&mut self, names: &Names) {
        self.queues.remove(names);
    }

    async fn read_all(&mut self, link: &Link, names: &Names) -> Result<(), Error> {
        for name in LISTS {
            let mut from = 0;
            while self.read(link, names, &[(name, from, from + PART - 1)]).await? == PART as usize {
                from += PART - OVERLAP;
            }
        }
        Ok(())
    }

    async fn read_ends(&mut self, link: &Link, names: &Names) -> Result<(), Error> {
        let ends = LISTS.map(|name| [(name, 0, PART - 1), (name, -PART, -1)]);
        self.read(link, names, ends.as_flattened()).await?;
        Ok(())
    }

    /// Reads parts of lists, each from one place to another, and says how many entries that were.
    async fn read(&mut self, link: &Link, names: &Names, parts: &[(&str, isize, isize)]) -> Result<usize, Error> {
        let mut commands = Pipeline::new();
        for (name, from, to) in parts {
            commands.cmd("LRANGE").arg(names.at(name)).arg(from).arg(to);
        }
        let answers = link.all(&commands).await?;
        let ids = self.queues.entry(names.clone()).or_default();
        ids.extend(answers.iter().flat_map(list).filter_map(|job| match job {
            Value::BulkString(id) => Some(self.hasher.hash_one(&id[..])),
            _ => None,
        }));
        Ok(answers.iter().map(|answer| list(answer).len()).sum())
    }
}
