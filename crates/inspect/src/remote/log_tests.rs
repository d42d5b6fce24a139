//! The order of adds that come from both ends.

use super::*;
use crate::remote::testing::add;

#[test]
fn what_is_read_backwards_stands_before_what_came_meanwhile() {
    let mut log = Log::default();
    let named = |at, mark: &str| Add { id: mark.to_owned(), ..add(at, "1") };
    for (at, mark, back) in [(20, "d", false), (20, "e", false), (20, "c", true), (20, "b", true), (10, "a", true)] {
        assert!(log.take(named(at, mark), back));
    }
    assert!(!log.take(named(20, "d"), true), "it was there already");
    let marks: Vec<&str> = log.before(u64::MAX).map(|(_, add)| add.id.as_str()).collect();
    assert_eq!(marks, ["e", "d", "c", "b", "a"]);
    assert_eq!((log.since(20).count(), log.oldest().map(|add| add.at), log.len()), (4, Some(10), 5));
    let middle = log.before(u64::MAX).nth(2).expect("there are five").0;
    assert_eq!((log.before(middle).count(), log.get(middle).map(|add| add.id.as_str())), (2, Some("c")));
}

#[test]
fn a_closer_look_tells_more_of_the_same_add() {
    let mut log = Log::default();
    log.take(add(10, "1"), false);
    let seen = Add { client: Some("127.0.0.1:50000".to_owned()), ..add(10, "1") };
    assert!(log.learn(&seen));
    assert_eq!((log.len(), log.oldest()), (1, Some(&seen)));
    assert!(!log.learn(&add(11, "2")), "it was not known");
}

#[test]
fn only_the_newest_are_kept_and_long_data_in_part() {
    let mut log = Log::default();
    let long = Some("ü".repeat(REMOTE_ADD_BYTES_MAX).into());
    log.take(Add { data: long, ..add(0, "1") }, false);
    assert_eq!(
        log.oldest().and_then(|add| add.data.as_ref()).map(|data| data.known_text().len()),
        Some(REMOTE_ADD_BYTES_MAX)
    );
    for at in 1..=REMOTE_ADDS_MAX as i64 {
        log.take(Add { id: at.to_string(), ..add(at, "1") }, false);
    }
    assert_eq!((log.len(), log.oldest().map(|add| add.at)), (REMOTE_ADDS_MAX, Some(1)));
    assert!(!log.take(Add { id: "old".to_owned(), ..add(0, "1") }, true));
}
