//! Requests to simulate and set deduplication rules.

use serde::{Deserialize, Serialize};

/// Defines which adds are duplicates and how they are handled.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct RuleOptions {
    /// Payload fields that must match, such as `invoice` or `customer.id`. If absent, the entire payload is compared.
    pub same: Option<Vec<String>>,
    /// If absent, a key is held until its job finishes.
    pub ttl_ms: Option<u64>,
    pub extend: bool,
    pub replace: bool,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct SetRule {
    pub queue: String,
    /// If absent, the queue's rule is removed and its keys are released. Jobs are kept.
    pub rule: Option<RuleOptions>,
    /// Dry run: every add still creates a job, and duplicates are marked in the add log.
    pub mark: bool,
}

/// Simulates a rule on the add log.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase", default)]
pub struct WhatIfQuery {
    /// Defaults to the queue with the most adds that a rule would apply to.
    pub queue: Option<String>,
    /// Defaults to the suggested rule.
    pub rule: Option<RuleOptions>,
    /// Includes adds that have their own key or job ID, although a rule never applies to them.
    pub with_own: bool,
    /// The number of groups to skip.
    pub after: u32,
    /// The number of groups to return, at most 200.
    pub limit: u32,
}
