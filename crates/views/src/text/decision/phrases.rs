//! The phrases that several descriptions of a decision share.

use crate::text::decision::Explanation;
use onceover_engine::model::key::FreedBy;

/// Returns a predicate that says what happened to a key. Returns `None` if the cause is something that happened to its job.
pub fn key_loss(by: FreedBy) -> Option<&'static str> {
    match by {
        FreedBy::TtlExpired => Some("expired"),
        FreedBy::ReleasedByClient => Some("was released by a client"),
        FreedBy::ReleasedManually => Some("was released manually"),
        FreedBy::RuleRemoved => Some("was released when the queue's rule was removed"),
        _ => None,
    }
}

/// Names a decision, and the rule that made it, such as "the `mail` rule".
pub fn by(name: &str, rule: Option<&str>) -> Explanation {
    Explanation::new(name) + rule.map_or_else(String::new, |rule| format!(" by {rule}"))
}
