//! Counts and describes the jobs that have been brought back.

use super::SkippedJob;
use crate::adds::AddReport;
use onceover_backend::{Decision, Error};
use onceover_views::query::limits::SAMPLE_ROWS;
use onceover_views::text::words::{plural, visible_sentence};

pub(super) const ALREADY_BACK: &str = "The jobs had already come back.";

/// The result of bringing jobs back.
#[derive(Default)]
pub struct Progress {
    planned: u64,
    pub added: u64,
    /// The planned jobs that were not added.
    pub skipped: u64,
    /// The skipped and the overtaken jobs, unless their copies were erased.
    pub unsent: Vec<SkippedJob>,
    /// The planned jobs that another command or window brought back first.
    pub(super) overtaken: u64,
    /// See [`BringBack::left_out`](super::BringBack::left_out).
    pub left_out: u64,
    pub error: Option<Error>,
    /// See [`AddResult::is_partial`](onceover_backend::AddResult::is_partial).
    pub is_partial: bool,
    /// The added jobs that replaced their key's owner.
    replaced: u64,
    /// The first distinct [`AddResult::notes`](onceover_backend::AddResult::notes).
    notes: Vec<String>,
    /// Why the first job was skipped.
    reason: Option<String>,
    last_message: String,
}

impl Progress {
    pub(super) fn new(planned: u64, left_out: u64) -> Progress {
        Progress { planned, left_out, ..Progress::default() }
    }

    pub(super) fn skip(&mut self, reason: String) {
        self.skipped += 1;
        self.reason.get_or_insert(reason);
    }

    pub(super) fn record(&mut self, report: &AddReport) {
        self.added += 1;
        self.is_partial |= report.result.is_partial;
        self.replaced += u64::from(report.result.decision == Decision::Replaced);
        self.last_message.clone_from(&report.message);
        for note in &report.result.notes {
            if self.notes.len() < SAMPLE_ROWS && !self.notes.contains(note) {
                self.notes.push(note.clone());
            }
        }
    }

    /// Counts the selected jobs that are not back, unless an error has stopped the change first.
    fn omitted(&self) -> u64 {
        self.left_out + self.skipped
    }

    /// Returns whether every selected job is back, and no step has failed.
    pub fn is_all_back(&self) -> bool {
        self.error.is_none() && self.omitted() == 0 && !self.is_partial
    }

    /// Works like [`Progress::is_all_back`], but this change must have added a job.
    pub fn is_complete(&self) -> bool {
        self.is_all_back() && self.added > 0
    }

    /// Counts the omitted jobs for the activity log, which must not quote their reasons.
    pub fn omission_note(&self) -> Option<String> {
        match self.omitted() {
            0 => (self.added == 0).then(|| ALREADY_BACK.to_owned()),
            jobs => Some(format!("{} could not be brought back.", plural(jobs, "job"))),
        }
    }

    /// Leaves out the error.
    pub fn message(&self) -> String {
        let mut message = format!("Brought back {}.", plural(self.added, "job"));
        if self.added == 1 {
            message += &format!(" {}", self.last_message);
        } else {
            if self.replaced > 0 {
                message += &format!(" Replaced {} with the same key.", plural(self.replaced, "other job"));
            }
            message.extend(self.notes.iter().map(|note| format!(" {}", visible_sentence(note))));
        }
        if self.overtaken > 0 {
            message += &format!(" Another command or window brought back {} first.", plural(self.overtaken, "job"));
        }
        if self.left_out > 0 {
            message += &format!(" The preview had skipped {}.", plural(self.left_out, "job"));
        }
        if let Some(reason) = &self.reason {
            let label = if self.skipped > 1 { "First reason: " } else { "" };
            message += &format!(" Skipped {}. {label}{reason}", plural(self.skipped, "job"));
        }
        if self.error.is_some() {
            message += &format!(
                " Stopped with {} left.",
                plural(self.planned - self.added - self.overtaken - self.skipped, "job")
            );
        }
        message
    }
}
