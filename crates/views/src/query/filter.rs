//! Parses and evaluates the filter language that all tables use (docs/ui.md, "Filters").
//!
//! A filter consists of search words and field terms: `field:value`, `field:a,b`, `-field:value`, comparisons such as
//! `left:<10s`, and `key:=value` for an exact match. `*` is a wildcard. Quote text that contains spaces or
//! asterisks; inside quotes, `\"` is a quote and `\\` is a backslash. A term whose prefix is not one of the table's
//! fields, such as the key `user:42`, is a search word.
//!
//! Each table declares its [`Fields`] and implements [`Row`]. Matching is case-insensitive except with `=`. A term
//! written as JSON, such as `"user": 42`, matches a payload field at any depth. A row always matches its own key or ID, even
//! if that reads as a term, such as `id:7`.

use crate::api::view::{ApiError, ApiErrorCode};
use crate::payload::Needle;
use crate::query::filter_numbers::{Comparison, parse_comparison, rejoin_numbers};
use crate::query::filter_tokens::{Character, Token, join_durations, to_text, tokenize, trim};
use crate::text::fold;
use regex::bytes::Regex;

/// The shortest text that selects a long ID by its end.
const SUFFIX_CHARS_MIN: usize = 4;

/// How the values of a field are compared.
#[derive(Clone, Copy, Debug)]
pub enum Kind {
    /// Matches the entire value, with `*` as a wildcard.
    Text,
    /// Like `Text`, but a value that matches none of the choices is an error.
    Choice(Choices),
    /// Also matches the end of a long ID, because the UI abbreviates such IDs to their last characters.
    Id,
    /// Supports `<`, `>`, `<=` and `>=`.
    Number,
    /// A duration with a unit, compared like a number.
    Duration,
    /// A date, with or without a time, compared like a number.
    Timestamp,
}

/// The values that a field can have.
#[derive(Clone, Copy, Debug)]
pub struct Choices {
    /// The values that error messages list.
    pub listed: &'static [&'static str],
    /// Returns the remaining values, such as aliases.
    pub others: fn() -> Vec<&'static str>,
}

/// A table's filter fields: the name in the filter language, the comparison kind and the table's identifier.
pub type Fields<F> = &'static [(&'static str, Kind, F)];

/// A row that can be filtered.
pub trait Row<F> {
    /// Returns whether `predicate` is true for any text value of the field.
    fn text(&self, field: F, predicate: &mut dyn FnMut(&str) -> bool) -> bool;

    /// Returns the field's numeric value, with durations in milliseconds. `None` fails every comparison.
    fn number(&self, field: F) -> Option<i64>;

    /// Returns whether the row's searchable text contains `word`.
    fn has_word(&self, word: &Needle) -> bool;

    /// Returns whether `text` is exactly the row's key or custom job ID.
    fn is_named(&self, _text: &str) -> bool {
        false
    }

    /// Returns whether `field` is unknown or only partly loaded. `None` refers to the text that `has_word` searches.
    fn is_partial(&self, _field: Option<F>) -> bool {
        false
    }
}

/// A parsed filter. A row must match every term.
#[derive(Clone, Debug)]
pub struct Filter<F> {
    terms: Vec<Term<F>>,
    /// The entire text of the filter.
    typed: String,
    /// The number of terms at the start of `terms` that are not part of that text.
    added: usize,
}

/// Why a row matches one term.
pub enum Reason<'a> {
    Word(&'a Needle),
    /// The term or the entire filter is the row's key or ID.
    Named(&'a str),
    /// The field's value, or for a number the comparison that it satisfies.
    Field {
        name: &'static str,
        value: String,
    },
}

#[derive(Clone, Debug)]
struct Term<F> {
    negated: bool,
    /// The field's name as it was typed, which can be an alias. Empty for other terms.
    name: &'static str,
    /// The term as it was typed, without a minus sign. Empty unless it can be a key.
    typed: String,
    condition: Condition<F>,
}

#[derive(Clone, Debug)]
enum Condition<F> {
    Word(Needle),
    Text { field: F, any: Vec<Pattern> },
    Number { field: F, any: Vec<Comparison> },
}

#[derive(Clone, Debug)]
enum Pattern {
    Exact(String),
    Wildcard(Regex),
}

impl<F: Copy + PartialEq + 'static> Filter<F> {
    /// Parses `text`. Invalid input returns a `BadFilter` error that names the term and what was expected.
    pub fn parse(text: &str, fields: Fields<F>) -> Result<Filter<F>, ApiError> {
        let tokens = tokenize(text)?;
        let is_duration =
            |name: &str| fields.iter().any(|(field, kind, _)| *field == name && matches!(kind, Kind::Duration));
        let tokens = join_durations(tokens, is_duration);
        let terms = tokens.iter().map(|token| parse_term(token, fields)).collect::<Result<_, _>>()?;
        Ok(Filter { terms, typed: trim(text).to_owned(), added: 0 })
    }

    /// Adds the text of `--find`. Its payload fields are read as in any filter, and everything else is plain words.
    pub fn with_words(mut self, text: &str) -> Result<Filter<F>, ApiError> {
        let tokens = match tokenize(text) {
            Ok(tokens) if tokens.iter().any(|token| token.json.is_some()) => tokens,
            // As separate words, the name and value of a malformed field would match unrelated rows.
            Err(error) if text.split_whitespace().any(|word| word == ":" || word.ends_with("\":")) => {
                return Err(error);
            }
            _ => vec![Token { typed: trim(text).to_owned(), ..Token::default() }],
        };
        for token in tokens {
            if let Some(field) = &token.json {
                self.add(token.is_negated(), Condition::Word(Needle::field(field)?));
            }
            for word in token.typed.split_whitespace() {
                self.add(false, Condition::Word(Needle::plain(word)?));
            }
        }
        Ok(self)
    }

    fn add(&mut self, negated: bool, condition: Condition<F>) {
        self.terms.insert(self.added, Term { negated, name: "", typed: String::new(), condition });
        self.added += 1;
    }

    /// Adds a term that requires `field` to equal `text` exactly. No character in `text` is special.
    #[must_use]
    pub fn with_exact(mut self, field: F, text: &str) -> Filter<F> {
        self.add(false, Condition::Text { field, any: vec![Pattern::Exact(text.to_owned())] });
        self
    }

    /// Returns the search words that are not negated.
    pub fn words(&self) -> impl Iterator<Item = &Needle> {
        self.terms.iter().filter(|term| !term.negated).filter_map(|term| match &term.condition {
            Condition::Word(word) => Some(word),
            Condition::Text { .. } | Condition::Number { .. } => None,
        })
    }

    pub fn uses(&self, field: F) -> bool {
        self.terms.iter().any(|term| term.condition.field() == Some(field))
    }

    /// Fails if the filter uses one of these fields, which a remote server does not report.
    pub fn refuse_unreported(self, unreported: &[F]) -> Result<Filter<F>, ApiError> {
        self.refuse(unreported, "this field is available only on the local broker.")
    }

    /// Fails with `problem` if the filter uses one of these fields.
    pub fn refuse(self, fields: &[F], problem: &str) -> Result<Filter<F>, ApiError> {
        match self.terms.iter().find(|term| term.condition.field().is_some_and(|field| fields.contains(&field))) {
            Some(term) => Err(bad_term(term.name, problem)),
            None => Ok(self),
        }
    }

    /// Fails if the filter asks `field` for a value other than those that a remote server reports.
    pub fn check_reported(&self, name: &str, field: F, reported: &[&str]) -> Result<(), ApiError> {
        let mut patterns = self.terms.iter().flat_map(|term| match &term.condition {
            Condition::Text { field: used, any } if *used == field => &any[..],
            _ => &[],
        });
        if patterns.all(|pattern| reported.iter().any(|value| pattern.matches(value))) {
            return Ok(());
        }
        let values = reported.join(", ");
        Err(bad_term(name, &format!("this value is available only on the local broker. Use one of: {values}.")))
    }

    pub fn is_empty(&self) -> bool {
        self.terms.is_empty()
    }

    pub fn accepts(&self, row: &impl Row<F>) -> bool {
        self.decide(row) == Some(true)
    }

    /// Returns whether the row matches, or `None` if that depends on a value that is unknown or not loaded.
    pub fn decide(&self, row: &impl Row<F>) -> Option<bool> {
        let mut is_certain = true;
        for term in self.terms_for(row) {
            match term.condition.matches(row) || is_named(row, &term.typed) {
                false if row.is_partial(term.condition.field()) => is_certain = false,
                matches if matches == term.negated => return Some(false),
                _ => {}
            }
        }
        is_certain.then_some(true)
    }

    /// Returns the terms that a row must match.
    fn terms_for(&self, row: &impl Row<F>) -> &[Term<F>] {
        if is_named(row, &self.typed) { &self.terms[..self.added] } else { &self.terms }
    }

    /// Explains why a matching row was selected. Negated terms have nothing to show.
    pub fn reasons(&self, row: &impl Row<F>) -> Vec<Reason<'_>> {
        let mut reasons = Vec::from_iter(is_named(row, &self.typed).then_some(Reason::Named(&self.typed)));
        for term in self.terms_for(row).iter().filter(|term| !term.negated) {
            let with_value = |value: &str| Reason::Field { name: term.name, value: value.to_owned() };
            match &term.condition {
                _ if is_named(row, &term.typed) => reasons.push(Reason::Named(&term.typed)),
                Condition::Word(word) => reasons.push(Reason::Word(word)),
                _ if term.name.is_empty() => {}
                Condition::Text { field, any } => {
                    row.text(*field, &mut |text| {
                        let matches = any.iter().any(|pattern| pattern.matches(text));
                        reasons.extend(matches.then(|| with_value(text)));
                        matches
                    });
                }
                Condition::Number { .. } => {
                    reasons.extend(term.typed.split_once(':').map(|(_, text)| with_value(text)))
                }
            }
        }
        reasons
    }

    /// Returns whether the filter has any search word, negated or not.
    pub fn has_words(&self) -> bool {
        self.terms.iter().any(|term| matches!(term.condition, Condition::Word(_)))
    }
}

fn is_named<F>(row: &impl Row<F>, text: &str) -> bool {
    !text.is_empty() && row.is_named(text)
}

impl<F: Copy> Condition<F> {
    fn field(&self) -> Option<F> {
        match self {
            Condition::Word(_) => None,
            Condition::Text { field, .. } | Condition::Number { field, .. } => Some(*field),
        }
    }

    fn matches(&self, row: &impl Row<F>) -> bool {
        match self {
            Condition::Word(word) => row.has_word(word),
            Condition::Text { field, any } => {
                row.text(*field, &mut |text| any.iter().any(|pattern| pattern.matches(text)))
            }
            Condition::Number { field, any } => {
                row.number(*field).is_some_and(|number| any.iter().any(|comparison| comparison.matches(number)))
            }
        }
    }
}

impl Pattern {
    /// Parses a field value. An unquoted `*` matches any text, and a leading `=` requires an exact match.
    fn parse(value: &[Character], match_suffix: bool) -> Result<Pattern, ApiError> {
        if let [('=', false), literal @ ..] = value {
            return Ok(Pattern::Exact(to_text(literal)));
        }
        let parts: Vec<&[Character]> = value.split(|character| *character == ('*', false)).collect();
        let escape =
            |parts: &[&[Character]]| parts.iter().map(|part| fold::literal(&to_text(part))).collect::<Vec<_>>();
        let pattern = match &parts[..] {
            // The UI shows an ID as an ellipsis followed by a suffix, which users may paste.
            [[('…', _), suffix @ ..]] if match_suffix && !suffix.is_empty() => fold::literal(&to_text(suffix)),
            // Job 1007 is not an abbreviation of job 21007.
            [suffix] if match_suffix && suffix.len() >= SUFFIX_CHARS_MIN => {
                format!(r"(?:\A|(?-u:[^/]{{12}})){}", fold::literal(&to_text(suffix)))
            }
            parts => format!("\\A{}", escape(parts).join("(?s:.*)")),
        };
        fold::compiled(&format!("{pattern}\\z")).map(Pattern::Wildcard)
    }

    fn matches(&self, text: &str) -> bool {
        match self {
            Pattern::Exact(expected) => expected == text,
            Pattern::Wildcard(pattern) => pattern.is_match(text.as_bytes()),
        }
    }
}

/// Returns the values without wildcards that a filter requires of the field `name`, or with `None` its search words.
pub fn literal_values<F>(text: &str, fields: Fields<F>, name: Option<&str>) -> Vec<String> {
    let mut literals = Vec::new();
    for token in tokenize(text).unwrap_or_default().iter().filter(|token| !token.is_negated() && token.json.is_none()) {
        match token.field(0).filter(|(prefix, _)| fields.iter().any(|(field, _, _)| field == prefix)) {
            None if name.is_none() => literals.push(to_text(&token.characters)),
            Some((field, values)) if name == Some(&*field) => {
                literals.extend(values.split(|character| *character == (',', false)).filter_map(|value| match value {
                    [('=', false), literal @ ..] => Some(to_text(literal)),
                    _ => (!value.contains(&('*', false))).then(|| to_text(value)),
                }));
            }
            None | Some(_) => {}
        }
    }
    literals
}

/// Returns the texts that select a row as its exact key: the entire filter and each of its terms.
pub fn typed_keys(text: &str) -> Vec<String> {
    let terms = tokenize(text).unwrap_or_default().into_iter().map(|token| token.typed);
    terms.chain([trim(text).to_owned()]).filter(|key| !key.is_empty()).collect()
}

/// Returns a filter for the key `text`. A list tries it if `text` is not a valid filter, because a key such as `state:CA` must
/// still be found, and reports the original error only if no row has that key.
pub fn exact_key_filter(text: &str) -> String {
    format!("key:={}", quoted(trim(text)))
}

/// Quotes a text for a filter.
pub fn quoted(text: &str) -> String {
    format!("\"{}\"", text.replace('\\', r"\\").replace('"', "\\\""))
}

fn parse_term<F: Copy + PartialEq>(token: &Token, fields: Fields<F>) -> Result<Term<F>, ApiError> {
    let negated = token.is_negated();
    let start = usize::from(negated);
    let typed = token.typed.get(start..).unwrap_or_default();
    let word = || {
        Ok(Term { negated, name: "", typed: typed.to_owned(), condition: Condition::Word(parse_word(token, start)?) })
    };
    let Some((name, values)) = token.field(start) else { return word() };
    if name.starts_with("data.") {
        return Err(bad_term(&name, "to search by payload field, write it as in JSON, for example \"user\": 42."));
    }
    let Some((typed_name, kind, field)) = fields.iter().find(|(field_name, _, _)| *field_name == name) else {
        // As text, a misspelled exclusion would exclude nothing, and a bulk change would take every row.
        if let Some((meant, ..)) = fields.iter().find(|(field, ..)| negated && strsim::osa_distance(field, &name) == 1)
        {
            return Err(bad_term(
                &name,
                &format!("unknown field. Did you mean -{meant}:? To exclude the text, put it in quotes."),
            ));
        }
        return word();
    };
    let values = values.split(|character| *character == (',', false));
    if values.clone().any(|value| matches!(value, [] | [('=', false)])) {
        return Err(bad_term(&name, "missing value."));
    }
    let field = *field;
    let condition = match kind {
        Kind::Number | Kind::Duration | Kind::Timestamp => {
            let values = rejoin_numbers(&name, *kind, values.map(to_text))?;
            let any = values.iter().map(|value| parse_comparison(&name, value, *kind));
            Condition::Number { field, any: any.collect::<Result<_, _>>()? }
        }
        Kind::Text | Kind::Id => {
            let any = values.map(|value| Pattern::parse(value, matches!(kind, Kind::Id)));
            Condition::Text { field, any: any.collect::<Result<_, _>>()? }
        }
        Kind::Choice(choices) => {
            let any = values.map(|value| parse_choice(&name, value, *choices));
            Condition::Text { field, any: any.collect::<Result<_, _>>()? }
        }
    };
    Ok(Term { negated, name: typed_name, typed: typed.to_owned(), condition })
}

fn parse_word(token: &Token, start: usize) -> Result<Needle, ApiError> {
    match &token.json {
        Some(field) => Needle::field(field),
        None => {
            // The UI shortens long text with an ellipsis, which users may paste.
            let parts = token.characters[start..].split(|character| matches!(character, ('*' | '…', false)));
            Needle::with_gaps(&parts.map(to_text).collect::<Vec<_>>())
        }
    }
}

fn parse_choice(name: &str, value: &[Character], choices: Choices) -> Result<Pattern, ApiError> {
    let pattern = Pattern::parse(value, false)?;
    if choices.listed.iter().copied().chain((choices.others)()).any(|choice| pattern.matches(choice)) {
        return Ok(pattern);
    }
    Err(bad_term(name, &format!("unknown value {:?}. Use one of: {}.", to_text(value), choices.listed.join(", "))))
}

/// Returns the error for the term with the field `name`.
pub fn bad_term(name: &str, problem: &str) -> ApiError {
    bad_filter(&format!("{name}: {problem}")).with_field(Some(name))
}

pub(super) fn bad_filter(message: &str) -> ApiError {
    ApiError::new(ApiErrorCode::BadFilter, message)
}

#[cfg(test)]
#[path = "filter_tests.rs"]
mod filter_tests;

#[cfg(test)]
#[path = "filter_input_tests.rs"]
mod filter_input_tests;
