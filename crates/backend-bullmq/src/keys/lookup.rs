//! Reads keys and job IDs by name.

use crate::keys::duplicates::History;
use crate::keys::owners::{self, KeyRef};
use crate::keys::{blockers, refresh, renewals};
use crate::layout::fields::{self, Selection};
use crate::layout::job_id;
use crate::layout::waiting::WaitingJobs;
use crate::queues::queue_list;
use crate::transport::connection::Connection;
use crate::transport::keyspace::{self, Keyspace};
use crate::transport::servers::Servers;
use onceover_backend::scripted::is_uuid;
use onceover_backend::{Add, Decision, Error, ErrorKind, JobState, Key, KeyKind, Retention, Verdict};
use std::collections::{BTreeMap, BTreeSet, HashMap};

/// Reads a key or job ID with everything that a scan would report about it.
pub async fn find(servers: &Servers, queue: &str, kind: KeyKind, name: &str) -> Result<Option<Key>, Error> {
    let (conn, keyspace) = match queue_list::find(servers, queue).await? {
        Some(found) => found,
        None if kind == KeyKind::Key => queue_list::of_leftover_key(servers, queue, name).await?,
        None => return Err(queue_list::not_found(servers, queue)),
    };
    let found = match kind {
        KeyKind::Key => {
            let refs = [KeyRef { keyspace: keyspace.clone(), key: name.to_owned() }];
            owners::read(&conn, &mut WaitingJobs::default(), &refs).await?.pop()
        }
        KeyKind::JobId => owners::read_job_id(&conn, &keyspace, name).await?,
    };
    let Some(mut key) = found else { return Ok(None) };
    blockers::find_thoroughly(&conn, std::slice::from_mut(&mut key)).await?;
    if kind == KeyKind::JobId && (is_uuid(name) || job_id::counter_value(name).is_some()) {
        let jobs =
            fields::read(&conn, &[keyspace.key(name)], Selection { values: &["opts"], ..Selection::default() }).await?;
        key.is_generated_id = jobs.first().and_then(job_id::is_generated) == Some(true);
    }
    read_advice_options(&conn, &mut key).await?;
    if matches!(key.verdict(), Verdict::Held | Verdict::LeftOver) && !key.is_stuck() {
        return Ok(Some(key));
    }
    let history = match History::read_for(&conn, &keyspace, &key).await {
        // A key can be released without permission or room to read events.
        Err(error) if matches!(error.kind, ErrorKind::Forbidden | ErrorKind::TooLarge) => History::default(),
        history => history?,
    };
    history.apply(&mut key);
    match renewals::recheck_at(&history, &key) {
        Some(at) => Ok(renewals::recheck(&conn, &[key], at).await?.pop()),
        None => Ok(Some(key)),
    }
}

/// Fills in the job options that decide which advice helps. They stay unknown if they cannot be read.
async fn read_advice_options(conn: &Connection, key: &mut Key) -> Result<(), Error> {
    let Some(owner) = &mut key.owner else { return Ok(()) };
    let hash = match &owner.blocked_by {
        Some(child) => Keyspace::from(&child.queue).key(&child.id),
        None if key.kind == KeyKind::JobId && owner.finished_at.is_some() => Keyspace::from(&key.queue).key(&owner.id),
        None => return Ok(()),
    };
    let record = match fields::read(conn, &[hash], Selection { values: &["opts"], ..Selection::default() }).await {
        Err(error) if matches!(error.kind, ErrorKind::Forbidden | ErrorKind::TooLarge) => return Ok(()),
        records => records?.pop().unwrap_or_default(),
    };
    let options: serde_json::Value = record.text("opts").and_then(|json| json.parse().ok()).unwrap_or_default();
    if let Some(child) = &owner.blocked_by {
        owner.has_ignored_fail_option = child.depth == 1 && options["fpof"] == true;
        return Ok(());
    }
    let keep = &options[if owner.state == JobState::Failed { "removeOnFail" } else { "removeOnComplete" }];
    let age_ms = keep["age"].as_f64().map(|seconds| (seconds * 1000.0) as u64);
    let count = keep.as_u64().or(keep["count"].as_u64());
    owner.retention = age_ms.or(count).map(|_| Box::new(Retention { age_ms, count }));
    Ok(())
}

/// Reads rows again without their queues' events, and returns them in the same order.
pub async fn refresh(servers: &Servers, rows: &[Key]) -> Result<Vec<Option<Key>>, Error> {
    let keys: Vec<Key> = rows.iter().filter(|row| row.kind == KeyKind::Key).cloned().collect();
    let mut keys = refresh::refresh(servers, &keys).await?.into_iter();
    let mut job_ids = refresh_job_ids(servers, rows).await?;
    let mut fresh = Vec::with_capacity(rows.len());
    for before in rows {
        let mut row = match before.kind {
            KeyKind::Key => keys.next().flatten(),
            KeyKind::JobId => job_ids.remove(&(Keyspace::from(&before.queue), before.key.clone())),
        };
        if before.owner.as_ref().is_some_and(|owner| owner.blocked_by.is_some()) {
            let conn = servers.for_queue(&Keyspace::from(&before.queue)).await?;
            blockers::find_thoroughly(&conn, row.as_mut_slice()).await?;
        }
        fresh.push(row);
    }
    Ok(fresh)
}

async fn refresh_job_ids(servers: &Servers, rows: &[Key]) -> Result<HashMap<(Keyspace, String), Key>, Error> {
    let mut by_queue: BTreeMap<Keyspace, Vec<String>> = BTreeMap::new();
    for row in rows.iter().filter(|row| row.kind == KeyKind::JobId) {
        by_queue.entry(Keyspace::from(&row.queue)).or_default().push(row.key.clone());
    }
    let mut found = HashMap::new();
    for (keyspace, ids) in by_queue {
        let conn = servers.for_queue(&keyspace).await?;
        for row in owners::read_job_ids(&conn, &mut WaitingJobs::default(), &keyspace, &ids).await? {
            found.insert((keyspace.clone(), row.key.clone()), row);
        }
    }
    Ok(found)
}

/// Sets [`Add::held_key`] for the adds that were ignored because of a job that is now retained.
pub async fn attach_job_ids(
    conn: &Connection,
    waiting: &mut WaitingJobs,
    keyspace: &Keyspace,
    adds: &mut [Add],
) -> Result<(), Error> {
    let is_ignored = |add: &Add| add.decision == Decision::ExistingJobId;
    let ids: BTreeSet<String> = adds.iter().filter(|add| is_ignored(add)).filter_map(|add| add.job.clone()).collect();
    let ids: Vec<String> = ids.into_iter().filter(|id| !keyspace::is_scheduled(id)).collect();
    let rows = owners::read_job_ids(conn, waiting, keyspace, &ids).await?;
    let retained: HashMap<&String, &Key> =
        rows.iter().filter(|row| row.verdict() == Verdict::Retained).map(|row| (&row.key, row)).collect();
    for add in adds.iter_mut().filter(|add| is_ignored(add)) {
        add.held_key =
            add.job.as_ref().and_then(|job| retained.get(job).copied()).map(|key| key.clone().with_blocked_add(add.at));
    }
    Ok(())
}
