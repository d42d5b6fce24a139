//! Tests for cursor pagination.

use super::*;

fn all_pages(numbers: &[i64], limit: usize, reverse: bool) -> Vec<i64> {
    let mut seen = Vec::new();
    let mut page = Page { after: None, limit, reverse };
    loop {
        let rank = |(index, number): (usize, &i64)| Rank {
            numbers: (*number, 0),
            texts: ("q", "k"),
            tiebreaker: index as u64,
        };
        let rows = numbers.iter().enumerate().map(|row| (rank(row), *row.1)).collect();
        let (rows, next) = page.select(rows);
        assert!(rows.len() <= limit);
        seen.extend(rows.iter().map(|(_, number)| *number));
        let Some(next) = next else { return seen };
        page.after = Some(SortKey::parse(&next.cursor()).unwrap());
    }
}

#[test]
fn pages_return_every_row_once_in_order() {
    let numbers = [5, 3, 3, 9, 1, 1, 1, 7];
    for limit in [1, 2, 3, 8, 100] {
        assert_eq!(all_pages(&numbers, limit, false), [1, 1, 1, 3, 3, 5, 7, 9]);
        assert_eq!(all_pages(&numbers, limit, true), [9, 7, 5, 3, 3, 1, 1, 1]);
    }
}

#[test]
fn an_invalid_cursor_is_rejected() {
    assert_eq!(SortKey::parse("nonsense").unwrap_err().code, ApiErrorCode::BadRequest);
}
