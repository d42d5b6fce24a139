//! Reads and changes the keys of a plan. Each command names the owner's generation, which the engine checks.

use crate::core_backend::{read, write_error};
use crate::query::local_key;
use onceover_backend::{Dedup, ErrorKind, Key, Outcome, Owner, Result, SetKeyTtl};
use onceover_broker::{BrokerDown, BrokerHandle, CoreView};
use onceover_engine::api::command::{Command, KeyCommand, TtlChange};
use onceover_engine::api::reply::Reply;
use onceover_engine::api::view::BlockerCache;
use onceover_engine::model::ids::{Generation, JobId};
use onceover_engine::model::key::KeyEntry;
use onceover_engine::time::{Millis, Timestamp};
use std::sync::Arc;

/// Describes a key with its whole TTL, and with its owner's generation as [`Owner::version`].
pub fn describe(core: &CoreView<'_>, entry: &KeyEntry, cache: &mut BlockerCache) -> Key {
    let key = local_key::key(core, entry, cache);
    let replace = core.engine.job_by_generation(entry.owner).is_some_and(|job| job.spec.dedup.replace);
    let dedup = Some(Dedup {
        ttl_ms: entry.ttl().map(|ttl| ttl.0.unsigned_abs()),
        replace,
        is_inferred: true,
        ..Dedup::default()
    });
    Key { owner: key.owner.map(|owner| Owner { version: entry.owner.0.to_string(), dedup, ..owner }), ..key }
}

/// Returns the owner of a key from [`describe`].
pub fn owner(key: &Key) -> (JobId, Generation) {
    let owner = key.owner.as_ref().expect("a local key has an owner");
    (JobId::parse(&owner.id), Generation(owner.version.parse().expect("a local owner's version is its generation")))
}

/// Reads keys, each given as its queue and name.
pub async fn find(broker: &BrokerHandle, names: Vec<(String, String)>) -> Result<Vec<Option<Key>>> {
    read(broker, move |core| {
        let mut cache = BlockerCache::default();
        names
            .iter()
            .map(|(queue, key)| Some(describe(core, core.engine.key(queue, key, core.now)?, &mut cache)))
            .collect()
    })
    .await
}

pub async fn release(broker: &BrokerHandle, keys: &[Key]) -> Result<Vec<Outcome>> {
    let names = keys.iter().map(|key| (key.queue.name.clone(), key.key.clone())).collect();
    let current = find(broker, names).await?;
    let command = |(key, current): (&Key, Option<Key>)| {
        let (owner, generation) = owner(&current.filter(|current| current.is_unchanged_since(key))?);
        Some(KeyCommand::ReleaseKey {
            queue: Arc::from(&*key.queue.name),
            key: Arc::from(&*key.key),
            owner,
            generation,
        })
    };
    let commands = keys.iter().zip(current).map(command).collect();
    Ok(run(broker, commands, |_| Outcome::Stale).await)
}

pub async fn restore(broker: &BrokerHandle, keys: &[Key]) -> Result<Vec<Outcome>> {
    let command = |key: &Key| {
        Some(KeyCommand::RestoreKey {
            queue: Arc::from(&*key.queue.name),
            key: Arc::from(&*key.key),
            generation: owner(key).1,
        })
    };
    let commands = keys.iter().map(command).collect();
    Ok(run(broker, commands, Outcome::Refused).await)
}

pub async fn set_ttl(broker: &BrokerHandle, change: &SetKeyTtl) -> Result<Outcome> {
    let (key, (owner, generation)) = (&change.key, owner(&change.key));
    let change = TtlChange {
        queue: Arc::from(&*key.queue.name),
        key: Arc::from(&*key.key),
        owner,
        generation,
        ttl: change.full_ttl_ms.map(Millis),
        until: change.ttl_ms.map(|ttl| Timestamp(key.read_at.saturating_add_unsigned(ttl))),
    };
    outcome(broker.execute(Command::Key(KeyCommand::SetKeyTtl(change))).await, Outcome::Refused)
}

/// Sends all commands before awaiting the first reply, so that they share a commit. `None` stands for a stale key.
async fn run(
    broker: &BrokerHandle,
    commands: Vec<Option<KeyCommand>>,
    rejected: fn(String) -> Outcome,
) -> Vec<Outcome> {
    let pending: Vec<_> = commands.into_iter().map(|command| Some(broker.submit(Command::Key(command?)))).collect();
    let mut outcomes = Vec::with_capacity(pending.len());
    for response in pending {
        outcomes.push(match response {
            Some(response) => outcome(response.await.reply, rejected).unwrap_or_else(|error| match error.kind {
                ErrorKind::Unconfirmed => Outcome::Unknown(error.message),
                _ => Outcome::Failed(error),
            }),
            None => Outcome::Stale,
        });
    }
    outcomes
}

fn outcome(reply: Result<Reply, BrokerDown>, rejected: fn(String) -> Outcome) -> Result<Outcome> {
    match reply.map_err(write_error)? {
        Reply::Rejected(reason) => Ok(rejected(format!("{reason}."))),
        _ => Ok(Outcome::Applied),
    }
}
