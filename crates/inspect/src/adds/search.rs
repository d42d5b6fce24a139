//! Pages of the log of adds.
//!
//! Without a filter a page is cut out of the log where it stands. With one the log is looked through in steps of
//! bounded work, between which the core serves its clients. Entries are only matched and cloned there (their payloads
//! are shared); sentences and previews are made from the clones afterwards.

use crate::adds::lost;
use crate::adds::row::{FIELDS, Field, Logged, short_row};
use crate::api::request::{AddsChip, AddsQuery, Exactly};
use crate::api::view::{AddCounts, AddGroup, AddRow, AddsPage, ApiError, ApiErrorCode};
use crate::query::core_access::run_search;
use crate::query::filter::Filter;
use crate::query::limits::{LOG_STEP_MAX, PAGE_ROWS_MAX, SEARCH_BYTES_MAX};
use crate::text::words::count;
use onceover_broker::observe::add_log::{Activity, AddEntry, Group, Mark};
use onceover_broker::{BrokerHandle, CoreView};
use onceover_engine::model::ids::Generation;
use onceover_engine::model::job_spec::Payload;
use onceover_engine::time::Timestamp;
use std::cell::Cell;
use std::collections::HashMap;

/// A page of the log, as far as it is found within `SEARCH_TIME_MAX`.
///
/// # Errors
/// The query has a mistake, or the broker does not run.
pub async fn page(broker: &BrokerHandle, query: &AddsQuery) -> Result<AddsPage, ApiError> {
    let step = |search: Search, core: &CoreView<'_>| search.step(core).with_kept(core);
    Ok(run_search(broker, Search::new(question(query)?), step, Search::is_done).await?.page())
}

/// A parsed query for adds.
pub struct Question {
    filter: Filter<Field>,
    mark: Option<Mark>,
    after: Option<Cursor>,
    limit: usize,
    /// Newest entry that the app shows already.
    since: Option<u64>,
    /// Whether repeated adds are one row.
    grouped: bool,
    /// Only the adds of this group.
    within: Option<u64>,
}

/// Where a page ended, and how many entries had matched and been looked at by then, those of earlier pages included.
#[derive(Clone, Copy, Debug)]
struct Cursor {
    /// The next page holds entries with smaller numbers.
    seq: u64,
    matching: u64,
    looked: u64,
}

impl Cursor {
    fn parse(text: &str) -> Option<Cursor> {
        let mut numbers = text.split('.').map(str::parse);
        let mut number = || numbers.next()?.ok();
        Some(Cursor { seq: number()?, matching: number()?, looked: number()? })
    }

    fn text(self) -> String {
        format!("{}.{}.{}", self.seq, self.matching, self.looked)
    }
}

/// Parses a query.
///
/// # Errors
/// The filter has a mistake, or the cursor is none of ours.
pub fn question(query: &AddsQuery) -> Result<Question, ApiError> {
    let message = "after: invalid cursor for this list".to_owned();
    let bad = || ApiError { code: ApiErrorCode::BadRequest, message };
    let after = query.after.as_deref().map(|after| Cursor::parse(after).ok_or_else(bad)).transpose()?;
    Ok(Question {
        filter: filter(query)?,
        mark: mark(query.chip),
        after,
        limit: (query.limit as usize).min(PAGE_ROWS_MAX),
        since: query.since,
        grouped: query.grouped && query.within.is_none(),
        within: query.within,
    })
}

/// Which adds are wanted, chip aside.
///
/// # Errors
/// The filter has a mistake.
pub fn filter(query: &AddsQuery) -> Result<Filter<Field>, ApiError> {
    let filter = Filter::parse(&query.filter, FIELDS)?;
    Ok(match &query.exactly {
        Some(Exactly::Key { queue, key }) => filter.with_exactly(Field::Key, key).with_exactly(Field::Queue, queue),
        Some(Exactly::Job { id }) => filter.with_exactly(Field::Id, id),
        None => filter,
    })
}

fn mark(chip: AddsChip) -> Option<Mark> {
    match chip {
        AddsChip::All => None,
        AddsChip::Collapsed => Some(Mark::Collapsed),
        AddsChip::Rejected => Some(Mark::Rejected),
        AddsChip::DataDiffers => Some(Mark::DataDiffers),
        AddsChip::Replays => Some(Mark::Replay),
        AddsChip::MayRunTwice => Some(Mark::MayRunTwice),
    }
}

/// A page in the making.
pub struct Search {
    question: Question,
    found: Option<Found>,
    /// Entries with smaller numbers are still to be checked.
    below: Option<u64>,
}

/// What the core gives for it.
struct Found {
    revision: u64,
    now: Timestamp,
    entries: Vec<AddEntry>,
    /// For each entry: the data of the job that stands for it, if the entry's own was dropped.
    kept: Vec<Option<Payload>>,
    /// Of each entry, where groups were requested.
    groups: Vec<AddGroup>,
    /// Of the last entry.
    last: Option<Cursor>,
    next: Option<Cursor>,
    newest_seq: u64,
    newer: u64,
    matching: u64,
    looked: u64,
    counts: AddCounts,
    has_gaps: bool,
}

impl Search {
    /// Nothing is found yet.
    #[must_use]
    pub fn new(question: Question) -> Search {
        Search { question, found: None, below: None }
    }

    /// Continues the search. Runs on the core thread.
    #[must_use]
    pub fn step(mut self, core: &CoreView<'_>) -> Search {
        let mut found = self.found.take().unwrap_or_else(|| Found::nothing(core, &self.question));
        if self.question.grouped {
            self.scan_groups(core, &mut found);
        } else if let Some(group) = self.question.within {
            self.scan_members(core, &mut found, group);
        } else if self.question.filter.is_empty() {
            found.cut(core.activity, &self.question);
            self.below = None;
        } else {
            self.scan(core, &mut found);
        }
        self.found = Some(found);
        self
    }

    /// Reads the data that was kept instead of an entry's own, so that the row can say what was lost. Runs on the core
    /// thread.
    #[must_use]
    pub fn with_kept(mut self, core: &CoreView<'_>) -> Search {
        let Some(found) = &mut self.found else { return self };
        let mut room = SEARCH_BYTES_MAX;
        let mut known: HashMap<Generation, Option<Payload>> = HashMap::new();
        for entry in &found.entries[found.kept.len()..] {
            let kept = lost::stands_for(entry).and_then(|job| {
                let read = || {
                    let kept = if room > 0 { lost::kept(core, job) } else { None };
                    room = room.saturating_sub(kept.as_ref().map_or(0, |kept| kept.len()));
                    kept
                };
                known.entry(job).or_insert_with(read).clone()
            });
            found.kept.push(kept);
        }
        self
    }

    fn scan(&mut self, core: &CoreView<'_>, found: &mut Found) {
        let budget = Cell::new(SEARCH_BYTES_MAX);
        let from = self.question.after.map_or(u64::MAX, |after| after.seq);
        let below = self.below.take().unwrap_or(from);
        for (at, entry) in core.activity.before(below).enumerate() {
            if at == LOG_STEP_MAX || budget.get() == 0 {
                self.below = Some(entry.seq + 1);
                return;
            }
            found.looked += 1;
            if self.accepts(core, entry, &budget) {
                found.take(&self.question, entry);
            }
        }
    }

    /// Groups are few, but for a log without repeats: then there are as many as entries.
    fn scan_groups(&mut self, core: &CoreView<'_>, found: &mut Found) {
        let budget = Cell::new(SEARCH_BYTES_MAX);
        let below = self.below.take().or(self.question.after.map(|after| after.seq)).unwrap_or(u64::MAX);
        for (at, group) in core.activity.groups_before(below).enumerate() {
            if at == LOG_STEP_MAX || budget.get() == 0 {
                self.below = Some(group.oldest + 1);
                return;
            }
            let Some(entry) = core.activity.get(group.newest) else { continue };
            found.looked += group.count;
            if self.accepts(core, entry, &budget) {
                found.take_group(&self.question, *group, entry);
            }
        }
    }

    fn scan_members(&mut self, core: &CoreView<'_>, found: &mut Found, group: u64) {
        let budget = Cell::new(SEARCH_BYTES_MAX);
        let below = self.below.take().or(self.question.after.map(|after| after.seq)).unwrap_or(u64::MAX);
        for entry in core.activity.members(group).skip_while(|entry| entry.seq >= below) {
            if budget.get() == 0 {
                self.below = Some(entry.seq + 1);
                return;
            }
            found.looked += 1;
            if self.accepts(core, entry, &budget) {
                found.take(&self.question, entry);
            }
        }
    }

    fn accepts(&self, core: &CoreView<'_>, entry: &AddEntry, budget: &Cell<usize>) -> bool {
        let row = Logged { entry, now: core.now, budget };
        self.question.mark.is_none_or(|mark| entry.is(mark)) && self.question.filter.accepts(&row)
    }

    /// Whether the whole log was checked.
    #[must_use]
    pub fn is_done(&self) -> bool {
        self.below.is_none()
    }

    /// The entries themselves, and behind which number the search goes on.
    #[must_use]
    pub fn entries(self) -> (Vec<AddEntry>, Option<u64>) {
        let found = self.found.expect("a search has made its first step");
        (found.entries, found.next.map(|next| next.seq).or(self.below))
    }

    /// The page as far as it was found, at least one step after the question; made off the core thread.
    #[must_use]
    pub fn page(self) -> AddsPage {
        let found = self.found.expect("a search has made its first step");
        let all = found.counts.all;
        // A page that is not full goes on where the search ended.
        let ended = Cursor { seq: self.below.unwrap_or(0), matching: found.matching, looked: found.looked };
        let ended = self.below.is_some().then_some(ended);
        AddsPage {
            revision: found.revision,
            now: found.now.0,
            rows: rows(&found),
            next: found.next.or(ended).map(Cursor::text),
            newest_seq: found.newest_seq,
            newer: found.newer,
            total: found.matching,
            // With groups, only the adds looked at so far can be counted.
            hidden: if self.question.grouped { found.looked.min(all) } else { all }.saturating_sub(found.matching),
            counts: found.counts,
            gap: found.has_gaps.then(|| "Older adds without a key or job ID are not kept.".to_owned()),
            note: ended.map(|ended| format!("Searched {} of {} adds.", count(ended.looked.min(all)), count(all))),
        }
    }
}

fn rows(found: &Found) -> Vec<AddRow> {
    let row = |(at, entry): (usize, &AddEntry)| {
        let kept = found.kept.get(at).and_then(Option::as_deref);
        AddRow { group: found.groups.get(at).copied(), lost: lost::of(entry, kept), ..short_row(entry) }
    };
    found.entries.iter().enumerate().map(row).collect()
}

impl Found {
    fn nothing(core: &CoreView<'_>, question: &Question) -> Found {
        let marked = |mark| core.activity.marked(mark, 0) as u64;
        Found {
            revision: core.revision,
            now: core.now,
            entries: Vec::new(),
            kept: Vec::new(),
            groups: Vec::new(),
            last: None,
            next: None,
            newest_seq: core.activity.newest_seq(),
            newer: 0,
            matching: question.after.map_or(0, |after| after.matching),
            looked: question.after.map_or(0, |after| after.looked),
            has_gaps: core.activity.has_gaps(),
            counts: AddCounts {
                all: core.activity.len() as u64,
                collapsed: marked(Mark::Collapsed),
                rejected: marked(Mark::Rejected),
                data_differs: marked(Mark::DataDiffers),
                replays: marked(Mark::Replay),
                may_run_twice: marked(Mark::MayRunTwice),
            },
        }
    }

    /// A page without a filter.
    fn cut(&mut self, activity: &Activity, question: &Question) {
        let after = question.after.map_or(u64::MAX, |after| after.seq);
        let since = question.since.unwrap_or(u64::MAX);
        let Some(mark) = question.mark else {
            self.matching = self.counts.all;
            self.newer = activity.newest_seq().saturating_sub(since).min(self.matching);
            self.entries.extend(activity.before(after).take(question.limit).cloned());
            self.go_on_if(self.entries.last().is_some_and(|last| activity.before(last.seq).next().is_some()));
            return;
        };
        self.matching = activity.marked(mark, 0) as u64;
        self.newer = activity.marked(mark, since) as u64;
        let mut marked = activity.marked_before(mark, after);
        self.entries.extend(marked.by_ref().take(question.limit).cloned());
        self.go_on_if(marked.next().is_some());
    }

    fn go_on_if(&mut self, more: bool) {
        let last = self.entries.last().filter(|_| more);
        self.next = last.map(|last| Cursor { seq: last.seq, matching: self.matching, looked: self.looked });
    }

    /// A group whose newest entry matches; they come newest first.
    fn take_group(&mut self, question: &Question, group: Group, entry: &AddEntry) {
        self.matching += 1;
        self.newer += u64::from(question.since.is_some_and(|since| group.oldest > since));
        if self.entries.len() < question.limit {
            self.entries.push(entry.clone());
            self.groups.push(AddGroup { first_seq: group.oldest, count: group.count });
            self.last = Some(Cursor { seq: group.oldest, matching: self.matching, looked: self.looked });
        } else if self.next.is_none() {
            self.next = self.last;
        }
    }

    /// An entry that matches; they come newest first.
    fn take(&mut self, question: &Question, entry: &AddEntry) {
        self.matching += 1;
        self.newer += u64::from(question.since.is_some_and(|since| entry.seq > since));
        if self.entries.len() < question.limit {
            self.entries.push(entry.clone());
            self.last = Some(Cursor { seq: entry.seq, matching: self.matching, looked: self.looked });
        } else if self.next.is_none() {
            self.next = self.last;
        }
    }
}

#[cfg(test)]
#[path = "search_tests.rs"]
mod search_tests;
