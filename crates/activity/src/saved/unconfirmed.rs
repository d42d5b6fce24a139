//! Tracks the copies whose removal the server has not confirmed. They are stored as disjoint ranges of numbers, so that a confirmation
//! does not rewrite each copy.

use rusqlite::{Connection, Result};
use std::ops::RangeInclusive;

/// An SQL expression for the status of a row in `jobs`.
pub(super) const STATUS: &str =
    "coalesce((SELECT iif(high >= jobs.number, status, NULL) FROM unconfirmed WHERE low <= jobs.number
  ORDER BY low DESC LIMIT 1), 'removed')";
/// An SQL table of the unconfirmed copies, with their `status`.
pub(super) const JOBS: &str = "unconfirmed CROSS JOIN jobs NOT INDEXED ON number BETWEEN low AND high";

pub(super) fn set_status(connection: &Connection, numbers: RangeInclusive<i64>, status: &str) -> Result<()> {
    clear(connection, numbers.clone())?;
    connection.prepare_cached("INSERT INTO unconfirmed VALUES (?, ?, ?)")?.execute((
        numbers.start(),
        numbers.end(),
        status,
    ))?;
    Ok(())
}

/// Marks the copies as removed.
pub(super) fn clear(connection: &Connection, numbers: RangeInclusive<i64>) -> Result<()> {
    split_before(connection, *numbers.start())?;
    split_before(connection, numbers.end() + 1)?;
    connection.prepare_cached("DELETE FROM unconfirmed WHERE low BETWEEN ? AND ?")?.execute(numbers.into_inner())?;
    Ok(())
}

/// Deletes the copies of jobs that were not removed.
pub(super) fn discard(connection: &Connection, numbers: RangeInclusive<i64>) -> Result<()> {
    connection
        .prepare_cached("DELETE FROM jobs WHERE number BETWEEN ? AND ?")?
        .execute((numbers.start(), numbers.end()))?;
    clear(connection, numbers)
}

fn split_before(connection: &Connection, number: i64) -> Result<()> {
    let spanning = "WHERE low = (SELECT max(low) FROM unconfirmed WHERE low < ?1) AND high >= ?1";
    for change in
        ["INSERT INTO unconfirmed SELECT ?1, high, status FROM unconfirmed", "UPDATE unconfirmed SET high = ?1 - 1"]
    {
        connection.prepare_cached(&format!("{change} {spanning}"))?.execute([number])?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::saved::SavedJobs;

    #[test]
    fn overlapping_changes_affect_only_their_own_copies() {
        let query = format!("SELECT {STATUS} FROM (SELECT ? AS number) AS jobs");
        let ranges: Vec<_> = (0..5).flat_map(|low| (low..5).map(move |high| low..=high)).collect();
        let checked = SavedJobs::default().write(|connection| {
            for present in &ranges {
                for removed in &ranges {
                    set_status(connection, 0..=4, "sent")?;
                    set_status(connection, present.clone(), "present")?;
                    clear(connection, removed.clone())?;
                    for number in 0..5 {
                        let expected = match (removed.contains(&number), present.contains(&number)) {
                            (true, _) => "removed",
                            (false, true) => "present",
                            (false, false) => "sent",
                        };
                        assert_eq!(connection.query_row(&query, [number], |row| row.get::<_, String>(0))?, expected);
                    }
                }
            }
            Ok(())
        });
        assert_eq!(checked, Ok(()));
    }
}
