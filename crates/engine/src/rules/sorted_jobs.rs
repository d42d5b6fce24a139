//! Pages of jobs in a chosen order. Each queue has a sorted index for each state, and a page merges those indexes.

use crate::api::view::{JobOrder, JobsPage, JobsQuery, ScanAction};
use crate::collections::ranked_set::RankedSet;
use crate::model::ids::Generation;
use crate::model::job::Job;
use crate::model::job_state::JobState;
use crate::model::limits::PAGE_SCAN_MAX;
use crate::state::Engine;
use crate::state::page_order::{Cursor, PAGE_ORDER};
use crate::time::Timestamp;
use std::collections::{BTreeMap, BinaryHeap};

/// The state's index and the queue's name, as far as the order depends on them. The indexes of one group are merged.
type Group<'a> = (usize, &'a str);
type Entry = (Timestamp, Generation);
type Index = RankedSet<Entry>;

impl Engine {
    /// Returns a page like [`Engine::jobs_page`], in another order.
    pub fn sorted_jobs_page(
        &self,
        query: &JobsQuery,
        order: JobOrder,
        reverse: bool,
        filter: &mut dyn FnMut(&Job) -> ScanAction,
    ) -> JobsPage {
        let after = query.after.as_deref().and_then(parse_cursor);
        let mut groups: Vec<_> = self.grouped_indexes(query, order).into_iter().collect();
        if let Some((start, _)) = after {
            groups.retain(|(group, _)| if reverse { *group <= start } else { *group >= start });
        }
        if reverse {
            groups.reverse();
        }
        let (mut page, mut last) = (JobsPage::default(), after);
        for (group, indexes) in groups {
            let from = after.filter(|(start, _)| *start == group).map(|(_, entry)| entry);
            for entry in merge(&indexes, from, reverse) {
                let action = filter(self.job(entry.1));
                if action == ScanAction::Stop || page.jobs.len() == query.limit || page.scanned == PAGE_SCAN_MAX {
                    page.next = Some(last.map_or_else(Cursor::start, format_cursor));
                    return page;
                }
                page.scanned += 1;
                last = Some((group, entry));
                if action == ScanAction::Include {
                    page.jobs.push(entry.1);
                }
            }
        }
        page
    }

    fn grouped_indexes(&self, query: &JobsQuery, order: JobOrder) -> BTreeMap<Group<'_>, Vec<&Index>> {
        let mut groups: BTreeMap<Group<'_>, Vec<&Index>> = BTreeMap::new();
        for queue in self.queues.iter().filter(|queue| query.queue.as_ref().is_none_or(|name| *name == queue.name)) {
            for (position, state) in PAGE_ORDER.into_iter().enumerate() {
                let (group, index) = match order {
                    JobOrder::Failed if state == JobState::Failed => ((0, ""), &queue.failed),
                    JobOrder::Created | JobOrder::Failed => ((0, ""), queue.by_age(state)),
                    JobOrder::Queue => ((0, &*queue.name), queue.by_age(state)),
                    JobOrder::State => ((position, ""), queue.by_age(state)),
                };
                if !index.is_empty() && query.state.is_none_or(|requested| requested == state) {
                    groups.entry(group).or_default().push(index);
                }
            }
        }
        groups
    }
}

/// Iterates over the entries that follow `after`, newest first unless `reverse` is set.
fn merge<'a>(indexes: &[&'a Index], after: Option<Entry>, reverse: bool) -> impl Iterator<Item = Entry> + use<'a> {
    let remaining = |index: &&'a Index| match after {
        None => index.iter(),
        Some((at, generation)) if reverse => {
            index.slice(index.rank(&(at, Generation(generation.0.saturating_add(1))))..index.len())
        }
        Some(entry) => index.slice(0..index.rank(&entry)),
    };
    let mut slices: Vec<_> = indexes.iter().map(remaining).collect();
    let mut advance = move |source: usize| {
        let (at, generation) = *if reverse { slices[source].next() } else { slices[source].next_back() }?;
        // The heap returns its greatest item, and inverting the bits reverses the order.
        let rank = if reverse { (!at.0, !generation.0) } else { (at.0, generation.0) };
        Some((rank, source, (at, generation)))
    };
    let mut heads: BinaryHeap<_> = (0..indexes.len()).filter_map(&mut advance).collect();
    std::iter::from_fn(move || {
        let (_, source, entry) = heads.pop()?;
        heads.extend(advance(source));
        Some(entry)
    })
}

fn format_cursor(((state, queue), (at, generation)): (Group<'_>, Entry)) -> String {
    format!("{}/{}/{state}/{queue}", at.0, generation.0)
}

/// Returns `None` for the start of the list, and for text that is not a cursor.
fn parse_cursor(text: &str) -> Option<(Group<'_>, Entry)> {
    let mut fields = text.splitn(4, '/');
    let entry = (Timestamp(fields.next()?.parse().ok()?), Generation(fields.next()?.parse().ok()?));
    Some(((fields.next()?.parse().ok()?, fields.next()?), entry))
}
