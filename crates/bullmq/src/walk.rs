//! Goes through the names of all keys of a server, for what cannot be found otherwise: there is no list of them. It takes its
//! time, so that the server has a fifth of a core to do for it at most.

use crate::error;
use crate::link::Link;
use crate::names::{Names, beginnings};
use crate::owners::AT_ONCE;
use crate::value::{self, list, number, text};
use onceover_backend::Error;
use onceover_backend::budget::batches;
use redis::{Pipeline, Value};
use std::collections::BTreeSet;
use std::time::{Duration, Instant};

/// Names that Redis looks at in one go: 0.4 ms.
const COUNT: u64 = 250;
/// A walk starts with one name, because deduplication keys can be as long as payloads, and grows by this factor.
const GROWTH: u64 = 4;
/// Five times as long as that.
const PAUSE: Duration = Duration::from_millis(2);
/// Names of a first glance. The names are in no order, so a queue with many keys shows in any thousand of them.
const GLANCE: u64 = 1_000;

/// The names that match a pattern.
pub struct Walk {
    /// Where it goes.
    pub link: Link,
    pattern: String,
    /// Where it goes on; none at the end.
    cursor: Option<String>,
    /// Names looked at so far, about.
    pub seen: u64,
    /// Names to look at in the next step.
    count: u64,
    /// Bytes of the longest name so far.
    longest: usize,
    /// When the last names came.
    told_at: Option<Instant>,
}

impl Walk {
    /// From the beginning.
    pub fn new(link: Link, pattern: String) -> Walk {
        Walk { link, pattern, cursor: Some("0".to_owned()), seen: 0, count: 1, longest: 1, told_at: None }
    }

    /// Some names, which may have been told before; none at the end.
    pub async fn next(&mut self) -> Result<Option<Vec<String>>, Error> {
        let Some(cursor) = self.cursor.clone() else { return Ok(None) };
        // What was asked of the names meanwhile took time, too.
        if let Some(left) = self.told_at.and_then(|told| PAUSE.checked_sub(told.elapsed())) {
            tokio::time::sleep(left).await;
        }
        let budget = self.link.room().await?.budget();
        let mut scan = Pipeline::new();
        scan.cmd("SCAN").arg(cursor).arg("MATCH").arg(&self.pattern).arg("COUNT").arg(self.count);
        let answers = self.link.all(&scan).await?;
        self.told_at = Some(Instant::now());
        let [cursor, names] = answers.first().map_or(&[][..], list) else {
            self.cursor = None;
            return Ok(None);
        };
        self.cursor = text(cursor).filter(|cursor| cursor != "0");
        self.seen += self.count;
        self.longest = list(names).iter().map(value::size).fold(self.longest, usize::max);
        let fitting = (budget / self.longest) as u64;
        self.count = (self.count * GROWTH).min(fitting).clamp(1, COUNT);
        // BullMQ writes no name that is not UTF-8.
        Ok(Some(list(names).iter().filter_map(text).collect()))
    }
}

/// The queues that show at once, without a walk to the end.
pub async fn glance(link: &Link) -> Result<Vec<Names>, Error> {
    let (mut walk, mut maybe) = (Walk::new(link.clone(), "*".to_owned()), BTreeSet::new());
    while walk.seen < GLANCE {
        let Some(names) = walk.next().await? else { break };
        maybe.extend(names.iter().flat_map(|name| beginnings(name)).map(str::to_owned));
    }
    let maybe: Vec<&str> = maybe.iter().map(String::as_str).collect();
    let known = are_queues(link, &maybe).await?;
    Ok(maybe.iter().zip(known).filter(|(_, known)| *known).map(|(one, _)| Names::new(one)).collect())
}

/// Whether BullMQ keeps a queue under these beginnings. Other programs have names with `:de:` too, such as translations.
pub async fn are_queues(link: &Link, beginnings: &[&str]) -> Result<Vec<bool>, Error> {
    let mut found = Vec::with_capacity(beginnings.len());
    if beginnings.is_empty() {
        return Ok(found);
    }
    for part in batches(beginnings, AT_ONCE, link.room().await?.budget(), |beginning| 2 * beginning.len()) {
        let mut commands = Pipeline::new();
        for beginning in part {
            let names = Names::new(beginning);
            commands.cmd("HMGET").arg(names.at("meta")).arg(&["opts.maxLenEvents", "version"]);
            // What only a flow has added to has no such settings.
            commands.cmd("TYPE").arg(names.at("events"));
        }
        let answers = link.try_all(&commands).await?;
        // A user may be kept from some keys, whose queues are then none of his; but he has to have the commands.
        if let Some(lacking) = answers.iter().find(|answer| error::lacks_command(answer)) {
            link.good(lacking.clone())?;
        }
        found.extend(answers.chunks(2).map(|answers| {
            let has_settings = list(&answers[0]).iter().any(|value| *value != Value::Nil);
            has_settings || text(&answers[1]).as_deref() == Some("stream")
        }));
    }
    Ok(found)
}

/// How many keys a server has, as far as it tells.
pub async fn size(link: &Link) -> Result<Option<u64>, Error> {
    let mut command = Pipeline::new();
    command.cmd("DBSIZE");
    let answers = link.try_all(&command).await?;
    Ok(answers.first().and_then(number).and_then(|size| u64::try_from(size).ok()))
}
