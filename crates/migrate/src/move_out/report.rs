//! Counts what moves and lists what does not, for the preview and for the result.

use super::outgoing::JobRef;
use crate::plural::counted;
use onceover_engine::model::moving::Obstacle;
use std::collections::BTreeMap;

/// Items listed for each kind of problem.
const MAX_LISTED: usize = 20;
const MAX_LINE_CHARS: usize = 300;

/// Why an item is not moved.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Problem {
    OnBothSides,
    DeferredAdd,
    Repeats,
    LogLines,
    UnknownOption,
    InFlow,
    IdTaken,
    KeyTaken,
    KeyUnchecked,
    Refused,
    NotStored,
    Altered,
    Changed,
    ChangedAfterPreview,
    NotPreviewed,
    QueuePaused,
    QueueNotPreviewed,
    ScheduleOption,
    ScheduleNotPreviewed,
    ScheduleNameTaken,
    ScheduleDeletesJob,
    ScheduleRefused,
    ScheduleChanged,
    SettingDiffers,
    SettingDeletesJobs,
    SettingRefused,
    SettingNotPreviewed,
}

impl Problem {
    /// Returns the heading of the list, and what it counts.
    fn heading(self) -> (&'static str, &'static str) {
        match self {
            Problem::OnBothSides => {
                ("Changed during the move and may exist on both sides; check before running", "job")
            }
            Problem::DeferredAdd => {
                ("Kept locally because the job has a deferred add, which bunqueue cannot store", "job")
            }
            Problem::Repeats => {
                ("Kept locally because the job repeats; add it on the server, then remove it here", "job")
            }
            Problem::LogLines => ("Kept locally because the job has log lines, which cannot be moved", "job"),
            Problem::UnknownOption => ("Kept locally because bunqueue does not store an option of the job", "job"),
            Problem::InFlow => ("Kept locally because the job is part of a flow", "job"),
            Problem::ChangedAfterPreview => {
                ("Not moved because the job was changed, started or removed after the preview", "job")
            }
            Problem::NotPreviewed => ("Kept locally because the job was added or requeued after the preview", "job"),
            Problem::QueuePaused => ("Not moved because the queue was paused after the preview", "queue"),
            Problem::QueueNotPreviewed => ("Not moved because the queue was created after the preview", "queue"),
            Problem::ScheduleOption => {
                ("Kept locally because bunqueue does not store an option of the schedule", "schedule")
            }
            Problem::ScheduleNotPreviewed => {
                ("Not moved because the schedule was created, changed or removed after the preview", "schedule")
            }
            Problem::SettingNotPreviewed => ("Not copied because the setting was changed after the preview", "setting"),
            Problem::IdTaken => ("Kept locally because the ID collides with a different job on the server", "job"),
            Problem::KeyTaken => {
                ("Kept locally because the deduplication key collides with a job on the server", "job")
            }
            Problem::KeyUnchecked => {
                ("Kept locally because the server's queue is too large to check the deduplication key", "job")
            }
            Problem::Refused => ("Kept locally because the server refused the job", "job"),
            Problem::NotStored => ("Kept locally because the server accepted the job but did not store it", "job"),
            Problem::Altered => ("Kept locally because the server stored a different payload or options", "job"),
            Problem::Changed => ("Not moved because the local job was changed or removed during the move", "job"),
            Problem::ScheduleNameTaken => {
                ("Kept locally because the name collides with a schedule on the server", "schedule")
            }
            Problem::ScheduleDeletesJob => {
                ("Kept locally because the schedule would delete a job on the server", "schedule")
            }
            Problem::ScheduleRefused => ("Kept locally because the server refused the schedule", "schedule"),
            Problem::ScheduleChanged => {
                ("Not moved because the local schedule was changed or removed during the move", "schedule")
            }
            Problem::SettingDiffers => ("Not copied because the server has its own setting", "setting"),
            Problem::SettingDeletesJobs => {
                ("Not copied because the setting could delete dead letters on the server", "setting")
            }
            Problem::SettingRefused => ("Not copied because the server refused the setting", "setting"),
        }
    }
}

#[derive(Clone, Default)]
pub(super) struct Report {
    jobs: u64,
    keys: u64,
    pub(super) with_history: u64,
    pub(super) keys_with_ttl: u64,
    pub(super) schedules: u64,
    /// Settings that were copied.
    pub(super) settings: u64,
    skipped: BTreeMap<Problem, Skipped>,
}

#[derive(Clone, Default)]
struct Skipped {
    count: u64,
    lines: Vec<String>,
}

impl Report {
    /// Keeps only the lists. The result of a move repeats what its preview has said would stay.
    pub(super) fn without_counts(self) -> Report {
        Report { skipped: self.skipped, ..Report::default() }
    }

    /// Returns what has changed, such as `3 jobs and 1 schedule`.
    pub(super) fn changes(&self) -> Option<String> {
        counted(&[(self.jobs, "job"), (self.schedules, "schedule"), (self.settings, "setting")])
    }

    /// Returns what is listed as not moved, such as `3 jobs and 1 schedule`.
    pub(super) fn not_moved(&self) -> Option<String> {
        let count = |noun| {
            let lists = self.skipped.iter().filter(|(problem, _)| problem.heading().1 == noun);
            (lists.map(|(_, skipped)| skipped.count).sum(), noun)
        };
        counted(&["queue", "job", "schedule", "setting"].map(count))
    }

    pub(super) fn count_job(&mut self, job: &JobRef) {
        self.jobs += 1;
        self.with_history += u64::from(job.has_history);
        self.keys += u64::from(job.key.is_some());
        self.keys_with_ttl += u64::from(job.key_has_ttl);
    }

    /// Records an item that is not moved. `detail` may be empty.
    pub(super) fn skip(&mut self, problem: Problem, item: &str, detail: &str) {
        let skipped = self.skipped.entry(problem).or_default();
        skipped.count += 1;
        if skipped.lines.len() < MAX_LISTED {
            let separator = if detail.is_empty() { "" } else { ": " };
            skipped.lines.push(format!("  {}{separator}{}", one_line(item), one_line(detail)));
        }
    }

    pub(super) fn skip_job(&mut self, problem: Problem, job: &JobRef, detail: &str) {
        self.skip_id(problem, &job.id, &job.queue, detail);
    }

    pub(super) fn skip_id(&mut self, problem: Problem, id: &str, queue: &str, detail: &str) {
        self.skip(problem, &format!("{id:?} in queue {queue:?}"), detail);
    }

    pub(super) fn keep_job(&mut self, obstacle: Obstacle, id: &str, queue: &str) {
        let (problem, detail) = match obstacle {
            Obstacle::NotQueued => (Problem::Changed, ""),
            Obstacle::Flow => (Problem::InFlow, ""),
            Obstacle::DeferredAdd => (Problem::DeferredAdd, ""),
            Obstacle::Repeats => (Problem::Repeats, ""),
            Obstacle::LogLines => (Problem::LogLines, ""),
            Obstacle::Option(name) => (Problem::UnknownOption, name),
        };
        self.skip_id(problem, id, queue, detail);
    }

    pub(super) fn skip_job_with_key(&mut self, job: &JobRef, owner: &str) {
        let key = job.key.as_deref().unwrap_or_default();
        self.skip_job(Problem::KeyTaken, job, &format!("job {owner:?} holds the key {key:?}"));
    }

    pub(super) fn preview(&self, server: &str, queues: u64) -> String {
        let counts = [
            (queues, "queue"),
            (self.jobs, "waiting or delayed job"),
            (self.keys, "key"),
            (self.schedules, "schedule"),
        ];
        self.with_lists(format!("To move to {server}: {}.", counted(&counts).as_deref().unwrap_or("nothing")))
    }

    pub(super) fn result(&self, server: &str) -> String {
        let counts = [(self.jobs, "job"), (self.keys, "key"), (self.schedules, "schedule")];
        self.with_lists(format!("Moved to {server}: {}.", counted(&counts).as_deref().unwrap_or("no jobs")))
    }

    /// Appends a heading for each kind of problem, followed by its items on indented lines.
    fn with_lists(&self, summary: String) -> String {
        let mut lines = vec![summary];
        for (problem, Skipped { count, lines: items }) in &self.skipped {
            let (heading, noun) = problem.heading();
            lines.push(format!("{heading} ({}):", counted(&[(*count, noun)]).unwrap_or_default()));
            lines.extend(items.iter().cloned());
            if *count > items.len() as u64 {
                lines.push(format!("  and {} more", count - items.len() as u64));
            }
        }
        lines.join("\n")
    }
}

/// Shortens text that comes from users or the server, and removes its control characters.
fn one_line(text: &str) -> String {
    let mut chars = text.chars().map(|char| if char.is_control() { ' ' } else { char });
    let mut line: String = chars.by_ref().take(MAX_LINE_CHARS).collect();
    line.extend(chars.next().map(|_| '…'));
    line
}
