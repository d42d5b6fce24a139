//! Decides which copies an erasure may delete.

use super::missing::{explain_missing, suggest_other_queues};
use super::{storage, text};
use onceover_activity::saved::{Archive, Selection};
use onceover_backend::Result;
use onceover_views::text::plan::joined;
use onceover_views::text::words::plural;

pub struct Erasure {
    pub selection: Selection,
    pub jobs: u64,
    /// Says how many of the jobs have not been brought back, or why there are none.
    pub note: Option<String>,
    /// Whether a job's ID has selected the copies of several changes.
    pub is_ambiguous: bool,
    /// Whether only the address links some of the copies to this server, and the user has not named their change.
    pub is_unverified: bool,
    /// Describes the copies that may come from another server.
    pub warning: Option<String>,
}

impl Erasure {
    /// Keeps the listed copies that only a start time or a location links to this server, unless the user has named their change.
    /// Also keeps every copy that is saved later.
    pub fn plan(archive: &Archive, mut selection: Selection) -> Result<Erasure> {
        let count = |selection: &Selection| archive.count(selection).map_err(storage);
        selection.number_max = Some(archive.last_number().map_err(storage)?);
        let mut warnings = Vec::new();
        if selection.change.is_none() {
            let others =
                selection.queues.extract_if(.., |queue| !queue.is_verified && !queue.is_same_address).collect();
            let kept = count(&Selection { queues: others, ..selection.clone() })?;
            if kept > 0 {
                warnings.push(format!(
                    "{} from another address will be kept, because that may be another server. To erase such copies, connect to \
                     that address or select their change.",
                    plural(kept, "saved job")
                ));
            }
        }
        let mut unverified = selection.clone();
        unverified.queues.retain(|queue| !queue.is_verified);
        let unverified = count(&unverified)?;
        if unverified > 0 {
            warnings.push(format!(
                "The copies to erase include {} from an unverified server. The server may have restarted, or its address may now \
                 lead to another one.",
                plural(unverified, "saved job")
            ));
        }
        let is_unverified = unverified > 0 && selection.change.is_none();
        let jobs = count(&selection)?;
        let mut note = describe_remaining(jobs, archive.count_brought_back(&selection).map_err(storage)?);
        if selection.change.is_some() || selection.id.is_some() {
            note = note.or(explain_missing(archive, &selection)?);
        } else if jobs == 0 && warnings.is_empty() {
            note = suggest_other_queues(archive)?;
        }
        let reused = text::reused_id(archive, &selection)?;
        let is_ambiguous = reused.is_some();
        warnings.extend(reused);
        Ok(Erasure { selection, jobs, note, is_ambiguous, is_unverified, warning: joined(warnings) })
    }
}

fn describe_remaining(jobs: u64, brought_back: u64) -> Option<String> {
    let subject = match jobs.saturating_sub(brought_back) {
        0 => return None,
        1 => "1 job has".to_owned(),
        remaining => format!("{} have", plural(remaining, "job")),
    };
    Some(format!("{subject} not been brought back."))
}
