//! Splits a filter into terms, allowing for typographic quotes and pasted JSON.

use crate::text::duration::parse_duration;

/// A character and whether it was quoted. Quoted characters have no special meaning.
pub type Character = (char, bool);

pub fn to_text(characters: &[Character]) -> String {
    characters.iter().map(|(character, _)| character).collect()
}

/// One whitespace-separated term of a filter.
#[derive(Debug, Default)]
pub struct Token {
    pub characters: Vec<Character>,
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
}

impl Token {
    /// Splits a token of the form `"name":value` into its name and value.
    pub fn json_field(&self, start: usize) -> Option<(String, String)> {
        let characters = &self.characters[start..];
        let colon = characters.iter().position(|(_, quoted)| !quoted)?;
        (colon > 0 && characters[colon].0 == ':')
            .then(|| (to_text(&characters[..colon]), to_text(&characters[colon + 1..])))
    }

    pub fn is_negated(&self) -> bool {
        self.characters.len() > 1 && self.characters[0] == ('-', false)
    }

    fn is_field(&self) -> bool {
        self.field(usize::from(self.is_negated())).is_some()
    }
}

/// Returns the filter's terms, or `None` if a double quote is not closed.
pub fn tokenize(text: &str) -> Option<Vec<Token>> {
    let text: Vec<char> = text.chars().collect();
    let (mut tokens, mut token) = (Vec::new(), Token::default());
    let mut index = 0;
    while let Some(&character) = text.get(index) {
        index += 1;
        if character == '"' {
            index += read_quoted(&text[index..], &mut token)?;
        } else if let Some(length) = alternative_quote(&token, character, &text[index..]) {
            token.characters.extend(text[index..index + length].iter().map(|character| (*character, true)));
            index += length + 1;
        } else if character.is_whitespace() {
            tokens.push(std::mem::take(&mut token));
        } else {
            token.characters.push((character, false));
        }
    }
    tokens.push(token);
    tokens.retain(|token| !token.characters.is_empty());
    Some(split_json(tokens))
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

/// Returns the length of the quoted text if `opening` starts a value in single or typographic quotes. These characters
/// are also apostrophes, so they count as quotes only around an entire value.
fn alternative_quote(token: &Token, opening: char, rest: &[char]) -> Option<usize> {
    let closing: &[char] = match opening {
        '\'' | '‘' | '‚' | '’' => &['\'', '’', '‘'],
        '“' | '„' | '”' => &['”', '“'],
        '«' | '»' => &['»', '«'],
        _ => return None,
    };
    let starts_value = matches!(token.characters[..], [] | [('-', false)] | [.., (':' | ',' | '=' | '{' | '[', false)]);
    let ends_value = |next: Option<&char>| next.is_none_or(|next| next.is_whitespace() || ":,}]".contains(*next));
    starts_value.then(|| (0..rest.len()).find(|&end| closing.contains(&rest[end]) && ends_value(rest.get(end + 1))))?
}

/// If the filter contains `"name":`, drops JSON punctuation and makes one token of each name with its value.
fn split_json(tokens: Vec<Token>) -> Vec<Token> {
    let is_punctuation = |character: &Character| matches!(character, ('{' | '}' | '[' | ']' | ',', false));
    let has_name = |token: &Token| token.characters.windows(2).any(|pair| pair[0].1 && pair[1] == (':', false));
    if !tokens.iter().any(|token| !token.is_field() && has_name(token)) {
        return tokens;
    }
    let mut split: Vec<Token> = Vec::new();
    let mut awaits_value = false;
    for token in tokens {
        if token.is_field() {
            split.push(token);
            awaits_value = false;
            continue;
        }
        for part in token.characters.split(is_punctuation) {
            match split.last_mut().filter(|_| awaits_value) {
                Some(name) => name.characters.extend(part),
                None if part.is_empty() => {}
                // A minus sign in an array belongs to a number.
                None if matches!(part, [('-', false), ('0'..='9', false), ..]) => {
                    split.push(Token { characters: part.iter().map(|(character, _)| (*character, true)).collect() });
                }
                None => split.push(Token { characters: part.to_vec() }),
            }
            awaits_value = false;
        }
        awaits_value = token.characters.last() == Some(&(':', false));
    }
    split
}

/// Joins the words of an unquoted duration, as in `left:>2 hours`. Otherwise that would mean 2ms and a search for "hours".
pub fn join_durations(mut tokens: Vec<Token>, is_duration: impl Fn(&str) -> bool) -> Vec<Token> {
    const WORDS_MAX: usize = 10;
    let mut index = 0;
    while let Some(token) = tokens.get(index) {
        let field = token.field(usize::from(token.characters[0] == ('-', false)));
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
