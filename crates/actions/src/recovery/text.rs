//! The preview and the result of a recovery.

use super::{Progress, Recovery, Step};
use onceover_backend::status::{AddStatus, Cause};
use onceover_views::text::words::{code, count, plural, visible_sentence};

pub const NOT_RECOVERABLE: &str = "Rejected adds and the runs of schedules are not replayed.";
pub const TOO_MANY: &str = "The limit for one recovery was reached. Repeat it to send the rest.";
pub const NO_STATUS: &str =
    "This version of the broker does not record replays. Update it, or replay one add at a time.";
pub const DELETES_WORK: &str =
    "The replay would delete a job or deferred add that has yet to run. Replay the add on its own to allow that.";
pub const NO_JOB: &str = "The replay would create no job. Replay the add on its own to see why.";

/// The held keys that a preview names, and its reasons for leaving out adds.
const NAMED_MAX: usize = 3;

impl Recovery {
    fn count(&self, is_counted: impl Fn(&Step) -> bool) -> u64 {
        self.steps.iter().filter(|step| is_counted(step)).count() as u64
    }

    /// Says what will be created, and what is left out on purpose.
    pub fn summary(&self) -> Vec<String> {
        let (sent, left) = if self.options.oldest_first { ("oldest", "newer add") } else { ("newest", "older add") };
        let mut lines = vec![match self.steps.len() as u64 {
            0 => "No adds to replay.".to_owned(),
            jobs => format!("{} will be created, with the original payloads and options.", plural(jobs, "job")),
        }];
        if self.others > 0 {
            let others = plural(self.others, left);
            lines.push(format!("Only the {sent} add of each key or job ID is sent. That leaves out {others}, which may be different work."));
        }
        if self.recovered > 0 {
            lines.push(format!("Already pending or replayed: {}.", plural(self.recovered, "add")));
        }
        lines
    }

    pub fn has_others(&self) -> bool {
        self.others > 0
    }

    /// Says what stays missing, and which replays may be unwanted.
    pub fn warnings(&self) -> Vec<String> {
        let mut lines = Vec::new();
        if !self.held.is_empty() {
            let mut keys = self.held.iter().take(NAMED_MAX).map(|key| code(key)).collect::<Vec<_>>().join(", ");
            if self.held.len() > NAMED_MAX {
                keys += &format!(" and {} more", count((self.held.len() - NAMED_MAX) as u64));
            }
            let adds = plural(self.held.len() as u64, "add");
            lines.push(format!("{adds} would be dropped again by a held key or job ID, and will not be sent: {keys}."));
        }
        for (reason, adds) in self.refused.iter().take(NAMED_MAX) {
            lines.push(format!("{} will not be sent. {}", plural(*adds, "add"), visible_sentence(reason)));
        }
        let with_status = |status| self.count(|step| step.previewed.status == status);
        let risks = [
            (self.refused.values().skip(NAMED_MAX).sum::<u64>(), "will not be sent for other reasons"),
            (self.count(|step| step.previewed.newer.is_some()), "will run an older payload after a newer one"),
            (with_status(AddStatus::Completed), "already completed, and will run again"),
            (with_status(AddStatus::Repeated), "repeated a payload that had already started, which will run again"),
            (with_status(AddStatus::Unknown), "may have run already"),
            (self.count(|step| step.has_cause(Cause::Throttled)), "had been dropped on purpose by a throttle"),
            (self.count(|step| step.has_cause(Cause::Removed)), "had a job that was removed or moved before it ran"),
            (self.count(Step::deletes_finished_job), "will reuse the ID of a finished job, which deletes that job"),
            (self.count(|step| step.plan.unchecked_id.is_some()), "may have the same job ID as a deferred add"),
        ];
        for (adds, risk) in risks.into_iter().filter(|(adds, _)| *adds > 0) {
            lines.push(format!("{} {risk}.", plural(adds, "add")));
        }
        lines
    }
}

impl Progress {
    /// Reports the counts, but not the error.
    pub fn message(&self) -> String {
        let mut text = format!("Replayed {}.", plural(self.replayed, "add"));
        if self.changed > 0 {
            text += &format!(" Skipped {} whose status or key changed after the preview.", plural(self.changed, "add"));
        }
        if let Some(reason) = &self.rejection {
            text += &format!(" Could not replay {}. {}", plural(self.rejected, "add"), visible_sentence(reason));
        }
        if self.error.is_some() {
            text += " The recovery stopped early. Repeating it sends only what is still missing.";
        }
        text
    }
}
