//! The result of simulating a rule on the add log.

use super::Chip;
use crate::api::request::RuleOptions;
use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct WhatIfView {
    pub now: i64,
    /// The simulated queue. Empty if the log has no adds.
    pub queue: String,
    /// All queues in the log, sorted by the number of adds that a rule would apply to.
    pub queues: Vec<WhatIfQueue>,
    pub rule: RuleOptions,
    pub rule_text: String,
    /// The payload fields, in order of appearance.
    pub parts: Vec<WhatIfField>,
    /// The number of simulated adds.
    pub adds: u64,
    /// The number of jobs that they would have created.
    pub jobs: u64,
    /// The number of duplicates.
    pub absorbed: u64,
    /// The number of duplicates that differ from their job, in fields that the rule ignores.
    pub other_data: u64,
    /// A summary of the result.
    pub answer: String,
    /// What would have happened to the duplicates' payloads. Empty if there are no duplicates.
    pub data: String,
    /// Selected fields that differ in every add, and so prevent the rule from matching.
    pub spoiled_by: Vec<String>,
    /// Caveats, such as excluded adds or estimated finish times.
    pub notes: Vec<String>,
    /// The number of adds that have their own key or job ID.
    pub with_own: u64,
    /// The clients whose adds a rule would apply to.
    pub programs: Vec<String>,
    /// The fields whose values form the group titles. Empty if the entire payload is compared.
    pub titled_by: Vec<String>,
    /// Groups that differ in more than timestamps come first.
    pub groups: Vec<WhatIfGroup>,
    /// The number of groups.
    pub total: u64,
}

/// A queue's current rule.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct ActiveRule {
    pub rule: RuleOptions,
    /// Whether the rule is a dry run.
    pub mark: bool,
    pub text: String,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct WhatIfQueue {
    pub name: String,
    pub adds: u64,
    /// The number of adds that the queue's rule deduplicated or marked.
    pub by_rule: u64,
}

/// A payload field.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct WhatIfField {
    /// The field's path, as a rule specifies it.
    pub name: String,
    /// The number of distinct values.
    pub values: u64,
    /// Whether the field is selected by default when the user compares individual fields.
    pub proposed: bool,
    /// Whether the field differs in every add.
    pub always_another: bool,
    /// Whether the field holds the time of the add. The proposed rule ignores such fields.
    pub tells_time: bool,
}

/// Adds that would have resulted in one job.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct WhatIfGroup {
    /// The values that the adds share.
    pub title: String,
    pub adds: u64,
    /// What would have happened to their payloads.
    pub data: String,
    /// Whether the adds differ in an ignored field that is not a timestamp.
    #[serde(rename = "loses")]
    pub has_notable_differences: bool,
    /// The first 20 adds.
    pub first: Vec<WhatIfAdd>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct WhatIfAdd {
    pub seq: u64,
    pub at: i64,
    pub chip: Chip,
    /// Up to 4 fields that differ within the group.
    pub values: Vec<WhatIfValue>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct WhatIfValue {
    pub part: String,
    pub text: String,
    /// Whether the value differs from the job's payload at that time.
    pub differs: bool,
}

/// The effect of setting or removing a queue's rule now.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct RulePreview {
    pub revision: u64,
    /// The rule that the change replaces or removes.
    pub current: Option<ActiveRule>,
    /// The number of keys that the change releases.
    pub keys: u64,
    /// That number in a sentence, if the current rule is enforced.
    pub note: Option<String>,
    /// As the `plan` of a `useRule`, keeps it from replacing another rule than `current`.
    pub plan: String,
}
