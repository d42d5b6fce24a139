//! Warnings about a JSON request that are added to its response: unknown fields and rounded numbers (docs/http.md).

use onceover_wire::long_integer::for_each_rounded;
use onceover_wire::msgpack::{Map, Raw, Value};
use onceover_wire::schema::{fields_of, unknown_options};
use serde_json::Value as Json;

/// Maximum number of fields listed under `rounded`.
const ROUNDED_FIELDS_MAX: usize = 100;
const ROUNDED_WARNING: &str =
    "Integers beyond 2^53 were rounded in the stored payload or result. Send them as strings to keep all digits.";

/// Returns the fields to add to the response to a command; none for most commands.
pub fn for_command(command: &[u8]) -> serde_json::Map<String, Json> {
    let mut remarks = serde_json::Map::new();
    let Some(fields) = Raw::parse(command).ok().and_then(as_map) else { return remarks };
    let ignored = ignored(fields);
    if !ignored.is_empty() {
        remarks.insert("ignored".to_owned(), ignored.into_iter().collect());
    }
    let mut rounded = Vec::new();
    for_each_rounded(command, &mut |path, _, _| {
        if rounded.len() < ROUNDED_FIELDS_MAX && is_in_payload(path) {
            rounded.push(Json::from(path));
        }
    });
    if !rounded.is_empty() {
        remarks.insert("rounded".to_owned(), rounded.into());
        remarks.insert("warning".to_owned(), ROUNDED_WARNING.into());
    }
    remarks
}

/// Returns whether a path in a command leads into job data or a result. Elsewhere a long integer is an ID, and keeps its digits.
fn is_in_payload(path: &str) -> bool {
    let in_job = path.strip_prefix("jobs[").and_then(|rest| rest.split_once("].")).map_or(path, |(_, rest)| rest);
    let field = in_job.strip_prefix("input.").unwrap_or(in_job).split(['.', '[']).next();
    matches!(field, Some("data" | "result" | "results"))
}

/// Lists the unknown fields of the commands that have job options or set a rule.
fn ignored(command: Map<'_>) -> Vec<String> {
    let name = command.get("cmd").map(Raw::value);
    let mut checked = ["PUSH", "PUSHB", "PUSHF", "Cron", "SetDeduplicationRule"].into_iter();
    let checked = checked.find(|checked| name == Some(Value::Str(checked.as_bytes())));
    checked.map(|name| unknown_options(name, command)).unwrap_or_default()
}

pub fn as_map(value: Raw<'_>) -> Option<Map<'_>> {
    if let Value::Map(map) = value.value() { Some(map) } else { None }
}

/// Returns whether an add looks like a bare payload, which would create a job without data: it has no `data`, and most of its
/// fields are unknown. A few known ones prove nothing, since many events have a `name` or a `timestamp`.
pub fn is_bare_payload(add: Map<'_>) -> bool {
    let is_known = |name: &[u8]| {
        let mut options = fields_of("PUSH").unwrap_or_default().iter().map(|field| field.name);
        options.any(|option| option.as_bytes() == name) || matches!(name, b"attempts" | b"customId" | b"cmd" | b"reqId")
    };
    add.get("data").is_none() && 2 * add.iter().filter(|(name, _)| !is_known(name)).count() > add.len()
}

/// Returns the adds of a batch with their positions.
pub fn jobs(batch: Map<'_>) -> impl Iterator<Item = (usize, Map<'_>)> {
    let list = batch.get("jobs").and_then(|jobs| if let Value::Array(list) = jobs.value() { Some(list) } else { None });
    list.into_iter().flat_map(|list| list.iter()).enumerate().filter_map(|(at, add)| Some((at, as_map(add)?)))
}
