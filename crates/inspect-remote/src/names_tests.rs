//! Display names of queues, and qualified job IDs.

use super::*;
use onceover_explain::rows::values::{qualified_id, split_qualified_id};

fn queue(prefix: &str, name: &str) -> QueueName {
    QueueName { prefix: Some(prefix.to_owned()), name: name.to_owned() }
}

#[test]
fn a_prefix_is_shown_only_for_ambiguous_names() {
    let mut names = Names::default();
    names.register(&queue("bull", "orders"));
    assert_eq!(names.display(&queue("bull", "orders")), "orders");
    names.register(&queue("shop:{eu}", "orders"));
    names.register(&queue("bull", "mails"));
    assert_eq!(names.display(&queue("bull", "orders")), "bull:orders");
    assert_eq!((names.display(&queue("bull", "mails")), names.len()), ("mails", 3));
    assert_eq!(names.find("shop:{eu}:orders"), Some(&queue("shop:{eu}", "orders")));
    assert_eq!((names.qualified("mails").as_str(), names.qualified("new").as_str()), ("bull:mails", "new"));
    assert_eq!(names.find("orders"), None);
}

#[test]
fn qualified_ids_round_trip() {
    for (queue, id) in [("orders", "12"), ("a/b%2F", "x/y"), ("shop:{eu}:orders", "repeat:nightly:1")] {
        assert_eq!(split_qualified_id(&qualified_id(queue, id)), Some((queue.to_owned(), id)));
    }
    assert_eq!(split_qualified_id("12"), None);
}
