//! What happened to an add before it reached the engine. The engine passes it on to the add log, and acts only on `may_delete`.

use crate::model::call_site::CallSite;
use crate::model::fault::Fault;
use crate::model::job_spec::Add;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// Annotations that few adds have.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct AddNotes {
    /// Integers that the payload stores as doubles, in payload order. Hashes and rules use their digits.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub long_integers: Vec<LongInteger>,
    /// Set if storing any of these integers changed its value.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub rounded: Option<Rounded>,
    /// Set if the queue's rule gave the add no key.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub rule_skipped: Option<RuleSkipped>,
    /// Options that the broker does not know, such as `deduplication.tll`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub unknown_options: Vec<String>,
    /// The fault that was injected into the add.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub fault: Option<Fault>,
    /// Set for the first job of a chain, whose own options do not show that it belongs to a flow.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub starts_chain: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub call_site: Option<Arc<CallSite>>,
    /// The [versions](crate::model::job::Job::work_version) of all the work that a `PUSH` may delete. `None` sets no condition.
    #[serde(skip)]
    pub may_delete: Option<Vec<String>>,
}

/// An integer of 2^53 or more, as it was written in JSON.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct LongInteger {
    /// Byte offset of its double in the stored payload.
    pub offset: usize,
    pub digits: Box<str>,
}

/// The first rounded number of a payload, and how many were rounded.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Rounded {
    /// For example `items[0].id`; empty if the payload itself is the number.
    pub field: String,
    pub sent: String,
    pub stored: String,
    pub count: usize,
}

/// A rule that could not be applied to an add.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct RuleSkipped {
    pub cause: SkipCause,
    /// Whether the rule is a dry run, which must not change the response.
    pub dry_run: bool,
}

/// Why a rule gives an add no key.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum SkipCause {
    /// The payload lacks this field.
    Missing(Arc<str>),
    /// This field, or the payload if the rule compares all of it, holds a float of 2^53 or more.
    Imprecise(Option<Arc<str>>),
    /// The compared data holds text that is not UTF-8.
    NotText,
}

impl Add {
    #[must_use]
    pub fn rounded(&self) -> Option<&Rounded> {
        self.notes.as_ref()?.rounded.as_ref()
    }

    #[must_use]
    pub fn rule_skipped(&self) -> Option<&RuleSkipped> {
        self.notes.as_ref()?.rule_skipped.as_ref()
    }

    #[must_use]
    pub fn unknown_options(&self) -> &[String] {
        self.notes.as_ref().map_or(&[], |notes| &notes.unknown_options)
    }

    #[must_use]
    pub fn fault(&self) -> Option<Fault> {
        self.notes.as_ref()?.fault
    }

    /// Returns whether the add names a parent, children or dependencies, or was sent in a flow that depends on it.
    #[must_use]
    pub fn is_in_flow(&self) -> bool {
        let has_links = self.spec.rare.as_ref().is_some_and(|rare| {
            rare.parent_id.is_some() || !rare.children_ids.is_empty() || !rare.depends_on.is_empty()
        });
        has_links || self.notes.as_ref().is_some_and(|notes| notes.starts_chain)
    }

    pub fn set_may_delete(&mut self, versions: Option<Vec<String>>) {
        if versions.is_some() {
            Arc::make_mut(self.notes.get_or_insert_default()).may_delete = versions;
        }
    }

    /// Removes the condition, so that it is not logged or deferred with the add.
    pub(crate) fn take_may_delete(&mut self) -> Option<Vec<String>> {
        let notes = self.notes.as_mut().filter(|notes| notes.may_delete.is_some())?;
        let versions = Arc::make_mut(notes).may_delete.take();
        if **notes == AddNotes::default() {
            self.notes = None;
        }
        versions
    }

    /// Labels the add with an injected fault, or removes the label.
    pub fn set_fault(&mut self, fault: Option<Fault>) {
        if fault != self.fault() {
            Arc::make_mut(self.notes.get_or_insert_default()).fault = fault;
        }
    }

    /// Records why the queue's rule gave the add no key, or clears that record.
    pub fn set_rule_skipped(&mut self, skipped: Option<RuleSkipped>) {
        if skipped.is_some() || self.rule_skipped().is_some() {
            Arc::make_mut(self.notes.get_or_insert_default()).rule_skipped = skipped;
        }
    }
}
