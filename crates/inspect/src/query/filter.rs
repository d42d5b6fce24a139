//! The filter language of all tables (docs/ui.md, "Filters"): free words, `field:value`, `field:a,b`, `-field:value`, `*` as
//! wildcard, `left:<10s`, `collapsed:>100`, `key:=value` for exactly this text, quotes around what holds spaces, colons or
//! stars. Inside quotes `\"` is a quote and `\\` a backslash.
//!
//! A table names its fields and says what a row has in them; parsing and matching are here. Words and values match whatever
//! their case, but for `=`. Conditions on the data by path are refused by name.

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
    /// As a whole, with `*` for any text.
    Text,
    /// As a whole or by its end, because ids are shown by their end.
    Id,
    /// As a number, with `<`, `>`, `<=`, `>=`.
    Number,
    /// The same, for a duration with its unit.
    Duration,
    /// The same, for a date with time and zone.
    Moment,
}

/// A table's fields: what they are called, how they compare, and the table's own name for them.
pub type Fields<F> = &'static [(&'static str, Kind, F)];

/// A row that can be filtered.
pub trait Row<F> {
    /// Calls `is` with each text of the field until it answers true; answers what `is` answered last.
    fn text(&self, field: F, is: &mut dyn FnMut(&str) -> bool) -> bool;

    /// The field's number; durations in milliseconds. None when the row has none, which then matches nothing.
    fn number(&self, field: F) -> Option<i64>;

    /// Whether a free word stands anywhere in the row.
    fn has_word(&self, word: &Needle) -> bool;

    /// Returns whether a field is not loaded completely, or for `None`, any text that free words are searched in.
    fn is_partial(&self, _field: Option<F>) -> bool {
        false
    }
}

/// Asks about an id's text without allocating it: a page asks about thousands.
pub fn id_is(id: &JobId, is: &mut dyn FnMut(&str) -> bool) -> bool {
    match id {
        JobId::Text(text) => is(text),
        JobId::Uuid(_) => {
            let mut buffer = [0_u8; 36];
            write!(&mut buffer[..], "{id}").expect("a UUID has 36 characters");
            is(std::str::from_utf8(&buffer).expect("a UUID is ASCII"))
        }
    }
}

/// Whether a free word stands in an id.
pub fn id_has_word(id: &JobId, word: &Needle) -> bool {
    match id {
        JobId::Uuid(_) if !word.can_be_in_uuid() => false,
        JobId::Uuid(_) | JobId::Text(_) => id_is(id, &mut |text| word.is_in(text.as_bytes())),
    }
}

/// A parsed filter: all its terms must hold.
#[derive(Clone, Debug)]
pub struct Filter<F> {
    terms: Vec<Term<F>>,
}

#[derive(Clone, Debug)]
struct Term<F> {
    negated: bool,
    test: Test<F>,
}

#[derive(Clone, Debug)]
enum Test<F> {
    Word(Needle),
    Text { field: F, any: Vec<Wanted> },
    Number { field: F, any: Vec<Comparison> },
}

/// A text that a field may have.
#[derive(Clone, Debug)]
enum Wanted {
    Exactly(String),
    Like(Regex),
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
    More,
}

impl<F: Copy + PartialEq + 'static> Filter<F> {
    /// The filter that `text` describes.
    ///
    /// # Errors
    /// `BadFilter`, which names the part that cannot be understood and what would be.
    pub fn parse(text: &str, fields: Fields<F>) -> Result<Filter<F>, ApiError> {
        let terms = tokens(text)?.iter().map(|token| term(token, fields)).collect::<Result<_, _>>()?;
        Ok(Filter { terms })
    }

    /// The same for rows that have exactly this text in a field only, whatever characters it has.
    #[must_use]
    pub fn with_exactly(mut self, field: F, text: &str) -> Filter<F> {
        let test = Test::Text { field, any: vec![Wanted::Exactly(text.to_owned())] };
        self.terms.insert(0, Term { negated: false, test });
        self
    }

    /// The free words that a row must have.
    pub fn words(&self) -> impl Iterator<Item = &Needle> {
        self.terms.iter().filter(|term| !term.negated).filter_map(|term| match &term.test {
            Test::Word(word) => Some(word),
            Test::Text { .. } | Test::Number { .. } => None,
        })
    }

    /// Whether it lets everything through.
    pub fn is_empty(&self) -> bool {
        self.terms.is_empty()
    }

    /// Whether the row passes.
    pub fn accepts(&self, row: &impl Row<F>) -> bool {
        self.terms.iter().all(|term| term.test.holds(row) != term.negated)
    }

    /// Returns whether the row passes; `None` if that depends on a value that is not loaded.
    pub fn decide(&self, row: &impl Row<F>) -> Option<bool> {
        let mut is_certain = true;
        for term in &self.terms {
            let field = match term.test {
                Test::Word(_) => None,
                Test::Text { field, .. } | Test::Number { field, .. } => Some(field),
            };
            match term.test.holds(row) {
                false if row.is_partial(field) => is_certain = false,
                holds if holds == term.negated => return Some(false),
                _ => {}
            }
        }
        is_certain.then_some(true)
    }

    /// Returns whether any term searches for a free word, negated or not.
    pub fn has_words(&self) -> bool {
        self.terms.iter().any(|term| matches!(term.test, Test::Word(_)))
    }
}

impl<F: Copy> Test<F> {
    fn holds(&self, row: &impl Row<F>) -> bool {
        match self {
            Test::Word(word) => row.has_word(word),
            Test::Text { field, any } => row.text(*field, &mut |text| any.iter().any(|one| one.is(text))),
            Test::Number { field, any } => {
                row.number(*field).is_some_and(|number| any.iter().any(|one| one.holds(number)))
            }
        }
    }
}

impl Comparison {
    fn holds(self, number: i64) -> bool {
        match self.operator {
            Operator::Less => number < self.value,
            Operator::AtMost => number <= self.value,
            Operator::Equal => number == self.value,
            Operator::AtLeast => number >= self.value,
            Operator::More => number > self.value,
        }
    }
}

impl Wanted {
    /// What a value means: `*` stands for any text where it is not quoted, `=` in front for exactly this text.
    fn parse(value: &[Character], ends: bool) -> Result<Wanted, ApiError> {
        if let [('=', false), exactly @ ..] = value {
            return Ok(Wanted::Exactly(text(exactly)));
        }
        let parts: Vec<&[Character]> = value.split(|character| *character == ('*', false)).collect();
        let like = |parts: &[&[Character]]| parts.iter().map(|part| fold::literal(&text(part))).collect::<Vec<_>>();
        let pattern = match &parts[..] {
            // Its end is enough, and ids are shown with dots in front of it.
            [one] if ends => fold::literal(text(one).trim_start_matches('…')),
            parts => format!("\\A{}", like(parts).join("(?s:.*)")),
        };
        fold::compiled(&format!("{pattern}\\z")).map(Wanted::Like)
    }

    fn is(&self, text: &str) -> bool {
        match self {
            Wanted::Exactly(wanted) => wanted == text,
            Wanted::Like(pattern) => pattern.is_match(text.as_bytes()),
        }
    }
}

/// A character, and whether it was quoted: then it is plain text, whatever it is.
type Character = (char, bool);

fn text(characters: &[Character]) -> String {
    characters.iter().map(|(character, _)| character).collect()
}

/// One part of the filter's text.
#[derive(Debug, Default)]
struct Token {
    characters: Vec<Character>,
}

impl Token {
    /// The name in front of an unquoted colon, if it looks like one, and what follows.
    fn field(&self, from: usize) -> Option<(String, &[Character])> {
        let colon = self.characters.iter().position(|(character, quoted)| *character == ':' && !quoted)?;
        let name = self.characters.get(from..colon)?;
        let is_name = !name.is_empty()
            && name.iter().all(|(character, quoted)| {
                !quoted && (character.is_ascii_alphabetic() || matches!(character, '.' | '_'))
            });
        let name = name.iter().map(|(character, _)| character.to_ascii_lowercase()).collect();
        is_name.then(|| (name, &self.characters[colon + 1..]))
    }
}

fn tokens(text: &str) -> Result<Vec<Token>, ApiError> {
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
        return Err(bad("Missing closing quote."));
    }
    tokens.retain(|token| !token.characters.is_empty());
    Ok(tokens)
}

fn term<F: Copy + PartialEq>(token: &Token, fields: Fields<F>) -> Result<Term<F>, ApiError> {
    let negated = token.characters.len() > 1 && token.characters[0] == ('-', false);
    let from = usize::from(negated);
    let Some((name, values)) = token.field(from) else {
        return Ok(Term { negated, test: Test::Word(Needle::new(&text(&token.characters[from..]))?) });
    };
    if name.starts_with("data.") {
        return Err(bad(&format!(
            "{name}: filtering by payload field is not supported. Search for the value as plain text."
        )));
    }
    let Some((_, kind, field)) = fields.iter().find(|(known, _, _)| *known == name) else {
        // Aliases follow a field's preferred name and are not listed.
        let mut preferred = fields.to_vec();
        preferred.dedup_by_key(|(_, _, field)| *field);
        let known = preferred.iter().map(|(known, _, _)| *known).collect::<Vec<_>>().join(", ");
        return Err(bad(&format!(
            "Unknown field \"{name}\". Available fields: {known}. To search for text that contains a colon, put it in quotes."
        )));
    };
    let values = values.split(|character| *character == (',', false));
    if values.clone().any(|value| matches!(value, [] | [('=', false)])) {
        return Err(bad(&format!("{name}: missing value.")));
    }
    let (field, ends) = (*field, *kind == Kind::Id);
    let compare = |parse| -> Result<Vec<Comparison>, ApiError> {
        let values = rejoin_numbers(&name, *kind, values.clone().map(text))?;
        values.iter().map(|value| comparison(&name, value, parse)).collect()
    };
    let test = match kind {
        Kind::Number => Test::Number { field, any: compare(number)? },
        Kind::Duration => Test::Number { field, any: compare(duration)? },
        Kind::Moment => Test::Number { field, any: compare(moment)? },
        Kind::Text | Kind::Id => {
            Test::Text { field, any: values.map(|value| Wanted::parse(value, ends)).collect::<Result<_, _>>()? }
        }
    };
    Ok(Term { negated, test })
}

/// Joins list items where the comma between them belongs to a number, as in `>1,000` or `<1,5s`.
fn rejoin_numbers(name: &str, kind: Kind, items: impl Iterator<Item = String>) -> Result<Vec<String>, ApiError> {
    let mut values: Vec<String> = Vec::new();
    for item in items {
        let Some(last) = values.last_mut().filter(|last| last.ends_with(|one: char| one.is_ascii_digit())) else {
            values.push(item);
            continue;
        };
        let joined = format!("{last},{item}");
        let is_grouped = ungrouped(joined.trim_start_matches(['<', '>', '=', '-'])).is_some();
        let is_one_number = last.starts_with(['<', '>']) || last.contains(',') || item.starts_with('0');
        match kind {
            // Every duration ends with a unit.
            Kind::Duration => *last = joined,
            Kind::Number if is_grouped && is_one_number => *last = joined,
            Kind::Number if is_grouped => {
                let advice = format!("Write {last}{item} for one number, or {last},={item} for either of two.");
                return Err(bad(&format!("{name}: {joined:?} is ambiguous. {advice}")));
            }
            _ => values.push(item),
        }
    }
    Ok(values)
}

fn comparison(name: &str, value: &str, parse: fn(&str, &str) -> Result<i64, ApiError>) -> Result<Comparison, ApiError> {
    const OPERATORS: [(&str, Operator); 5] = [
        ("<=", Operator::AtMost),
        (">=", Operator::AtLeast),
        ("<", Operator::Less),
        (">", Operator::More),
        ("=", Operator::Equal),
    ];
    let found = OPERATORS.iter().find_map(|(sign, operator)| Some((value.strip_prefix(sign)?, *operator)));
    let (rest, operator) = found.unwrap_or((value, Operator::Equal));
    Ok(Comparison { operator, value: parse(name, rest)? })
}

fn number(name: &str, text: &str) -> Result<i64, ApiError> {
    let (sign, digits) = text.strip_prefix('-').map_or((1, text), |digits| (-1, digits));
    // A point may be a decimal point, so it is not accepted as a thousands separator.
    let grouped = || Some(sign * ungrouped(digits).filter(|_| !text.contains('.'))?.parse::<i64>().ok()?);
    let number = text.parse().ok().or_else(grouped);
    number.ok_or_else(|| bad(&format!("{name}: {text:?} is not a whole number. Example: {name}:>100")))
}

fn duration(name: &str, text: &str) -> Result<i64, ApiError> {
    parse_duration(text).map(u64::cast_signed).map_err(|error| match error {
        DurationError::Syntax => {
            bad(&format!("{name}: {text:?} is not a duration. Example: {name}:<10s, with ms, s, m, h or d."))
        }
        _ => bad(&format!("{name}: {text:?} must be {}.", error.expected())),
    })
}

/// In milliseconds since 1970.
fn moment(name: &str, text: &str) -> Result<i64, ApiError> {
    let mistake = || bad(&format!("{name}: {text:?} is not a timestamp. Example: {name}:>=2026-12-24T03:00:00+01:00"));
    onceover_wire::moment::from_text(text.as_bytes()).ok_or_else(mistake)
}

fn bad(message: &str) -> ApiError {
    ApiError { code: ApiErrorCode::BadFilter, message: message.to_owned() }
}

#[cfg(test)]
#[path = "filter_tests.rs"]
mod filter_tests;
