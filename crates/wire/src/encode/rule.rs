//! Encodes deduplication rules in the same form that is used to set them.

use super::job::millis;
use crate::msgpack::write::MapWriter;
use bytes::BytesMut;
use onceover_engine::api::reply::RuleReply;
use onceover_engine::model::deduplication_rule::DeduplicationRule;

pub fn response(data: &mut MapWriter<'_>, response: &RuleReply) {
    match response {
        RuleReply::One(found) => data.or_nil("rule", found.as_deref(), rule),
        RuleReply::All(rules) => data.list("rules", rules.iter(), |out, one| rule(out, one)),
    }
}

fn rule(out: &mut BytesMut, rule: &DeduplicationRule) {
    let DeduplicationRule { queue, fields, ttl, extend, replace, dry_run } = rule;
    let mut map = MapWriter::begin(out);
    map.str("queue", queue);
    match fields {
        None => map.nil("same"),
        Some(parts) => map.strs("same", parts),
    }
    map.or_nil("ttl", *ttl, millis);
    map.bool("extend", *extend);
    map.bool("replace", *replace);
    map.bool("mark", *dry_run);
}
