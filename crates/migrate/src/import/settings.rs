//! Converts the settings of bunqueue's queues and groups. A queue's settings are one item, so they are committed together.

use super::database::{BunqueueError, Table};
use super::reader::{Content, Entry, Source};
use super::record::{EncodedRow, Record, command, text_column};
use super::report::{Note, Reason, Subject};
use onceover_engine::api::command::{Command, ImportItem, ImportedSetting};
use onceover_engine::model::import_log::{ImportKind, ImportLogEntry};
use onceover_engine::time::Timestamp;
use onceover_wire::msgpack::write::MapWriter;
use std::collections::BTreeMap;

/// Returns one entry for each queue that has settings.
pub fn read(source: &Source<'_>) -> Result<Vec<Entry>, BunqueueError> {
    let mut queues: BTreeMap<String, QueueSettings> = BTreeMap::new();
    for table in [Table::Queues, Table::Groups] {
        source.file.read(table, |row| {
            let name = text_column(&row, "queue");
            let queue = queues.entry(name.to_owned()).or_insert_with(|| QueueSettings::new(source.names.local(name)));
            match EncodedRow::new(&row).record(&[], &mut queue.notes) {
                Ok(record) if table == Table::Queues => queue.add_queue(record, source.now),
                Ok(record) => queue.add_group(record),
                Err(note) => queue.notes.push(note),
            }
            Ok::<_, BunqueueError>(())
        })?;
    }
    queues.retain(|_, queue| !queue.settings.is_empty() || !queue.notes.is_empty());
    let entry = |(name, QueueSettings { local_name, settings, notes }): (String, QueueSettings)| {
        let log_entry = ImportLogEntry::new(ImportKind::Settings, &name, &local_name);
        let subject = Subject { kind: ImportKind::Settings, queue: name.clone(), name };
        Entry { subject: Some(subject), content: Content::Item(ImportItem::Settings { log_entry, settings }, notes) }
    };
    Ok(queues.into_iter().map(entry).collect())
}

struct QueueSettings {
    local_name: String,
    settings: Vec<ImportedSetting>,
    notes: Vec<Note>,
}

impl QueueSettings {
    fn new(local_name: &str) -> QueueSettings {
        QueueSettings { local_name: local_name.to_owned(), settings: Vec::new(), notes: Vec::new() }
    }

    fn add_queue(&mut self, record: Record<'_>, now: Timestamp) {
        if record.is_set("paused") {
            self.add("Pause", |_| {});
        }
        let ttl = record.timestamp("expiresAt").map(|end| end.since(now).0);
        if record.get("limit").is_some() && ttl.is_none_or(|ttl| ttl > 0) {
            self.add("RateLimit", |fields| {
                record.copy(&["limit", "duration"], fields);
                ttl.into_iter().for_each(|ttl| fields.int("ttl", ttl));
            });
        }
        if let Some(limit) = record.get("concurrency") {
            self.add("SetConcurrency", |fields| fields.raw("limit", limit.bytes()));
        }
        if record.get("enabled").is_some() {
            self.add("SetStallConfig", |fields| {
                let mut config = fields.map("config");
                config.bool("enabled", record.is_set("enabled"));
                record.copy(&["stallInterval", "maxStalls", "gracePeriod"], &mut config);
            });
        }
        if record.get("config").is_some() {
            self.add("SetDlqConfig", |fields| record.copy(&["config"], fields));
        }
    }

    fn add_group(&mut self, record: Record<'_>) {
        if record.is_set("paused") {
            self.add("PauseGroup", |fields| record.copy(&["groupId"], fields));
        }
        if record.get("max").is_some() {
            self.add("SetGroupRateLimit", |fields| record.copy(&["groupId", "max", "duration"], fields));
        }
        if record.get("concurrency").is_some() {
            self.add("SetGroupConcurrency", |fields| record.copy(&["groupId", "concurrency"], fields));
        }
    }

    fn add(&mut self, cmd: &str, write: impl FnOnce(&mut MapWriter<'_>)) {
        let decoded = command(cmd, |fields| {
            fields.str("queue", &self.local_name);
            write(fields);
        });
        self.settings.push(match decoded {
            Ok(Command::Queue(command)) => ImportedSetting::Queue(command),
            Ok(Command::Limit(command)) => ImportedSetting::Limit(command),
            Ok(Command::Group(command)) => ImportedSetting::Group(command),
            Ok(Command::DeadLetter(command)) => ImportedSetting::DeadLetters(command),
            Ok(_) => unreachable!("{cmd} changes a setting"),
            Err(error) => return self.notes.push(Reason::SettingDropped.with(format!("{cmd}: {error}"))),
        });
    }
}
