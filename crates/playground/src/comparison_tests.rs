//! Generates the tables of docs/comparison.md from the rule sets. Set `UPDATE_SNAPSHOTS=1` to rewrite them.

use crate::rule_set::RuleSetExt;
use onceover_engine::model::key::DedupWindow;
use onceover_engine::model::rule_set::{ByOwnerState, OnDuplicate, Rules};
use onceover_views::api::scenario::RuleSet;
use std::path::Path;

const START: &str = "comparison`. -->\n";
const END: &str = "<!-- End of the generated tables. -->";
const NO_OPTION: &str = "–";

fn header(title: &str, subject: &str) -> String {
    format!("\n### {title}\n\n| {subject} | {} |\n|---|---|---|---|---|\n", RuleSet::ALL.map(RuleSet::name).join(" | "))
}

fn row(subject: &str, cell: impl Fn(&Rules) -> &'static str) -> String {
    format!("| {subject} | {} |\n", RuleSet::ALL.map(|rules| cell(rules.table())).join(" | "))
}

/// Returns a row whose cells are `yes` or `no`.
fn flag_row(subject: &str, flag: impl Fn(&Rules) -> bool, yes: &'static str, no: &'static str) -> String {
    row(subject, |rules| if flag(rules) { yes } else { no })
}

fn duplicate_rows(option: impl Fn(&Rules) -> Option<ByOwnerState>) -> String {
    let state_row = |state: &str, cell: fn(ByOwnerState) -> OnDuplicate| {
        row(state, |rules| match option(rules).map(cell) {
            None => NO_OPTION,
            Some(OnDuplicate::Deduplicate) => "Deduplicated; new payload discarded",
            Some(OnDuplicate::Extend) => "Deduplicated; TTL reset",
            Some(OnDuplicate::RejectAndExtend) => "Error; TTL reset",
            Some(OnDuplicate::Replace) => "Job replaced",
            Some(OnDuplicate::Create) => "New job",
        })
    };
    [
        state_row("Delayed", |cells| cells.delayed),
        state_row("Waiting", |cells| cells.waiting),
        state_row("Active", |cells| cells.active),
        state_row("Finished", |cells| cells.finished),
    ]
    .concat()
}

fn tables() -> String {
    let duplicate_id = |rules: &Rules| if rules.rejects_duplicate_job_id { "Error" } else { "Deduplicated" };
    [
        header("Options", "Option"),
        flag_row("`extend`", |rules| rules.extend.is_some(), "Yes", NO_OPTION),
        flag_row("`replace`", |rules| rules.replace.is_some(), "Yes", NO_OPTION),
        flag_row("`keepLastIfActive`", |rules| rules.has_keep_last, "Yes", NO_OPTION),
        flag_row(
            "`reschedule` (restarts the delay of the existing job)",
            |rules| rules.has_reschedule,
            "Yes",
            NO_OPTION,
        ),
        flag_row("`hash` (key from the payload)", |rules| rules.has_hash, "Yes", NO_OPTION),
        header("Keys", "Event"),
        flag_row(
            "The job finishes before the TTL expires",
            |rules| rules.window == DedupWindow::Ttl,
            "Key held",
            "Key released",
        ),
        flag_row("An attempt fails and will be retried", |rules| rules.keeps_key_on_retry, "Key held", "Key released"),
        flag_row("The TTL is 0", |rules| rules.ignores_zero_ttl, "Same as no TTL", "Key expires immediately"),
        row("A job is replaced", |rules| match (rules.replace, rules.replace_keeps_ttl) {
            (None, _) => NO_OPTION,
            (Some(_), true) => "TTL reset only with `extend`",
            (Some(_), false) => "TTL reset",
        }),
        header("A duplicate with `extend`", "Existing job"),
        duplicate_rows(|rules| rules.extend),
        header("A duplicate with `replace`", "Existing job"),
        duplicate_rows(|rules| rules.replace),
        header("An add with an existing job ID", "Existing job"),
        row("Unfinished", duplicate_id),
        row("Finished and still stored", |rules| if rules.retains_job_ids { duplicate_id(rules) } else { "New job" }),
        row(
            "Unfinished, in another queue",
            |rules| if rules.job_ids_per_queue { "New job" } else { duplicate_id(rules) },
        ),
    ]
    .concat()
}

#[test]
fn comparison_page_matches_the_rule_sets() {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../docs/comparison.md");
    let page = std::fs::read_to_string(&path).unwrap();
    let (before, after) = (page.split_once(START).unwrap().0, page.split_once(END).unwrap().1);
    let expected = format!("{before}{START}{}\n{END}{after}", tables());
    if std::env::var_os("UPDATE_SNAPSHOTS").is_some() {
        std::fs::write(&path, &expected).unwrap();
    }
    let page = std::fs::read_to_string(&path).unwrap();
    assert_eq!(page, expected, "Run with UPDATE_SNAPSHOTS=1 and review the diff.");
}
