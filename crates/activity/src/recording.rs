//! Records one change, from its start to its outcome.

use crate::change::{quoted, shortened};
use crate::saved::{Archive, Receipt};
use crate::{ActivityLog, Change, Ending, Entry, Outcome, Server};
use onceover_backend::Decision;
use onceover_backend::saved::CopyStore;
use std::sync::{Arc, OnceLock};
use std::time::{SystemTime, UNIX_EPOCH};

/// Characters of each text in an entry.
const TEXT_CHARS_MAX: usize = 500;
/// This many UUIDs fit in one text.
const UNSAVED_IDS_MAX: usize = 10;
const NO_RESULT: &str = "No result has been recorded. The change is still running, or was interrupted.";
const REJECTED: &str =
    "The request was rejected. The reason is not recorded, because it could quote a payload or a secret.";

/// A change that has at most one entry. Nothing is written until [`Recording::start`] or [`Recording::finish`] is called.
pub struct Recording {
    log: ActivityLog,
    server: Server,
    change: Change,
    /// The queue's name on the server, if it may differ from the one in the request.
    queue: OnceLock<String>,
    started_at: OnceLock<i64>,
    /// Assigned by the first write.
    seq: Arc<OnceLock<u64>>,
    archive: Option<Arc<Archive>>,
}

impl Recording {
    pub(crate) fn new(log: ActivityLog, server: Server, change: Change) -> Recording {
        Recording {
            log,
            server,
            change,
            queue: OnceLock::new(),
            started_at: OnceLock::new(),
            seq: Arc::default(),
            archive: None,
        }
    }

    /// Links the entry to the copies that the change saves.
    #[must_use]
    pub fn with_archive(self, archive: &Arc<Archive>) -> Recording {
        Recording { archive: Some(Arc::clone(archive)), ..self }
    }

    /// Records the change as unconfirmed. Call it before anything is sent. Further calls have no effect.
    pub fn start(&self) {
        if self.started_at.set(now()).is_ok() {
            self.finish(Ending { is_detail_safe: true, ..Ending::new(Outcome::Unconfirmed).because(NO_RESULT) });
        }
    }

    /// Replaces the queue's name as it was typed with the one that `resolve` finds, so that each queue has one name in the log.
    pub fn resolve_queue(&self, resolve: impl FnOnce(&str) -> Option<String>) {
        if let Some(name) = self.change.queue.as_deref().and_then(resolve) {
            self.queue.get_or_init(|| name);
        }
    }

    pub fn is_started(&self) -> bool {
        self.started_at.get().is_some()
    }

    /// Records the outcome.
    pub fn finish(&self, ending: Ending) {
        let Ending { outcome, changed, added, queue, target, summary, detail, is_detail_safe } = ending;
        let mut change = self.change.clone();
        if let Some(name) = &target {
            change = change.with_target_name(name);
        }
        if let Some(name) = &queue {
            change = change.in_queue(name.as_str());
        } else if let Some(name) = self.queue.get() {
            change = change.with_queue_name(name);
        }
        let limit = |text: &str| shortened(text, TEXT_CHARS_MAX);
        let is_made = matches!(outcome, Outcome::Done | Outcome::Partial);
        let summary = match summary {
            Some(summary) => summary,
            None if is_made => change.result(changed),
            None if outcome == Outcome::Unconfirmed => change.unconfirmed_result(changed),
            None => change.intent(),
        };
        let mut summary = match (&added, &change.queue) {
            (Some((job, Decision::Created | Decision::Replaced)), Some(queue)) if change.target.is_none() => {
                format!("Added job {} to {}", quoted(job), quoted(queue))
            }
            (Some((job, Decision::Deferred | Decision::DeferredUpdated)), Some(queue)) if change.target.is_none() => {
                format!("Sent an add to {}, deferred until job {} finishes", quoted(queue), quoted(job))
            }
            (Some((job, _)), Some(queue)) if change.target.is_none() => {
                format!("Sent an add to {}, a duplicate of job {}", quoted(queue), quoted(job))
            }
            (Some((job, Decision::Created | Decision::Replaced)), _) => {
                format!("{summary}, which created job {}", quoted(job))
            }
            (Some((job, Decision::Deferred | Decision::DeferredUpdated)), _) => {
                format!("{summary}, deferred until job {} finishes", quoted(job))
            }
            (Some((job, _)), _) => format!("{summary}, a duplicate of job {}", quoted(job)),
            (None, _) => summary,
        };
        if matches!(added, Some((_, Decision::Replaced))) {
            summary += " and replaced the key's owner";
        }
        let may_quote = change.is_confidential && !is_detail_safe;
        let detail = match outcome {
            Outcome::Done | Outcome::ReadOnly => None,
            _ if may_quote => (outcome == Outcome::Failed).then(|| REJECTED.to_owned()),
            _ => detail.as_deref().and_then(|detail| without_count(detail, &summary)).map(limit),
        };
        let receipt = self.archive.as_deref().map(Archive::receipt).unwrap_or_default();
        let sentences: Vec<String> = detail.into_iter().chain(unsaved_jobs(&receipt).as_deref().map(limit)).collect();
        let detail = (!sentences.is_empty()).then(|| sentences.join(" "));
        // A process that is killed cannot add the link later.
        let may_save = outcome == Outcome::Unconfirmed
            && matches!(change.verb.action, "remove" | "clean" | "drain" | "obliterate");
        let archive =
            self.archive.as_ref().filter(|archive| receipt.saved > 0 || (may_save && archive.retention().is_some()));
        let entry = Entry {
            change: archive.map(|archive| archive.change.clone()),
            released: receipt.released,
            seq: 0,
            at: *self.started_at.get_or_init(now),
            source: self.log.source(),
            outcome,
            server: Server { address: limit(&self.server.address), database: self.server.database.clone() },
            action: change.verb.action.to_owned(),
            summary: limit(&summary),
            queue: change.queue.as_deref().map(limit),
            target: change.target.as_deref().or(added.as_ref().map(|(job, _)| job.as_str())).map(limit),
            detail,
        };
        self.log.write(entry, Arc::clone(&self.seq));
    }
}

/// Removes a first sentence such as "Removed 3 jobs." from a result if the summary has that count. Returns `None` if nothing remains.
fn without_count<'a>(result: &'a str, summary: &str) -> Option<&'a str> {
    let (first, rest) = result.split_once(". ").unwrap_or((result, ""));
    let is_repeated = match first.split(' ').collect::<Vec<_>>()[..] {
        [verb, count, _noun] => summary.starts_with(&format!("{verb} {count} ")),
        _ => false,
    };
    let text = if is_repeated { rest } else { result };
    (!text.is_empty()).then_some(text)
}

/// Names the deleted jobs that should have had a copy. This entry may be their only trace.
fn unsaved_jobs(receipt: &Receipt) -> Option<String> {
    if receipt.unsaved == 0 {
        return None;
    }
    let mut text = format!("Jobs deleted without a copy: {}", receipt.unsaved);
    if !receipt.unsaved_ids.is_empty() {
        let ids: Vec<String> = receipt.unsaved_ids.iter().take(UNSAVED_IDS_MAX).map(|id| quoted(id)).collect();
        let more = if (ids.len() as u64) < receipt.unsaved { ", …" } else { "" };
        text += &format!(" (IDs: {}{more})", ids.join(", "));
    }
    Some(text + ".")
}

pub(crate) fn now() -> i64 {
    let elapsed = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    i64::try_from(elapsed.as_millis()).unwrap_or(i64::MAX)
}
