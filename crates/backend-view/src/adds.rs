//! Lists the cached adds of a remote connection.

use crate::cache::{Cache, KeyName, with_current_ttl};
use crate::connection::Connection;
use crate::local::broker_down;
use crate::log::superseded;
use crate::origin::Origin;
use crate::row_source::if_queue_exists;
use crate::ticks::{self, Ticks};
use onceover_actions::ui::details::add::{AddValues, OpenedAdd, Present, follows_deferral, is_deferred, warn_of_stuck};
use onceover_actions::ui::details::job_values::text;
use onceover_backend::job_options::long_name;
use onceover_backend::record::JobEnd;
use onceover_backend::status::{AddStatus, StatusReport};
use onceover_backend::{
    Add, Backend, CLOCK_SKEW_MAX_MS, Capability, Content, Decision, JobDetail, JobState, Key, KeyKind, QueueSystem,
};
use onceover_broker::add_log::AddEntry;
use onceover_engine::model::key::DecisionCode;
use onceover_views::api::request::{AddsChip, AddsQuery};
use onceover_views::api::result::add_not_found;
use onceover_views::api::view::{AddCounts, AddRow, AddsPage, ApiError, ApiErrorCode, Chip, Named};
use onceover_views::query::limits::PAGE_ROWS_MAX;
use onceover_views::rows::add::{AddFacts, Restriction, build_filter};
use onceover_views::rows::remote::{UNREPORTED_ADD_FIELDS, add_facts, add_row};
use onceover_views::text::content::{text_or_size, undecided_note};
use onceover_views::text::decision::{KeyChange, script_response};

use onceover_views::text::words::{chip, decision_code, is_deduplicated};
use serde_json::Value;
use std::collections::BTreeSet;

/// How many of a key's newest adds are searched for the one that followed a deferred add.
const LATER_ADDS_MAX: usize = 1_000;

/// Returns a page of adds, newest first.
pub fn page(connection: &Connection, query: &AddsQuery) -> Result<AddsPage, ApiError> {
    let filter = build_filter(query)?.refuse_unreported(&UNREPORTED_ADD_FIELDS)?;
    let bad = |_| ApiError::new(ApiErrorCode::BadRequest, "after: invalid cursor for this list");
    let after = query.after.as_deref().map(|after| after.parse::<u64>().map_err(bad)).transpose()?;
    let limit = (query.limit as usize).min(PAGE_ROWS_MAX);
    let cache = connection.cache();
    let (mut counts, mut rows, mut next) = (AddCounts::default(), Vec::new(), None);
    let (mut total, mut newer, mut unsearched) = (0, 0, 0);
    let now = cache.now();
    let restriction = Restriction::of(query);
    let within = query.within.map(|seq| cache.log.get(seq).and_then(ticks::series));
    let groups_ticks = query.group_ticks && within.is_none() && filter.is_empty() && query.chip == AddsChip::All;
    let ticks = if groups_ticks { Ticks::count(cache.log.before(u64::MAX)) } else { Ticks::default() };
    for (seq, add) in cache.log.before(u64::MAX) {
        let count = |chip| if is_in(add, chip) { add.count } else { 0 };
        counts.all += add.count;
        counts.collapsed += count(AddsChip::Collapsed);
        counts.rejected += count(AddsChip::Rejected);
        counts.data_differs += count(AddsChip::DataDiffers);
        counts.may_run_twice += count(AddsChip::MayRunTwice);
        counts.late += count(AddsChip::Late);
        let statuses = counts.statuses.get_or_insert_default();
        statuses.not_run += count(AddsChip::NotRun);
        statuses.repeated += count(AddsChip::Repeated);
        statuses.superseded += count(AddsChip::Superseded);
        if !restriction.is_none() && !restriction.accepts(&cache.add_facts(seq, add, &add.queue.id(), now)) {
            continue;
        }
        if ticks.hides(seq, add) || within.is_some_and(|series| series.is_none() || series != ticks::series(add)) {
            continue;
        }
        let matches = if is_in(add, query.chip) {
            filter.decide(&cache.add_facts(seq, add, &add.queue.id(), now))
        } else if query.chip.status_list().is_some() {
            add.trace.status.is_some().then_some(false)
        } else {
            (query.chip != AddsChip::Late || add.is_late().is_some()).then_some(false)
        };
        unsearched += u64::from(matches.is_none());
        if matches != Some(true) {
            continue;
        }
        total += 1;
        newer += u64::from(query.since.is_some_and(|since| seq > since));
        if after.is_some_and(|after| seq >= after) {
            continue;
        }
        match rows.len() < limit {
            true => rows.push(AddRow {
                group: ticks.group(seq, add),
                status: Some(add.status()),
                ..cache.logged_row(seq, add)
            }),
            false => next = next.or_else(|| rows.last().map(|row: &AddRow| row.seq.to_string())),
        }
    }
    let reused = cache.log.with_reused_job_id(&cache.stuck_adds(&rows));
    rows.iter_mut().for_each(|row| cache.warn_if_stuck(row, &reused));
    Ok(AddsPage {
        revision: cache.revision,
        now: cache.now(),
        rows,
        next,
        newest_seq: cache.log.newest_seq(),
        newer,
        total,
        hidden: if groups_ticks { 0 } else { (cache.log.len() as u64).saturating_sub(total) },
        counts,
        note: undecided_note(unsearched, "add"),
        gap: connection.backend.capabilities().reason(Capability::PastAdds).map(str::to_owned),
    })
}

/// Returns every matching add, newest first.
pub fn select(connection: &Connection, query: &AddsQuery) -> Result<Vec<(u64, Add)>, ApiError> {
    let filter = build_filter(query)?.refuse_unreported(&UNREPORTED_ADD_FIELDS)?;
    let restriction = Restriction::of(query);
    let cache = connection.cache();
    let series = query.within.map(|seq| cache.log.get(seq).and_then(ticks::series));
    let mut found = Vec::new();
    for (seq, add) in cache.log.before(u64::MAX).filter(|(_, add)| is_in(add, query.chip)) {
        let queue = add.queue.id();
        let facts = cache.add_facts(seq, add, &queue, cache.now());
        let is_in_group = series.is_none_or(|series| series.is_some() && series == ticks::series(add));
        if is_in_group && restriction.accepts(&facts) && filter.accepts(&facts) {
            found.push((seq, add.clone()));
        }
    }
    Ok(found)
}

impl Connection {
    /// Returns up to `max` of the adds with a key, or of those that returned a job, newest first.
    pub async fn adds_of(&self, (queue, text, kind): &KeyName, max: usize) -> Result<Vec<(u64, Add)>, ApiError> {
        let (text, kind) = (text.clone(), *kind);
        let is_wanted =
            move |key: Option<&str>, job: Option<&str>| Some(&*text) == if kind == KeyKind::Key { key } else { job };
        let Origin::Local { broker, .. } = &self.origin else {
            let cache = self.cache();
            let adds = cache
                .log
                .before(u64::MAX)
                .filter(|(_, add)| add.queue == *queue && is_wanted(add.key.as_deref(), add.job.as_deref()));
            return Ok(adds.take(max).map(|(seq, add)| (seq, add.clone())).collect());
        };
        let queue = self.origin.ids().queue(queue).into_owned();
        let is_wanted = move |entry: &&AddEntry| {
            entry
                .scripted()
                .is_some_and(|add| *add.queue == *queue && is_wanted(add.key.as_deref(), add.job.as_deref()))
        };
        let entries = broker.view(move |core| Vec::from_iter(core.add_log.iter().filter(is_wanted).take(max).cloned()));
        Ok(entries
            .await
            .map_err(broker_down)?
            .iter()
            .filter_map(|entry| Some((entry.seq, self.convert(entry)?)))
            .collect())
    }

    pub async fn logged_add(&self, seq: u64) -> Result<Add, ApiError> {
        let add = match &self.origin {
            Origin::Local { broker, .. } => broker
                .view(move |core| core.add_log.get(seq).cloned())
                .await
                .map_err(broker_down)?
                .and_then(|entry| self.convert(&entry)),
            Origin::Remote => self.cache().log.get(seq).cloned(),
        };
        add.ok_or_else(|| add_not_found(seq))
    }

    /// Adds a warning to each row whose job still holds a stuck key or job ID on this connection.
    pub async fn warn_if_stuck(&self, mut rows: Vec<&mut AddRow>) -> Result<(), ApiError> {
        let stuck = self.cache().stuck_adds(rows.iter().map(|row| &**row));
        let reused = self.with_reused_job_id(stuck).await?;
        let cache = self.cache();
        rows.iter_mut().for_each(|row| cache.warn_if_stuck(row, &reused));
        Ok(())
    }

    /// Returns those of the adds whose job ID a later add has given to a new job.
    pub(crate) async fn with_reused_job_id(&self, seqs: Vec<u64>) -> Result<BTreeSet<u64>, ApiError> {
        let Some(&oldest) = seqs.iter().min() else { return Ok(BTreeSet::new()) };
        let Origin::Local { broker, .. } = &self.origin else { return Ok(self.cache().log.with_reused_job_id(&seqs)) };
        let search = broker.view(move |core| {
            let adds = seqs.iter().filter_map(|seq| {
                let entry = core.add_log.get(*seq)?;
                Some((*seq, (entry.queue()?, entry.scripted()?.job.as_deref()?)))
            });
            let created = core.add_log.after(oldest).filter_map(|later| {
                let created = later
                    .scripted()
                    .filter(|later| matches!(later.decision, Some(DecisionCode::Created | DecisionCode::Replaced)));
                let job = created.map_or(later.deferred_job(), |created| created.job.as_deref())?;
                Some((later.seq, (later.queue()?, job)))
            });
            superseded(adds.collect(), created)
        });
        search.await.map_err(broker_down)
    }

    /// Returns an entry of the broker's log if it belongs to this connection's database.
    pub(crate) fn convert(&self, entry: &AddEntry) -> Option<Add> {
        let scripted = entry
            .scripted()
            .filter(|add| self.origin.ids().0 == Some(QueueSystem::BullMq { database: add.database }))?;
        let add = scripted.to_add(entry);
        Some(Add { queue: self.cache().names.find(&scripted.queue).cloned().unwrap_or(add.queue), ..add })
    }
}

/// Reads an add. If the server has no record of its payloads, they come from its job.
pub async fn open(connection: &Connection, seq: u64) -> Result<OpenedAdd, ApiError> {
    connection.recheck_late(Some(seq)).await;
    connection.cache().log.expire_statuses();
    let mut add = connection.logged_add(seq).await?;
    let is_id_reused = connection.with_reused_job_id(vec![seq]).await?.contains(&seq);
    let detail = match add.job.as_ref().filter(|_| !is_id_reused) {
        Some(id) => if_queue_exists(connection.backend.job(&add.queue.to_string(), id).await)?.flatten(),
        None => None,
    };
    let job_status = detail.as_ref().map(status_of_job);
    let job = detail.map(|detail| detail.job);
    let added_at = if connection.origin.is_local() { None } else { job.as_ref().and_then(|job| job.added_at) };
    let is_id_reused = is_id_reused || added_at > Some(add.at.saturating_add(CLOCK_SKEW_MAX_MS));
    let job = job.filter(|_| !is_id_reused);
    let state = job.as_ref().map_or(JobState::Gone, |job| job.state);
    let recorded = connection.backend.load_add(&add).await?;
    if !connection.origin.is_local() && add.is_created() && state == JobState::Gone {
        read_end(connection, seq, &mut add, recorded.as_ref()).await?;
    }
    match recorded.as_ref().and_then(|recorded| recorded.trace.status.clone()) {
        None if add.is_created() && job.is_some() => add.trace.status = job_status.map(Box::new),
        None => {}
        recorded => add.trace.status = recorded,
    }
    let next_add = next_add(connection, seq, &add).await?;
    let (data, owner_data, options) = match recorded {
        Some(add) => (add.data, add.existing_data, add.options.as_ref().map(option_list).unwrap_or_default()),
        None => {
            let (recorded, stored) = (add.data.clone(), job.map(|job| job.data));
            match add.decision {
                // The payload waits for its own job, and was not discarded.
                Decision::Deferred | Decision::DeferredUpdated if recorded.is_some() => (recorded, None, Vec::new()),
                _ if decision_code(&add.decision).is_some_and(is_deduplicated) => (recorded, stored, Vec::new()),
                _ => (stored.or(recorded), None, Vec::new()),
            }
        }
    };
    let cache = connection.cache();
    let row = cache.logged_row(seq, &add);
    let values = AddValues {
        options,
        data: data.as_ref().map(text),
        owner_data: owner_data.as_ref().map(text),
        response: if connection.origin.is_local() { script_response(&add) } else { String::new() },
        key_before: None,
        key_after: None,
    };
    let present = Present {
        state,
        initial_state: None,
        is_id_reused,
        is_paused: cache.queues.get(&add.queue).is_some_and(|queue| queue.is_paused == Some(true)),
        stuck: if is_id_reused { None } else { cache.stuck_key(&row) },
        key_end: KeyChange::Free,
        next_add,
    };
    Ok(OpenedAdd { add, row, values, present, can: connection.can() })
}

/// Returns the status of the add that created a job, on a server without an add log.
fn status_of_job(detail: &JobDetail) -> StatusReport {
    let status = AddStatus::of_job(detail.job.state);
    let output = match status {
        AddStatus::Completed => detail.result.clone(),
        AddStatus::Failed => detail.job.error.clone(),
        _ => None,
    };
    StatusReport { status, job: Some(detail.job.id.clone()), output, ..StatusReport::default() }
}

/// Completes the add of a removed job with that job's end. The result is final, so the events are searched only once.
async fn read_end(connection: &Connection, seq: u64, add: &mut Add, recorded: Option<&Add>) -> Result<(), ApiError> {
    if add.trace.end.as_ref().is_some_and(|end| end.is_removed) {
        return Ok(());
    }
    let end = match recorded {
        Some(recorded) => recorded.trace.end.as_deref().cloned(),
        None => if_queue_exists(connection.backend.removed_job_end(add).await)?.flatten(),
    };
    let end = JobEnd { is_removed: true, ..end.unwrap_or_default() };
    add.trace.end = Some(Box::new(end.clone()));
    connection.cache().log.set_end(seq, end);
    Ok(())
}

async fn next_add(connection: &Connection, seq: u64, add: &Add) -> Result<Option<Add>, ApiError> {
    let (Some(key), true) = (&add.key, is_deferred(add)) else { return Ok(None) };
    let adds = connection.adds_of(&(add.queue.clone(), key.clone(), KeyKind::Key), LATER_ADDS_MAX).await?;
    let later = adds.into_iter().rev().skip_while(|(other, _)| *other != seq).skip(1);
    Ok(later.map(|(_, add)| add).find(|later| follows_deferral(add, later)))
}

/// Lists the options that have a value, with the names that BullMQ's documentation uses. BullMQ adds `attempts: 0` itself.
fn option_list(options: &Content) -> Vec<Named> {
    let Some(Value::Object(options)) = options.text().and_then(|json| json.parse().ok()) else {
        return vec![Named { name: "options".to_owned(), value: text_or_size(options).into_owned() }];
    };
    let set = options.into_iter().filter(|(name, value)| !value.is_null() && (name != "attempts" || *value != 0));
    let named = |(name, value): (String, Value)| Named { name: long_name(&name).to_owned(), value: value.to_string() };
    set.map(named).collect()
}

fn chip_of(add: &Add) -> Chip {
    decision_code(&add.decision).map_or(Chip::Unknown, chip)
}

fn is_in(add: &Add, selected: AddsChip) -> bool {
    match selected {
        AddsChip::All => true,
        AddsChip::Collapsed => decision_code(&add.decision).is_some_and(is_deduplicated),
        AddsChip::Rejected => chip_of(add) == Chip::Rejected,
        AddsChip::DataDiffers => add.is_payload_discarded,
        AddsChip::Replays => false,
        AddsChip::NotRun | AddsChip::Repeated | AddsChip::Superseded | AddsChip::Blocked => {
            selected.status_list().is_some_and(|list| add.is_in(list))
        }
        AddsChip::MayRunTwice => add.trace.previous.as_ref().is_some_and(|previous| previous.may_run_twice()),
        AddsChip::Late => add.is_late() == Some(true),
    }
}

impl Cache {
    fn add_facts<'a>(
        &'a self,
        seq: u64,
        add: &'a Add,
        queue: &'a str,
        now: i64,
    ) -> AddFacts<'a, impl Fn() -> Option<String>> {
        add_facts(seq, add, self.names.label(&add.queue, queue), now)
    }

    fn logged_row(&self, seq: u64, add: &Add) -> AddRow {
        add_row(&self.add_facts(seq, add, &self.names.ids.queue(&add.queue), self.now()), add)
    }

    /// `reused` is the result of [`Connection::with_reused_job_id`].
    pub fn add_row(&self, seq: u64, add: &Add, reused: &BTreeSet<u64>) -> AddRow {
        let mut row = self.logged_row(seq, add);
        self.warn_if_stuck(&mut row, reused);
        row
    }

    /// Adds a warning to the row of an add whose job still holds a stuck key or job ID.
    fn warn_if_stuck(&self, row: &mut AddRow, reused: &BTreeSet<u64>) {
        if !reused.contains(&row.seq)
            && let Some(key) = self.stuck_key(row)
        {
            warn_of_stuck(row, &key);
        }
    }

    fn stuck_adds<'a>(&self, rows: impl IntoIterator<Item = &'a AddRow>) -> Vec<u64> {
        rows.into_iter().filter(|row| self.stuck_key(row).is_some()).map(|row| row.seq).collect()
    }

    /// Returns the stuck key or job ID of an add, if its owner has the ID of the add's job.
    fn stuck_key(&self, row: &AddRow) -> Option<Key> {
        let kind = if row.decision == Some(DecisionCode::ExistingJobId) { KeyKind::JobId } else { KeyKind::Key };
        let owner_id = |key: &Key| key.owner.as_ref().map(|owner| self.names.ids.job(&key.queue, &owner.id));
        let held = self
            .named(&row.queue, &row.id_text)
            .map(|held| held.key())
            .find(|key| key.kind == kind && owner_id(key) == row.job_id)?;
        // The log of a remote server can lack the add that reused the ID.
        let added_at = held.owner.as_ref().and_then(|owner| owner.added_at).filter(|_| self.names.ids.0.is_none());
        let is_newer_job = added_at > Some(row.at.saturating_add(CLOCK_SKEW_MAX_MS));
        Some(with_current_ttl(&held, self.now())).filter(|key| key.is_stuck() && !is_newer_job)
    }
}
