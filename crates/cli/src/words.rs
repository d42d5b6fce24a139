//! The words of a command line, sorted into flags and others.

use crate::asked::UsageError;
use onceover_connect::ServerUrl;

/// Flags with a value.
const VALUED: [&str; 11] =
    ["--queue", "--owner", "--host", "--port", "--state", "--find", "--limit", "--id", "--data", "--same", "--within"];
/// Flags without one.
const PLAIN: [&str; 13] = [
    "--stuck",
    "--json",
    "--drop-deferred",
    "--yes",
    "--follow",
    "--all",
    "--extend",
    "--replace",
    "--dry-run",
    "--stop",
    "--allow-changes",
    "--help",
    "-h",
];
/// Flags whose values add up when they are repeated.
const REPEATABLE: [&str; 3] = ["--same", "--state", "--find"];
/// Flags that every command knows.
const COMMON: [&str; 5] = ["--host", "--port", "--json", "--help", "-h"];

/// Resolves an alias to the flag that it stands for.
fn canonical(flag: &str) -> &str {
    match flag {
        "--stray" => "--stuck",
        "--mark" => "--dry-run",
        "--drop-kept" => "--drop-deferred",
        other => other,
    }
}

/// The words of a command line, sorted.
#[derive(Default)]
pub struct Words {
    /// Those that are no flags.
    pub loose: Vec<String>,
    values: Vec<(&'static str, String)>,
    plain: Vec<&'static str>,
}

impl Words {
    /// `flags` are those of the command, beside those that every one knows.
    pub fn sort(args: &[String], flags: &[&str]) -> Result<Words, UsageError> {
        let mut words = Words::default();
        let mut args = args.iter();
        let known = |flag: &&str| flags.contains(flag) || COMMON.contains(flag);
        while let Some(arg) = args.next() {
            if arg == "--" {
                words.loose.extend(args.cloned());
                break;
            }
            if !arg.starts_with('-') {
                words.loose.push(arg.clone());
                continue;
            }
            let (name, inline) = arg.split_once('=').map_or((arg.as_str(), None), |(name, value)| (name, Some(value)));
            if let Some(flag) = VALUED.into_iter().filter(known).find(|flag| *flag == name) {
                // In `--same --mark`, the value was forgotten.
                let value = inline.or_else(|| args.next().map(String::as_str).filter(|next| !known(&canonical(next))));
                words.set(flag, value.ok_or(UsageError::NoValue(flag))?)?;
                continue;
            }
            match (PLAIN.into_iter().filter(known).find(|flag| *flag == canonical(name)), inline) {
                (Some(flag), Some(_)) => return Err(UsageError::NeedlessValue(flag)),
                (Some(flag), None) => words.plain.push(flag),
                (None, _) => return Err(UsageError::Flag(name.to_owned())),
            }
        }
        Ok(words)
    }

    fn set(&mut self, flag: &'static str, value: &str) -> Result<(), UsageError> {
        if !REPEATABLE.contains(&flag) && self.values(flag).any(|earlier| earlier != value) {
            return Err(UsageError::Repeated(flag));
        }
        self.values.push((flag, value.to_owned()));
        Ok(())
    }

    /// Whether a flag was given.
    pub fn has(&self, flag: &str) -> bool {
        self.plain.contains(&flag)
    }

    /// Returns the value of a flag that cannot be repeated.
    pub fn value(&self, flag: &str) -> Option<String> {
        self.values(flag).next().map(str::to_owned)
    }

    /// Returns all values of a flag, in order.
    pub fn values(&self, flag: &str) -> impl Iterator<Item = &str> {
        self.values.iter().filter(move |(name, _)| *name == flag).map(|(_, value)| value.as_str())
    }

    /// The last loose word, which is not the address then.
    pub fn last(&mut self, what: &'static str) -> Result<String, UsageError> {
        self.pop().ok_or(UsageError::Missing(what))
    }

    /// Takes the last positional argument, unless the only one is a URL with a password: messages repeat keys and queue names.
    pub fn pop(&mut self) -> Option<String> {
        match &self.loose[..] {
            [only] if only.contains("://") && ServerUrl::parse(only).is_ok_and(|url| url.has_secret()) => None,
            _ => self.loose.pop(),
        }
    }

    /// The queue, which has to be named.
    pub fn queue(&self) -> Result<String, UsageError> {
        self.value("--queue").ok_or(UsageError::Missing("--queue QUEUE"))
    }
}
