//! Detects the changes to keys that write no event: a release, an expiry, and the deletion of the owner.

use crate::transport::keyspace::Keyspace;
use crate::transport::probe::{self, Group};
use crate::transport::servers::Servers;
use crate::transport::value::text;
use onceover_backend::{Error, JobState, Key, KeyKind};
use redis::Value;

/// Longer keys are not probed, because the commands would exceed the byte budget.
const KEY_BYTES_MAX: usize = 1024;

/// Returns for each key whether it may have changed. This takes two commands per server, or per queue in a cluster.
pub async fn find(servers: &Servers, keys: &[Key]) -> Result<Vec<bool>, Error> {
    let mut changed = vec![true; keys.len()];
    let mut located = Vec::new();
    for (index, key) in keys.iter().enumerate().filter(|(_, key)| can_probe(key)) {
        let keyspace = Keyspace::from(&key.queue);
        let conn = match located.last() {
            Some((_, conn, previous)) if *previous == keyspace => Clone::clone(conn),
            _ => servers.for_queue(&keyspace).await?,
        };
        located.push((index, conn, keyspace));
    }
    for Group { conn, members } in probe::groups(located.iter().map(|(index, conn, keyspace)| (*index, conn, keyspace)))
    {
        let (mut present, mut held) = (Vec::new(), Vec::new());
        for key in members.iter().map(|index| &keys[*index]) {
            let keyspace = Keyspace::from(&key.queue);
            let owner = key.owner.as_ref().filter(|owner| owner.state != JobState::Gone);
            present.extend(owner.map(|owner| keyspace.key(&owner.id)));
            if key.kind == KeyKind::Key {
                held.push(keyspace.dedup_key(&key.key));
                present.extend(key.has_deferred_add.then(|| keyspace.deferred_key(&key.key)));
            }
        }
        if probe::count_existing(&conn, &present).await? != Some(present.len()) {
            continue;
        }
        let mut owners = probe::strings(&conn, &held).await?.into_iter();
        for index in members {
            let expected = keys[index].owner.as_ref().map(|owner| owner.id.clone());
            changed[index] = keys[index].kind == KeyKind::Key
                && owners.next().is_none_or(|owner| matches!(owner, Value::ServerError(_)) || text(&owner) != expected);
        }
    }
    Ok(changed)
}

/// An active owner can lose its lock without an event.
fn can_probe(key: &Key) -> bool {
    let state = key.owner.as_ref().map(|owner| owner.state);
    key.key.len() <= KEY_BYTES_MAX && state != Some(JobState::Active)
}
