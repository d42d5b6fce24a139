//! Converts bunqueue's schedules.

use super::options::Options;
use super::reader::{Content, Source};
use super::record::EncodedRow;
use super::report::Note;
use onceover_engine::api::command::{Command, ImportItem, ImportedSchedule, ScheduleCommand};
use onceover_engine::model::import_log::{ImportKind, ImportLogEntry};
use std::sync::Arc;

/// A schedule is skipped if one of these fields is invalid.
const ESSENTIAL_FIELDS: [&str; 6] = ["name", "schedule", "repeatEvery", "timezone", "uniqueKey", "maxLimit"];
const FLAGS: [&str; 3] = ["skipMissedOnRestart", "skipIfNoWorker", "preventOverlap"];

/// Converts a row of bunqueue's `cron_jobs` table.
pub fn schedule(source: &Source<'_>, row: &EncodedRow) -> Content {
    let mut notes = Vec::new();
    match convert(source, row, &mut notes) {
        Ok(schedule) => Content::Item(ImportItem::Schedule(Box::new(schedule)), notes),
        Err(note) => Content::Skipped(note),
    }
}

fn convert(source: &Source<'_>, row: &EncodedRow, notes: &mut Vec<Note>) -> Result<ImportedSchedule, Note> {
    let record = row.record(&["data"], notes)?;
    let (queue, job_name) = (record.text("queue").unwrap_or_default(), record.text("jobName"));
    let command = record.command("Cron", &["dedup"], notes, |fields| {
        fields.str("queue", source.names.local(&queue));
        // The real name is set below, whatever its length.
        if job_name.is_some() {
            fields.str("jobName", "imported");
        }
        if let Some(data) = record.raw("data") {
            fields.raw("data", data.bytes());
        }
        record.copy(&ESSENTIAL_FIELDS, fields);
        FLAGS.into_iter().for_each(|flag| fields.bool(flag, record.is_set(flag)));
    })?;
    let Command::Schedule(ScheduleCommand::Save(mut save)) = command else { unreachable!("Cron decodes to a save") };
    let spec = Arc::make_mut(&mut Arc::make_mut(&mut save.rule).spec);
    if let Some(name) = job_name {
        spec.name = name.into();
    }
    spec.priority = Options { record, notes }.priority(false);
    if let Some(record) = record.inner("jobOptions") {
        let mut options = Options { record, notes };
        options.apply_to(spec);
        spec.delay = options.duration("delay").unwrap_or_default();
    }
    Ok(ImportedSchedule {
        log_entry: ImportLogEntry::new(ImportKind::Schedule, &save.rule.name, &queue),
        save: *save,
        next_run: record.timestamp("nextRun"),
        executions: record.count("executions").into(),
    })
}
