//! Stores queue history and muted alerts, which are separate from the engine's rows.
//!
//! Each period is a ring of intervals. This bounds the table without deleting rows by age, so a clock that is temporarily ahead affects
//! only the intervals written during that time.

use onceover_engine::model::histogram::Histogram;
use onceover_engine::model::history::{ALL_QUEUES, HISTORY_QUEUES_MAX, Period, QueueSample, Series, Tally};
use onceover_engine::time::{Millis, Timestamp};
use rusqlite::{Connection, OptionalExtension, Result, Row, Transaction, TransactionBehavior, params};
use std::collections::BTreeSet;

const READ: &str = "SELECT * FROM history WHERE step_ms = ?1 AND slot = ?2 AND at_ms = ?3 AND queue = ?4";
const WRITE: &str = "REPLACE INTO history VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9, ?10, ?11, ?12, ?13)";
const QUEUES: &str = "SELECT queue FROM history WHERE step_ms = ?1 AND slot = ?2 AND at_ms = ?3 AND queue != ''";
const COUNT: &str = "SELECT count(*) FROM history WHERE step_ms = ?1 AND slot = ?2 AND queue != ''";
const FREE_SLOT: &str = "DELETE FROM history WHERE step_ms = ?1 AND slot = ?2 AND at_ms != ?3";
const DELETE_AFTER: &str = "DELETE FROM history WHERE step_ms = ?1 AND at_ms > ?2 RETURNING *";

/// A change to the history or the muted alerts.
#[derive(Clone, Copy, Debug)]
pub enum HistoryChange<'a> {
    /// Counts to add to the history.
    Counts(&'a [QueueSample]),
    /// The clock was set back to `now`. Later history entries are shifted back with it.
    ClockSetBack { now: Timestamp, by: Millis },
    /// Mutes or unmutes the alerts with this cause.
    Muted { cause: &'a str, muted: bool },
}

/// Applies a change in its own transaction.
pub(crate) fn write(conn: &Connection, record: HistoryChange<'_>) -> Result<()> {
    let all = Transaction::new_unchecked(conn, TransactionBehavior::Immediate)?;
    match record {
        HistoryChange::Counts(counted) => {
            counted.iter().try_for_each(|one| Period::ALL.into_iter().try_for_each(|period| add(conn, period, one)))?;
        }
        HistoryChange::ClockSetBack { now, by } => {
            Period::ALL.into_iter().try_for_each(|period| set_back(conn, period, now, by))?
        }
        HistoryChange::Muted { cause, muted } => {
            let change = if muted {
                "REPLACE INTO muted_alarms VALUES (?1)"
            } else {
                "DELETE FROM muted_alarms WHERE cause = ?1"
            };
            conn.execute(change, [cause])?;
        }
    }
    all.commit()
}

/// Fills a chart with a queue's history.
pub(crate) fn read(conn: &Connection, queue: &str, series: &mut Series) -> Result<()> {
    let all = conn.unchecked_transaction()?;
    for step in 0..series.tallies.len() {
        series.tallies[step] = read_tally(conn, series.period, series.step_start(step), queue)?.unwrap_or_default();
    }
    all.commit()
}

/// Returns the queues that had activity in approximately this time range.
pub(crate) fn queues(conn: &Connection, from: Timestamp, to: Timestamp) -> Result<BTreeSet<String>> {
    let (period, mut found) = (Period::MONTH, BTreeSet::new());
    let mut select = conn.prepare_cached(QUEUES)?;
    for at in (period.step_of(from).0..=to.0).step_by(period.step.0 as usize) {
        for queue in select.query_map(interval_key(period, Timestamp(at)), |row| row.get(0))? {
            found.insert(queue?);
        }
    }
    Ok(found)
}

pub(crate) fn muted_alerts(conn: &Connection) -> Result<Vec<String>> {
    conn.prepare_cached("SELECT cause FROM muted_alarms")?.query_map([], |row| row.get(0))?.collect()
}

/// Returns the length, ring slot and start of the interval that contains `at`.
fn interval_key(period: Period, at: Timestamp) -> [i64; 3] {
    [period.step.0, at.0.div_euclid(period.step.0).rem_euclid(period.retention()), period.step_of(at).0]
}

fn read_tally(conn: &Connection, period: Period, at: Timestamp, queue: &str) -> Result<Option<Tally>> {
    let [step, slot, at] = interval_key(period, at);
    conn.prepare_cached(READ)?.query_row((step, slot, at, queue), |row| Ok(tally(row))).optional()
}

fn add(conn: &Connection, period: Period, more: &QueueSample) -> Result<()> {
    let ([step, slot, at], queue) = (interval_key(period, more.at), &*more.queue);
    let before = read_tally(conn, period, more.at, queue)?;
    if before.is_none() {
        conn.prepare_cached(FREE_SLOT)?.execute([step, slot, at])?;
        let queues: i64 = conn.prepare_cached(COUNT)?.query_row([step, slot], |row| row.get(0))?;
        if queues >= HISTORY_QUEUES_MAX as i64 && queue != ALL_QUEUES {
            return Ok(());
        }
    }
    let mut sum = before.unwrap_or_default();
    sum.add(&more.tally);
    let [created, deduplicated, replaced, rejected, completed, failed] =
        [sum.created, sum.deduplicated, sum.replaced, sum.rejected, sum.completed, sum.failed].map(u64::cast_signed);
    let (oldest, waited, ran) = (sum.oldest_wait.0, sum.wait_time.to_bytes(), sum.run_time.to_bytes());
    let row = params![
        step,
        slot,
        queue,
        at,
        created,
        deduplicated,
        replaced,
        rejected,
        completed,
        failed,
        oldest,
        waited,
        ran
    ];
    conn.prepare_cached(WRITE)?.execute(row).map(drop)
}

fn set_back(conn: &Connection, period: Period, now: Timestamp, by: Millis) -> Result<()> {
    let earlier = |row: &Row<'_>| {
        let at = Timestamp(row.get::<_, i64>("at_ms")? - by.0).min(now);
        Ok(QueueSample { at, queue: row.get("queue")?, tally: tally(row) })
    };
    let mut later: Vec<QueueSample> =
        conn.prepare(DELETE_AFTER)?.query_map([period.step.0, now.0], earlier)?.collect::<Result<_>>()?;
    later.sort_by_key(|one| one.at);
    later.iter().try_for_each(|one| add(conn, period, one))
}

/// Reads an invalid column as zero, because a chart is not worth an error.
fn tally(row: &Row<'_>) -> Tally {
    let count = |name| row.get::<_, i64>(name).unwrap_or_default().max(0).unsigned_abs();
    let durations = |name| Histogram::from_bytes(row.get_ref(name).ok()?.as_blob().ok()?);
    Tally {
        created: count("created"),
        deduplicated: count("absorbed"),
        replaced: count("replaced"),
        rejected: count("rejected"),
        completed: count("completed"),
        failed: count("failed"),
        oldest_wait: Millis(count("oldest_wait_ms").cast_signed()),
        wait_time: durations("waited").unwrap_or_default(),
        run_time: durations("ran").unwrap_or_default(),
    }
}

#[cfg(test)]
mod records_tests {
    use super::*;
    use crate::fixtures::TempDir;
    use crate::{SqliteStore, Storage};

    const MINUTE: i64 = 60_000;

    fn count(store: &mut SqliteStore, minute: i64, queue: &str) {
        let tally = Tally { created: 1, ..Tally::default() };
        store
            .record(HistoryChange::Counts(&[QueueSample {
                at: Timestamp(minute * MINUTE),
                queue: queue.into(),
                tally,
            }]))
            .unwrap();
    }

    fn created(store: &SqliteStore, period: Period, minute: i64, queue: &str) -> u64 {
        let mut series = Series::new(period, Timestamp(minute * MINUTE));
        store.read_history(queue, &mut series).unwrap();
        series.tallies.iter().map(|tally| tally.created).sum()
    }

    #[test]
    fn new_intervals_replace_old_ones_and_longer_intervals_keep_their_sum() {
        let folder = TempDir::new();
        let mut store = SqliteStore::open(&folder.file()).unwrap();
        count(&mut store, 0, "gone");
        (0..300).for_each(|minute| count(&mut store, minute, "q"));
        assert_eq!(Period::ALL.map(|period| created(&store, period, 299, "q")), [120, 300, 300, 300]);
        let minutes = "SELECT count(*) FROM history WHERE step_ms = 60000";
        assert_eq!(store.conn.query_row(minutes, [], |row| row.get(0)), Ok(120));
    }

    #[test]
    fn queues_over_the_limit_count_only_in_the_total() {
        let folder = TempDir::new();
        let mut store = SqliteStore::open(&folder.file()).unwrap();
        (0..HISTORY_QUEUES_MAX).for_each(|queue| count(&mut store, 0, &queue.to_string()));
        let later = ["0", "late", ALL_QUEUES];
        later.iter().for_each(|queue| count(&mut store, 0, queue));
        assert_eq!(later.map(|queue| created(&store, Period::HOUR, 0, queue)), [2, 0, 1]);
    }
}
