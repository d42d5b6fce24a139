//! The optional arguments that bind a change to what the caller has seen.

use crate::mcp::response::Response;
use onceover_args::choice::parse_expected_state;
use onceover_backend::{JobState, Key};
use rmcp::schemars;
use serde::Deserialize;
use std::hash::{DefaultHasher, Hash, Hasher};

/// Precedes each number that follows the hash in a plan.
const SEPARATOR: char = '_';

#[derive(Deserialize, schemars::JsonSchema)]
pub struct Guard {
    /// The state in which you saw the job or the key's owner, such as failed. Nothing is changed if it is now in another state, or
    /// if a change to a job would delete or repeat other work that you have not previewed. A release returns its warning instead.
    state: Option<String>,
    /// Only describe the change and its effects on other work, and return its plan.
    #[serde(default)]
    preview: bool,
    /// The plan from a preview. Accepts the effects that the preview named. Nothing is changed if the preview is out of date.
    plan: Option<String>,
}

impl Guard {
    pub fn has_plan(&self) -> bool {
        self.plan.is_some()
    }

    pub fn state(&self) -> Result<Option<JobState>, String> {
        self.state.as_ref().map(|state| parse_expected_state("state", &state.trim().to_lowercase())).transpose()
    }

    /// Returns the response if the change must not be applied. `target` identifies the change and the version of what it changes,
    /// and `warnings` are its effects on other work.
    pub fn intercept(&self, summary: &str, target: &impl Hash, warnings: &[String]) -> Option<Response> {
        self.intercept_with(summary, target, warnings, "")
    }

    /// Works like [`Guard::intercept`], and gives `key` the TTL of its preview if its owner no longer exists. Only the backend can tell
    /// from that TTL whether the key was renewed or is a new one, so the plan carries the TTL beside the hash.
    pub fn intercept_release(&self, summary: &str, target: &impl Hash, key: &mut Key) -> Option<Response> {
        let Some(ttl_ms) = key.ttl_ms.filter(|_| key.is_owner_gone()) else {
            return self.intercept(summary, target, &[]);
        };
        let suffix = format!("{SEPARATOR}{ttl_ms}{SEPARATOR}{}", key.read_at);
        if let Some((ttl_ms, read_at)) = self.previewed_ttl() {
            (key.ttl_ms, key.read_at) = (Some(ttl_ms), read_at);
        }
        self.intercept_with(summary, target, &[], &suffix)
    }

    fn previewed_ttl(&self) -> Option<(u64, i64)> {
        let mut numbers = self.plan.as_ref()?.trim().split(SEPARATOR).skip(1);
        Some((numbers.next()?.parse().ok()?, numbers.next()?.parse().ok()?))
    }

    fn intercept_with(&self, summary: &str, target: &impl Hash, warnings: &[String], suffix: &str) -> Option<Response> {
        let mut hasher = DefaultHasher::new();
        (target, warnings).hash(&mut hasher);
        let plan = format!("p{:016x}", hasher.finish());
        let preview = format!(
            "{}\nTo apply this, repeat the call without preview and with \"plan\": \"{plan}{suffix}\".",
            with_warnings(summary, warnings)
        );
        let refuse = |reason: &str| Err(format!("Nothing was changed, because {reason}.\n{preview}"));
        let matches = |given: &str| {
            given.split(SEPARATOR).next() == Some(&*plan) && suffix.is_empty() == self.previewed_ttl().is_none()
        };
        match &self.plan {
            _ if self.preview => Some(Ok(format!("Preview. Nothing was changed.\n{preview}"))),
            Some(given) => (!matches(given.trim())).then(|| refuse("the plan does not match the current preview")),
            None => (self.state.is_some() && !warnings.is_empty()).then(|| refuse("the change affects other work")),
        }
    }
}

pub fn with_warnings(text: &str, warnings: &[String]) -> String {
    warnings.iter().fold(text.to_owned(), |text, warning| format!("{text}\nWarning: {warning}"))
}
