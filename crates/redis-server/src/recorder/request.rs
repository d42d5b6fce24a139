//! Recognizes BullMQ's add scripts. Their first argument is a MessagePack array that starts with the key prefix, the custom job ID
//! and the job name. The payload and the options follow.

pub(super) struct Request<'a> {
    /// Such as `bull:mail:`.
    pub(super) prefix: &'a [u8],
    /// Empty if BullMQ chooses the ID.
    pub(super) custom_id: &'a [u8],
    pub(super) name: Option<&'a [u8]>,
    /// The deduplication key, without its prefix.
    pub(super) key: Option<&'a [u8]>,
    pub(super) data: &'a [u8],
    /// MessagePack.
    pub(super) options: &'a [u8],
}

impl<'a> Request<'a> {
    pub(super) fn parse(keys: &[&[u8]], args: &[&'a [u8]]) -> Option<Request<'a>> {
        let &[[marker @ 0x93..=0x9f, packed @ ..], data, options, ..] = args else { return None };
        let mut packed = packed;
        let items: Vec<Option<&[u8]>> = (0..marker & 0x0f).map(|_| item(&mut packed)).collect::<Option<_>>()?;
        let [Some(prefix @ [.., b':']), Some(custom_id), name, ref rest @ ..] = items[..] else { return None };
        if !keys.iter().any(|key| key.strip_prefix(prefix) == Some(b"id")) {
            return None;
        }
        // The position of the key differs between versions. It follows the parent's keys, which can have the same prefix.
        let key = rest.iter().rev().flatten().find_map(|item| item.strip_prefix(prefix)?.strip_prefix(b"de:"));
        Some(Request { prefix, custom_id, name, key, data, options })
    }
}

/// Consumes one value, and returns its bytes if it is a string. Returns `None` for invalid input.
fn item<'a>(input: &mut &'a [u8]) -> Option<Option<&'a [u8]>> {
    let (string, mut nested) = token(input)?;
    while nested > 0 {
        nested = (nested - 1).checked_add(token(input)?.1)?;
    }
    Some(string)
}

/// Consumes a scalar or the header of a collection. Returns a string's bytes, and how many values the collection has.
fn token<'a>(input: &mut &'a [u8]) -> Option<(Option<&'a [u8]>, u64)> {
    let marker = *input.split_off_first()?;
    let mut number =
        |size: u8| Some(input.split_off(..1 << size)?.iter().fold(0, |sum, byte| sum << 8 | u64::from(*byte)));
    let len = match marker {
        0x00..=0x7f | 0xe0..=0xff | 0xc0 | 0xc2 | 0xc3 => return Some((None, 0)),
        0xca..=0xd3 => return number(marker & 3).map(|_| (None, 0)),
        0x80..=0x8f => return Some((None, 2 * u64::from(marker & 0x0f))),
        0x90..=0x9f => return Some((None, u64::from(marker & 0x0f))),
        0xdc | 0xdd => return Some((None, number(marker - 0xdb)?)),
        0xde | 0xdf => return Some((None, 2 * number(marker - 0xdd)?)),
        0xa0..=0xbf => u64::from(marker & 0x1f),
        0xd9..=0xdb => number(marker - 0xd9)?,
        _ => return None,
    };
    Some((Some(input.split_off(..usize::try_from(len).ok()?)?), 0))
}
