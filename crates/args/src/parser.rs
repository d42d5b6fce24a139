//! Runs clap on a command line: accepts the spellings that clap would reject, and keeps secrets out of its errors.

use crate::{Exit, Result};
use clap::error::{ContextKind, ContextValue, ErrorKind};
use clap::{Arg, ArgAction, Command, FromArgMatches};
use onceover_broker::common::config::redact;
use onceover_views::text::duration::parse_duration;
use std::error::Error as _;

/// Parses the arguments after the program name, and converts them with `resolve`, whose errors are shown like clap's.
pub fn parse<P: FromArgMatches, T>(
    root: Command,
    mut args: Vec<String>,
    resolve: impl FnOnce(P) -> Result<T>,
) -> Result<T, Exit> {
    // Help text has its own line breaks. Wrapping would depend on whether another crate enables that feature of clap.
    let mut root = root.term_width(0);
    root.build();
    if let Some(index) = first_positional(&root, &args) {
        // Flags can come before the subcommand.
        args[..=index].rotate_right(1);
        if root.find_subcommand("serve").is_some() && is_address(&args[0]) {
            args.insert(0, "serve".to_owned());
        }
    }
    let mut command = args.first().and_then(|name| root.find_subcommand(name)).unwrap_or(&root).clone();
    let escaped = normalize(&command, &mut args);
    let parsed = if args.iter().any(|arg| arg == "-") {
        // Other programs read `-` as stdin or stdout, so it must not become a file name or a key.
        Err(command.error(ErrorKind::UnknownArgument, "unexpected argument '-' found"))
    } else {
        let args = [root.get_name().to_owned()].into_iter().chain(args).chain(escaped);
        root.try_get_matches_from(args).and_then(|matches| P::from_arg_matches(&matches))
    };
    let error = match parsed.map(resolve) {
        Ok(Ok(resolved)) => return Ok(resolved),
        Ok(Err(cause)) => cause
            .downcast::<clap::Error>()
            .map_or_else(|cause| command.error(ErrorKind::InvalidValue, cause), |error| *error),
        Err(error) => error,
    };
    Err(match error.kind() {
        ErrorKind::DisplayHelp => Exit::Help(error.to_string()),
        ErrorKind::DisplayVersion => Exit::Version,
        _ => Exit::Usage(without_secrets(error, &mut command).to_string()),
    })
}

/// Returns whether an argument in place of a command is a server address. Any other single word is a mistyped command.
fn is_address(arg: &str) -> bool {
    arg == "localhost" || arg.contains([':', '.', '/', '@'])
}

/// Finds a flag by its exact spelling, such as `--stuck`, its alias `--stray`, or `-h`.
fn find_flag<'a>(command: &'a Command, word: &str) -> Option<&'a Arg> {
    command.get_arguments().find(|flag| match word.strip_prefix("--") {
        Some(long) => flag.get_long() == Some(long) || flag.get_all_aliases().unwrap_or_default().contains(&long),
        None => flag.get_short().is_some_and(|short| word == format!("-{short}")),
    })
}

/// Returns the index of the first positional argument, unless `--help`, `--version` or an unknown flag comes before it.
fn first_positional(root: &Command, args: &[String]) -> Option<usize> {
    let mut index = 0;
    while args.get(index)?.starts_with('-') {
        let (name, value) = args[index].split_once('=').unzip();
        let name = name.unwrap_or(&args[index]);
        let flag = [root].into_iter().chain(root.get_subcommands()).find_map(|command| find_flag(command, name))?;
        match flag.get_action() {
            ArgAction::Help | ArgAction::Version => return None,
            action => index += if action.takes_values() && value.is_none() { 2 } else { 1 },
        }
    }
    Some(index)
}

/// Rewrites each flag as `--name` or `--name=value`, and drops exact repetitions. Splits off and returns `--` and what follows it.
///
/// A value can start with `-`. Only a flag with `allow_hyphen_values` takes another flag of the same command as its value:
/// in `--same --dry-run`, the value is missing.
fn normalize(command: &Command, args: &mut Vec<String>) -> Vec<String> {
    let mut words = std::mem::take(args).into_iter().peekable();
    while let Some(word) = words.next_if(|word| word != "--") {
        let (name, value) = word.split_once('=').unzip();
        let flag = find_flag(command, name.unwrap_or(&word));
        let Some((flag, long)) = flag.and_then(|flag| Some((flag, flag.get_long()?))) else {
            args.push(word);
            continue;
        };
        let is_value = |next: &String| {
            flag.get_action().takes_values()
                && (flag.is_allow_hyphen_values_set() || find_flag(command, next).is_none())
        };
        let mut value = value.map(str::to_owned).or_else(|| words.next_if(is_value));
        if let Some(number) =
            value.as_mut().filter(|_| flag.get_value_names().is_some_and(|names| names == ["DURATION"]))
        {
            // Without this, the unquoted `2 hours` would mean 2ms, followed by a positional argument.
            let is_unit = |next: &String| {
                next.chars().all(char::is_alphabetic) && parse_duration(&format!("{number}{next}")).is_ok()
            };
            let unit = words.next_if(|next| !number.contains(char::is_alphabetic) && is_unit(next));
            number.extend(unit);
        }
        let normalized = value.map_or_else(|| format!("--{long}"), |value| format!("--{long}={value}"));
        if !matches!(flag.get_action(), ArgAction::Append) {
            args.retain(|earlier| *earlier != normalized);
        }
        args.push(normalized);
    }
    // A container's health check must not fail because of an extra argument, so `health` takes unknown ones as positionals.
    if command.get_name() == "health" {
        let is_unknown = |arg: &mut String| find_flag(command, arg.split('=').next().unwrap_or(arg)).is_none();
        let unknown: Vec<String> = args.extract_if(1.., is_unknown).collect();
        return ["--".to_owned()].into_iter().chain(unknown).chain(words.skip(1)).collect();
    }
    words.collect()
}

/// Rewrites the errors in which clap quotes an argument, because that may be an address with a password, or a token.
fn without_secrets(mut error: clap::Error, command: &mut Command) -> clap::Error {
    let context = |kind| error.get(kind).map(ToString::to_string).unwrap_or_default();
    let (arg, subcommand) = (context(ContextKind::InvalidArg), context(ContextKind::InvalidSubcommand));
    let is_surplus = match error.kind() {
        ErrorKind::UnknownArgument => !arg.is_empty() && !arg.starts_with('-'),
        ErrorKind::ArgumentConflict => !subcommand.is_empty() && command.find_subcommand(&subcommand).is_none(),
        _ => false,
    };
    let message = match (error.kind(), error.source()) {
        _ if is_surplus && command.get_positionals().next().is_none() => {
            format!("{} takes no arguments other than options.", command.get_name())
        }
        _ if is_surplus && command.get_name() == "serve" => {
            "too many arguments. Put the command before ADDRESS, and quote any value that contains spaces.".to_owned()
        }
        _ if is_surplus
            && command.get_arguments().any(|arg| arg.get_long() == Some("queue") && arg.is_required_set()) =>
        {
            "too many arguments. Pass the queue with --queue, and quote any value that contains spaces.".to_owned()
        }
        _ if is_surplus => "too many arguments. Quote any value that contains spaces.".to_owned(),
        (ErrorKind::TooManyValues, _) => format!("{arg} takes no value."),
        // Our value parsers name the flag and redact the value.
        (ErrorKind::ValueValidation, Some(cause)) => cause.to_string(),
        _ => {
            for (kind, text) in [(ContextKind::InvalidArg, arg), (ContextKind::InvalidSubcommand, subcommand)] {
                let is_quoted = matches!(error.kind(), ErrorKind::UnknownArgument | ErrorKind::InvalidSubcommand);
                if is_quoted && redact(&text) != text {
                    error.insert(kind, ContextValue::String(redact(&text).to_owned()));
                    error.remove(ContextKind::Suggested);
                }
            }
            // clap's own usage line lists the arguments that were given, as if they were required.
            if error.get(ContextKind::Usage).is_some() {
                error.insert(ContextKind::Usage, ContextValue::StyledStr(command.render_usage()));
            }
            return error;
        }
    };
    command.error(error.kind(), message)
}
