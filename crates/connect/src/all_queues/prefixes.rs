//! Resolves a name without a prefix on a Redis server, where finding its queues takes a scan.

use super::AllQueues;
use onceover_backend::budget::{PREFIX_SEARCH_TIME, time_limit};
use onceover_backend::{
    Add, AddsMode, Backend, ErrorKind, Instant, Omission, Page, Pages, QueueName, Result, System, async_trait,
    join_list,
};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{MutexGuard, PoisonError};

/// The most queues that a note names.
const NAMED_MAX: usize = 5;

/// The queues that have one name.
#[derive(Clone, Default)]
pub(super) struct Prefixed {
    /// The one with the default prefix is first.
    pub queues: Vec<QueueName>,
    /// Says that there may be more.
    pub gap: Option<String>,
}

impl Prefixed {
    /// Names the queues that a change leaves out. If none has the default prefix, the backend refuses the name as ambiguous instead.
    pub fn change_note(&self) -> Option<String> {
        let (chosen, others) = self.queues.split_first()?;
        if others.is_empty() || !chosen.has_default_prefix() {
            return self.gap.clone();
        }
        let mut names: Vec<String> = others.iter().take(NAMED_MAX).map(|queue| format!("`{queue}`")).collect();
        if others.len() > NAMED_MAX {
            names.push(format!("one of {} more", others.len() - NAMED_MAX));
        }
        Some(format!(
            "This applies only to the queue `{chosen}`. For another queue with that name, use {}.",
            join_list(names.into_iter(), "or")
        ))
    }
}

impl AllQueues {
    /// Lifts the time limit on the search for a name's prefixes, for a check that must not miss a queue.
    #[must_use]
    pub fn searching_all_prefixes(self) -> AllQueues {
        AllQueues { searches_all_prefixes: true, ..self }
    }

    pub(super) fn searched_names(&self) -> MutexGuard<'_, BTreeMap<String, Prefixed>> {
        self.prefixed.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns no queues if the name has a prefix, or the server is not Redis. Each name is searched for once.
    pub(super) async fn prefixed(&self, typed: &str) -> Result<Prefixed> {
        if self.main.system() != System::BullMq || typed.contains(':') {
            return Ok(Prefixed::default());
        }
        if let Some(known) = self.searched_names().get(typed) {
            return Ok(known.clone());
        }
        let found = self.search_prefixes(typed).await?;
        self.searched_names().insert(typed.to_owned(), found.clone());
        Ok(found)
    }

    async fn search_prefixes(&self, name: &str) -> Result<Prefixed> {
        let started = Instant::now();
        let mut pages = self.main.queues_named(name);
        let mut found = BTreeSet::new();
        let cause = loop {
            // Without this queue, the name has no meaning until the search is complete.
            let has_default = found.iter().any(QueueName::has_default_prefix);
            if has_default && !self.searches_all_prefixes && started.elapsed() > time_limit(PREFIX_SEARCH_TIME) {
                break Some("The search reached its time limit.".to_owned());
            }
            match pages.next().await {
                Ok(Some(page)) => found.extend(page.rows),
                Ok(None) => break None,
                Err(error) if has_default && error.kind != ErrorKind::ServerChanged => break Some(error.message),
                Err(error) => return Err(error),
            }
        };
        let mut queues = Vec::from_iter(found);
        queues.sort_by_key(|queue| !queue.has_default_prefix());
        let gap = cause.map(|cause| {
            format!(
                "Another prefix may also have a queue named `{name}`. {cause} To skip the search, write `bull:{name}`."
            )
        });
        Ok(Prefixed { queues, gap })
    }
}

/// The adds of all queues with one name. A live list never ends, so each page has the next adds of every queue.
pub(super) struct MergedAdds {
    all: AllQueues,
    name: String,
    mode: AddsMode,
    /// Each list, and whether it has ended. Empty before the first page.
    lists: Vec<(Box<dyn Pages<Add>>, bool)>,
    /// Keeps the rows of the earlier lists if a later one fails.
    rows: Vec<Add>,
}

impl MergedAdds {
    pub fn new(all: &AllQueues, name: &str, mode: AddsMode) -> MergedAdds {
        MergedAdds { all: all.clone(), name: name.to_owned(), mode, lists: Vec::new(), rows: Vec::new() }
    }
}

#[async_trait]
impl Pages<Add> for MergedAdds {
    async fn next(&mut self) -> Result<Option<Page<Add>>> {
        if self.lists.is_empty() {
            for named in self.all.for_read(&self.name).await? {
                self.lists.push((named.backend.adds(Some(&named.queue), self.mode), false));
            }
        }
        if let [(only, _)] = &mut self.lists[..] {
            return only.next().await;
        }
        let mut scanned = 0;
        for (list, has_ended) in self.lists.iter_mut().filter(|(_, has_ended)| !has_ended) {
            let page = list.next().await?;
            *has_ended = page.is_none();
            if let Some(page) = page {
                scanned += page.scanned;
                self.rows.extend(page.rows);
            }
        }
        if self.rows.is_empty() && self.lists.iter().all(|(_, has_ended)| *has_ended) {
            return Ok(None);
        }
        Ok(Some(Page { rows: std::mem::take(&mut self.rows), scanned, total: None }))
    }

    fn omissions(&self) -> Vec<Omission> {
        self.lists.iter().flat_map(|(list, _)| list.omissions()).chain(self.all.hidden(Some(&self.name))).collect()
    }
}
