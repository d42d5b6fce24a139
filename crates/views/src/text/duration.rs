//! Parses durations in flags and filters. `ui/src/lib/durations.ts` has the same grammar, and both run `tests/durations.json`.

/// Unit names and their length in milliseconds.
const UNITS: [(&[&str], u128); 5] = [
    (&["ms", "msec", "msecs", "millisecond", "milliseconds"], 1),
    (&["s", "sec", "secs", "second", "seconds"], 1_000),
    (&["m", "min", "mins", "minute", "minutes"], 60_000),
    (&["h", "hr", "hrs", "hour", "hours"], 3_600_000),
    (&["d", "day", "days"], 86_400_000),
];
/// The largest integer that JavaScript represents exactly.
const MAX_MS: u128 = (1 << 53) - 1;
/// Keeps the arithmetic within `u128`.
const MAX_DIGITS: usize = 24;

/// Why a text is not a duration. Each message completes a sentence that begins with the text or its field.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DurationError {
    /// Not numbers with units.
    Syntax,
    /// A separator may be either a decimal point or a thousands separator.
    Ambiguous,
    /// The value includes a fraction of a millisecond.
    Fraction,
}

impl DurationError {
    /// Describes what the value must be instead.
    #[must_use]
    pub fn expected(self) -> &'static str {
        match self {
            DurationError::Syntax => "a duration such as 30s, 10m, 1h30m or 1d",
            DurationError::Ambiguous => {
                "in a form such as 1500s or 1.5s, because a separator before three digits can mean thousands or decimals"
            }
            DurationError::Fraction => "a whole number of milliseconds",
        }
    }
}

/// Parses a duration such as `90sec`, `1h 30m`, `1,5 hours` or `600,000` into milliseconds. A lone number is in milliseconds.
///
/// # Errors
/// The text is not a duration, or has more than one possible meaning.
pub fn parse_duration(text: &str) -> Result<u64, DurationError> {
    let text = text.to_lowercase() + if text.contains(char::is_alphabetic) { "" } else { "ms" };
    let (mut rest, mut total) = (text.trim(), 0);
    loop {
        let (number, after) = rest.split_at(rest.find(char::is_alphabetic).ok_or(DurationError::Syntax)?);
        let (unit, after) = after.split_at(after.find(|one: char| !one.is_alphabetic()).unwrap_or(after.len()));
        let (_, factor) = UNITS.iter().find(|(names, _)| names.contains(&unit)).ok_or(DurationError::Syntax)?;
        total += scaled(number.trim(), *factor)?;
        if total > MAX_MS {
            return Err(DurationError::Syntax);
        }
        rest = after;
        if rest.is_empty() {
            return u64::try_from(total).map_err(|_| DurationError::Syntax);
        }
    }
}

/// Multiplies a number, which may have thousands separators and a decimal point or comma, by `factor`.
fn scaled(number: &str, factor: u128) -> Result<u128, DurationError> {
    let last = number.rfind(['.', ',']).map(|at| (&number[..at], &number[at..=at], &number[at + 1..]));
    let (whole, fraction) = match last {
        // A separator that appears twice cannot be a decimal point.
        Some((before, mark, _)) if before.contains(mark) => (number, ""),
        Some((before, mark, after)) if after.len() == 3 && is_first_group(before) => match (mark, factor) {
            (",", 1) => (number, ""),
            _ => return Err(DurationError::Ambiguous),
        },
        Some((before, _, after)) if is_digits(after) => (if before.is_empty() { "0" } else { before }, after),
        _ => (number, ""),
    };
    let digits = ungrouped(whole).ok_or(DurationError::Syntax)? + fraction;
    let value = digits.parse::<u128>().ok().filter(|_| digits.len() <= MAX_DIGITS).ok_or(DurationError::Syntax)?;
    let divisor: u128 = fraction.bytes().map(|_| 10).product();
    let product = value * factor;
    if product.is_multiple_of(divisor) { Ok(product / divisor) } else { Err(DurationError::Fraction) }
}

/// Removes thousands separators. Returns `None` unless the text is an integer with correctly placed separators.
pub fn ungrouped(text: &str) -> Option<String> {
    let Some(separator) = text.chars().find(|one| !one.is_ascii_digit()) else {
        return is_digits(text).then(|| text.to_owned());
    };
    let mut groups = text.split(separator);
    let is_grouped = (separator.is_whitespace() || ",._'’".contains(separator))
        && groups.next().is_some_and(is_first_group)
        && groups.all(|group| group.len() == 3 && is_digits(group));
    is_grouped.then(|| text.replace(separator, ""))
}

fn is_first_group(text: &str) -> bool {
    is_digits(text) && text.len() <= 3 && !text.starts_with('0')
}

fn is_digits(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit())
}

#[cfg(test)]
mod duration_tests {
    use super::parse_duration;
    use serde_json::{Map, Value, json};

    #[test]
    fn durations_are_parsed_as_in_the_ui() {
        let cases: Map<String, Value> = serde_json::from_str(include_str!("../../../../tests/durations.json")).unwrap();
        for (text, expected) in cases {
            let parsed = parse_duration(&text).map_or_else(|error| json!(format!("{error:?}")), |ms| json!(ms));
            assert_eq!(parsed, expected, "{text}");
        }
    }
}
