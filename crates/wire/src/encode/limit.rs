//! Encodes the response to `GetQueueLimits` (docs/protocol.md, "Limits").

use super::job::millis;
use crate::msgpack::write::{self, MapWriter};
use bytes::BytesMut;
use onceover_engine::api::reply::LimitsReply;
use onceover_engine::model::settings::Rate;
use onceover_engine::time::Millis;

/// The value that clients read as "no limit".
const NO_LIMIT: Millis = Millis(-2);

pub fn limits(data: &mut MapWriter<'_>, reply: &LimitsReply) {
    let mut limits = data.map("limits");
    limits.or_nil("rateLimit", reply.rate, rate);
    wait(&mut limits, "rateLimitTtl", reply.wait);
    limits.or_nil("concurrencyLimit", reply.concurrency, |out, max| write::int(out, max as i64));
    limits.bool("maxed", reply.maxed);
}

pub fn rate(out: &mut BytesMut, rate: Rate) {
    let mut map = MapWriter::begin(out);
    map.int("max", rate.max as i64);
    millis(map.key("duration"), rate.duration);
}

/// Writes a wait in milliseconds, or -2 if there is no limit.
pub fn wait(map: &mut MapWriter<'_>, name: &str, wait: Option<Millis>) {
    millis(map.key(name), wait.unwrap_or(NO_LIMIT));
}
