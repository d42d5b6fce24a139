//! The values of the filter fields that have a fixed set of them.

use crate::query::filter::{Choices, Kind};
use crate::text::words::decision_names;
use onceover_backend::status::AddStatus;
use onceover_engine::model::key::DecisionCode;

pub const STATE: Kind = Kind::Choice(Choices {
    listed: &["waiting", "prioritized", "delayed", "active", "waiting-children", "completed", "failed"],
    // The states of a key's owner that no listed job has.
    others: || vec!["gone", "other-job", "in-no-list"],
});

pub const FAILURE_REASON: Kind = Kind::Choice(Choices {
    listed: &["max_attempts_exceeded", "timeout", "stalled", "explicit_fail", "unknown"],
    others: Vec::new,
});

pub const STRATEGY: Kind =
    Kind::Choice(Choices { listed: &["default", "extend", "replace", "keepLast"], others: || vec!["plain"] });

pub const DECISION: Kind = Kind::Choice(Choices {
    listed: &["created", "deduplicated", "extended", "replaced", "transferred", "deferred", "rejected"],
    others: || DecisionCode::ALL.into_iter().flat_map(decision_names).chain(["unknown"]).collect(),
});

pub const STATUS: Kind = Kind::Choice(Choices { listed: &AddStatus::NAMES, others: Vec::new });

pub const LATE: Kind = Kind::Choice(Choices { listed: &["true", "false", "unknown"], others: || vec!["yes", "no"] });

pub const KEY_ALERT: Kind = Kind::Choice(Choices {
    listed: &[
        "owner_missing",
        "owner_ended",
        "retained",
        "renewed",
        "blocked",
        "may_be_stuck",
        "worker_gone",
        "lease_lost",
        "twin",
        "no_worker",
        "paused",
        "starving",
        "long_hold",
        "data_lost",
    ],
    others: Vec::new,
});
