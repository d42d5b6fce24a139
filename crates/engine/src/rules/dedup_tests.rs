//! Tests every input of `decide` against a literal copy of the table in docs/dedup.md, "Strategies".

use crate::model::job_spec::DedupRequest;
use crate::model::job_state::JobState;
use crate::model::key::DedupPolicy;
use crate::model::rule_set::RuleSet;
use crate::rules::dedup::{DedupDecision, OwnerState, decide};
use crate::time::{Millis, Timestamp};

const NOW: Timestamp = Timestamp(1_000_000);

/// The rows of docs/dedup.md, "Strategies". Columns: default, extend, replace, keepLastIfActive, keepLastIfActive with replace. In the rows
/// marked `tied`, the new job or an unfinished job depends on the owner.
const TABLE: &[(&str, [&str; 5])] = &[
    ("free", ["add", "add", "add", "add", "add"]),
    ("free tied", ["add", "add", "add", "add", "add"]),
    ("pending", ["owner", "owner, window", "replace", "owner", "replace"]),
    ("pending tied", ["owner", "owner, window", "reject", "owner", "reject"]),
    ("active", ["owner", "reject, window", "take over", "keep", "keep"]),
    ("active tied", ["owner", "reject, window", "reject", "keep", "keep"]),
    ("ended", ["owner", "reject, window", "take from ended", "owner", "take from ended"]),
    ("ended tied", ["owner", "reject, window", "take from ended", "owner", "take from ended"]),
];

fn request(ttl: Option<i64>, extend: bool, replace: bool, keep_last: bool) -> DedupRequest {
    DedupRequest { from_hash: false, ttl: ttl.map(Millis), extend, replace, keep_last }
}

/// Selects the column. Replace overrides extend, extend requires a TTL above 0, and keepLastIfActive overrides replace for an active owner.
fn column(ttl: Option<i64>, extend: bool, replace: bool, keep_last: bool) -> usize {
    match (keep_last, replace, extend, ttl) {
        (true, true, _, _) => 4,
        (true, false, _, _) => 3,
        (false, true, _, _) => 2,
        (false, false, true, Some(1..)) => 1,
        (false, false, _, _) => 0,
    }
}

fn describe(decision: DedupDecision, ttl: Option<i64>) -> &'static str {
    let until = NOW.plus(Millis(ttl.unwrap_or(0)));
    match decision {
        DedupDecision::Admit => "add",
        DedupDecision::ReturnOwner => "owner",
        DedupDecision::ExtendOwner { until: end } if end == until => "owner, window",
        DedupDecision::RejectAndExtend { until: end } if end == until => "reject, window",
        DedupDecision::ExtendOwner { .. } | DedupDecision::RejectAndExtend { .. } => "a wrong window",
        DedupDecision::ReplaceOwner => "replace",
        DedupDecision::TransferFromActive => "take over",
        DedupDecision::TransferFromFinished => "take from ended",
        DedupDecision::Defer => "keep",
        DedupDecision::RejectDependents => "reject",
    }
}

#[test]
fn decides_every_combination_as_the_table_says() {
    let owners = [
        ("free", None),
        ("pending", Some(OwnerState::Pending)),
        ("active", Some(OwnerState::Active)),
        ("ended", Some(OwnerState::Finished)),
    ];
    let flags = [false, true];
    let mut seen = 0;
    for (name, owner) in owners {
        for tied in flags {
            let row_name = if tied { format!("{name} tied") } else { name.to_owned() };
            let row = TABLE.iter().find(|(row, _)| *row == row_name).expect("every owner has its row");
            for ttl in [None, Some(0), Some(1), Some(60_000)] {
                for extend in flags {
                    for replace in flags {
                        for keep_last in flags {
                            let requested = request(ttl, extend, replace, keep_last);
                            let decided = decide(owner, DedupPolicy::of(&requested), tied, NOW);
                            let expected = row.1[column(ttl, extend, replace, keep_last)];
                            assert_eq!(describe(decided, ttl), expected, "{row_name} with {requested:?}");
                            seen += 1;
                        }
                    }
                }
            }
        }
    }
    assert_eq!(seen, 4 * 2 * 4 * 8);
}

#[test]
fn onceover_rule_set_agrees_with_the_broker() {
    let states = [
        (Some(JobState::Delayed), OwnerState::Pending),
        (Some(JobState::Waiting), OwnerState::Pending),
        (Some(JobState::Active), OwnerState::Active),
        (Some(JobState::Completed), OwnerState::Finished),
        (None, OwnerState::Finished),
    ];
    for (state, owner_state) in states {
        for policy in [DedupPolicy::Extend { ttl: Millis(500) }, DedupPolicy::Replace] {
            let expected = decide(Some(owner_state), policy, false, NOW);
            assert_eq!(RuleSet::Onceover.rules().decide(state, policy, NOW), Some(expected), "{state:?}, {policy:?}");
        }
    }
}
