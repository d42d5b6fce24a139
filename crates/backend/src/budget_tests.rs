//! Batch and page sizes.

use super::*;

#[test]
fn batches_are_limited_by_rows_and_bytes() {
    let split = batches(&[1, 1, 1, 1, 20, 6, 5], 3, 10, |bytes| *bytes);
    assert_eq!(split, [&[1, 1, 1][..], &[1], &[20], &[6], &[5]]);
}

#[test]
fn pages_grow_only_while_rows_are_small() {
    let mut size = PageSize::new(50);
    let sizes = [100, 100, 100, 100_000, 10_000_000].map(|row_bytes| {
        size.record(size.rows(), size.rows() as usize * row_bytes);
        size.rows()
    });
    assert_eq!(sizes, [4, 16, 50, 5, 1]);
}
