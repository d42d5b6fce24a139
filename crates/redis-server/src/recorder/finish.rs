//! Recognizes the script that completes a job or fails it permanently.

use super::decision::Data;
use onceover_engine::model::history::JobOutcome;
use onceover_engine::time::Millis;
use onceover_keyspace::{Keyspace, Reply, number};

/// Returns the queue's key prefix and the job's outcome, if the script succeeds. Call this first, because the script may remove the job.
pub(crate) fn finished_job<'a>(
    keyspace: &mut Keyspace,
    db: u8,
    keys: &[&'a [u8]],
    args: &[&[u8]],
) -> Option<(&'a [u8], JobOutcome)> {
    let &[id, finished_at, field @ (b"returnvalue" | b"failedReason"), _, ..] = args else { return None };
    let prefix = keys.iter().find_map(|key| key.strip_suffix(b"active")).filter(|prefix| prefix.ends_with(b":"))?;
    let command: [&[u8]; 5] = [b"hmget", &[prefix, id].concat(), b"timestamp", b"processedOn", b"opts"];
    let Reply::Array(fields) = Data(keyspace, db).read(&command) else { return None };
    let durations = || {
        let [Reply::Bulk(added_at), Reply::Bulk(started_at), Reply::Bulk(options)] = &fields[..] else { return None };
        let [added_at, started_at, finished_at] =
            [added_at, started_at, finished_at].map(|time: &[u8]| number::integer(time).ok());
        let between = |start: i64, end: i64| Millis(end.saturating_sub(start).max(0));
        Some((
            between(added_at?.saturating_add(delay(options).unwrap_or(0)), started_at?),
            between(started_at?, finished_at?),
        ))
    };
    Some((prefix, JobOutcome { failed: field == b"failedReason", durations: durations() }))
}

/// Reads the delay from the options, because the job's own field is cleared when it becomes due.
fn delay(options: &[u8]) -> Option<i64> {
    let options = str::from_utf8(options).ok().filter(|options| options.contains("\"delay\""))?;
    options.parse::<serde_json::Value>().ok()?["delay"].as_i64()
}
