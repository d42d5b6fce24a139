//! Names as people copy them from Redis.

use super::*;

#[test]
fn finds_the_key_or_job_id_in_a_redis_name() {
    let queue = QueueName { prefix: Some("{shop}".to_owned()), name: "mail".to_owned() };
    for (text, expected) in [
        ("{shop}:mail:de:user:42", Some("user:42")),
        ("{shop}:mail:invoice-7", Some("invoice-7")),
        (r#""{shop}:mail:de:say \"hi\"""#, Some(r#"say "hi""#)),
        (r"{shop}:mail:de:caf\xc3\xa9 44", Some("café 44")),
        (r"{shop}:mail:de:C:\new", Some(r"C:\new")),
        (r"{shop}:mail:de:\xzz", Some(r"\xzz")),
        (r"{shop}:mail:de:\xff", Some(r"\xff")),
        ("{shop}:mail:de:", None),
        ("{shop}:mails:de:k", None),
        ("user:42", None),
        ("\"", None),
    ] {
        assert_eq!(parse(&queue, text).as_deref(), expected, "{text}");
    }
    assert_eq!(parse(&QueueName { prefix: None, ..queue }, "mail:42"), None);
}
