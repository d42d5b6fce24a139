//! Commands that change a queue's settings.

use crate::api::notice::Field;
use crate::time::Millis;
use std::sync::Arc;

/// Variants are named after their wire commands.
#[derive(Clone, Debug, PartialEq)]
pub enum QueueCommand {
    Pause {
        queue: Arc<str>,
    },
    Resume {
        queue: Arc<str>,
    },
    SetStallConfig {
        queue: Arc<str>,
        /// The settings to change.
        patch: StallPatch,
    },
}

/// A partial update of a queue's `StallConfig`, which documents the fields. Fields that are `None` stay unchanged.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct StallPatch {
    pub enabled: Option<bool>,
    pub stall_interval: Option<Millis>,
    pub max_stalls: Option<u32>,
    pub grace_period: Option<Millis>,
}

impl StallPatch {
    /// Returns the fields that are set, under their `SetStallConfig` names.
    pub(crate) fn notice_fields(&self) -> Vec<(&'static str, Option<Field>)> {
        let mut fields = Vec::new();
        fields.extend(self.enabled.map(|value| ("enabled", Some(value.into()))));
        fields.extend(self.stall_interval.map(|value| ("stallInterval", Some(value.into()))));
        fields.extend(self.max_stalls.map(|value| ("maxStalls", Some(u64::from(value).into()))));
        fields.extend(self.grace_period.map(|value| ("gracePeriod", Some(value.into()))));
        fields
    }
}
