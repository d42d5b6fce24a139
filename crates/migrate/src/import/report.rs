//! Counts what an import did, and describes it for the user.

use crate::plural::counted;
use onceover_engine::api::command::ImportOutcome;
use onceover_engine::model::import_log::ImportKind;
use onceover_engine::model::job_state::JobState;
use onceover_engine::model::limits::SCHEDULES_MAX;
use std::collections::BTreeMap;
use std::fmt;

/// The most examples that are listed for one reason.
const EXAMPLES_MAX: usize = 5;
/// The most renamed queues that are listed.
const RENAMES_MAX: usize = 100;
/// Longer IDs, names and details are shortened.
const TEXT_CHARS_MAX: usize = 160;

/// A job, a schedule or a queue's settings, with the names that it has in bunqueue.
pub struct Subject {
    pub kind: ImportKind,
    pub name: String,
    pub queue: String,
}

/// Why something was adjusted or skipped.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Reason {
    AttemptsClamped,
    PriorityClamped,
    DurationClamped,
    FieldDropped,
    OptionUnsupported,
    DeferredAddDropped,
    SettingDropped,
    WasActive,
    KeyInUse,
    Expired,
    Invalid,
    IdInUse,
    DependencyIdInUse,
    PossiblyCompleted,
    DeadLettersFull,
    InterruptedScheduleRun,
    ScheduleNameInUse,
    TooManySchedules,
    QueueExists,
}

impl Reason {
    /// Adds a detail about one item, which is shown beside its example.
    pub fn with(self, detail: impl Into<String>) -> Note {
        Note { reason: self, detail: Some(detail.into()) }
    }

    /// Returns the heading that the reason is listed under, and its cause and remedy.
    fn describe(self) -> (Heading, String) {
        use Heading::{Adjusted, Skipped};
        let (heading, text) = match self {
            Reason::AttemptsClamped => (Adjusted, "the number of attempts was set to the nearest allowed value."),
            Reason::PriorityClamped => (Adjusted, "the priority was set to the nearest allowed value."),
            Reason::DurationClamped => {
                (Adjusted, "a negative or infinite duration was set to the nearest allowed value.")
            }
            Reason::FieldDropped => (Adjusted, "an invalid field was skipped."),
            Reason::OptionUnsupported => (Adjusted, "an option that Onceover does not support was skipped."),
            Reason::DeferredAddDropped => (
                Adjusted,
                "a deferred add (keepLastIfActive) was not imported. It is still in the bunqueue database. To have its work done \
                 here, send the latest add with its key again.",
            ),
            Reason::SettingDropped => (Adjusted, "an invalid setting was skipped. Set it again with a valid value."),
            Reason::WasActive => (
                Adjusted,
                "active when bunqueue stopped, which counts as a failed attempt. A job with no attempts left is now a dead \
                 letter that you can retry.",
            ),
            Reason::KeyInUse => (
                Adjusted,
                "another job already holds the deduplication key, so both jobs will run. Remove one if they are duplicates.",
            ),
            Reason::Expired => (Adjusted, "already expired and removed right away, as bunqueue would do."),
            Reason::Invalid => (Skipped, "the stored data is invalid. Correct it in bunqueue, then repeat the import."),
            Reason::IdInUse => {
                (Skipped, "a different job here has the same ID. Remove that job, then repeat the import.")
            }
            Reason::DependencyIdInUse => {
                (Skipped, "a dependency's ID belongs to a different job here. Remove that job, then repeat the import.")
            }
            Reason::PossiblyCompleted => (
                Skipped,
                "a job with the same ID completed here, possibly after an import by an earlier version of Onceover. If that \
                 was a different job, add this one again.",
            ),
            Reason::DeadLettersFull => (
                Skipped,
                "the queue's dead letter limit is reached, or that of a parent that would fail too. Raise its maxEntries, then repeat the import.",
            ),
            Reason::InterruptedScheduleRun => (
                Skipped,
                "a scheduled run was active when bunqueue stopped. bunqueue drops it too, and the schedule adds the next one.",
            ),
            Reason::ScheduleNameInUse => {
                (Skipped, "a schedule here has the same name. To replace it, delete it and repeat the import.")
            }
            Reason::TooManySchedules => {
                let text =
                    format!("the limit of {SCHEDULES_MAX} schedules is reached. Delete some, then repeat the import.");
                return (Skipped, text);
            }
            Reason::QueueExists => {
                (Skipped, "the queue already exists here and keeps its own settings. Change them manually if needed.")
            }
        };
        (heading, text.to_owned())
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Heading {
    Adjusted,
    Skipped,
}

/// One adjustment of an item, or the reason why it was skipped.
pub struct Note {
    reason: Reason,
    detail: Option<String>,
}

impl From<Reason> for Note {
    fn from(reason: Reason) -> Note {
        Note { reason, detail: None }
    }
}

#[derive(Clone, Debug, Default)]
struct Tally {
    count: u64,
    examples: Vec<String>,
}

/// The result of an import. Its first line says what was imported; further lines list renames, adjustments and skips.
#[derive(Clone, Debug, Default)]
pub struct ImportReport {
    waiting: u64,
    delayed: u64,
    waiting_children: u64,
    failed: u64,
    completed: u64,
    keys: u64,
    schedules: u64,
    queues_with_settings: u64,
    already_imported: BTreeMap<ImportKind, u64>,
    renames: Vec<(String, String)>,
    notes: BTreeMap<(Reason, ImportKind), Tally>,
}

impl ImportReport {
    pub(super) fn new(renames: Vec<(String, String)>) -> ImportReport {
        ImportReport { renames, ..ImportReport::default() }
    }

    pub(super) fn add_keys(&mut self, keys: u64) {
        self.keys += keys;
    }

    pub(super) fn add_already_imported(&mut self, subject: &Subject) {
        *self.already_imported.entry(subject.kind).or_default() += 1;
    }

    pub(super) fn add_note(&mut self, subject: &Subject, note: Note) {
        let tally = self.notes.entry((note.reason, subject.kind)).or_default();
        tally.count += 1;
        if tally.examples.len() < EXAMPLES_MAX {
            let queue = format!("queue \"{}\"", printable(&subject.queue));
            let what = if subject.kind == ImportKind::Settings {
                queue
            } else {
                format!("{} in {queue}", printable(&subject.name))
            };
            tally
                .examples
                .push(note.detail.map_or_else(|| what.clone(), |detail| format!("{what}: {}", printable(&detail))));
        }
    }

    /// Counts the engine's outcome. The adjustments count only if the item was imported.
    pub(super) fn add_outcome(&mut self, subject: &Subject, outcome: ImportOutcome, mut adjustments: Vec<Note>) {
        let skipped = match outcome {
            ImportOutcome::Job { state, key_in_use } => {
                *match state {
                    JobState::Completed => &mut self.completed,
                    JobState::Failed => &mut self.failed,
                    JobState::Delayed => &mut self.delayed,
                    JobState::WaitingChildren => &mut self.waiting_children,
                    _ => &mut self.waiting,
                } += 1;
                adjustments.extend(key_in_use.then(|| Reason::KeyInUse.into()));
                return self.add_adjustments(subject, adjustments);
            }
            ImportOutcome::Done => {
                let is_schedule = subject.kind == ImportKind::Schedule;
                *if is_schedule { &mut self.schedules } else { &mut self.queues_with_settings } += 1;
                return self.add_adjustments(subject, adjustments);
            }
            ImportOutcome::AlreadyImported => return self.add_already_imported(subject),
            ImportOutcome::NameInUse => match subject.kind {
                ImportKind::Job => Reason::IdInUse.into(),
                ImportKind::Schedule => Reason::ScheduleNameInUse.into(),
                ImportKind::Settings | ImportKind::Rename => Reason::QueueExists.into(),
            },
            ImportOutcome::PossiblyCompleted => Reason::PossiblyCompleted.into(),
            ImportOutcome::DependencyIdInUse(id) => Reason::DependencyIdInUse.with(format!("waits for {id}")),
            ImportOutcome::DeadLettersFull => Reason::DeadLettersFull.into(),
            ImportOutcome::TooManySchedules => Reason::TooManySchedules.into(),
            ImportOutcome::Rejected(why) => Reason::Invalid.with(why),
        };
        self.add_note(subject, skipped);
    }

    /// Counts an item once for each reason, however many of its fields that reason applies to.
    fn add_adjustments(&mut self, subject: &Subject, mut adjustments: Vec<Note>) {
        adjustments.sort_by_key(|note| note.reason);
        for notes in adjustments.chunk_by(|one, other| one.reason == other.reason) {
            let details: Vec<&str> = notes.iter().filter_map(|note| note.detail.as_deref()).collect();
            self.add_note(
                subject,
                Note { reason: notes[0].reason, detail: (!details.is_empty()).then(|| details.join("; ")) },
            );
        }
    }

    /// Describes an import that stopped partway.
    pub(super) fn incomplete(&self) -> String {
        let imported = self.imported().unwrap_or_else(|| "nothing".to_owned());
        format!("Imported so far: {imported}.{}", self.details())
    }

    /// Returns the number of jobs, schedules and settings that could not be imported.
    pub(super) fn skipped(&self) -> u64 {
        let skipped = self.notes.iter().filter(|((reason, _), _)| reason.describe().0 == Heading::Skipped);
        skipped.map(|(_, tally)| tally.count).sum()
    }

    pub(super) fn imported(&self) -> Option<String> {
        counted(&[
            (self.waiting, "waiting job"),
            (self.delayed, "delayed job"),
            (self.waiting_children, "waiting-children job"),
            (self.failed, "failed job"),
            (self.completed, "completed job"),
            (self.keys, "key"),
            (self.schedules, "schedule"),
            (self.queues_with_settings, "queue with settings"),
        ])
    }

    /// Returns the lines after the first, each with a leading line break.
    fn details(&self) -> String {
        let mut lines = Vec::new();
        let already: Vec<_> = self.already_imported.iter().map(|(kind, count)| (*count, noun(*kind))).collect();
        lines.extend(counted(&already).map(|counts| format!("Already imported earlier: {counts}.")));
        if !self.renames.is_empty() {
            if self.already_imported.contains_key(&ImportKind::Job) {
                lines.push(
                    "Jobs that were imported earlier stay in their queues, even if a rename has changed.".to_owned(),
                );
            }
            lines.push("Renamed queues (use the new names in your producers and workers):".to_owned());
            lines.extend(
                self.renames.iter().take(RENAMES_MAX).map(|(old, new)| format!("  \"{}\" -> {new}", printable(old))),
            );
            if self.renames.len() > RENAMES_MAX {
                let more = self.renames.len() - RENAMES_MAX;
                lines.push(format!("  and {more} more, listed in the import_log table of the database"));
            }
        }
        for (heading, title) in [(Heading::Adjusted, "Adjusted:"), (Heading::Skipped, "Skipped:")] {
            let mut notes = self.notes.iter().filter(|((reason, _), _)| reason.describe().0 == heading).peekable();
            lines.extend(notes.peek().map(|_| title.to_owned()));
            for ((reason, kind), Tally { count, examples }) in notes {
                lines.push(format!(
                    "  {}: {}",
                    counted(&[(*count, noun(*kind))]).unwrap_or_default(),
                    reason.describe().1
                ));
                lines.extend(examples.iter().map(|example| format!("    {example}")));
                let more = count - examples.len() as u64;
                lines.extend((more > 0).then(|| format!("    and {more} more")));
            }
        }
        lines.iter().flat_map(|line| ["\n", line]).collect()
    }
}

impl fmt::Display for ImportReport {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.imported() {
            Some(imported) => write!(out, "Imported {imported}.{}", self.details()),
            None => write!(out, "Nothing new was imported.{}", self.details()),
        }
    }
}

fn noun(kind: ImportKind) -> &'static str {
    match kind {
        ImportKind::Job => "job",
        ImportKind::Schedule => "schedule",
        ImportKind::Settings | ImportKind::Rename => "queue with settings",
    }
}

/// Shortens text from the database and escapes its control characters, which could otherwise forge lines of the report.
fn printable(text: &str) -> String {
    let mut printable = String::new();
    for (index, character) in text.chars().enumerate() {
        if index == TEXT_CHARS_MAX {
            return printable + "…";
        } else if character.is_control() {
            printable.extend(character.escape_default());
        } else {
            printable.push(character);
        }
    }
    printable
}

#[cfg(test)]
mod report_tests {
    use super::*;

    #[test]
    fn counts_each_reason_and_lists_examples() {
        let job = |name: &str| Subject { kind: ImportKind::Job, name: name.to_owned(), queue: "a b".to_owned() };
        let mut report = ImportReport::new(vec![("a b".to_owned(), "a-b".to_owned())]);
        let dropped = || vec![Reason::FieldDropped.with("tags"), Reason::FieldDropped.with("ttl")];
        report.add_outcome(&job("x\ny"), ImportOutcome::Job { state: JobState::Waiting, key_in_use: false }, dropped());
        report.add_outcome(&job("old"), ImportOutcome::AlreadyImported, dropped());
        (0..7).for_each(|number| report.add_outcome(&job(&number.to_string()), ImportOutcome::NameInUse, dropped()));
        let expected = r#"Imported 1 waiting job.
Already imported earlier: 1 job.
Jobs that were imported earlier stay in their queues, even if a rename has changed.
Renamed queues (use the new names in your producers and workers):
  "a b" -> a-b
Adjusted:
  1 job: an invalid field was skipped.
    x\ny in queue "a b": tags; ttl
Skipped:
  7 jobs: a different job here has the same ID. Remove that job, then repeat the import.
    0 in queue "a b"
    1 in queue "a b"
    2 in queue "a b"
    3 in queue "a b"
    4 in queue "a b"
    and 2 more"#;
        assert_eq!(report.to_string(), expected);
    }
}
