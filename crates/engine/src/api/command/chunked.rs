//! Commands that change many jobs.

use crate::api::command::DlqFilter;
use crate::model::ids::JobId;
use crate::model::job_state::CleanState;
use crate::time::{Millis, Timestamp};
use std::sync::Arc;

/// A command that can affect any number of jobs. It runs in chunks, interleaved with other commands, and responds after the last chunk.
/// Variants are named after their wire commands.
#[derive(Clone, Debug, PartialEq)]
pub enum ChunkedCommand {
    PromoteJobs {
        queue: Arc<str>,
        /// `None` promotes all delayed jobs.
        count: Option<usize>,
    },
    Drain {
        queue: Arc<str>,
    },
    Obliterate {
        queue: Arc<str>,
    },
    Clean {
        queue: Arc<str>,
        /// Minimum age.
        grace: Millis,
        state: CleanState,
        limit: usize,
    },
    RetryCompleted {
        queue: Arc<str>,
        id: Option<JobId>,
        count: Option<usize>,
        /// Selects jobs that completed at or before this time.
        until: Option<Timestamp>,
    },
    RetryDlq {
        queue: Arc<str>,
        id: Option<JobId>,
        count: Option<usize>,
        /// If set, `id` and `count` are ignored.
        filter: Option<DlqFilter>,
    },
    PurgeDlq {
        queue: Arc<str>,
    },
}
