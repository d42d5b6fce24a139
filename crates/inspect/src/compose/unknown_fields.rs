//! Finds the fields of a command that the decoder ignores, so that the composer and the HTTP API can report typos.

use onceover_wire::decode::is_dedup_field;
use onceover_wire::msgpack::{Map, Raw, Value};

/// Lists the unknown fields of an add's `dedup` or `deduplication` option, such as `deduplication.tll`. If the add has both options,
/// `deduplication` itself is listed, because `dedup` takes precedence.
pub fn ignored_in_dedup(add: Map<'_>) -> Vec<String> {
    let mut given = ["dedup", "deduplication"].into_iter().filter_map(|name| Some((name, as_map(add.get(name)?)?)));
    let Some((option, fields)) = given.next() else { return Vec::new() };
    let nested = unknown_names(fields, is_dedup_field).map(|name| format!("{option}.{name}"));
    nested.chain(given.map(|(name, _)| name.to_owned())).collect()
}

/// Returns the names of the fields that `is_known` rejects.
pub fn unknown_names(fields: Map<'_>, is_known: fn(&str) -> bool) -> impl Iterator<Item = String> {
    fields.iter().filter_map(move |(name, _)| {
        let name = String::from_utf8_lossy(&name);
        (!is_known(&name)).then(|| name.into_owned())
    })
}

pub fn as_map(value: Raw<'_>) -> Option<Map<'_>> {
    if let Value::Map(map) = value.value() { Some(map) } else { None }
}
