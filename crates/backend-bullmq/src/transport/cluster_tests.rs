//! Hash slots, redirects and `CLUSTER NODES`.

use super::*;

#[test]
fn only_the_first_hash_tag_counts() {
    assert_eq!((slot("123456789"), slot("foo")), (0x31c3, 12_182));
    assert_eq!((slot("bull:{foo}:{bar}:meta"), slot("a{{foo}}")), (slot("foo"), slot("{foo")));
    assert_ne!(slot("{}{foo}"), slot("foo"));
}

#[test]
fn redirects_may_have_an_ipv6_address_or_no_host() {
    let parse = |line: &str| redirect(&redis::parse_redis_value(format!("-{line}\r\n").as_bytes()).unwrap());
    assert_eq!(parse("MOVED 7 ::1:7001"), Some(Redirect { to: ("::1".to_owned(), 7001), is_ask: false }));
    assert_eq!(parse("ASK 7 :7001"), Some(Redirect { to: (String::new(), 7001), is_ask: true }));
    assert_eq!(parse("ERR at db:7001"), None);
}

#[test]
fn a_migration_target_is_found_before_it_has_slots() {
    let nodes = "aa 10.0.0.1:7000@17000 myself,master - 0 0 1 connected 0-16383 [7->-bb] [8-<-cc]\n\
                 bb 10.0.0.2:7000@17000,new master - 0 0 0 connected\n";
    assert_eq!((migration_targets(nodes), has_slots(nodes)), (vec![("10.0.0.2".to_owned(), 7000)], true));
    assert!(!has_slots("bb 10.0.0.2:7000@17000 myself,master - 0 0 0 connected [7-<-aa]"));
}
