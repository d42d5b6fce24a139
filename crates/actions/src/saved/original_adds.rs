//! Finds the adds that created saved jobs in a broker's add log, so that a replay and a bring-back do not repeat each other.

use crate::adds;
use onceover_backend::saved::deferred_id;
use onceover_backend::status::StatusReport;
use onceover_backend::{
    Add, AddRequest, AddsMode, Backend, Decision, Error, ErrorKind, Guarded, Job, LogSelection, QueueName, Result,
};
use std::collections::HashMap;

/// For each ID of a copy, the adds that created such a job or deferred add, newest first.
#[derive(Default)]
pub(super) struct OriginalAdds(HashMap<String, Vec<LoggedAdd>>);

pub(super) struct LoggedAdd {
    at: i64,
    pub seq: u64,
    status: Option<Box<StatusReport>>,
}

/// An add that has replayed a job's original add.
#[derive(Clone, Copy)]
pub(super) struct LoggedReplay {
    pub seq: u64,
    /// False if the replay is known to have had another name or payload than the copy.
    pub has_same_work: bool,
}

impl OriginalAdds {
    pub async fn read(backend: &Guarded, queue: &QueueName) -> Result<OriginalAdds> {
        let mut found = OriginalAdds::default();
        if !adds::has_add_log(backend) {
            return Ok(found);
        }
        let mut pages = backend.adds(Some(&backend.queue_of_copy(queue).to_string()), AddsMode::Past);
        loop {
            let page = match pages.next().await {
                Ok(Some(page)) => page,
                // The queue may no longer exist.
                Ok(None) | Err(Error { kind: ErrorKind::InvalidInput, .. }) => return Ok(found),
                Err(error) => return Err(error),
            };
            for add in page.rows {
                let id = match add.decision {
                    Decision::Deferred | Decision::DeferredUpdated => add.key.as_deref().map(deferred_id),
                    _ => add.job.clone().filter(|_| add.is_created()),
                };
                if let (Some(seq), Some(id)) = (add.seq(), id) {
                    found.0.entry(id).or_default().push(LoggedAdd { at: add.at, seq, status: add.trace.status });
                }
            }
        }
    }

    pub fn find(&self, saved: &Job) -> Option<&LoggedAdd> {
        self.0.get(&saved.id)?.iter().find(|add| Some(add.at) <= saved.removed_at)
    }
}

impl LoggedAdd {
    pub async fn replay(&self, backend: &Guarded, saved: &AddRequest) -> Result<Option<LoggedReplay>> {
        let mut status = self.status.clone();
        // The local engine's lists leave out the status.
        if status.is_none() {
            let add = Add::new(saved.queue.clone(), 0, self.seq.to_string(), Decision::Unknown);
            status = backend.load_add(&add).await?.and_then(|add| add.trace.status);
        }
        let Some(seq) = status.and_then(|status| status.replay) else { return Ok(None) };
        let replay = backend.logged_requests(LogSelection::Range(seq, seq)).await?.pop();
        let has_same_work = replay.is_none_or(|replay| !replay.has_payload || has_same_work(&replay.request, saved));
        Ok(Some(LoggedReplay { seq, has_same_work }))
    }
}

fn has_same_work(a: &AddRequest, b: &AddRequest) -> bool {
    // The local broker formats a logged payload for editing, so equal bytes can have different text.
    let has_same_bytes = a.packed.is_some() && a.packed == b.packed;
    a.job.name == b.job.name && (has_same_bytes || a.job.data == b.job.data)
}
