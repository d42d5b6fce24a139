//! Splits a filter into terms, allowing for typographic quotes and pasted JSON.

use crate::api::view::ApiError;
use crate::payload::JsonField;
use crate::query::filter::bad_filter;
use crate::query::filter_json::read_fields;
use crate::text::duration::parse_duration;

pub const MISSING_QUOTE: &str = "Missing closing quote.";

/// A character and whether it was quoted. Quoted characters have no special meaning.
pub type Character = (char, bool);

pub fn to_text(characters: &[Character]) -> String {
    characters.iter().map(|(character, _)| character).collect()
}

/// One whitespace-separated term of a filter.
#[derive(Debug, Default)]
pub struct Token {
    pub characters: Vec<Character>,
    /// The term as it was typed, including quotes. Empty for a payload field.
    pub typed: String,
    pub json: Option<JsonField>,
}

impl Token {
    /// Splits the token at its first unquoted colon, if the text from `start` to the colon looks like a field name.
    pub fn field(&self, start: usize) -> Option<(String, &[Character])> {
        let colon = self.characters.iter().position(|(character, quoted)| *character == ':' && !quoted)?;
        let name = self.characters.get(start..colon)?;
        let is_name = !name.is_empty()
            && name.iter().all(|(character, quoted)| {
                !quoted && (character.is_ascii_alphabetic() || matches!(character, '.' | '_'))
            });
        let name = name.iter().map(|(character, _)| character.to_ascii_lowercase()).collect();
        is_name.then(|| (name, &self.characters[colon + 1..]))
    }

    pub fn is_negated(&self) -> bool {
        (self.characters.len() > 1 || self.json.is_some()) && self.characters.first() == Some(&('-', false))
    }

    fn is_field(&self) -> bool {
        self.field(usize::from(self.is_negated())).is_some()
    }
}

/// Removes white space and the invisible characters that copying adds around text.
pub fn trim(text: &str) -> &str {
    text.trim_matches(|character: char| character.is_whitespace() || matches!(character, '\u{feff}' | '\u{200b}'))
}

/// Returns the filter's terms.
pub fn tokenize(text: &str) -> Result<Vec<Token>, ApiError> {
    // A log line escapes every quote of the JSON that it contains.
    let is_escaped = text.contains("\\\":") && text.matches('"').count() == text.matches("\\\"").count();
    let text = if is_escaped { onceover_backend::decode_escapes(text) } else { text.into() };
    let text: Vec<char> = trim(&text).chars().collect();
    let (mut tokens, mut token, mut rest) = (Vec::new(), Token::default(), &text[..]);
    while let Some(&character) = rest.first() {
        let is_start = matches!(token.characters[..], [] | [('-', false)]);
        let mut length = 1;
        if character.is_whitespace() {
            tokens.push(std::mem::take(&mut token));
        } else if (is_start
            || matches!(token.characters[..], [(',', false)])
            || (character == '{' && !token.is_field()))
            && let Some((fields, read)) = read_fields(rest)?
        {
            let sign = if is_start { std::mem::take(&mut token.characters) } else { Vec::new() };
            if !sign.is_empty() && fields.len() > 1 {
                return Err(bad_filter("A minus sign excludes one payload field, as in -\"user\": 42."));
            }
            tokens.push(std::mem::take(&mut token));
            let term = |field| Token { characters: sign.clone(), typed: String::new(), json: Some(field) };
            tokens.extend(fields.into_iter().map(term));
            length = read;
        } else {
            let starts_value = is_start || matches!(token.characters[..], [.., (':' | ',' | '=' | '{' | '[', false)]);
            if character == '"' {
                length += read_quoted(&rest[1..], &mut token).ok_or_else(|| bad_filter(MISSING_QUOTE))?;
            } else if starts_value && let Some(quoted) = quoted_length(rest) {
                token.characters.extend(rest[1..quoted - 1].iter().map(|character| (*character, true)));
                length = quoted;
            } else {
                token.characters.push((character, false));
            }
            token.typed.extend(&rest[..length]);
        }
        rest = &rest[length..];
    }
    tokens.push(token);
    let has_json = tokens.iter().any(|token| token.json.is_some());
    let is_ignored = |character: &Character| has_json && matches!(character, ('{' | '}' | '[' | ']' | ',', false));
    tokens.retain(|token| token.json.is_some() || !token.characters.iter().all(is_ignored));
    Ok(tokens)
}

/// Appends the text up to the closing double quote, and returns the number of characters consumed.
fn read_quoted(text: &[char], token: &mut Token) -> Option<usize> {
    let mut index = 0;
    loop {
        let (character, length) = match text[index..] {
            ['\\', escaped @ ('"' | '\\'), ..] => (escaped, 2),
            ['"', ..] => return Some(index + 1),
            [character, ..] => (character, 1),
            [] => return None,
        };
        token.characters.push((character, true));
        index += length;
    }
}

/// Returns the length of the quoted text at the start of `text`, including its quotes. Single and typographic quotes are also
/// apostrophes, so they count only around an entire value.
pub fn quoted_length(text: &[char]) -> Option<usize> {
    let (opening, rest) = text.split_first()?;
    let closing: &[char] = match opening {
        '"' => return Some(read_quoted(rest, &mut Token::default())? + 1),
        '\'' | '‘' | '‚' | '’' => &['\'', '’', '‘'],
        '“' | '„' | '”' => &['”', '“'],
        '«' | '»' => &['»', '«'],
        _ => return None,
    };
    let ends_value = |next: Option<&char>| next.is_none_or(|next| next.is_whitespace() || ":：,}]".contains(*next));
    (0..rest.len()).find(|&end| closing.contains(&rest[end]) && ends_value(rest.get(end + 1))).map(|end| end + 2)
}

/// Joins the words of an unquoted duration, as in `left:>2 hours`. Otherwise that would mean 2ms and a search for "hours".
pub fn join_durations(mut tokens: Vec<Token>, is_duration: impl Fn(&str) -> bool) -> Vec<Token> {
    const WORDS_MAX: usize = 10;
    let mut index = 0;
    while let Some(token) = tokens.get(index) {
        let field = token.field(usize::from(token.is_negated()));
        if let Some((_, value)) = field.filter(|(name, _)| is_duration(name)) {
            let value = to_text(value);
            let (value, following) = (value.rsplit(['<', '>', '=']).next().unwrap_or_default(), &tokens[index + 1..]);
            let unquoted = following
                .iter()
                .take(WORDS_MAX)
                .take_while(|next| next.json.is_none() && next.characters.iter().all(|(_, quoted)| !quoted));
            let words: Vec<String> = unquoted.map(|next| format!(" {}", to_text(&next.characters))).collect();
            let is_valid = |count: &usize| parse_duration(&format!("{value}{}", words[..*count].concat())).is_ok();
            let count = (1..=words.len()).rfind(is_valid).unwrap_or(0);
            tokens.drain(index + 1..index + 1 + count);
            tokens[index].typed += &words[..count].concat();
            tokens[index].characters.extend(words[..count].concat().chars().map(|character| (character, true)));
        }
        index += 1;
    }
    tokens
}
