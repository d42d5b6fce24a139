//! Tests for mapping rejections to options.

use super::*;

#[test]
fn rejection_maps_to_its_option() {
    let table = [
        ("Queue name is required", Some("queue")),
        ("Job name must be a non-empty string of at most 256 characters", Some("name")),
        ("Deduplication requires either hash: true or a custom key", Some("dedup.key")),
        ("dedup.ttl must be at most 9007199254740991", Some("dedup.ttl")),
        ("maxAttempts must be at least 1", Some("maxAttempts")),
        ("backoff.delay must be at most 86400000", Some("backoff.delay")),
        ("repeat jobs cannot use JobOptions.jobId; use repeat.jobId instead", Some("repeat")),
        ("Cannot replace", None),
    ];
    for (message, field) in table {
        assert_eq!(rejected_field(message).as_deref(), field, "{message}");
    }
}
