//! Commands for deduplication rules.

use crate::model::deduplication_rule::DeduplicationRule;
use std::sync::Arc;

#[derive(Clone, Debug, PartialEq)]
pub enum RuleCommand {
    /// `SetDeduplicationRule`: replaces the queue's previous rule.
    Set(Arc<DeduplicationRule>),
    /// `GetDeduplicationRule`
    Get { queue: Arc<str> },
    /// `ListDeduplicationRules`
    List,
    /// `RemoveDeduplicationRule`: releases the rule's keys and keeps the jobs.
    Remove { queue: Arc<str> },
}
