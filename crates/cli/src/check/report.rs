//! Reads a server for `onceoverd check` and its MCP tool.

use super::rows::{self, Row};
use crate::listing::Listing;
use crate::{progress, queues, search};
use onceover_actions::patterns::copies::Limits;
use onceover_actions::patterns::{EVIDENCE_MS, Patterns};
use onceover_args::check::CheckOptions;
use onceover_backend::budget::{TWIN_SEARCH_BYTES, TWIN_SEARCH_TIME, metered};
use onceover_backend::{
    AddsMode, Backend, Capability, Error, ErrorKind, Instant, JobIdScope, Key, Omission, Queue, QueueName, QueueStatus,
    QueueSystem, System,
};
use onceover_connect::{AllQueues, ServerUrl};
use onceover_explain::rows::finding::CODES;
use onceover_explain::text::content::incomplete_note;
use onceover_explain::text::key::doubt;
use onceover_explain::text::queue_health::{UNRECORDED_RUNS, describe};
use onceover_explain::text::words::{code, plural};
use std::cmp::Reverse;
use std::collections::BTreeMap;

/// How much a note weakens the result.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Weight {
    None,
    /// Warnings may have been missed.
    Partial,
    /// Errors may have been missed.
    Missing,
}

#[derive(Default)]
pub struct Report {
    /// The most serious first.
    pub rows: Vec<Row>,
    pub notes: Vec<(Weight, String)>,
    pub queues: u64,
    /// Whether the rows come from a replica that may be out of date.
    pub is_outdated: bool,
}

impl Report {
    pub fn has_note(&self, weight: Weight) -> bool {
        self.notes.iter().any(|(own, _)| *own == weight)
    }

    pub fn summary(&self) -> String {
        let errors = self.rows.iter().filter(|row| row.is_error).count() as u64;
        let warnings = self.rows.len() as u64 - errors;
        let queues = plural(self.queues, "queue");
        if !self.rows.is_empty() {
            format!("Found {} and {} in {queues}.", plural(errors, "error"), plural(warnings, "warning"))
        } else if self.has_note(Weight::Missing) || self.has_note(Weight::Partial) {
            format!("Found no problems in {queues}, but the check is incomplete.")
        } else {
            format!("Found no problems in {queues}.")
        }
    }
}

struct Checker<'a> {
    server: &'a AllQueues,
    options: &'a CheckOptions,
    /// The arguments that select the server in a command.
    address: Vec<String>,
    deadline: Option<Instant>,
    now: i64,
    patterns: BTreeMap<QueueName, Patterns>,
    report: Report,
}

/// Checks everything, or as much as the `deadline` allows.
pub async fn read(
    server: &AllQueues,
    address: &ServerUrl,
    options: &CheckOptions,
    deadline: Option<Instant>,
) -> Result<Report, Error> {
    let now = server.now().await?;
    let address = address.arguments();
    let mut checker =
        Checker { server, options, address, deadline, now, patterns: BTreeMap::new(), report: Report::default() };
    let queues = checker.check_queues().await?;
    checker.check_keys().await?;
    checker.read_adds().await?;
    for queue in &queues {
        checker.check_patterns(queue).await?;
    }
    progress("");
    if server.system() != System::Onceover && !queues.is_empty() {
        checker.note(
            Weight::None,
            "Lost changes and unknown options were not checked, because only an Onceover broker records them."
                .to_owned(),
        );
    }
    let mut report = checker.report;
    report.rows.retain(|row| !is_ignored(options, row.code, &row.queue));
    report.rows.sort_by_key(|row| (!row.is_error, CODES.iter().position(|code| *code == row.code), Reverse(row.count)));
    Ok(report)
}

fn is_ignored(options: &CheckOptions, code: &str, queue: &QueueName) -> bool {
    let selects = |typed: &String| {
        *typed == queue.name || *typed == queue.to_string() || QueueSystem::selects(typed, &queue.name)
    };
    options.ignored.iter().any(|(ignored, typed)| *ignored == code && typed.as_ref().is_none_or(selects))
}

/// Returns whether an error concerns only one request, so that the check can go on.
fn is_local_error(error: &Error) -> bool {
    matches!(error.kind, ErrorKind::Forbidden | ErrorKind::TooLarge | ErrorKind::InvalidInput)
}

impl Checker<'_> {
    fn note(&mut self, weight: Weight, text: String) {
        if !self.report.notes.iter().any(|(_, known)| *known == text) {
            self.report.notes.push((weight, text));
        }
    }

    fn is_late(&mut self) -> bool {
        let is_late = self.deadline.is_some_and(|deadline| Instant::now() > deadline);
        if is_late {
            self.note(
                Weight::Missing,
                "The check reached its time limit. Check one queue, or run `onceoverd check`.".to_owned(),
            );
        }
        is_late
    }

    async fn read_all<T>(
        &mut self,
        list: &mut Listing<'_, T>,
        mut visit: impl FnMut(&mut Self, T),
    ) -> Result<(), Error> {
        while !self.is_late()
            && let Some(page) = list.next().await?
        {
            for row in page.rows {
                visit(self, row);
            }
        }
        self.report.is_outdated |= list.is_outdated();
        if let Some(text) = list.incomplete_note() {
            self.note(Weight::Missing, text);
        }
        Ok(())
    }

    async fn check_queues(&mut self) -> Result<Vec<Queue>, Error> {
        let name = self.options.queue.as_deref();
        let mut queues = Vec::new();
        let mut list = queues::listing(self.server, name);
        self.read_all(&mut list, |_, queue| queues.push(queue)).await?;
        if let Some(text) = list.other_libraries_note().await {
            self.note(Weight::None, text);
        }
        if let Some(text) = super::missing_queue(self.server, name, list.other_data.is_some()).await? {
            self.note(Weight::Missing, format!("{text} {}", list.other_data.unwrap_or_default()).trim_end().to_owned());
        }
        queues.sort_by(|a, b| a.name.cmp(&b.name));
        for queue in &queues {
            let health = queue.health(self.now, self.options.max_wait_ms);
            let text = format!("{}: {}", queue.name, describe(queue, health.status, self.now).unwrap_or_default());
            if health.is_stuck {
                self.report.rows.push(rows::of_queue(queue, health, self.now));
            }
            if health.is_stuck || is_ignored(self.options, health.status.into(), &queue.name) {
                continue;
            }
            if health.status == QueueStatus::NoWorkers && health.gap.is_some() {
                self.note(Weight::Missing, format!("{text} {UNRECORDED_RUNS}"));
            } else if health.status == QueueStatus::NoWorkers {
                self.note(Weight::None, format!("{text} The check will fail if this lasts."));
            } else if health.gap.is_some() {
                self.note(Weight::Missing, text);
            }
        }
        self.report.queues = queues.len() as u64;
        Ok(queues)
    }

    async fn check_keys(&mut self) -> Result<(), Error> {
        let mut stuck: BTreeMap<(QueueName, &str), Vec<Key>> = BTreeMap::new();
        let mut doubtful: BTreeMap<(QueueName, &str, &str), (String, u64)> = BTreeMap::new();
        let mut list = search::keys(self.server, self.options.queue.as_deref(), "", JobIdScope::All).await?;
        self.read_all(&mut list, |checker, key| {
            checker.patterns.entry(key.queue.clone()).or_default().record_key(&key.key);
            if let Some(reason) = key.doubt() {
                doubtful.entry((key.queue.clone(), rows::key_code(&key), doubt(reason))).or_insert((key.key, 0)).1 += 1;
            } else if key.is_stuck() {
                stuck.entry((key.queue.clone(), rows::key_code(&key))).or_default().push(key);
            }
        })
        .await?;
        for keys in stuck.into_values() {
            self.report.rows.extend(rows::of_keys(keys, &self.address));
        }
        for ((queue, kind, reason), (example, count)) in doubtful {
            if !is_ignored(self.options, kind, &queue) {
                let others = if count > 1 { format!(" and {}", plural(count - 1, "other")) } else { String::new() };
                self.note(
                    Weight::Missing,
                    format!("{queue}: {}{others} may be stuck ({kind}). {reason}", code(&example)),
                );
            }
        }
        Ok(())
    }

    async fn read_adds(&mut self) -> Result<(), Error> {
        if !self.server.capabilities().supports(Capability::PastAdds) {
            return Ok(());
        }
        let mut pages = self.server.adds(self.options.queue.as_deref(), AddsMode::Past);
        let started = Instant::now();
        let mut bytes = 0;
        let mut adds = 0;
        while !self.is_late() {
            let (page, received) = metered(pages.next()).await;
            let page = match page {
                Ok(Some(page)) => page,
                Ok(None) => break,
                Err(error) if is_local_error(&error) => {
                    self.note(Weight::Missing, format!("Cannot read the recent adds: {error}"));
                    break;
                }
                Err(error) => return Err(error),
            };
            for add in &page.rows {
                self.patterns.entry(add.queue.clone()).or_default().record_add(add, self.now);
            }
            bytes += received;
            adds += page.rows.len() as u64;
            progress(&format!("Checked {}.", plural(adds, "add")));
            let is_recent = page.rows.last().is_none_or(|add| self.now.saturating_sub(add.at) <= EVIDENCE_MS);
            if bytes > TWIN_SEARCH_BYTES || started.elapsed() > TWIN_SEARCH_TIME {
                if is_recent {
                    self.note(Weight::Partial, format!("Only the newest {} were checked.", plural(adds, "add")));
                    self.patterns.values_mut().for_each(|patterns| patterns.lacks_adds = true);
                }
                break;
            }
        }
        let mut omissions = pages.omissions();
        // Every history has an end, and the other lists report the queues that cannot be read.
        omissions.retain(|omission| matches!(omission, Omission::Unreadable { .. } | Omission::TimeLimit(_)));
        if let Some(text) = incomplete_note(&omissions, "add") {
            self.note(Weight::Missing, text);
        }
        Ok(())
    }

    async fn check_patterns(&mut self, queue: &Queue) -> Result<(), Error> {
        if self.is_late() {
            return Ok(());
        }
        let name = queue.name.to_string();
        progress(&format!("Comparing the jobs in {name}."));
        let Some(named) = self.server.for_read(&name).await?.into_iter().next() else { return Ok(()) };
        let time =
            self.deadline.map_or(TWIN_SEARCH_TIME, |deadline| deadline.saturating_duration_since(Instant::now()));
        let patterns = self.patterns.remove(&queue.name).unwrap_or_default();
        let found = match patterns.finish(&named.backend, queue, Limits { time, ..Limits::FULL }, self.now).await {
            Ok(found) => found,
            Err(error) if is_local_error(&error) => {
                self.note(Weight::Missing, format!("{name}: Cannot read the jobs: {error}"));
                return Ok(());
            }
            Err(error) => return Err(error),
        };
        self.report
            .rows
            .extend(found.findings.into_iter().map(|finding| rows::of_finding(&queue.name, finding, &self.address)));
        if let Some(text) = found.partial.filter(|_| !is_ignored(self.options, "queued-copies", &queue.name)) {
            self.note(Weight::Partial, format!("{name}: {text}"));
        }
        if found.has_unrecorded_ids && !is_ignored(self.options, "completed-id", &queue.name) {
            self.note(
                Weight::None,
                format!("{name}: The server has no record of adds, so the IDs of completed jobs were not checked."),
            );
        }
        Ok(())
    }
}
