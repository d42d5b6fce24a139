//! Writes `onceoverd` commands that can be pasted into a POSIX shell.

use onceover_hidden_chars::flag_hidden;
use std::borrow::Cow;

/// A longer command is not offered. A key can be as large as a payload.
const COMMAND_BYTES_MAX: usize = 8 * 1024;

/// Builds `onceoverd NAME SERVER --flag VALUE OPERAND`. Returns `None` if a value cannot be passed as an argument.
pub fn command(name: &str, server: &[String], flags: &[(&str, &str)], operand: &str) -> Option<String> {
    let separator = if operand.starts_with('-') { " -- " } else { " " };
    let line = format!("{}{separator}{}", flags_only(name, server, flags)?, quote(operand));
    (!operand.contains('\0') && line.len() <= COMMAND_BYTES_MAX).then_some(line)
}

/// Works like [`command`], without an operand.
pub fn flags_only(name: &str, server: &[String], flags: &[(&str, &str)]) -> Option<String> {
    let mut line = format!("onceoverd {name}");
    for argument in server {
        line += &format!(" {}", quote(argument));
    }
    for (flag, value) in flags {
        let separator = if value.starts_with('-') { '=' } else { ' ' };
        line += &format!(" --{flag}{separator}{}", quote(value));
    }
    let has_nul = flags.iter().any(|(_, value)| value.contains('\0'));
    (!has_nul && line.len() <= COMMAND_BYTES_MAX).then_some(line)
}

/// Quotes an argument. Control and invisible characters are written as escapes, so that they survive being displayed and copied.
pub fn quote(text: &str) -> Cow<'_, str> {
    let is_plain = |character: char| character.is_ascii_alphanumeric() || "-_.:/@+".contains(character);
    if !text.is_empty() && text.chars().all(is_plain) {
        return Cow::Borrowed(text);
    }
    let needs_escape = |(character, is_hidden): (char, bool)| is_hidden || character.is_control();
    if !flag_hidden(text).any(needs_escape) {
        return Cow::Owned(format!("'{}'", text.replace('\'', r"'\''")));
    }
    let escape = |(character, is_hidden): (char, bool)| -> String {
        match character {
            '\'' | '\\' => format!("\\{character}"),
            // Octal escapes have a fixed length, so a following digit cannot extend them.
            _ if needs_escape((character, is_hidden)) => {
                character.to_string().bytes().map(|byte| format!("\\{byte:03o}")).collect()
            }
            _ => character.to_string(),
        }
    };
    Cow::Owned(format!("$'{}'", flag_hidden(text).map(escape).collect::<String>()))
}

#[cfg(test)]
mod shell_tests {
    use super::*;

    #[test]
    fn arguments_are_quoted_only_as_needed() {
        let cases = [
            ("order:42", "order:42"),
            ("", "''"),
            ("a b$c`d`", "'a b$c`d`'"),
            ("it's", r"'it'\''s'"),
            ("bestellung-ä", "'bestellung-ä'"),
            ("a\n1'\u{200b}", r"$'a\0121\'\342\200\213'"),
        ];
        for (text, quoted) in cases {
            assert_eq!(quote(text), quoted);
        }
    }

    #[test]
    fn values_that_look_like_flags_stay_values() {
        let line = command("release", &["redis://db#main".to_owned()], &[("queue", "-q"), ("owner", "7")], "-k");
        assert_eq!(line.as_deref(), Some("onceoverd release 'redis://db#main' --queue=-q --owner 7 -- -k"));
    }

    #[test]
    fn no_command_is_offered_that_a_shell_cannot_run() {
        assert_eq!(command("release", &[], &[], "a\0b"), None);
        assert_eq!(command("release", &[], &[], &"k".repeat(COMMAND_BYTES_MAX)), None);
    }
}
