//! Converts between the MessagePack timestamp extension and the text that the payload editor shows for it.

use jiff::Timestamp;
use onceover_wire::timestamp;

/// Replaces the extension's type in `{"$ext": ["Date", "2026-12-24T09:00:00Z"]}`. A `$date` tag would change the meaning of payloads
/// in MongoDB's Extended JSON.
pub const TYPE_NAME: &str = "Date";

const NANOS_PER_SECOND: i128 = 1_000_000_000;
/// The bits that hold the seconds in the extension's 64-bit format.
const SECONDS_BITS: u32 = 34;

/// Formats the extension's data as ISO 8601. Returns `None` unless the text encodes to the same bytes again.
pub fn to_text(bytes: &[u8]) -> Option<String> {
    let (seconds, nanos) = timestamp::parse(bytes)?;
    let text = Timestamp::new(seconds, i32::try_from(nanos).ok()?).ok()?.to_string();
    (from_text(&text)? == bytes).then_some(text)
}

/// Encodes a time that has a UTC offset, in the shortest of the extension's three formats.
pub fn from_text(text: &str) -> Option<Vec<u8>> {
    let total_nanos = text.parse::<Timestamp>().ok()?.as_nanosecond();
    let seconds = total_nanos.div_euclid(NANOS_PER_SECOND) as i64;
    let nanos = total_nanos.rem_euclid(NANOS_PER_SECOND) as u32;
    if seconds >> SECONDS_BITS != 0 {
        return Some([&nanos.to_be_bytes()[..], &seconds.to_be_bytes()].concat());
    }
    let packed = (u64::from(nanos) << SECONDS_BITS) | seconds as u64;
    match u32::try_from(packed) {
        Ok(short) => Some(short.to_be_bytes().to_vec()),
        Err(_) => Some(packed.to_be_bytes().to_vec()),
    }
}
