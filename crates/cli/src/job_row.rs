//! Formats a job as a row of the `jobs` table.

use crate::adds::table_time;
use crate::jobs::error_or_data;
use onceover_backend::{Job, JobState};
use onceover_terminal::{Style, Text, is_interactive};
use onceover_views::text::content::text_or_size;

/// The number of characters of a payload or error in a table row.
const SUMMARY_CHARS_MAX: usize = 80;

pub fn cells(job: &Job) -> [Text; 6] {
    let summary = text_or_size(error_or_data(job));
    let mut summary = match summary.char_indices().nth(SUMMARY_CHARS_MAX) {
        Some((end, _)) => format!("{}…", &summary[..end]),
        None => summary.into_owned(),
    };
    let queue = job.queue.to_string();
    let time = job.removed_at.or(job.added_at).map(table_time).unwrap_or_default();
    let mut label = state_label(job);
    let remarks = removal_remarks(job);
    // A terminal cuts off a long state, but wraps the last column.
    if !remarks.is_empty() && is_interactive() {
        label = plain_state_label(job);
        summary = format!("({}) {summary}", remarks.join(", "));
    }
    let state = Text::styled(state_style(job.state), label);
    [Text::from(&job.id), queue.into(), Text::from(&job.name), state, Text::styled(Style::Dim, time), summary.into()]
}

pub fn state_label(job: &Job) -> String {
    let mut label = plain_state_label(job);
    label.extend(removal_remarks(job).iter().map(|remark| format!(", {remark}")));
    label
}

fn plain_state_label(job: &Job) -> String {
    match (job.removed_at, job.state) {
        (None, state) => state.as_str().to_owned(),
        (Some(_), JobState::Gone) => "removed".to_owned(),
        (Some(_), state) => format!("{state}, removed"),
    }
}

fn removal_remarks(job: &Job) -> Vec<&'static str> {
    let saved = job.links.saved.as_deref();
    let is_brought_back = saved.is_some_and(|saved| saved.brought_back_as.is_some());
    let remarks = [
        (saved.is_some_and(|saved| !saved.is_confirmed), "unconfirmed"),
        (saved.is_some_and(|saved| !saved.is_same_server), "server unverified"),
        (is_brought_back, "brought back"),
        (saved.is_some_and(|saved| saved.may_be_back) && job.links.replayed_by.is_none(), "may be back"),
        (!is_brought_back && job.links.replayed_by.is_some(), "replayed"),
    ];
    remarks.into_iter().filter(|(applies, _)| *applies).map(|(_, remark)| remark).collect()
}

fn state_style(state: JobState) -> Style {
    match state {
        JobState::Failed => Style::Bad,
        JobState::Completed => Style::Good,
        JobState::Active => Style::Accent,
        JobState::Delayed => Style::Warning,
        _ => Style::Plain,
    }
}
