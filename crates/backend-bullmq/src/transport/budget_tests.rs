//! Byte budgets at different amounts of free memory.

use super::*;

#[test]
fn the_budget_shrinks_with_the_free_memory() {
    let headroom =
        |max: u64| Headroom::parse(&format!("used_memory:9000000\r\nused_memory_rss:1\r\nmaxmemory:{max}\r\n"));
    assert_eq!(
        [0, 900_000_000, 10_000_000, 8_000_000].map(|max| headroom(max).budget()),
        [1 << 20, 1 << 20, 125_000, 16_384]
    );
    assert_eq!(Headroom::parse(""), Headroom::Unknown);
}

#[test]
fn a_large_value_needs_free_memory() {
    let reads = |headroom: Headroom, bytes| headroom.check_read("the data", bytes).is_ok();
    assert!(
        reads(Headroom::Unlimited, 50_000_000)
            && reads(Headroom::Free(0), 1_000)
            && reads(Headroom::Free(2_000_000), 1_000_000)
    );
    assert!(!reads(Headroom::Free(1_900_000), 1_000_000) && !reads(Headroom::Unknown, 50_000_000));
    assert!(Headroom::Free(3_000_000).check_write("the job", 1_000_000).is_err());
}
