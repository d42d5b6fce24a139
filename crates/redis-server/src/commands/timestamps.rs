//! `ONCEOVER TIMESTAMPS`, which finds the newest or oldest jobs in a range of IDs. It is served only on the private port.
//!
//! ```text
//! ONCEOVER TIMESTAMPS NEWEST|OLDEST count prefix command...
//! ```
//!
//! `command` reads the range, and `prefix` turns an ID into the name of its hash. The reply has the length of the range, its last score,
//! and the ID, score and timestamp of up to `count` jobs. `crates/backend-bullmq/src/jobs/sorted_jobs.rs` is the client.

use super::{Args, Outcome};
use crate::state::State;
use onceover_keyspace::{Access, Command, Error, Reply, number};

/// `args` starts at the direction.
pub(super) fn run(state: &mut State, args: Args) -> Outcome {
    let [direction, count, prefix, name, ..] = *args else { return Err(Error::SYNTAX) };
    let count = usize::try_from(number::integer(count)?).map_err(|_| Error::SYNTAX)?;
    let range = Command::find(name).filter(|command| command.access == Access::Read).ok_or(Error::SYNTAX)?;
    let hget = Command::find(b"hget").ok_or(Error::SYNTAX)?;
    let db = state.client().db;
    let (values, width) = match state.keyspace.execute(db, range, &args[3..]).0 {
        Reply::Array(ids) => (ids, 1),
        Reply::Pairs(pairs) => (pairs, 2),
        Reply::Error(error) => return Err(error),
        _ => return Err(Error::SYNTAX),
    };
    let mut jobs = Vec::with_capacity(values.len() / width);
    let mut hash = prefix.to_vec();
    for entry in values.chunks(width) {
        let Reply::Bulk(id) = &entry[0] else { continue };
        hash.truncate(prefix.len());
        hash.extend_from_slice(id);
        let timestamp = match state.keyspace.execute(db, hget, &[b"hget", &hash, b"timestamp"]).0 {
            Reply::Bulk(text) => number::integer(&text).ok(),
            _ => None,
        };
        jobs.push(((timestamp, id.len(), id), entry.get(1)));
    }
    let length = Reply::Integer(jobs.len() as i64);
    let last_score = jobs.last().and_then(|(_, score)| score.cloned()).unwrap_or(Reply::Nil);
    // The range is usually almost sorted, which this sort exploits.
    jobs.sort_by(|a, b| a.0.cmp(&b.0));
    if direction.eq_ignore_ascii_case(b"newest") {
        jobs.reverse();
    }
    let mut rows = Vec::new();
    for ((timestamp, _, id), score) in jobs.into_iter().take(count) {
        rows.push(Reply::Bulk(id.clone()));
        rows.push(score.cloned().unwrap_or(Reply::Nil));
        rows.push(timestamp.map_or(Reply::Nil, Reply::Integer));
    }
    Ok(Reply::Array(vec![length, last_score, Reply::Array(rows)]))
}
