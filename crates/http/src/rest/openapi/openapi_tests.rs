//! Checks that the OpenAPI document and the manual cover every route.

use super::*;
use std::collections::BTreeSet;

#[test]
fn every_route_has_a_unique_operation_id() {
    let document = build();
    let mut names = BTreeSet::new();
    let routes = ROUTES.iter().map(|route| (route.method, route.path));
    for (method, path) in routes.chain(VIEWS.iter().map(|view| (view.method, view.path))) {
        let operation = &document["paths"][path][method.to_lowercase()];
        let name = operation["operationId"].as_str().unwrap_or_else(|| panic!("{method} {path} is missing"));
        assert!(names.insert(name.to_owned()), "{name} stands there twice");
    }
}

#[test]
fn request_bodies_have_the_fields_of_their_commands() {
    let document = build();
    let body = |path: &str| &document["paths"][path]["post"]["requestBody"]["content"]["application/json"]["schema"];
    assert_eq!(body("/crons")["properties"]["repeatEvery"]["type"], "integer");
    assert_eq!(body("/crons")["required"], json!(["name", "queue"]));
    assert_eq!(body("/queues/{queue}/jobs/pull")["properties"]["group"]["properties"]["affinity"]["type"], "string");
    let add = &document["components"]["schemas"]["Add"];
    assert_eq!(add["properties"]["repeat"]["properties"]["every"]["type"], "number");
    assert_eq!(add["required"], json!([]), "the queue is in the path");
}

#[test]
fn responses_about_a_queue_can_have_a_note() {
    let schemas = responses::schemas();
    for name in ["Done", "Refused", "Added", "AddedBatch", "Key", "KeyPage", "Released", "AddPage"] {
        assert!(schemas[name]["properties"]["note"].is_object(), "{name}");
    }
}

#[test]
fn the_manual_describes_every_route() {
    let manual = include_str!("../../../../../docs/http.md");
    let commands = ROUTES.iter().map(|route| {
        let error_status = if route.error_status == 200 { String::new() } else { route.error_status.to_string() };
        (route.method, route.path, format!("| `{}` | {error_status} |", route.cmd))
    });
    let views = VIEWS.iter().map(|view| (view.method, view.path, format!("| {} |", view.about)));
    let missing: Vec<String> = commands
        .chain(views)
        .map(|(method, path, rest)| format!("| `{method} {}` {rest}", path.replace('{', ":").replace('}', "")))
        .filter(|row| !manual.contains(&row.replace("|  |", "| |")))
        .collect();
    assert!(missing.is_empty(), "docs/http.md lacks:\n{}", missing.join("\n"));
}
