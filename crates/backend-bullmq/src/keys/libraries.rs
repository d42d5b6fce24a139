//! What is known about the libraries that use a BullMQ queue. Verdicts and changes that depend on a version get it from here.
//!
//! `meta.version` names only the last program that opened the queue, which may be a dashboard, and some libraries never write it.
//! Older libraries leave other traces: BullMQ 5 writes `debounced` events, and Bull stores different job options.

use crate::keys::duplicates::History;
use crate::layout::{bull_detect, flavor};
use crate::transport::connection::Connection;
use crate::transport::keyspace::{Flavor, Keyspace};
use crate::transport::value::{list, number, text};
use onceover_backend::batch_checks::once_per_batch;
use onceover_backend::trace::Feature;
use onceover_backend::{Assumption, Error, ErrorKind, JobState, Key};
use redis::cmd;
use serde_json::Value;
use std::collections::BTreeMap;

/// BullMQ for Node.js has recorded its version since 3.16. A lower number comes from a port to another language.
const FIRST_RECORDED_MAJOR: u64 = 3;
/// The events that are searched for traces of older libraries.
const EVENTS_MAX: usize = 2_000;
pub const NO_PRIORITIES: &str =
    "A job with a priority needs BullMQ 4 or later. BullMQ 3 or Bull uses this queue, and would never find the job.";

/// The version of BullMQ for Node.js that last opened a queue. An unknown version compares as the oldest. `scripts/layout.lua`
/// interprets it the same way.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Version(Option<(u64, u64, u64)>);

impl Version {
    pub async fn read(conn: &Connection, keyspace: &Keyspace) -> Result<Version, Error> {
        let response = conn.query_one(cmd("HMGET").arg(keyspace.key("meta")).arg("version")).await?;
        Ok(Version::parse(list(&response).first().and_then(text).as_deref()))
    }

    /// Parses the `version` field of a queue's `meta` hash, such as `bullmq:5.81.6`. Other libraries have their own
    /// numbers, so their version is unknown: `bullmq-pro:7.46.0` is built on BullMQ 5.
    fn parse(field: Option<&str>) -> Version {
        let digits = |part: &str| part.split(|other: char| !other.is_ascii_digit()).next()?.parse().ok();
        let numbers = field.and_then(|field| {
            let mut parts = field.strip_prefix("bullmq:")?.split('.').map(digits);
            Some((parts.next()??, parts.next()??, parts.next()??))
        });
        Version(numbers.filter(|(major, _, _)| *major >= FIRST_RECORDED_MAJOR))
    }

    /// Returns whether an add takes over a key that has no TTL and whose owner is gone.
    pub fn frees_orphaned_keys(self) -> bool {
        self.0 >= Some((6, 3, 7))
    }

    /// Versions before 6 also write `debounced` events, and keep the jobs of a paused queue in `paused`.
    pub fn is_before_v6(self) -> bool {
        self.0 < Some((6, 0, 0))
    }

    /// Bull and the Python client, whose versions are unknown, accept them too.
    pub fn accepts_numbers_as_ids(self) -> bool {
        self.0 < Some((5, 0, 0))
    }

    pub fn has_reschedule(self) -> bool {
        self.newest_feature() >= Some(Feature::Reschedule)
    }

    /// Returns `None` if the version is unknown.
    pub fn newest_feature(self) -> Option<Feature> {
        let (major, minor, _) = self.0?;
        let newest_first = [Feature::Reschedule, Feature::KeepLast, Feature::Replace, Feature::Key, Feature::JobId];
        newest_first.into_iter().find(|feature| (major, minor) >= feature.bullmq_version())
    }

    /// Returns why no new job can be added to the queue.
    pub fn add_refusal(self) -> Option<String> {
        let (major, ..) = self.0.filter(|(major, ..)| *major < 5)?;
        Some(format!(
            "Adding a job needs BullMQ 5 or later. This queue was last used by BullMQ {major}, whose workers could miss the job."
        ))
    }
}

/// Returns whether a pause must move the waiting jobs to `paused`. BullMQ 5 would otherwise delete them when it resumes the queue,
/// whereas BullMQ 6 finds them in either list. They stay only if nothing points to an older library.
pub async fn pause_moves_jobs(conn: &Connection, keyspace: &Keyspace) -> Result<bool, Error> {
    if Version::read(conn, keyspace).await?.is_before_v6() {
        return Ok(true);
    }
    Ok(read_history(conn, keyspace, EVENTS_MAX).await?.is_some_and(|history| history.has_v5_events()))
}

/// Fails if Bull uses this BullMQ queue. Each library pauses a queue with its own flag, and does not clear the other's.
pub async fn check_pause(conn: &Connection, keyspace: &Keyspace) -> Result<(), Error> {
    if !is_used_by_bull(conn, keyspace).await? {
        return Ok(());
    }
    let message = format!(
        "Cannot pause {}: both Bull and BullMQ use it, and no pause works for both. Stop the workers instead.",
        keyspace.queue()
    );
    Err(Error::new(ErrorKind::Forbidden, message))
}

/// Fails if a job with a priority could be stored where the queue's workers do not look.
pub async fn check_priority(conn: &Connection, keyspace: &Keyspace) -> Result<(), Error> {
    let message = "Both Bull and BullMQ use this queue, and Bull workers would never find a job with a priority.";
    if bull_detect::has_workers(conn, keyspace).await? {
        Err(Error::new(ErrorKind::Forbidden, message))
    } else {
        Ok(())
    }
}

/// Fails if a queue without a recorded version keeps priorities as BullMQ 3 does. Its workers never read the `prioritized` set.
pub async fn check_unrecorded_v3(conn: &Connection, keyspace: &Keyspace, version: Version) -> Result<(), Error> {
    if version.0.is_none() && has_v3_priorities(conn, keyspace).await? {
        return Err(Error::new(ErrorKind::Forbidden, NO_PRIORITIES));
    }
    Ok(())
}

async fn has_v3_priorities(conn: &Connection, keyspace: &Keyspace) -> Result<bool, Error> {
    let key_type = conn.query_one(cmd("TYPE").arg(keyspace.key("priority"))).await?;
    Ok(text(&key_type).as_deref() == Some("zset"))
}

/// Returns whether the queue's workers are known to read the `prioritized` set. Without a recorded version, as with Python, that is shown
/// by the set itself, or by a job whose `options` are newer than BullMQ 3.
pub async fn uses_prioritized_set(
    conn: &Connection,
    keyspace: &Keyspace,
    version: Version,
    options: &Value,
) -> Result<bool, Error> {
    if let Some((major, ..)) = version.0 {
        return Ok(major >= 4);
    }
    if options["de"].is_object() {
        return Ok(true);
    }
    let has_set = async {
        let exists = conn.query_one(cmd("EXISTS").arg(keyspace.key("prioritized"))).await?;
        Ok(number(&exists) == Some(1) && !has_v3_priorities(conn, keyspace).await?)
    };
    once_per_batch(conn.check_name("prioritized set", keyspace), has_set).await
}

/// Decides for each key that has no TTL and no owner job whether the next add frees it. That depends on the library that sends the
/// add, so the verdict names its assumption. [`History::apply`] corrects it with older events.
pub async fn judge_orphans(conn: &Connection, keys: &mut [Key]) -> Result<(), Error> {
    let mut orphans: BTreeMap<Keyspace, Vec<&mut Key>> = BTreeMap::new();
    for key in keys {
        if key.ttl_ms.is_none() && key.owner.as_ref().is_some_and(|owner| owner.state == JobState::Gone) {
            orphans.entry(Keyspace::from(&key.queue)).or_default().push(key);
        }
    }
    for (keyspace, keys) in orphans {
        let version = Version::read(conn, &keyspace).await?;
        let (is_bull, frees) = (flavor::of(conn, &keyspace).await? == Flavor::Bull, version.frees_orphaned_keys());
        let assumption = match version.0 {
            // BullMQ also records its version in a Bull queue that it has merely opened.
            _ if frees && (is_bull || is_used_by_bull(conn, &keyspace).await?) => Assumption::MixedLibraries,
            _ if is_bull => continue,
            Some(version) => Assumption::RecordedVersion(version),
            None => Assumption::UnknownVersion,
        };
        let heals = frees && assumption != Assumption::MixedLibraries;
        let history = if heals { read_history(conn, &keyspace, 0).await? } else { None };
        for key in keys {
            (key.heals_on_next_add, key.assumption) = (heals, Some(assumption));
            key.heals_on_own_add = frees && !is_bull;
            history.iter().for_each(|history| history.correct_assumption(key));
        }
    }
    Ok(())
}

/// Returns whether Bull has a worker on a BullMQ queue, or has added one of its newest jobs.
async fn is_used_by_bull(conn: &Connection, keyspace: &Keyspace) -> Result<bool, Error> {
    if bull_detect::has_workers(conn, keyspace).await? {
        return Ok(true);
    }
    let jobs = bull_detect::newest_jobs(conn, keyspace).await?;
    // An application can pass the same options to BullMQ, but only BullMQ writes an event.
    let history = if jobs.is_empty() { None } else { read_history(conn, keyspace, EVENTS_MAX).await? };
    Ok(jobs.iter().any(|job| history.as_ref().is_none_or(|history| !history.has_add(job))))
}

/// Reads at least one page of events. Returns `None` without permission or room to read them.
async fn read_history(conn: &Connection, keyspace: &Keyspace, limit: usize) -> Result<Option<History>, Error> {
    match History::read(conn, keyspace, limit).await {
        Err(error) if matches!(error.kind, ErrorKind::Forbidden | ErrorKind::TooLarge) => Ok(None),
        history => history.map(Some),
    }
}
