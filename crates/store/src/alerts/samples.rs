//! Samples of a server's queues, in the intervals of the history charts.

use onceover_engine::model::history::{ALL_QUEUES, HISTORY_QUEUES_MAX, Period};
use onceover_engine::time::Timestamp;
use rusqlite::{Connection, Result, Row, params};
use std::collections::BTreeMap;

/// The jobs of one queue that reached one final state in an interval. Each number is a lower bound.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct FinishedJobs {
    /// The most jobs from this interval that the server was seen to retain, plus those that had been `removed` by then.
    pub retained: u64,
    /// How much the server's count of such jobs grew in this interval.
    pub counted: u64,
    /// The jobs from this interval that were retried or removed through Onceover.
    pub removed: u64,
}

/// One queue in one interval. The sample of [`ALL_QUEUES`] exists only if the queues were checked in that interval.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Sample {
    /// The most waiting jobs at any check.
    pub depth: Option<u64>,
    /// Set for [`ALL_QUEUES`] if a queue without a depth may have had waiting jobs.
    pub is_partial: bool,
    pub completed: FinishedJobs,
    pub failed: FinishedJobs,
}

/// Samples by queue.
type Interval = BTreeMap<String, Sample>;

/// Samples by the length and the start of their interval.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Samples {
    intervals: BTreeMap<(i64, i64), Interval>,
    /// The time range in which the `counted` jobs finished.
    pub counted_range: Option<(i64, i64)>,
}

impl Samples {
    /// Adds a sample to the interval of each resolution that contains `at`, if that interval is still charted at `now`.
    pub fn record(&mut self, at: i64, now: i64, queue: &str, sample: Sample) {
        for period in Period::ALL {
            let start = period.step_of(Timestamp(at)).0;
            if start >= first_start(period, now) && at <= now {
                add(self.intervals.entry((period.step.0, start)).or_default(), queue, sample, false);
            }
        }
    }

    /// Sets the number of retained jobs, for samples that were recorded one job at a time as `counted`.
    #[must_use]
    pub fn counted_as_retained(mut self) -> Samples {
        for sample in self.intervals.values_mut().flat_map(BTreeMap::values_mut) {
            for jobs in [&mut sample.completed, &mut sample.failed] {
                jobs.retained = std::mem::take(&mut jobs.counted);
            }
        }
        self
    }

    pub fn merge(&mut self, other: &Samples) {
        for (name, interval) in &other.intervals {
            let merged = self.intervals.entry(*name).or_default();
            interval.iter().for_each(|(queue, sample)| add(merged, queue, *sample, false));
        }
    }

    /// Drops the intervals that are no longer charted at `now`.
    pub fn trim(&mut self, now: i64) {
        self.intervals.retain(|(step, start), _| *start >= first_start(period_of(*step), now));
    }

    /// Returns the samples of the interval that starts at `start`, by queue.
    #[must_use]
    pub fn interval(&self, period: Period, start: i64) -> Option<&BTreeMap<String, Sample>> {
        self.intervals.get(&(period.step.0, start))
    }

    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.intervals.is_empty()
    }
}

fn first_start(period: Period, now: i64) -> i64 {
    period.step_of(Timestamp(now)).0 - (period.retention() - 1) * period.step.0
}

fn period_of(step: i64) -> Period {
    Period::ALL.into_iter().find(|period| period.step.0 == step).unwrap_or(Period::HOUR)
}

/// Adds a sample to an interval. `is_counted_twice` means that both may have counted the same jobs.
fn add(interval: &mut Interval, queue: &str, sample: Sample, is_counted_twice: bool) {
    let Some(sum) = interval.get_mut(queue) else {
        let queues = interval.len() - usize::from(interval.contains_key(ALL_QUEUES));
        if queues < HISTORY_QUEUES_MAX || queue == ALL_QUEUES {
            interval.insert(queue.to_owned(), sample);
        } else if let Some(total) = interval.get_mut(ALL_QUEUES) {
            total.is_partial |= sample.depth.is_some();
        }
        return;
    };
    sum.depth = sum.depth.max(sample.depth);
    sum.is_partial |= sample.is_partial;
    for (sum, more) in [(&mut sum.completed, sample.completed), (&mut sum.failed, sample.failed)] {
        sum.retained = sum.retained.max(more.retained + sum.removed);
        sum.counted = if is_counted_twice { sum.counted.max(more.counted) } else { sum.counted + more.counted };
        sum.removed += more.removed;
    }
}

pub(super) fn read(conn: &Connection, server: i64, period: Period, queue: Option<&str>) -> Result<Samples> {
    let select = "SELECT * FROM samples WHERE server = ?1 AND step_ms = ?2 AND (?3 IS NULL OR queue IN (?3, ''))";
    let (mut select, mut samples) = (conn.prepare(select)?, Samples::default());
    for row in select.query_map(params![server, period.step.0, queue], |row| Ok((row.get(4)?, sample(row)?)))? {
        let (start, (queue, sample)) = row?;
        samples.intervals.entry((period.step.0, start)).or_default().insert(queue, sample);
    }
    Ok(samples)
}

/// Stores each resolution as a ring, so a clock that is temporarily ahead affects only the intervals written during that time.
pub(super) fn save(conn: &Connection, server: i64, samples: &Samples) -> Result<()> {
    let mut is_counted_twice = false;
    if let Some((from, until)) = samples.counted_range {
        // Another process may be connected to the same server.
        let select = "SELECT counted_until_ms > ?2 FROM servers WHERE id = ?1";
        is_counted_twice = conn.query_row(select, [server, from], |row| row.get(0))?;
        conn.execute("UPDATE servers SET counted_until_ms = ?2 WHERE id = ?1", [server, until])?;
    }
    let mut free =
        conn.prepare("DELETE FROM samples WHERE server = ?1 AND step_ms = ?2 AND slot = ?3 AND at_ms != ?4")?;
    let mut select = conn.prepare("SELECT * FROM samples WHERE server = ?1 AND step_ms = ?2 AND slot = ?3")?;
    let mut write = conn.prepare("REPLACE INTO samples VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)")?;
    for (&(step, start), interval) in &samples.intervals {
        let slot = start.div_euclid(step).rem_euclid(period_of(step).retention());
        free.execute([server, step, slot, start])?;
        let stored: Interval = select.query_map([server, step, slot], sample)?.collect::<Result<_>>()?;
        let mut merged = stored.clone();
        interval.iter().for_each(|(queue, sample)| add(&mut merged, queue, *sample, is_counted_twice));
        for (queue, sample) in merged.iter().filter(|(queue, sample)| stored.get(*queue) != Some(sample)) {
            let numbers = |jobs: FinishedJobs| [jobs.retained, jobs.counted, jobs.removed].map(u64::cast_signed);
            let ([a, b, c], [d, e, f]) = (numbers(sample.completed), numbers(sample.failed));
            let depth = sample.depth.map(u64::cast_signed);
            write.execute(params![server, step, slot, queue, start, depth, sample.is_partial, a, b, c, d, e, f])?;
        }
    }
    Ok(())
}

/// Reads columns by position, because a chart of all queues reads many rows.
fn sample(row: &Row<'_>) -> Result<(String, Sample)> {
    let number = |column: usize| row.get(column).map(i64::unsigned_abs);
    let jobs = |first| -> Result<_> {
        Ok(FinishedJobs { retained: number(first)?, counted: number(first + 1)?, removed: number(first + 2)? })
    };
    let depth = row.get::<_, Option<i64>>(5)?.map(i64::unsigned_abs);
    Ok((row.get(3)?, Sample { depth, is_partial: row.get(6)?, completed: jobs(7)?, failed: jobs(10)? }))
}
