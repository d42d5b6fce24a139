//! Compares the fields that the decoder reads with the table in `schema`.

use super::{COMMANDS, DecodeContext, Fields};
use crate::msgpack::{Raw, Value};
use crate::schema::{Field, Kind, fields_of, unknown_options};
use crate::testing::pack;
use serde_json::{Value as Json, json};
use std::cell::RefCell;
use std::collections::BTreeSet;

thread_local! {
    static READS: RefCell<BTreeSet<String>> = RefCell::default();
}

/// Records a field as `object.name`, where `object` is the innermost named object.
pub fn record_read(path: &str, name: &str) {
    let object = path.trim_end_matches('.').rsplit('.').next().unwrap_or_default();
    READS.with_borrow_mut(|reads| reads.insert(format!("{object}.{name}")));
}

/// Lists the table's fields in the form of [`record_read`]. The jobs of a batch or flow count as top-level fields.
fn flatten(object: &str, fields: &[Field], into: &mut Vec<(String, bool)>) {
    for field in fields {
        into.push((format!("{object}.{}", field.name), !matches!(field.kind, Kind::Unused)));
        flatten(if matches!(field.name, "jobs" | "input") { "" } else { field.name }, field.kind.fields(), into);
    }
}

/// Returns the smallest valid object with these fields.
fn minimal(name: &str, fields: &[Field]) -> Json {
    let needed = match name {
        "Cron" => "repeatEvery",
        "repeat" => "every",
        "dedup" | "deduplication" => "key",
        "ChangePriority" => "priority",
        _ => "",
    };
    let needed = fields.iter().filter(|field| field.required || field.name == needed);
    Json::Object(needed.map(|field| (field.name.to_owned(), values(field.name, &field.kind).swap_remove(0))).collect())
}

/// Returns the minimal object, followed by one with each value of each field.
fn objects(name: &str, fields: &[Field]) -> Vec<Json> {
    let base = minimal(name, fields);
    let with = |field: &Field| {
        let set = |value| {
            let mut object = base.clone();
            object[field.name] = value;
            object
        };
        values(field.name, &field.kind).into_iter().map(set).collect::<Vec<_>>()
    };
    std::iter::once(base.clone()).chain(fields.iter().flat_map(with)).collect()
}

fn values(name: &str, kind: &Kind) -> Vec<Json> {
    match (name, kind) {
        ("url", _) => vec![json!("http://localhost/")],
        ("events", _) => vec![json!(["job.failed"])],
        (_, Kind::Queue | Kind::Id | Kind::Text | Kind::Unused | Kind::Rejected) => vec![json!("a")],
        (_, Kind::Choice(choices)) => choices.iter().map(|choice| json!(choice)).collect(),
        (_, Kind::Flag) => vec![json!(true)],
        (_, Kind::Number(_)) => vec![json!(1)],
        (_, Kind::Any) => vec![json!({})],
        (_, Kind::List(element)) => values(name, element).into_iter().map(|value| json!([value])).collect(),
        (_, Kind::Object(fields)) => objects(name, fields),
        (_, Kind::Either(kinds)) => kinds.iter().flat_map(|kind| values(name, kind)).collect(),
    }
}

fn run(command: &str, request: &Json) -> Result<(), String> {
    let (_, decode) = COMMANDS.iter().find(|(name, _)| *name == command).expect("the command exists");
    let frame = pack(request);
    let fields = Fields::of_frame(&frame).unwrap().unwrap();
    let mut ctx = DecodeContext {
        protocol2: false,
        batch_max: usize::MAX,
        deferred: false,
        spec: None,
        unknown_options: Vec::new(),
    };
    decode(&fields, &mut ctx).map(drop).map_err(|error| error.text)
}

#[test]
fn the_decoder_reads_exactly_the_fields_in_the_table() {
    for (command, _) in COMMANDS {
        let table = fields_of(command).unwrap_or_else(|| panic!("{command} is not in the table"));
        READS.with_borrow_mut(BTreeSet::clear);
        for request in objects(command, table) {
            // Some combinations are invalid, but the decoder has read their fields by then.
            let _ = run(command, &request);
        }
        let (reads, mut listed) = (READS.take(), Vec::new());
        flatten("", table, &mut listed);
        let unlisted: Vec<_> = reads.iter().filter(|read| !listed.iter().any(|(name, _)| name == *read)).collect();
        assert!(unlisted.is_empty(), "{command} reads fields that are not in the table: {unlisted:?}");
        let unread: Vec<_> = listed.iter().filter(|(name, is_used)| *is_used && !reads.contains(name)).collect();
        assert!(unread.is_empty(), "{command} does not read these fields of the table: {unread:?}");
    }
}

#[test]
fn the_required_fields_are_necessary_and_sufficient() {
    for (command, _) in COMMANDS {
        let table = fields_of(command).unwrap();
        let request = minimal(command, table);
        assert_eq!(run(command, &request), Ok(()), "{command} {request}");
        for field in table.iter().filter(|field| field.required) {
            let mut without = request.clone();
            without.as_object_mut().unwrap().remove(field.name);
            assert!(run(command, &without).is_err(), "{command} does not need {}", field.name);
        }
    }
}

#[test]
fn no_field_of_the_table_is_reported_as_unknown() {
    for (command, _) in COMMANDS {
        for request in objects(command, fields_of(command).unwrap()) {
            let frame = pack(&request);
            let Value::Map(map) = Raw::parse(&frame).unwrap().value() else { panic!("{request} is an object") };
            assert_eq!(unknown_options(command, map), [""; 0], "{command} {request}");
        }
    }
}
