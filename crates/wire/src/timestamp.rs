//! The MessagePack timestamp extension, which the TypeScript client uses for every `Date`.

use chrono::{DateTime, Datelike, SecondsFormat};

/// The extension type.
pub const EXT_TIMESTAMP: i8 = -1;

/// Parses any of the extension's three formats into Unix seconds and nanoseconds.
#[must_use]
pub fn parse(bytes: &[u8]) -> Option<(i64, u32)> {
    match bytes.len() {
        4 => Some((i64::from(u32::from_be_bytes(bytes.try_into().ok()?)), 0)),
        8 => {
            let both = u64::from_be_bytes(bytes.try_into().ok()?);
            Some(((both & 0x3_ffff_ffff) as i64, (both >> 34) as u32))
        }
        12 => {
            let (nanos, seconds) = bytes.split_first_chunk()?;
            Some((i64::from_be_bytes(seconds.try_into().ok()?), u32::from_be_bytes(*nanos)))
        }
        _ => None,
    }
}

/// Returns whether the timestamp is valid. An invalid `Date` produces an invalid one, which makes clients reject the whole frame.
#[must_use]
pub fn is_valid(bytes: &[u8]) -> bool {
    parse(bytes).is_some_and(|(_, nanos)| nanos < 1_000_000_000)
}

/// Formats the timestamp as JavaScript does in JSON, such as `2026-12-24T09:00:00.000Z`. Returns `None` if it is invalid.
#[must_use]
pub fn to_iso(bytes: &[u8]) -> Option<String> {
    let (seconds, nanos) = parse(bytes)?;
    let time = DateTime::from_timestamp(seconds, nanos)?;
    match time.year() {
        0..=9_999 => Some(time.to_rfc3339_opts(SecondsFormat::Millis, true)),
        year => Some(format!("{year:+07}{}", time.format("-%m-%dT%H:%M:%S%.3fZ"))),
    }
}

/// Parses an RFC 3339 timestamp, which must have a time zone offset, into Unix milliseconds.
#[must_use]
pub fn from_text(text: &[u8]) -> Option<i64> {
    let text = std::str::from_utf8(text).ok()?;
    Some(DateTime::parse_from_rfc3339(text).ok()?.timestamp_millis())
}

#[cfg(test)]
mod tests {
    use super::{from_text, is_valid, to_iso};

    #[test]
    fn all_lengths_as_javascript_writes_them() {
        let long = |seconds: i64| [&500_000_000_u32.to_be_bytes()[..], &seconds.to_be_bytes()].concat();
        assert_eq!(to_iso(&1_798_102_800_u32.to_be_bytes()).as_deref(), Some("2026-12-24T09:00:00.000Z"));
        assert_eq!(
            to_iso(&[0x1c, 0x9c, 0x38, 0x00, 0x66, 0xe4, 0x53, 0x70]).as_deref(),
            Some("2024-09-13T15:00:00.120Z")
        );
        assert_eq!(to_iso(&long(-1)).as_deref(), Some("1969-12-31T23:59:59.500Z"));
        assert_eq!(to_iso(&long(253_402_300_800)).as_deref(), Some("+010000-01-01T00:00:00.500Z"));
        assert_eq!((to_iso(&[]), to_iso(&long(i64::MAX))), (None, None));
    }

    #[test]
    fn timestamps_are_parsed_from_text() {
        assert_eq!(from_text(b"1970-01-01T00:00:01.500Z"), Some(1_500));
        assert_eq!(from_text(b"1970-01-01T02:00:00+02:00"), Some(0));
        assert_eq!((from_text(b"2026"), from_text(b"1970-01-01T00:00:01"), from_text(&[0xff])), (None, None, None));
    }

    #[test]
    fn invalid_timestamps_are_rejected() {
        assert!(is_valid(&[0; 4]) && is_valid(&[0; 8]) && is_valid(&[0; 12]));
        assert!(!is_valid(&[]) && !is_valid(&[0xff]) && !is_valid(&[0xff; 8]) && !is_valid(&[0xff; 12]));
    }
}
