//! Parses and evaluates the filter language that all tables use (docs/ui.md, "Filters").
//!
//! A filter consists of search words and field terms: `field:value`, `field:a,b`, `-field:value`, comparisons such as
//! `left:<10s`, and `key:=value` for an exact match. `*` is a wildcard. Quote text that contains spaces, colons or
//! asterisks; inside quotes, `\"` is a quote and `\\` is a backslash.
//!
//! Each table declares its [`Fields`] and implements [`Row`]. Matching is case-insensitive except with `=`. Payload
//! paths such as `data.user` are rejected with a specific error.

use crate::api::view::{ApiError, ApiErrorCode};
use crate::payload::Needle;
use crate::text::duration::{DurationError, parse_duration, ungrouped};
use crate::text::fold;
use onceover_engine::model::ids::JobId;
use regex::bytes::Regex;
use std::io::Write as _;

/// How the values of a field are compared.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// Matches the entire value, with `*` as a wildcard.
    Text,
    /// Also matches a suffix, because the UI abbreviates IDs to their last characters.
    Id,
    /// Supports `<`, `>`, `<=` and `>=`.
    Number,
    /// A duration with a unit, compared like a number.
    Duration,
    /// A date with a time and time zone, compared like a number.
    Timestamp,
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

    /// Returns whether `field` is only partly loaded. `None` refers to the text that `has_word` searches.
    fn is_partial(&self, _field: Option<F>) -> bool {
        false
    }
}

/// Applies `predicate` to the text of an ID without allocating, because one page can test thousands of IDs.
pub fn id_matches(id: &JobId, predicate: &mut dyn FnMut(&str) -> bool) -> bool {
    match id {
        JobId::Text(text) => predicate(text),
        JobId::Uuid(_) => {
            let mut buffer = [0_u8; 36];
            write!(&mut buffer[..], "{id}").expect("a UUID has 36 characters");
            predicate(std::str::from_utf8(&buffer).expect("a UUID is ASCII"))
        }
    }
}

pub fn id_has_word(id: &JobId, word: &Needle) -> bool {
    match id {
        JobId::Uuid(_) if !word.can_be_in_uuid() => false,
        JobId::Uuid(_) | JobId::Text(_) => id_matches(id, &mut |text| word.is_in(text.as_bytes())),
    }
}

/// A parsed filter. A row must match every term.
#[derive(Clone, Debug)]
pub struct Filter<F> {
    terms: Vec<Term<F>>,
}

#[derive(Clone, Debug)]
struct Term<F> {
    negated: bool,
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

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Comparison {
    operator: Operator,
    value: i64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Operator {
    Less,
    AtMost,
    Equal,
    AtLeast,
    Greater,
}

impl<F: Copy + PartialEq + 'static> Filter<F> {
    /// Parses `text`. Invalid input returns a `BadFilter` error that names the term and what was expected.
    pub fn parse(text: &str, fields: Fields<F>) -> Result<Filter<F>, ApiError> {
        let tokens = join_durations(tokenize(text)?, fields);
        let terms = tokens.iter().map(|token| parse_term(token, fields)).collect::<Result<_, _>>()?;
        Ok(Filter { terms })
    }

    /// Adds a term that requires `field` to equal `text` exactly. No character in `text` is special.
    #[must_use]
    pub fn with_exact(mut self, field: F, text: &str) -> Filter<F> {
        let condition = Condition::Text { field, any: vec![Pattern::Exact(text.to_owned())] };
        self.terms.insert(0, Term { negated: false, condition });
        self
    }

    /// Returns the search words that are not negated.
    pub fn words(&self) -> impl Iterator<Item = &Needle> {
        self.terms.iter().filter(|term| !term.negated).filter_map(|term| match &term.condition {
            Condition::Word(word) => Some(word),
            Condition::Text { .. } | Condition::Number { .. } => None,
        })
    }

    pub fn is_empty(&self) -> bool {
        self.terms.is_empty()
    }

    pub fn accepts(&self, row: &impl Row<F>) -> bool {
        self.terms.iter().all(|term| term.condition.matches(row) != term.negated)
    }

    /// Returns whether the row matches, or `None` if that depends on a value that is not loaded.
    pub fn decide(&self, row: &impl Row<F>) -> Option<bool> {
        let mut is_certain = true;
        for term in &self.terms {
            let field = match term.condition {
                Condition::Word(_) => None,
                Condition::Text { field, .. } | Condition::Number { field, .. } => Some(field),
            };
            match term.condition.matches(row) {
                false if row.is_partial(field) => is_certain = false,
                matches if matches == term.negated => return Some(false),
                _ => {}
            }
        }
        is_certain.then_some(true)
    }

    /// Returns whether the filter has any search word, negated or not.
    pub fn has_words(&self) -> bool {
        self.terms.iter().any(|term| matches!(term.condition, Condition::Word(_)))
    }
}

impl<F: Copy> Condition<F> {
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

impl Comparison {
    fn matches(self, number: i64) -> bool {
        match self.operator {
            Operator::Less => number < self.value,
            Operator::AtMost => number <= self.value,
            Operator::Equal => number == self.value,
            Operator::AtLeast => number >= self.value,
            Operator::Greater => number > self.value,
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
            [suffix] if match_suffix => fold::literal(to_text(suffix).trim_start_matches('…')),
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

/// A character and whether it was quoted. Quoted characters have no special meaning.
type Character = (char, bool);

fn to_text(characters: &[Character]) -> String {
    characters.iter().map(|(character, _)| character).collect()
}

/// One whitespace-separated term of a filter.
#[derive(Debug, Default)]
struct Token {
    characters: Vec<Character>,
}

impl Token {
    /// Splits the token at its first unquoted colon, if the text from `start` to the colon looks like a field name.
    fn field(&self, start: usize) -> Option<(String, &[Character])> {
        let colon = self.characters.iter().position(|(character, quoted)| *character == ':' && !quoted)?;
        let name = self.characters.get(start..colon)?;
        let is_name = !name.is_empty()
            && name.iter().all(|(character, quoted)| {
                !quoted && (character.is_ascii_alphabetic() || matches!(character, '.' | '_'))
            });
        let name = name.iter().map(|(character, _)| character.to_ascii_lowercase()).collect();
        is_name.then(|| (name, &self.characters[colon + 1..]))
    }
}

/// Returns the values without wildcards that a filter requires of the field `name`, or with `None` its search words.
pub fn literal_values(text: &str, name: Option<&str>) -> Vec<String> {
    let mut literals = Vec::new();
    for token in tokenize(text).unwrap_or_default().iter().filter(|token| token.characters[0] != ('-', false)) {
        match token.field(0) {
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

fn tokenize(text: &str) -> Result<Vec<Token>, ApiError> {
    let mut tokens = vec![Token::default()];
    let mut quoted = false;
    let mut characters = text.chars().peekable();
    while let Some(character) = characters.next() {
        let escaped = match character {
            '\\' if quoted => characters.next_if(|next| matches!(next, '"' | '\\')),
            _ => None,
        };
        match character {
            '"' => quoted = !quoted,
            _ if character.is_whitespace() && !quoted => tokens.push(Token::default()),
            _ => {
                if let Some(token) = tokens.last_mut() {
                    token.characters.push((escaped.unwrap_or(character), quoted));
                }
            }
        }
    }
    if quoted {
        return Err(bad_filter("Missing closing quote."));
    }
    tokens.retain(|token| !token.characters.is_empty());
    Ok(tokens)
}

/// Joins the words of an unquoted duration, as in `left:>2 hours`. Otherwise that would mean 2ms and a search for "hours".
fn join_durations<F>(mut tokens: Vec<Token>, fields: Fields<F>) -> Vec<Token> {
    const WORDS_MAX: usize = 10;
    let mut index = 0;
    while let Some(token) = tokens.get(index) {
        let field = token.field(usize::from(token.characters[0] == ('-', false)));
        let is_duration = |name: &str| fields.iter().any(|(field, kind, _)| *field == name && *kind == Kind::Duration);
        if let Some((_, value)) = field.filter(|(name, _)| is_duration(name)) {
            let value = to_text(value);
            let (value, following) = (value.rsplit(['<', '>', '=']).next().unwrap_or_default(), &tokens[index + 1..]);
            let unquoted =
                following.iter().take(WORDS_MAX).take_while(|next| next.characters.iter().all(|(_, quoted)| !quoted));
            let words: Vec<String> = unquoted.map(|next| format!(" {}", to_text(&next.characters))).collect();
            let is_valid = |count: &usize| parse_duration(&format!("{value}{}", words[..*count].concat())).is_ok();
            let count = (1..=words.len()).rfind(is_valid).unwrap_or(0);
            tokens.drain(index + 1..index + 1 + count);
            tokens[index].characters.extend(words[..count].concat().chars().map(|character| (character, true)));
        }
        index += 1;
    }
    tokens
}

fn parse_term<F: Copy + PartialEq>(token: &Token, fields: Fields<F>) -> Result<Term<F>, ApiError> {
    let negated = token.characters.len() > 1 && token.characters[0] == ('-', false);
    let start = usize::from(negated);
    let Some((name, values)) = token.field(start) else {
        return Ok(Term { negated, condition: Condition::Word(Needle::new(&to_text(&token.characters[start..]))?) });
    };
    if name.starts_with("data.") {
        return Err(bad_filter(&format!(
            "{name}: filtering by payload field is not supported. Search for the value as plain text."
        )));
    }
    let Some((_, kind, field)) = fields.iter().find(|(field_name, _, _)| *field_name == name) else {
        // Aliases follow a field's preferred name and are not listed.
        let mut preferred = fields.to_vec();
        preferred.dedup_by_key(|(_, _, field)| *field);
        let available = preferred.iter().map(|(field_name, _, _)| *field_name).collect::<Vec<_>>().join(", ");
        return Err(bad_filter(&format!(
            "Unknown field \"{name}\". Available fields: {available}. To search for text that contains a colon, put it in quotes."
        )));
    };
    let values = values.split(|character| *character == (',', false));
    if values.clone().any(|value| matches!(value, [] | [('=', false)])) {
        return Err(bad_filter(&format!("{name}: missing value.")));
    }
    let (field, match_suffix) = (*field, *kind == Kind::Id);
    let compare = |parse| -> Result<Vec<Comparison>, ApiError> {
        let values = rejoin_numbers(&name, *kind, values.clone().map(to_text))?;
        values.iter().map(|value| parse_comparison(&name, value, parse)).collect()
    };
    let condition = match kind {
        Kind::Number => Condition::Number { field, any: compare(parse_number)? },
        Kind::Duration => Condition::Number { field, any: compare(parse_millis)? },
        Kind::Timestamp => Condition::Number { field, any: compare(parse_timestamp)? },
        Kind::Text | Kind::Id => Condition::Text {
            field,
            any: values.map(|value| Pattern::parse(value, match_suffix)).collect::<Result<_, _>>()?,
        },
    };
    Ok(Term { negated, condition })
}

/// Joins list items where the comma between them belongs to a number, as in `>1,000` or `<1,5s`.
fn rejoin_numbers(name: &str, kind: Kind, items: impl Iterator<Item = String>) -> Result<Vec<String>, ApiError> {
    let mut values: Vec<String> = Vec::new();
    for item in items {
        let Some(last) = values.last_mut().filter(|last| last.ends_with(|c: char| c.is_ascii_digit())) else {
            values.push(item);
            continue;
        };
        let joined = format!("{last},{item}");
        let is_grouped = ungrouped(joined.trim_start_matches(['<', '>', '=', '-'])).is_some();
        let is_one_number = last.starts_with(['<', '>']) || last.contains(',') || item.starts_with('0');
        match kind {
            // In a list of durations, a comma after a digit is part of a number.
            Kind::Duration => *last = joined,
            Kind::Number if is_grouped && is_one_number => *last = joined,
            Kind::Number if is_grouped => {
                let advice = format!("Write {last}{item} for one number, or {last},={item} for either of two.");
                return Err(bad_filter(&format!("{name}: {joined:?} is ambiguous. {advice}")));
            }
            _ => values.push(item),
        }
    }
    Ok(values)
}

fn parse_comparison(
    name: &str,
    value: &str,
    parse: fn(&str, &str) -> Result<i64, ApiError>,
) -> Result<Comparison, ApiError> {
    const OPERATORS: [(&str, Operator); 5] = [
        ("<=", Operator::AtMost),
        (">=", Operator::AtLeast),
        ("<", Operator::Less),
        (">", Operator::Greater),
        ("=", Operator::Equal),
    ];
    let found = OPERATORS.iter().find_map(|(sign, operator)| Some((value.strip_prefix(sign)?, *operator)));
    let (rest, operator) = found.unwrap_or((value, Operator::Equal));
    Ok(Comparison { operator, value: parse(name, rest)? })
}

fn parse_number(name: &str, text: &str) -> Result<i64, ApiError> {
    let (sign, digits) = text.strip_prefix('-').map_or((1, text), |digits| (-1, digits));
    // A point may be a decimal point, so it is not accepted as a thousands separator.
    let grouped = || Some(sign * ungrouped(digits).filter(|_| !text.contains('.'))?.parse::<i64>().ok()?);
    let number = text.parse().ok().or_else(grouped);
    number.ok_or_else(|| bad_filter(&format!("{name}: {text:?} is not a whole number. Example: {name}:>100")))
}

fn parse_millis(name: &str, text: &str) -> Result<i64, ApiError> {
    parse_duration(text).map(u64::cast_signed).map_err(|error| match error {
        DurationError::Syntax => {
            bad_filter(&format!("{name}: {text:?} is not a duration. Example: {name}:<10s, with ms, s, m, h or d."))
        }
        _ => bad_filter(&format!("{name}: {text:?} must be {}.", error.expected())),
    })
}

/// Parses a timestamp into milliseconds since the Unix epoch.
fn parse_timestamp(name: &str, text: &str) -> Result<i64, ApiError> {
    let invalid =
        || bad_filter(&format!("{name}: {text:?} is not a timestamp. Example: {name}:>=2026-12-24T03:00:00+01:00"));
    onceover_wire::moment::from_text(text.as_bytes()).ok_or_else(invalid)
}

fn bad_filter(message: &str) -> ApiError {
    ApiError { code: ApiErrorCode::BadFilter, message: message.to_owned() }
}

#[cfg(test)]
#[path = "filter_tests.rs"]
mod filter_tests;
