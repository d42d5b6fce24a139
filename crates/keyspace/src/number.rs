//! Numbers as Redis reads and writes them.

use crate::{DATABASES, Error};

/// The length of the largest `u64` in decimal.
pub const DIGITS_MAX: usize = 20;

/// Parses a canonical decimal integer: no plus sign, spaces or leading zeros.
///
/// # Errors
/// The text is anything else, or does not fit.
pub fn integer(text: &[u8]) -> Result<i64, Error> {
    let (sign, digits) = match text {
        b"0" | [b'1'..=b'9', ..] => (1, text),
        [b'-', b'1'..=b'9', ..] => (-1, &text[1..]),
        _ => return Err(Error::NOT_INTEGER),
    };
    let append = |number: i64, digit: &u8| {
        number.checked_mul(10)?.checked_add(sign * i64::from(char::from(*digit).to_digit(10)?))
    };
    digits.iter().try_fold(0, append).ok_or(Error::NOT_INTEGER)
}

/// Parses the number of a database.
///
/// # Errors
/// There is no such database.
pub fn database(text: &[u8]) -> Result<u8, Error> {
    u8::try_from(integer(text)?).ok().filter(|db| *db < DATABASES).ok_or(Error::fixed("ERR DB index is out of range"))
}

/// Writes a number in decimal at the end of `buffer`, and returns where it starts. Takes a fraction of the time of `write!`.
///
/// # Panics
/// The number does not fit. [`DIGITS_MAX`] bytes are always enough.
pub fn write_digits(mut number: u64, buffer: &mut [u8]) -> usize {
    let mut start = buffer.len();
    loop {
        start -= 1;
        (buffer[start], number) = (b'0' + (number % 10) as u8, number / 10);
        if number == 0 {
            return start;
        }
    }
}

/// Parses a number, which may be `inf` but neither NaN nor too large for a double.
pub(crate) fn float(text: &[u8]) -> Result<f64, Error> {
    let is_valid = |number: &f64| number.is_finite() || number.is_infinite() && !text.iter().any(u8::is_ascii_digit);
    parse(text).filter(is_valid).ok_or(Error::NOT_FLOAT)
}

pub(crate) fn parse<T: std::str::FromStr>(text: &[u8]) -> Option<T> {
    str::from_utf8(text).ok()?.parse().ok()
}

/// Formats a double with the fewest digits that read back as the same number. Whole numbers of up to 17 digits have no exponent.
#[must_use]
pub fn format_double(number: f64) -> String {
    if number.fract() == 0.0 && number.abs() < 1e17 {
        (number as i64).to_string()
    } else if number.is_nan() {
        "nan".to_owned()
    } else if number.is_infinite() || (1e-4..1e17).contains(&number.abs()) {
        number.to_string()
    } else {
        with_c_exponent(&format!("{number:e}"))
    }
}

/// Rewrites Rust's `1.5e7` as C's `1.5e+07`.
#[must_use]
pub fn with_c_exponent(text: &str) -> String {
    let Some((digits, exponent)) = text.split_once('e') else { return text.to_owned() };
    let (sign, exponent) = exponent.strip_prefix('-').map_or(('+', exponent), |exponent| ('-', exponent));
    format!("{digits}e{sign}{exponent:0>2}")
}

/// Adds for `INCRBYFLOAT`. Redis computes with extra precision, so the sum is rounded to 16 digits to make 0.1 + 0.2 equal 0.3.
pub(crate) fn add_floats(left: f64, right: f64) -> Result<String, Error> {
    let sum = left + right;
    if !sum.is_finite() {
        return Err(Error::fixed("ERR increment would produce NaN or Infinity"));
    }
    Ok((format!("{sum:.15e}").parse().unwrap_or(sum) + 0.0).to_string())
}
