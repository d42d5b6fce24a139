//! Tests for Redis keys with colons in unexpected positions.

use super::*;

#[test]
fn a_prefix_may_have_colons() {
    let queue = Keyspace::new("shop:{eu}:orders").queue();
    assert_eq!(queue, QueueName { prefix: Some("shop:{eu}".to_owned()), name: "orders".to_owned() });
    assert_eq!(Keyspace::from(&queue).dedup_key("a:b"), "shop:{eu}:orders:de:a:b");
}

#[test]
fn every_split_of_a_redis_key_is_returned() {
    let splits = |key| parse_dedup_key(key).collect::<Vec<_>>();
    assert_eq!(splits("bull:orders:de:42"), [("bull:orders", "42")]);
    assert_eq!(splits("bull:orders:dn:42"), [("bull:orders", "42")]);
    assert_eq!(splits("bull:orders:de:a:de:b"), [("bull:orders", "a:de:b"), ("bull:orders:de:a", "b")]);
    // The prefix is `shop:de`. Splitting at the first `:de:` would leave no prefix.
    assert_eq!(splits("shop:de:orders:de:b"), [("shop:de:orders", "b")]);
    assert_eq!(splits("bull:orders:42"), []);
    assert_eq!(splits("de:de:de"), []);
}

#[test]
fn a_redis_key_yields_its_candidate_queues() {
    let bases = |key| candidate_bases(key).collect::<Vec<_>>();
    assert_eq!(bases("bull:orders:42"), ["bull:orders"]);
    assert_eq!(bases("shop:{eu}:orders:42:lock"), ["shop:{eu}", "shop:{eu}:orders", "shop:{eu}:orders:42"]);
    assert_eq!(bases("session:42"), [""; 0]);
}

#[test]
fn glob_characters_are_escaped() {
    assert_eq!(escape_glob(r"a*b?[c]\d{e}"), r"a\*b\?\[c\]\\d{e}");
}
