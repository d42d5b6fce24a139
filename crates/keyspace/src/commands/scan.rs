//! The cursor and options of `SCAN`, `HSCAN`, `SSCAN` and `ZSCAN`.

use super::{Args, Outcome, is};
use crate::types::{Map, SMALL_LEN};
use crate::{Bytes, Error, Reply, glob, number};

/// A collection with a longer name or value is not scanned in one call, however few elements it has.
const SMALL_BYTES: usize = 64;

pub(super) struct Scan<'a> {
    /// The number of positions that remain, or zero at the start.
    cursor: usize,
    count: usize,
    pattern: Option<&'a [u8]>,
    pub(super) kind: Option<&'a [u8]>,
}

impl<'a> Scan<'a> {
    pub(super) fn parse(cursor: &[u8], options: Args<'a>, allows_type: bool) -> Result<Scan<'a>, Error> {
        let cursor = number::parse(cursor).ok_or(Error::fixed("ERR invalid cursor"))?;
        let mut scan = Scan { cursor, count: 10, pattern: None, kind: None };
        for option in options.chunks(2) {
            match option {
                [name, pattern] if is(name, "match") => scan.pattern = Some(pattern),
                [name, kind] if allows_type && is(name, "type") => scan.kind = Some(kind),
                [name, count] if is(name, "count") => {
                    let count = usize::try_from(number::integer(count)?).ok();
                    scan.count = count.filter(|count| *count > 0).ok_or(Error::SYNTAX)?;
                }
                _ => return Err(Error::SYNTAX),
            }
        }
        Ok(scan)
    }

    /// Returns the next cursor and the replies that `add` makes of the matching entries.
    pub(super) fn page<V>(&self, map: &Map<V>, mut add: impl FnMut(&mut Vec<Reply>, &Bytes, &V)) -> Reply {
        let end = if self.cursor == 0 { map.len() } else { self.cursor.min(map.len()) };
        let start = end.saturating_sub(self.count);
        let mut found = Vec::new();
        for (name, value) in &map.as_slice()[start..end] {
            if self.pattern.is_none_or(|pattern| glob::matches(pattern, name)) {
                add(&mut found, name, value);
            }
        }
        Reply::Array(vec![Reply::bulk(start.to_string()), Reply::Array(found)])
    }
}

/// Scans a collection. A small one is returned whole, regardless of `COUNT`.
pub(super) fn elements<V>(
    args: Args,
    map: Option<&Map<V>>,
    value_len: impl Fn(&V) -> usize,
    add: impl FnMut(&mut Vec<Reply>, &Bytes, &V),
) -> Outcome {
    let mut scan = Scan::parse(args[2], &args[3..], false)?;
    let Some(map) = map else { return Ok(scan.page(&Map::default(), add)) };
    if map.len() <= SMALL_LEN && map.iter().all(|(name, value)| name.len().max(value_len(value)) <= SMALL_BYTES) {
        scan.count = SMALL_LEN;
    }
    Ok(scan.page(map, add))
}
