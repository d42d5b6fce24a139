//! Tests that the broker's IDs stay the same across releases.

use super::*;
use std::time::Duration;

/// Rust may change its hashes in any release. If this test fails after an upgrade, implement the former hash and keep the value.
#[test]
fn id_is_the_same_as_in_released_versions() {
    let file = Path::new("/var/lib/onceover/onceover.db");
    let created = SystemTime::UNIX_EPOCH + Duration::new(1_790_000_000, 123);
    assert_eq!(id_of(file, created), "9ba84eddc74c19f5");
}
