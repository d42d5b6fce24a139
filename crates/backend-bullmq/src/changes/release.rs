//! Releases deduplication keys that are unchanged since they were read, and restores them. A release leaves Redis in
//! the same state as BullMQ's `removeDeduplicationKey`.

use crate::changes::{script, versions};
use crate::keys::refresh::{batches_by_server, read_current};
use crate::keys::reused_owner::ReuseCheck;
use crate::layout::waiting::WaitingJobs;
use crate::transport::budget::Headroom;
use crate::transport::connection::{Connection, Retry};
use crate::transport::keyspace::Keyspace;
use crate::transport::servers::Servers;
use crate::transport::socket::Socket;
use crate::transport::value::{list, number, text};
use crate::transport::{error, garbage};
use onceover_backend::saved::COPY_BYTES_MAX;
use onceover_backend::{Error, ErrorKind, Key, Outcome, Verdict};
use redis::{Pipeline, RedisResult, Value};

const RELEASE: &str = concat!(include_str!("../scripts/versions.lua"), include_str!("../scripts/release.lua"));
const RESTORE: &str = include_str!("../scripts/restore.lua");

/// The state that a key must still have for a change to apply.
struct Expected {
    owner: String,
    version: String,
    /// The deduplication key, the owner's hash and the deferred add.
    redis_keys: [String; 3],
}

impl Expected {
    fn new(key: &Key) -> Expected {
        let keyspace = Keyspace::from(&key.queue);
        let (owner, version) =
            key.owner.as_ref().map_or(("", "0"), |owner| (owner.id.as_str(), owner.version.as_str()));
        // A free key has no owner, so use a placeholder that never exists.
        let hash = if owner.is_empty() { keyspace.lock_key("") } else { keyspace.key(owner) };
        let redis_keys = [keyspace.dedup_key(&key.key), hash, keyspace.deferred_key(&key.key)];
        Expected { owner: owner.to_owned(), version: version.to_owned(), redis_keys }
    }
}

/// Releases keys, and also deletes their deferred adds if `with_deferred` is set.
pub async fn release(servers: &Servers, keys: &[Key], with_deferred: bool) -> Result<Vec<Outcome>, Error> {
    let mut outcomes = Vec::with_capacity(keys.len());
    let result = async {
        for (conn, batch) in batches_by_server(servers, keys).await? {
            outcomes.extend(release_batch(&conn, batch, with_deferred).await?);
            if let Some(error) = outcomes.iter().rev().find_map(Outcome::error) {
                outcomes.resize(keys.len(), Outcome::Failed(error));
                break;
            }
        }
        Ok(())
    };
    let result = result.await;
    Outcome::complete(outcomes, keys.len(), result)
}

/// Releases keys in one round trip, so a lost response leaves the outcome of each unknown. Fails only if nothing was sent.
async fn release_batch(conn: &Connection, keys: &[Key], with_deferred: bool) -> Result<Vec<Outcome>, Error> {
    // The script checks the owner's ID and version. The owner's state is checked here, because the verdict depends on it.
    let current = read_current(conn, &mut WaitingJobs::default(), keys).await?;
    let (mut unchanged, mut reuse) = (Vec::new(), ReuseCheck::new(keys));
    for (index, (planned, now)) in keys.iter().zip(&current).enumerate() {
        if let Some(now) = now
            && now.is_unchanged_since(planned)
            && (!with_deferred || now.deferred_version == planned.deferred_version)
            && reuse.is_same_key(conn, planned, now).await?
        {
            unchanged.push(index);
        }
    }
    let (mut outcomes, mut commands) = (vec![Outcome::Stale; keys.len()], Pipeline::new());
    for &index in &unchanged {
        let key = &keys[index];
        let Expected { owner, version, redis_keys } = Expected::new(key);
        commands.cmd("EVAL").arg(&*garbage::collecting(conn, RELEASE)).arg(3).arg(&redis_keys).arg(owner).arg(version);
        commands.arg(u8::from(with_deferred && key.has_deferred_add)).arg(deferred_condition(key).unwrap_or_default());
        commands.arg(copied_version(key));
    }
    let responses: Vec<Result<Value, Error>> = match unchanged.is_empty() {
        true => Vec::new(),
        false => match conn.write(&commands).await {
            Ok(responses) => responses.into_iter().map(Ok).collect(),
            Err(error) if error.kind == ErrorKind::Unconfirmed => vec![Err(error); unchanged.len()],
            Err(error) => return Err(error),
        },
    };
    let mut stopped_by = None;
    for (index, response) in unchanged.into_iter().zip(responses) {
        let result = match response {
            Ok(response) if error::is_unavailable(&response) => match &stopped_by {
                Some(error) => {
                    outcomes[index] = Outcome::Failed(Error::clone(error));
                    continue;
                }
                None => release_without_script(conn, &keys[index], with_deferred).await,
            },
            response => response.and_then(|response| script::check(conn, response)).map(|n| number(&n) == Some(1)),
        };
        outcomes[index] = match result {
            Ok(true) => Outcome::Applied,
            Ok(false) => Outcome::Stale,
            Err(error) if error.kind == ErrorKind::Unconfirmed => Outcome::Unknown(error.message),
            Err(error) => Outcome::Failed(error),
        };
        stopped_by = stopped_by.or_else(|| outcomes[index].error());
    }
    Ok(outcomes)
}

/// Returns the version of a deferred add that a producer could still overwrite.
fn deferred_condition(key: &Key) -> Option<&str> {
    key.deferred_version.as_deref().filter(|_| key.owner.as_ref().is_some_and(|owner| owner.state.is_unfinished()))
}

/// Returns the version of the deferred add's copy, which is empty if there is none.
fn copied_version(key: &Key) -> String {
    key.copied.as_ref().and_then(|copied| copied.deferred_add.clone()).unwrap_or_default()
}

/// Restores released keys to their owners, with the remaining TTL.
pub async fn restore(servers: &Servers, keys: &[Key]) -> Result<Vec<Outcome>, Error> {
    let mut outcomes = Vec::with_capacity(keys.len());
    let result = async {
        for (conn, batch) in batches_by_server(servers, keys).await? {
            let now = crate::now(&conn).await?;
            for key in batch {
                outcomes.push(restore_key(&conn, key, now).await?);
            }
        }
        Ok(())
    };
    let result = result.await;
    Outcome::complete(outcomes, keys.len(), result)
}

async fn restore_key(conn: &Connection, key: &Key, now: i64) -> Result<Outcome, Error> {
    Ok(match (key.verdict(), key.expires_at().map(|expiry| expiry - now)) {
        (Verdict::LeftOver, _) => Outcome::Refused("The key had no owner.".to_owned()),
        (Verdict::Stray, _) => Outcome::Refused("The key would be stuck again.".to_owned()),
        (_, Some(..=0)) => Outcome::Refused("The key's TTL has already expired.".to_owned()),
        (_, remaining_ms) => {
            let Expected { owner, version, redis_keys } = Expected::new(key);
            let args = [&*owner, &version, &remaining_ms.unwrap_or(0).to_string()];
            let response = script::run(conn, RESTORE, &redis_keys[..2], &args).await?;
            if number(&response) == Some(1) { Outcome::Applied } else { Outcome::Stale }
        }
    })
}

/// Sets the remaining time of a key whose owner is unchanged, or removes its TTL.
pub async fn set_ttl(servers: &Servers, key: &Key, ttl_ms: Option<u64>) -> Result<Outcome, Error> {
    if ttl_ms.is_none() && key.verdict() != Verdict::Held {
        return Ok(Outcome::Refused(
            "Without a TTL, the key would be stuck, because no unfinished job holds it.".to_owned(),
        ));
    }
    let conn = servers.for_queue(&Keyspace::from(&key.queue)).await?;
    let Expected { owner, version, redis_keys } = Expected::new(key);
    let args = [&*owner, &version, &ttl_ms.unwrap_or(0).to_string()];
    let response = script::run(&conn, include_str!("../scripts/set_ttl.lua"), &redis_keys[..2], &args).await?;
    Ok(crate::changes::change::outcome(&response))
}

/// Releases a key with `WATCH` and `MULTI`, for users who may not run scripts.
async fn release_without_script(conn: &Connection, key: &Key, with_deferred: bool) -> Result<bool, Error> {
    let expected = Expected::new(key);
    let with_deferred = with_deferred && key.has_deferred_add;
    let deferred_id = deferred_condition(key)
        .filter(|_| with_deferred)
        .and_then(|version| Some(version.split_once(' ')?.1.to_owned()));
    let copied = copied_version(key);
    let headroom = if copied.is_empty() { None } else { Some(conn.headroom().await?) };
    let exchange = move |raw: &mut Socket| {
        let [key, hash, deferred] = &expected.redis_keys;
        let (mut check, mut change) = (Pipeline::new(), Pipeline::new());
        check.cmd("WATCH").arg(key).arg(hash);
        check.cmd("GET").arg(key);
        check.cmd("HMGET").arg(hash).arg(&["timestamp", "finishedOn"]);
        if deferred_id.is_some() {
            check.cmd("WATCH").arg(deferred).cmd("HMGET").arg(deferred).arg("jid");
        }
        change.cmd("MULTI");
        let checked: Vec<Value> = check.ignore_errors().query(raw)?;
        // Always run the transaction: even an empty one clears the `WATCH`.
        if is_unchanged(&checked, &expected, deferred_id.as_deref())
            && headroom.map_or(Ok(true), |headroom| watch_copied(raw, deferred, &copied, headroom))?
        {
            change.cmd("DEL").arg(key);
            if with_deferred {
                change.cmd("DEL").arg(deferred);
            }
        }
        change.cmd("EXEC");
        let result: Vec<Value> = change.ignore_errors().query(raw)?;
        Ok([checked, result].concat())
    };
    let responses = conn.with_raw(Retry::No, exchange).await?;
    let responses =
        responses.into_iter().map(|response| conn.check(response)).collect::<Result<Vec<Value>, Error>>()?;
    // `EXEC` returns nil if a watched key changed.
    Ok(responses.last().is_some_and(|result| list(result).iter().any(|removed| number(removed) == Some(1))))
}

/// Watches a deferred add, and returns whether it still has the version of its copy.
fn watch_copied(raw: &mut Socket, hash: &str, copied: &str, headroom: Headroom) -> RedisResult<bool> {
    let mut measure = Pipeline::new();
    measure.cmd("WATCH").arg(hash).cmd("HSTRLEN").arg(hash).arg("data");
    let (_, size): (Value, Value) = measure.ignore_errors().query(raw)?;
    // The copy's payload has passed the same checks.
    if let Some(bytes) = number(&size).map(i64::unsigned_abs)
        && (bytes > COPY_BYTES_MAX || headroom.check_read("a payload", bytes).is_err())
    {
        return Ok(false);
    }
    let mut read = Pipeline::new();
    read.cmd("HMGET").arg(hash).arg(&versions::FIELDS);
    let (fields,): (Value,) = read.ignore_errors().query(raw)?;
    let fields = std::array::from_fn(|index| list(&fields).get(index).and_then(text));
    Ok(versions::content_version(fields.each_ref().map(Option::as_deref)) == copied)
}

fn is_unchanged(responses: &[Value], expected: &Expected, deferred_id: Option<&str>) -> bool {
    let [Value::Okay, owner, job, deferred @ ..] = responses else { return false };
    if deferred.last().map(|id| list(id).first().and_then(text).unwrap_or_default()).as_deref() != deferred_id {
        return false;
    }
    let version = list(job).iter().rev().find_map(text);
    text(owner).unwrap_or_default() == expected.owner && version.as_deref().unwrap_or("0") == expected.version
}
