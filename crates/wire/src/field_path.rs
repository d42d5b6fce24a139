//! Finds the field of a payload that a rule names (docs/dedup.md, "Rules").

use crate::msgpack::{Raw, Value};

/// Returns the value at a path such as `data.object.id` or `items.0.id`.
///
/// Field names may contain any character, so the path is first taken literally. If that finds nothing, it is read as JSONPath:
/// `$.items[0]['id']` means `items.0.id`.
#[must_use]
pub fn field_at<'a>(data: Raw<'a>, path: &str) -> Option<Raw<'a>> {
    descend(data, path).or_else(|| descend(data, &from_json_path(path)?))
}

/// Prefers a field whose name contains the dots to a nested one.
fn descend<'a>(data: Raw<'a>, path: &str) -> Option<Raw<'a>> {
    child(data, path)
        .or_else(|| path.match_indices('.').find_map(|(dot, _)| descend(child(data, &path[..dot])?, &path[dot + 1..])))
}

fn child<'a>(data: Raw<'a>, name: &str) -> Option<Raw<'a>> {
    match data.value() {
        Value::Map(fields) => fields.get(name),
        Value::Array(items) => items.iter().nth(name.parse().ok()?),
        _ => None,
    }
}

/// Converts JSONPath notation to a dotted path; returns `None` if the path uses none.
fn from_json_path(path: &str) -> Option<String> {
    if !path.starts_with("$.") && !path.contains('[') {
        return None;
    }
    let levels = path.split(['.', '[', ']']).skip_while(|level| *level == "$").filter(|level| !level.is_empty());
    Some(levels.map(|level| level.trim_matches(['\'', '"'])).collect::<Vec<_>>().join("."))
}
