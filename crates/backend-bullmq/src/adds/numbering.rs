//! Finds queues whose custom job IDs are numbers. A gap between two such IDs says nothing about the adds in between.

use crate::adds::decide::{COMMAND_MAX, next_finished, parse_number, settled};
use crate::keys::libraries::Version;
use crate::layout::fields::{self, Selection};
use crate::layout::job_id;
use crate::transport::connection::Connection;
use crate::transport::events::{Entry, EventKind};
use crate::transport::keyspace::Keyspace;
use onceover_backend::trace::Feature;
use onceover_backend::{Add, Decision, Error, ErrorKind};
use std::collections::HashSet;

/// The newest jobs whose options are read.
const SAMPLE_JOBS: usize = 8;

/// Where the numbers among a queue's job IDs come from. A later variant overrides an earlier one.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Numbering {
    /// The events have no number that the counter could have produced.
    #[default]
    Unseen,
    /// The numbers follow the counter exactly.
    Consecutive,
    /// The numbers have gaps, and neither a job nor the library's version shows who chose them.
    Unverified,
    Generated,
    Custom,
}

impl Numbering {
    /// Takes further entries, and the queue's ID counter after them. Reads from the server only if the entries leave a doubt.
    pub async fn update(
        &mut self,
        conn: &Connection,
        keyspace: &Keyspace,
        entries: &[Entry],
        counter: Option<u64>,
    ) -> Result<(), Error> {
        if *self == Numbering::Custom {
            return Ok(());
        }
        let found = match Numbering::from_events(entries, counter) {
            Some(found) => found,
            None if *self >= Numbering::Unverified => return Ok(()),
            None => match read(conn, keyspace, entries, counter).await {
                Err(error) if matches!(error.kind, ErrorKind::Forbidden | ErrorKind::TooLarge) => Numbering::Unverified,
                found => found?,
            },
        };
        *self = found.max(*self);
        Ok(())
    }

    fn from_events(entries: &[Entry], counter: Option<u64>) -> Option<Numbering> {
        let mut added = HashSet::new();
        let mut greatest = 0;
        let mut is_ascending = true;
        for (index, entry) in entries.iter().enumerate() {
            let EventKind::Added { job, .. } = &entry.kind else { continue };
            let Some(number) = parse_number(job, counter) else { continue };
            let rest = &entries[index + 1..];
            // A deferred add keeps its earlier number, and becomes a job in the command that finishes another one.
            let may_be_deferred = rest.len() < COMMAND_MAX || next_finished(rest).is_some();
            if !added.insert(number) || (number < greatest && !may_be_deferred) {
                return Some(Numbering::Custom);
            }
            is_ascending &= number > greatest;
            greatest = greatest.max(number);
        }
        if !entries.iter().any(|entry| numbered_job(entry, counter).is_some()) {
            return Some(Numbering::Unseen);
        }
        let has_doubt =
            settled(entries, counter, true).iter().any(|add| add.decision == Decision::Unknown || add.is_uncertain);
        (is_ascending && !has_doubt).then_some(Numbering::Consecutive)
    }

    /// Marks the rows whose count would be wrong if the numbers were custom IDs.
    pub fn mark_gaps(self, adds: &mut [Add]) {
        for add in adds.iter_mut().filter(|add| add.decision == Decision::Unknown) {
            add.trace.is_count_unverified = self == Numbering::Unverified;
        }
    }

    /// Returns the greatest number that counts as a generated ID.
    pub fn limit(self, counter: Option<u64>) -> Option<u64> {
        if self == Numbering::Custom { Some(0) } else { counter }
    }
}

async fn read(
    conn: &Connection,
    keyspace: &Keyspace,
    entries: &[Entry],
    counter: Option<u64>,
) -> Result<Numbering, Error> {
    let newest = entries.iter().rev().filter_map(|entry| numbered_job(entry, counter)).take(SAMPLE_JOBS);
    let hashes: Vec<String> = newest.map(|job| keyspace.key(job)).collect();
    let jobs = fields::read(conn, &hashes, Selection { values: &["opts"], ..Selection::default() }).await?;
    let are_generated: Vec<bool> = jobs.iter().filter_map(job_id::is_generated).collect();
    if !are_generated.is_empty() {
        return Ok(if are_generated.contains(&false) { Numbering::Custom } else { Numbering::Generated });
    }
    // Only `replace` makes the generated IDs skip a number, and BullMQ for Node.js has rejected custom numbers since before it had that.
    Ok(match Version::read(conn, keyspace).await?.newest_feature() {
        Some(newest) if newest < Feature::Replace => Numbering::Custom,
        Some(_) => Numbering::Generated,
        None => Numbering::Unverified,
    })
}

/// Returns the job that an add created or was a duplicate of, if the counter could have produced its ID.
fn numbered_job(entry: &Entry, counter: Option<u64>) -> Option<&str> {
    match &entry.kind {
        EventKind::Added { job, .. } | EventKind::Deduplicated { job, .. } => {
            parse_number(job, counter).map(|_| job.as_str())
        }
        _ => None,
    }
}
