//! Queues with and without a prefix, and jobs in them.

use super::*;

fn queue(prefix: &str, name: &str) -> QueueName {
    QueueName { prefix: Some(prefix.to_owned()), name: name.to_owned() }
}

#[test]
fn a_prefix_shows_only_where_it_tells_queues_apart() {
    let mut names = Names::default();
    names.meet(&queue("bull", "orders"));
    assert_eq!(names.of(&queue("bull", "orders")), "orders");
    names.meet(&queue("shop:{eu}", "orders"));
    names.meet(&queue("bull", "mails"));
    assert_eq!(names.of(&queue("bull", "orders")), "bull:orders");
    assert_eq!((names.of(&queue("bull", "mails")), names.len()), ("mails", 3));
    assert_eq!(names.find("shop:{eu}:orders"), Some(&queue("shop:{eu}", "orders")));
    assert_eq!((names.full("mails").as_str(), names.full("new").as_str()), ("bull:mails", "new"));
    assert_eq!(names.find("orders"), None);
}

#[test]
fn a_jobs_name_has_both_parts_whatever_they_hold() {
    for (queue, id) in [("orders", "12"), ("a/b%2F", "x/y"), ("shop:{eu}:orders", "repeat:nightly:1")] {
        assert_eq!(job_of(&job_name(queue, id)), Some((queue.to_owned(), id)));
    }
    assert_eq!(job_of("12"), None);
}
