//! Checks the hand-written pages of the manual against the commands and flags that the programs define.

use clap::Command;
use onceover_args::{daemon, desktop};
use std::collections::BTreeSet;

const CLI: &str = include_str!("../../../../docs/cli.md");
const SETTINGS: &str = include_str!("../../../../docs/settings.md");

/// Returns the long flags in a text, without their dashes.
fn mentioned(text: &str) -> BTreeSet<&str> {
    let words = text.split(|c: char| !c.is_ascii_alphanumeric() && c != '-');
    words.filter_map(|word| word.strip_prefix("--")).filter(|name| name.starts_with(char::is_alphabetic)).collect()
}

/// Returns a command's visible long flags and their aliases.
fn defined(command: &Command) -> BTreeSet<&str> {
    let flags = command.get_arguments().filter(|flag| !flag.is_hide_set());
    flags.flat_map(|flag| flag.get_long_and_visible_aliases().unwrap_or_default()).collect()
}

#[test]
fn settings_page_lists_the_broker_flags() {
    let table = SETTINGS.lines().filter(|line| line.starts_with("| `--"));
    let flags = |row: &'static str| mentioned(row.split('|').nth(1).unwrap_or_default());
    assert_eq!(table.clone().flat_map(flags).collect::<BTreeSet<_>>(), defined(&daemon::command()));
    let shared = table.filter(|row| !row.contains("`onceoverd` only"));
    assert_eq!(shared.flat_map(flags).collect::<BTreeSet<_>>(), defined(&desktop::command()));
}

#[test]
fn command_guide_lists_each_command_and_only_flags_that_exist() {
    let root = daemon::command();
    let introduction = CLI.split("\n## ").next().unwrap_or_default();
    let mut all = BTreeSet::from(["help", "version"]);
    for command in root.get_subcommands() {
        let name = command.get_name();
        assert!(introduction.contains(&format!("`{name}`")), "{name} is not in the table of commands");
        all.extend(defined(command));
    }
    assert_eq!(mentioned(CLI).difference(&all).collect::<Vec<_>>(), Vec::<&&str>::new());
}
