//! Pagination and search of the add log.
//!
//! An unfiltered page is read directly from the log. A filtered search scans the log in bounded steps, so that the core
//! thread can serve clients in between. The core thread only matches and clones entries (payloads are shared);
//! explanations and previews are built from the clones afterward.

use crate::adds::lost;
use crate::adds::row::{facts, short_row};
use crate::query::core_access::{read_core, run_search};
use crate::server::combine::join_notes;
use onceover_backend::status::StatusList;
use onceover_broker::add_log::{AddEntry, AddLog, Category, Group};
use onceover_broker::{BrokerHandle, CoreView};
use onceover_engine::model::ids::Generation;
use onceover_engine::model::job_spec::Payload;
use onceover_engine::time::Timestamp;
use onceover_views::api::request::{AddsChip, AddsQuery};
use onceover_views::api::result::bad_request;
use onceover_views::api::view::{AddCounts, AddGroup, AddRow, AddsPage, ApiError, StatusCounts};
use onceover_views::query::filter::Filter;
use onceover_views::query::limits::{LOG_STEP_MAX, PAGE_ROWS_MAX, SEARCH_BYTES_MAX};
use onceover_views::rows::add::{Field, Restriction, build_filter};
use onceover_views::text::record::{flushes_note, gaps_note};
use onceover_views::text::words::count;
use std::cell::Cell;
use std::collections::HashMap;

/// Above this many adds per second, a list has statuses only if it selects by them, because updating them would slow down clients.
const STATUS_RATE_MAX: f64 = 2_000.0;

/// Returns a page of the log. The page is partial if the search exceeds `SEARCH_TIME_MAX`.
pub async fn page(broker: &BrokerHandle, query: &AddsQuery) -> Result<AddsPage, ApiError> {
    let step = |search: Search, core: &CoreView<'_>| search.step(core).load_statuses(core).load_owner_data(core);
    Ok(run_search(broker, Search::new(parse_query(query)?), step, Search::is_done).await?.into_page())
}

/// Returns every matching entry with its status, newest first.
pub async fn all(broker: &BrokerHandle, query: &AddsQuery) -> Result<Vec<AddEntry>, ApiError> {
    let query = ParsedQuery {
        after: None,
        limit: usize::MAX,
        grouped: false,
        groups_ticks: false,
        needs_statuses: true,
        ..parse_query(query)?
    };
    let mut search = Search::new(query);
    loop {
        search = read_core(broker, move |core| search.step(core).load_statuses(core)).await?;
        if search.is_done() {
            return Ok(search.into_entries().0);
        }
    }
}

pub struct ParsedQuery {
    restriction: Restriction,
    list: Option<StatusList>,
    needs_statuses: bool,
    filter: Filter<Field>,
    mark: Option<Category>,
    /// Selects late duplicates. They have no index, because an add stops being late.
    only_late: bool,
    after: Option<Cursor>,
    limit: usize,
    /// Sequence number of the newest entry that the UI already shows.
    since: Option<u64>,
    /// Whether repeated adds are combined into one row.
    grouped: bool,
    groups_ticks: bool,
    /// Restricts the results to one group.
    within: Option<u64>,
}

/// The position after a page, with running totals that include all earlier pages.
#[derive(Clone, Copy, Debug)]
struct Cursor {
    /// Exclusive upper bound for the sequence numbers of the next page.
    seq: u64,
    matched: u64,
    scanned: u64,
}

impl Cursor {
    fn parse(text: &str) -> Option<Cursor> {
        let mut numbers = text.split('.').map(str::parse);
        let mut number = || numbers.next()?.ok();
        Some(Cursor { seq: number()?, matched: number()?, scanned: number()? })
    }

    fn encode(self) -> String {
        format!("{}.{}.{}", self.seq, self.matched, self.scanned)
    }
}

/// Parses a query's filter and cursor, and caps its page size.
pub fn parse_query(query: &AddsQuery) -> Result<ParsedQuery, ApiError> {
    let invalid = || bad_request("after: invalid cursor for this list");
    let after = query.after.as_deref().map(|after| Cursor::parse(after).ok_or_else(invalid)).transpose()?;
    let filter = build_filter(query)?;
    let list = query.chip.status_list();
    let needs_statuses = list.is_some() || filter.uses(Field::Status);
    Ok(ParsedQuery {
        restriction: Restriction::of(query),
        list,
        needs_statuses,
        filter,
        mark: chip_mark(query.chip),
        only_late: query.chip == AddsChip::Late,
        after,
        limit: (query.limit as usize).min(PAGE_ROWS_MAX),
        since: query.since,
        // The adds of a group can differ in their status, and in whether they are late.
        grouped: query.grouped && !needs_statuses && query.chip != AddsChip::Late && query.within.is_none(),
        within: query.within,
        groups_ticks: query.group_ticks,
    })
}

fn chip_mark(chip: AddsChip) -> Option<Category> {
    match chip {
        AddsChip::All
        | AddsChip::Late
        | AddsChip::NotRun
        | AddsChip::Repeated
        | AddsChip::Superseded
        | AddsChip::Blocked => None,
        AddsChip::Collapsed => Some(Category::Deduplicated),
        AddsChip::Rejected => Some(Category::Rejected),
        AddsChip::DataDiffers => Some(Category::DataDiffers),
        AddsChip::Replays => Some(Category::Replay),
        AddsChip::MayRunTwice => Some(Category::MayRunTwice),
    }
}

/// An incremental search for one page.
pub struct Search {
    query: ParsedQuery,
    results: Option<Results>,
    /// Entries below this sequence number have not been scanned yet. `None` once the scan is complete.
    below: Option<u64>,
}

/// The results collected on the core thread so far.
#[derive(Default)]
struct Results {
    revision: u64,
    now: Timestamp,
    entries: Vec<AddEntry>,
    /// Parallel to `entries`: the existing job's payload, if the entry's payload was discarded.
    owner_data: Vec<Option<Payload>>,
    /// Parallel to `entries`, or empty.
    groups: Vec<Option<AddGroup>>,
    /// The cursor after the last of `entries`.
    last: Option<Cursor>,
    next: Option<Cursor>,
    newest_seq: u64,
    newer: u64,
    matched: u64,
    scanned: u64,
    counts: AddCounts,
    gap: Option<String>,
    /// How many ticks are in the row of a newer one.
    grouped_ticks: u64,
}

impl Search {
    #[must_use]
    pub fn new(query: ParsedQuery) -> Search {
        Search { query, results: None, below: None }
    }

    /// Performs one step of the search. Runs on the core thread.
    #[must_use]
    pub fn step(mut self, core: &CoreView<'_>) -> Search {
        let mut results = self.results.take().unwrap_or_else(|| Results::new(core, &self.query));
        if self.query.grouped {
            self.scan_groups(core, &mut results);
        } else if let Some(group) = self.query.within {
            self.scan_within_group(core, &mut results, group);
        } else if self.query.filter.is_empty() && self.query.restriction.is_none() && !self.query.only_late {
            results.fill_unfiltered(core.add_log, &self.query);
            self.below = None;
        } else {
            self.scan(core, &mut results);
        }
        self.results = Some(results);
        self
    }

    /// Counts the statuses, and gives each new entry its own. Runs on the core thread.
    fn load_statuses(mut self, core: &CoreView<'_>) -> Search {
        let log = core.add_log;
        let is_wanted = self.query.needs_statuses || log.per_second(core.now) <= STATUS_RATE_MAX;
        let Some(results) = self.results.as_mut().filter(|_| is_wanted) else { return self };
        let count = |list| log.count_listed(list, 0) as u64;
        results.counts.statuses = Some(StatusCounts {
            not_run: count(StatusList::NotRun),
            repeated: count(StatusList::Repeated),
            superseded: count(StatusList::Superseded),
        });
        for entry in results.entries.iter_mut().rev().take_while(|entry| entry.status.is_none()) {
            entry.status = Some(Box::new(log.status_report(entry.seq)));
        }
        self
    }

    /// Loads the existing job's payload for each new entry whose payload was discarded, so that its row can show the
    /// difference. Stops reading after `SEARCH_BYTES_MAX` bytes. Runs on the core thread.
    #[must_use]
    pub fn load_owner_data(mut self, core: &CoreView<'_>) -> Search {
        let Some(results) = &mut self.results else { return self };
        let mut budget = SEARCH_BYTES_MAX;
        let mut cache: HashMap<Generation, Option<Payload>> = HashMap::new();
        for entry in &results.entries[results.owner_data.len()..] {
            let owner_data = lost::comparable_owner(entry).and_then(|job| {
                let read = || {
                    let owner_data = if budget > 0 { lost::owner_payload(core, job) } else { None };
                    budget = budget.saturating_sub(owner_data.as_ref().map_or(0, |data| data.len()));
                    owner_data
                };
                cache.entry(job).or_insert_with(read).clone()
            });
            results.owner_data.push(owner_data);
        }
        self
    }

    fn scan(&mut self, core: &CoreView<'_>, results: &mut Results) {
        let budget = Cell::new(SEARCH_BYTES_MAX);
        let from = self.query.after.map_or(u64::MAX, |after| after.seq);
        let below = self.below.take().unwrap_or(from);
        let entries: Box<dyn Iterator<Item = &AddEntry>> = match self.query.list {
            Some(list) => Box::new(core.add_log.listed_before(list, below)),
            None => Box::new(core.add_log.before(below)),
        };
        for (index, entry) in entries.enumerate() {
            if index == LOG_STEP_MAX || budget.get() == 0 {
                self.below = Some(entry.seq + 1);
                return;
            }
            results.scanned += 1;
            if self.accepts(core, entry, &budget) {
                results.record(&self.query, entry, None);
            }
        }
    }

    /// Scans groups in bounded steps, because a log without repeated adds has as many groups as entries.
    fn scan_groups(&mut self, core: &CoreView<'_>, results: &mut Results) {
        let budget = Cell::new(SEARCH_BYTES_MAX);
        let below = self.below.take().or(self.query.after.map(|after| after.seq)).unwrap_or(u64::MAX);
        for (index, group) in core.add_log.groups_before(below).enumerate() {
            if index == LOG_STEP_MAX || budget.get() == 0 {
                self.below = Some(group.oldest + 1);
                return;
            }
            let Some(entry) = core.add_log.get(group.newest) else { continue };
            results.scanned += group.count;
            if self.accepts(core, entry, &budget) {
                results.record(&self.query, entry, Some(*group));
            }
        }
    }

    fn scan_within_group(&mut self, core: &CoreView<'_>, results: &mut Results, group: u64) {
        let budget = Cell::new(SEARCH_BYTES_MAX);
        let below = self.below.take().or(self.query.after.map(|after| after.seq)).unwrap_or(u64::MAX);
        let log = core.add_log;
        let members: Box<dyn Iterator<Item = &AddEntry>> = match log.get(group).and_then(AddEntry::tick_of) {
            Some(schedule) => Box::new(log.iter().filter(move |entry| entry.tick_of() == Some(schedule))),
            None => Box::new(log.members(group)),
        };
        for entry in members.skip_while(|entry| entry.seq >= below) {
            if budget.get() == 0 {
                self.below = Some(entry.seq + 1);
                return;
            }
            results.scanned += 1;
            if self.accepts(core, entry, &budget) {
                results.record(&self.query, entry, None);
            }
        }
    }

    fn accepts(&self, core: &CoreView<'_>, entry: &AddEntry, budget: &Cell<usize>) -> bool {
        let mut row = facts(entry, core.now, Some(budget), |name| core.engine.lists_queue(name));
        row.status = self.query.needs_statuses.then(|| core.add_log.status(entry.seq));
        self.query.mark.is_none_or(|mark| entry.is_in(mark))
            && self.query.restriction.accepts(&row)
            && self.query.list.is_none_or(|list| core.add_log.is_listed(list, entry.seq))
            && (!self.query.only_late || entry.is_late == Some(true))
            && self.query.filter.accepts(&row)
    }

    #[must_use]
    pub fn is_done(&self) -> bool {
        self.below.is_none()
    }

    /// Returns the matching entries and, if there may be more, the sequence number to continue below. Panics if
    /// [`Search::step`] was never called.
    #[must_use]
    pub fn into_entries(self) -> (Vec<AddEntry>, Option<u64>) {
        let results = self.results.expect("step() was called at least once");
        (results.entries, results.next.map(|next| next.seq).or(self.below))
    }

    /// Builds the page from the results so far. Runs off the core thread. Panics if [`Search::step`] was never called.
    #[must_use]
    pub fn into_page(self) -> AddsPage {
        let results = self.results.expect("step() was called at least once");
        let all = results.counts.all;
        // If the page is not full, the next one resumes where the scan stopped.
        let resume = Cursor { seq: self.below.unwrap_or(0), matched: results.matched, scanned: results.scanned };
        let resume = self.below.is_some().then_some(resume);
        AddsPage {
            revision: results.revision,
            now: results.now.0,
            rows: rows(&results),
            next: results.next.or(resume).map(Cursor::encode),
            newest_seq: results.newest_seq,
            newer: results.newer,
            total: results.matched,
            // A grouped query can count only the adds scanned so far.
            hidden: if self.query.grouped { results.scanned.min(all) } else { all }
                .saturating_sub(results.matched + results.grouped_ticks),
            counts: results.counts,
            gap: results.gap,
            note: resume.map(|resume| format!("Searched {} of {} adds.", count(resume.scanned.min(all)), count(all))),
        }
    }
}

fn rows(results: &Results) -> Vec<AddRow> {
    let row = |(index, entry): (usize, &AddEntry)| {
        let owner_data = results.owner_data.get(index).and_then(Option::as_deref);
        AddRow {
            group: results.groups.get(index).copied().flatten(),
            lost: lost::describe(entry, owner_data),
            ..short_row(entry)
        }
    };
    results.entries.iter().enumerate().map(row).collect()
}

impl Results {
    fn new(core: &CoreView<'_>, query: &ParsedQuery) -> Results {
        let marked = |mark| core.add_log.count_in(mark, 0) as u64;
        Results {
            revision: core.revision,
            now: core.now,
            newest_seq: core.add_log.newest_seq(),
            matched: query.after.map_or(0, |after| after.matched),
            scanned: query.after.map_or(0, |after| after.scanned),
            gap: join_notes([
                flushes_note(&core.add_log.flushes(core.now)),
                gaps_note(core.add_log.gaps()),
                core.add_log.has_gaps().then(|| "Older adds without a key or job ID are not kept.".to_owned()),
            ]),
            counts: AddCounts {
                all: core.add_log.len() as u64,
                collapsed: marked(Category::Deduplicated),
                rejected: marked(Category::Rejected),
                data_differs: marked(Category::DataDiffers),
                replays: marked(Category::Replay),
                may_run_twice: marked(Category::MayRunTwice),
                late: core.add_log.late_count() as u64,
                statuses: None,
            },
            ..Results::default()
        }
    }

    /// Fills the page directly from the log or its index of marks, without scanning.
    fn fill_unfiltered(&mut self, activity: &AddLog, query: &ParsedQuery) {
        let after = query.after.map_or(u64::MAX, |after| after.seq);
        let since = query.since.unwrap_or(u64::MAX);
        if let Some(list) = query.list {
            self.matched = activity.count_listed(list, 0) as u64;
            self.newer = activity.count_listed(list, since) as u64;
            let mut listed = activity.listed_before(list, after);
            self.entries.extend(listed.by_ref().take(query.limit).cloned());
            return self.set_next_cursor(listed.next().is_some());
        }
        if query.mark.is_none() && query.groups_ticks && activity.older_ticks() > 0 {
            return self.fill_with_grouped_ticks(activity, query);
        }
        let Some(mark) = query.mark else {
            self.matched = self.counts.all;
            self.newer = activity.count_after(since) as u64;
            self.entries.extend(activity.before(after).take(query.limit).cloned());
            self.set_next_cursor(self.entries.last().is_some_and(|last| activity.before(last.seq).next().is_some()));
            return;
        };
        self.matched = activity.count_in(mark, 0) as u64;
        self.newer = activity.count_in(mark, since) as u64;
        let mut marked = activity.in_category_before(mark, after);
        self.entries.extend(marked.by_ref().take(query.limit).cloned());
        self.set_next_cursor(marked.next().is_some());
    }

    /// Fills the page with all entries except the older ticks of each schedule. A failed run keeps its own row.
    fn fill_with_grouped_ticks(&mut self, log: &AddLog, query: &ParsedQuery) {
        let is_older = |entry: &AddEntry| log.ticks(entry).is_some_and(|ticks| ticks.newest != entry.seq);
        let has_failed = |entry: &AddEntry| {
            entry.record.as_ref().is_some_and(|record| record.state == onceover_backend::JobState::Failed)
        };
        let is_shown = |entry: &&AddEntry| has_failed(entry) || !is_older(entry);
        self.grouped_ticks =
            log.older_ticks() - log.iter().filter(|entry| has_failed(entry) && is_older(entry)).count() as u64;
        self.matched = self.counts.all - self.grouped_ticks;
        self.newer = log.after(query.since.unwrap_or(u64::MAX)).filter(is_shown).count() as u64;
        let mut shown = log.before(query.after.map_or(u64::MAX, |after| after.seq)).filter(is_shown);
        for entry in shown.by_ref().take(query.limit) {
            self.groups.push(
                log.ticks(entry)
                    .filter(|_| !is_older(entry))
                    .map(|ticks| AddGroup { first_seq: entry.seq, count: ticks.count }),
            );
            self.entries.push(entry.clone());
        }
        self.set_next_cursor(shown.next().is_some());
    }

    fn set_next_cursor(&mut self, more: bool) {
        let last = self.entries.last().filter(|_| more);
        self.next = last.map(|last| Cursor { seq: last.seq, matched: self.matched, scanned: self.scanned });
    }

    /// Counts a match, and adds it to the page if there is room. The position of a group is that of its oldest add.
    fn record(&mut self, query: &ParsedQuery, entry: &AddEntry, group: Option<Group>) {
        let seq = group.map_or(entry.seq, |group| group.oldest);
        self.matched += 1;
        self.newer += u64::from(query.since.is_some_and(|since| seq > since));
        if self.entries.len() < query.limit {
            self.entries.push(entry.clone());
            self.groups.push(group.map(|group| AddGroup { first_seq: group.oldest, count: group.count }));
            self.last = Some(Cursor { seq, matched: self.matched, scanned: self.scanned });
        } else if self.next.is_none() {
            self.next = self.last;
        }
    }
}

#[cfg(test)]
#[path = "search_tests.rs"]
mod search_tests;
