//! The source and outcome of a change, as the activity log records them.

use crate::{AddResult, Decision};
use serde::{Deserialize, Serialize};

/// The front end through which a change was made.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Source {
    #[default]
    Desktop,
    Web,
    Cli,
    Mcp,
}

impl Source {
    /// Names a front end in a table.
    pub fn label(self) -> &'static str {
        match self {
            Source::Desktop => "desktop app",
            Source::Web => "web UI",
            Source::Cli => "CLI",
            Source::Mcp => "MCP",
        }
    }
}

/// How a change ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Outcome {
    Done,
    /// Some items were changed and others were not.
    Partial,
    /// Refused, because the connection or the UI is read-only.
    ReadOnly,
    Failed,
    /// The change may have been applied.
    Unconfirmed,
}

impl Outcome {
    /// Names an outcome in a table.
    pub fn label(self) -> &'static str {
        match self {
            Outcome::Done => "done",
            Outcome::Partial => "partly done",
            Outcome::ReadOnly => "refused (read-only)",
            Outcome::Failed => "failed",
            Outcome::Unconfirmed => "unconfirmed",
        }
    }

    /// Returns the outcome of a change that was applied to `changed` items.
    pub fn of_items(changed: u64, is_incomplete: bool, is_unconfirmed: bool) -> Outcome {
        match (is_unconfirmed, is_incomplete, changed) {
            (true, ..) => Outcome::Unconfirmed,
            (false, true, 0) => Outcome::Failed,
            (false, true, _) => Outcome::Partial,
            (false, false, _) => Outcome::Done,
        }
    }
}

/// The outcome of a change, with its details.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Ending {
    pub outcome: Outcome,
    /// The number of items that were certainly changed.
    pub changed: Option<u64>,
    /// The job that an add created or was deduplicated by, and the server's decision.
    pub added: Option<(String, Decision)>,
    /// The queue that was changed, if the request does not name it.
    pub queue: Option<String>,
    /// The ID of the job that was changed, if the request names only its saved copy.
    pub target: Option<String>,
    /// Replaces the sentence that the change would otherwise have.
    pub summary: Option<String>,
    pub detail: Option<String>,
    /// Whether `detail` is known not to quote the request, such as a connection error.
    pub is_detail_safe: bool,
}

impl Ending {
    pub fn new(outcome: Outcome) -> Ending {
        Ending {
            outcome,
            changed: None,
            added: None,
            queue: None,
            target: None,
            summary: None,
            detail: None,
            is_detail_safe: false,
        }
    }

    /// Returns the ending of a change that was applied to `changed` items.
    pub fn of_items(changed: u64, is_incomplete: bool, is_unconfirmed: bool) -> Ending {
        Ending { changed: Some(changed), ..Ending::new(Outcome::of_items(changed, is_incomplete, is_unconfirmed)) }
    }

    /// Returns the ending of an add that the server accepted.
    pub fn of_add(add: &AddResult) -> Ending {
        let ending = Ending { added: Some((add.job.clone(), add.decision.clone())), ..Ending::new(Outcome::Done) };
        if add.is_partial {
            let detail = (!add.notes.is_empty()).then(|| add.notes.join(" "));
            return Ending { outcome: Outcome::Partial, detail, is_detail_safe: true, ..ending };
        }
        ending
    }

    #[must_use]
    pub fn because(self, detail: impl ToString) -> Ending {
        Ending { detail: Some(detail.to_string()), ..self }
    }
}
