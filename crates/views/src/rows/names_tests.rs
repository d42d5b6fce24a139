//! Resolving queue names, and qualified job IDs.

use super::*;
use crate::rows::values::{qualified_id, split_qualified_id};

fn queue(prefix: &str, name: &str) -> QueueName {
    QueueName { prefix: Some(prefix.to_owned()), name: name.to_owned() }
}

#[test]
fn a_bare_name_reaches_another_prefix_only_if_no_closer_queue_can_exist() {
    let mut names = Names::default();
    names.register(&queue("shop:{eu}", "orders"));
    assert_eq!(names.find("orders"), None);
    names.is_complete = true;
    assert_eq!(names.id("orders"), "shop:{eu}:orders");
    names.register(&queue("other", "orders"));
    assert_eq!(names.find("orders"), None);
    names.register(&queue("bull", "orders"));
    assert_eq!([names.qualified("orders"), names.id("bull:orders"), names.id("new")], ["bull:orders", "orders", "new"]);
}

#[test]
fn former_names_have_a_prefix_only_among_namesakes() {
    let mut names = Names::default();
    for (prefix, name) in [("bull", "orders"), ("shop", "orders"), ("shop", "mail"), ("bull", "sync")] {
        names.register(&queue(prefix, name));
    }
    let mut renamed: Vec<_> = names.former_names().iter().map(|(former, id)| format!("{former} {id}")).collect();
    renamed.sort();
    assert_eq!(renamed, ["bull:orders orders", "mail shop:mail"]);
}

#[test]
fn qualified_ids_round_trip() {
    for (queue, id) in [("orders", "12"), ("a/b%2F", "x/y"), ("shop:{eu}:orders", "repeat:nightly:1")] {
        assert_eq!(split_qualified_id(&qualified_id(queue, id)), Some((queue.to_owned(), id)));
    }
    assert_eq!(split_qualified_id("12"), None);
}
