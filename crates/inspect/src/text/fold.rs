//! Texts in which upper and lower case are one, in every alphabet.

use crate::api::view::{ApiError, ApiErrorCode};
use regex::bytes::{Regex, RegexBuilder};

/// The pattern of a text as it stands.
pub fn literal(text: &str) -> String {
    // The library knows pairs of one letter each. ß has two in capitals, and the Turkish i crosses its pairs.
    let lower = text.replace('İ', "i").to_lowercase();
    regex::escape(&lower).replace("ss", "ß").replace('ß', "(?:ss|ß)").replace(['i', 'ı'], "[iıİ]")
}

/// Makes a pattern ready for use.
///
/// # Errors
/// It is too long to be searched for.
pub fn compiled(pattern: &str) -> Result<Regex, ApiError> {
    let bad = |_| ApiError {
        code: ApiErrorCode::BadFilter,
        message: "The filter is too long. Shorten it and try again.".to_owned(),
    };
    RegexBuilder::new(pattern).case_insensitive(true).build().map_err(bad)
}

#[cfg(test)]
#[path = "fold_tests.rs"]
mod fold_tests;
