//! Encodes the responses to group commands (docs/protocol.md, "Groups").

use super::limit;
use crate::msgpack::write::{self, MapWriter};
use onceover_engine::api::reply::GroupReply;

pub fn response(map: &mut MapWriter<'_>, response: &GroupReply) {
    if *response == GroupReply::Done {
        return;
    }
    let mut data = map.map("data");
    match *response {
        GroupReply::Count(count) => data.int("count", count as i64),
        GroupReply::Rate(rate) => data.or_nil("limit", rate, limit::rate),
        GroupReply::Ttl(left) => limit::wait(&mut data, "ttl", left),
        GroupReply::Concurrency(max) => data.or_nil("concurrency", max, |out, max| write::int(out, max as i64)),
        GroupReply::Removed(removed) => data.int("removed", i64::from(removed)),
        GroupReply::Changed(changed) => data.bool("changed", changed),
        GroupReply::Paused(paused) => data.bool("paused", paused),
        GroupReply::Done => {}
    }
}
