//! Dependency state, and the results that parents may still read.

use crate::model::ids::{Generation, JobId};
use crate::model::job::Blob;
use crate::model::links::FailurePolicy;
use crate::model::rows::DependencyRecord;
use std::collections::BTreeMap;
use std::sync::Arc;

/// The state of a job's dependencies, apart from its links.
#[derive(Debug, Default)]
pub(crate) struct Dependencies {
    /// The number of unresolved dependencies. Greater than 0 if and only if a dependency blocks the job.
    pub(crate) unresolved: usize,
    pub(crate) outcomes: BTreeMap<JobId, DependencyRecord>,
}

/// A child that has failed permanently or expired.
#[derive(Clone, Debug)]
pub(crate) struct FailedChild {
    pub(crate) id: JobId,
    pub(crate) queue: Arc<str>,
    pub(crate) parent: JobId,
    pub(crate) policy: FailurePolicy,
    pub(crate) error: Option<String>,
}

/// A result that jobs may still read.
#[derive(Debug, Default)]
pub(crate) struct RetainedResult {
    /// The jobs that may read the result, without duplicates.
    pub(crate) readers: Vec<Generation>,
    /// The result, once its job has been removed.
    pub(crate) orphan: Option<Blob>,
}
