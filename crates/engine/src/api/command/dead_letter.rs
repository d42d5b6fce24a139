//! Dead-letter queue commands.

use crate::api::notice::Field;
use crate::model::ids::JobId;
use crate::model::settings::DlqConfig;
use crate::time::{Millis, Timestamp};
use std::sync::Arc;

/// A command for a queue's dead letters, with the name of its wire command. For bulk changes, see [`ChunkedCommand`].
///
/// [`ChunkedCommand`]: crate::api::command::ChunkedCommand
#[derive(Clone, Debug, PartialEq)]
pub enum DeadLetterCommand {
    /// `Dlq`
    List {
        queue: Arc<str>,
        /// Maximum number of jobs to return.
        count: Option<usize>,
        filter: DlqFilter,
    },
    /// `GetDlqStats`
    Stats { queue: Arc<str> },
    /// `RemoveDlqJob`
    Remove { queue: Arc<str>, id: JobId, may_delete: Option<Vec<String>> },
    /// `GetDlqConfig`
    Config { queue: Arc<str> },
    /// `SetDlqConfig`
    Configure {
        queue: Arc<str>,
        /// The settings to change.
        patch: DlqPatch,
    },
}

/// Selects dead letters for `Dlq` and `RetryDlq`. A job must match every field that is set.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct DlqFilter {
    /// Must match the failure reason exactly.
    pub reason: Option<String>,
    /// Selects jobs that entered the DLQ at or before this time.
    pub older_than: Option<Timestamp>,
    /// Selects jobs that entered the DLQ at or after this time.
    pub newer_than: Option<Timestamp>,
    pub offset: usize,
    pub limit: Option<usize>,
}

/// A partial update of a [`DlqConfig`]. Fields that are `None` stay unchanged.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct DlqPatch {
    pub auto_retry: Option<bool>,
    /// At least 0.
    pub auto_retry_interval: Option<Millis>,
    pub max_auto_retries: Option<u32>,
    /// At least 0. `Some(None)` means that dead letters never expire.
    pub max_age: Option<Option<Millis>>,
    /// At least 1.
    pub max_entries: Option<u32>,
}

impl DlqPatch {
    /// Returns the fields that are set, under their `SetDlqConfig` names.
    pub(crate) fn notice_fields(&self) -> Vec<(&'static str, Option<Field>)> {
        let mut fields = Vec::new();
        fields.extend(self.auto_retry.map(|value| ("autoRetry", Some(value.into()))));
        fields.extend(self.auto_retry_interval.map(|value| ("autoRetryInterval", Some(value.into()))));
        fields.extend(self.max_auto_retries.map(|value| ("maxAutoRetries", Some(u64::from(value).into()))));
        fields.extend(self.max_age.map(|value| ("maxAge", value.map(Field::from))));
        fields.extend(self.max_entries.map(|value| ("maxEntries", Some(u64::from(value).into()))));
        fields
    }

    pub(crate) fn apply(self, to: DlqConfig) -> DlqConfig {
        DlqConfig {
            auto_retry: self.auto_retry.unwrap_or(to.auto_retry),
            auto_retry_interval: self.auto_retry_interval.unwrap_or(to.auto_retry_interval),
            max_auto_retries: self.max_auto_retries.unwrap_or(to.max_auto_retries),
            max_age: self.max_age.unwrap_or(to.max_age),
            max_entries: self.max_entries.or(to.max_entries),
        }
    }
}
