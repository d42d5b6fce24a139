//! Tests of both programs' command lines.

mod client;
mod daemon;
mod desktop;
mod environment;
mod manual;
mod reference;
mod snapshots;

use onceover_args::Exit;

type Vars<'a> = &'a [(&'a str, &'a str)];

/// Returns an environment with these variables and a home folder.
fn env(vars: Vars<'_>) -> impl Fn(&str) -> Option<String> {
    move |name| {
        let mut vars = vars.iter().chain(&[("HOME", "/h"), ("LOCALAPPDATA", "C:\\h")]);
        vars.find(|(key, _)| *key == name).map(|(_, value)| (*value).to_owned())
    }
}

/// Splits a command line at spaces. A `+` stands for a space inside an argument.
fn split(line: &str) -> Vec<String> {
    line.split_whitespace().map(|word| word.replace('+', " ")).collect()
}

fn usage_error<T: std::fmt::Debug>(result: Result<T, Exit>) -> String {
    match result {
        Err(Exit::Usage(text)) => text,
        other => panic!("expected a usage error, got {other:?}"),
    }
}
