//! Encodes the responses to group commands (docs/queues.md, "Groups").

use super::limit;
use crate::msgpack::write::{self, MapWriter};
use onceover_engine::api::reply::GroupReply;

pub fn answer(map: &mut MapWriter<'_>, answer: &GroupReply) {
    if *answer == GroupReply::Done {
        return;
    }
    let mut data = map.map("data");
    match *answer {
        GroupReply::Count(count) => data.int("count", count as i64),
        GroupReply::Rate(rate) => data.or_nil("limit", rate, limit::rate),
        GroupReply::Ttl(left) => limit::wait(&mut data, "ttl", left),
        GroupReply::Concurrency(most) => data.or_nil("concurrency", most, |out, most| write::int(out, most as i64)),
        GroupReply::Removed(removed) => data.int("removed", i64::from(removed)),
        GroupReply::Changed(changed) => data.bool("changed", changed),
        GroupReply::Paused(paused) => data.bool("paused", paused),
        GroupReply::Done => {}
    }
}
