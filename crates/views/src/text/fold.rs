//! Case-insensitive matching in every alphabet.

use crate::api::view::{ApiError, ApiErrorCode};
use regex::bytes::{Regex, RegexBuilder};

/// Returns a pattern that matches the text literally.
pub fn literal(text: &str) -> String {
    // The regex crate folds only single characters. ß uppercases to SS, and Turkish pairs i with İ and ı with I.
    let lower = text.replace('İ', "i").to_lowercase();
    regex::escape(&lower).replace("ss", "ß").replace('ß', "(?:ss|ß)").replace(['i', 'ı'], "[iıİ]")
}

/// Compiles a case-insensitive pattern. Fails if it exceeds the regex size limit.
pub fn compiled(pattern: &str) -> Result<Regex, ApiError> {
    let bad = |_| ApiError::new(ApiErrorCode::BadFilter, "The filter is too long. Shorten it and try again.");
    RegexBuilder::new(pattern).case_insensitive(true).build().map_err(bad)
}

#[cfg(test)]
#[path = "fold_tests.rs"]
mod fold_tests;
