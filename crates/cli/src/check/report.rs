//! Reads a server for `onceoverd check` and its MCP tool.

use super::lines::Lines;
use super::rows::Row;
use super::selection::{is_ignored, is_selected, matches, single_queue};
use crate::listing::Listing;
use crate::run::scope::Scope;
use crate::{progress, queues, search};
use onceover_actions::patterns::copies::Limits;
use onceover_actions::patterns::{self, Facts, Found, Patterns, Weight};
use onceover_args::check::CheckOptions;
use onceover_backend::budget::{TWIN_SEARCH_BYTES, TWIN_SEARCH_TIME, metered, time_limit};
use onceover_backend::runs::EVIDENCE_MS;
use onceover_backend::{
    AddsMode, Backend, Capability, Error, ErrorKind, Instant, JobIdScope, Key, KeyKind, Omission, Queue, QueueIdentity,
    QueueName, QueueSystem, System,
};
use onceover_connect::{AllQueues, ServerUrl};
use onceover_views::rows::finding::{Code, Span};
use onceover_views::text::content::incomplete_note;
use onceover_views::text::words::{code, count, plural, visible};
use std::collections::{BTreeMap, BTreeSet, HashMap};

/// The dormant queues that their line names.
const DORMANT_LISTED_MAX: usize = 10;

#[derive(Default)]
pub struct Report {
    /// The greatest current harm first.
    pub rows: Vec<Row>,
    pub notes: Vec<(Weight, String)>,
    pub now: i64,
    /// Whether the rows come from a replica that may be out of date.
    pub is_outdated: bool,
    queues: u64,
    paused_queues: u64,
    excluded_queues: u64,
    ignored_findings: u64,
    /// The queues for which each code could not be judged.
    unjudged: BTreeMap<Code, BTreeSet<QueueName>>,
}

impl Report {
    pub fn has_note(&self, weight: Weight) -> bool {
        self.notes.iter().any(|(own, _)| *own == weight)
    }

    pub fn current_rows(&self) -> impl Iterator<Item = &Row> {
        self.rows.iter().filter(|row| !row.finding.is_dormant)
    }

    /// Folds the other rows into one warning.
    pub fn dormant_line(&self) -> Option<String> {
        let mut queues = BTreeMap::new();
        for row in self.rows.iter().filter(|row| row.finding.is_dormant) {
            queues.entry(row.queue.as_ref()?).or_insert(row.finding.code.as_str());
        }
        let names: Vec<_> = queues
            .iter()
            .take(DORMANT_LISTED_MAX)
            .map(|(queue, kind)| format!("{} ({kind})", visible(&queue.to_string())))
            .collect();
        (!queues.is_empty()).then(|| format!(
            "warning: Jobs or keys in {} have not been touched for at least a week{} {}. Inspect them with --json, and then remove them or pass --exclude.",
            plural(queues.len() as u64, "queue"),
            if names.len() < queues.len() { ", including" } else { ":" },
            names.join(", ")
        ))
    }

    pub fn summary(&self) -> String {
        let errors = self.rows.iter().filter(|row| row.finding.is_error).count() as u64;
        let warnings = self.current_rows().count() as u64 - errors + u64::from(self.dormant_line().is_some());
        let mut queues = plural(self.queues, "queue");
        if self.paused_queues > 0 {
            queues += &format!(" ({} paused)", count(self.paused_queues));
        }
        let mut text = if !self.rows.is_empty() {
            format!("Found {} and {} in {queues}.", plural(errors, "error"), plural(warnings, "warning"))
        } else if self.has_note(Weight::Missing) || self.has_note(Weight::Partial) {
            format!("Found no problems in {queues}, but the check is incomplete.")
        } else {
            format!("Found no problems in {queues}.")
        };
        for (verb, number, noun) in
            [("Excluded", self.excluded_queues, "queue"), ("Ignored", self.ignored_findings, "finding")]
        {
            if number > 0 {
                text += &format!(" {verb} {}.", plural(number, noun));
            }
        }
        for (kind, queues) in &self.unjudged {
            let subject = match kind {
                Code::Unknown => "the progress of jobs",
                Code::UnverifiedJobId => "the IDs of older failed jobs",
                kind => kind.as_str(),
            };
            text += &format!(" Could not judge {subject} in {}.", plural(queues.len() as u64, "queue"));
        }
        text
    }
}

struct Checker<'a> {
    server: &'a AllQueues,
    options: &'a CheckOptions,
    /// The arguments that select the server in a command.
    address: Vec<String>,
    deadline: Option<Instant>,
    now: i64,
    queues: BTreeMap<QueueName, Queue>,
    keys: BTreeMap<QueueName, BTreeMap<(KeyKind, String), Key>>,
    patterns: BTreeMap<QueueName, Patterns>,
    report: Report,
    lines: Lines,
    scope: Option<&'a mut Scope>,
}

/// Checks everything, or as much as the `deadline` allows.
pub async fn read(
    server: &AllQueues,
    address: &ServerUrl,
    options: &CheckOptions,
    deadline: Option<Instant>,
) -> Result<Report, Error> {
    read_within(server, address, options, deadline, None).await
}

/// With a `scope`, checks only the adds of one command, and keeps only the findings that those adds have a part in.
pub async fn read_within(
    server: &AllQueues,
    address: &ServerUrl,
    options: &CheckOptions,
    deadline: Option<Instant>,
    scope: Option<&mut Scope>,
) -> Result<Report, Error> {
    let now = server.now().await?;
    let mut checker = Checker {
        server,
        options,
        address: address.arguments(),
        deadline,
        now,
        queues: BTreeMap::new(),
        keys: BTreeMap::new(),
        patterns: BTreeMap::new(),
        report: Report { now, ..Report::default() },
        lines: Lines::default(),
        scope,
    };
    checker.read_queues().await?;
    checker.read_keys().await?;
    checker.read_adds().await?;
    checker.read_schedules().await?;
    let served = patterns::served_queues(checker.queues.values());
    for queue in checker.select_queues() {
        if checker.scope.is_none() || checker.lines.has_queue(&queue.name) {
            checker.check_queue(&queue, &served).await?;
        }
    }
    checker.check_missing_queues();
    checker.check_server().await?;
    progress("");
    let has_add_log = server.system() == System::Onceover || server.capabilities().supports(Capability::AddClient);
    if !has_add_log && checker.report.queues > 0 {
        checker.note(
            Weight::None,
            "Lost changes and unknown options were not checked, because only an Onceover broker records them."
                .to_owned(),
        );
    }
    let mut report = checker.report;
    report.rows.retain_mut(|row| checker.lines.attach(row) || checker.scope.is_none());
    report.rows.sort_by_key(|row| row.finding.rank(now));
    Ok(report)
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
        let mut omissions = list.omissions();
        omissions.retain(|omission| !omission.is_busy_queue());
        omissions.retain_mut(|omission| {
            let Omission::ForbiddenQueues { names } = omission else { return true };
            names.retain(|name| is_selected(self.options, &QueueName::from_redis_id(name)));
            !names.is_empty()
        });
        if let Some(text) = incomplete_note(&omissions, list.noun) {
            self.note(Weight::Missing, text);
        }
        Ok(())
    }

    async fn read_queues(&mut self) -> Result<(), Error> {
        let name = single_queue(self.options);
        let mut queues = Vec::new();
        let mut list = queues::listing(self.server, name);
        self.read_all(&mut list, |_, queue| queues.push(queue)).await?;
        if let Some(text) = list.other_libraries_note().await {
            self.note(Weight::None, text);
        }
        if let Some(text) = super::missing_queue(self.server, name, list.other_data.is_some()).await? {
            self.note(Weight::Missing, format!("{text} {}", list.other_data.unwrap_or_default()).trim_end().to_owned());
        }
        self.queues = queues.into_iter().map(|queue| (queue.name.clone(), queue)).collect();
        Ok(())
    }

    async fn read_keys(&mut self) -> Result<(), Error> {
        let mut list = search::keys(self.server, single_queue(self.options), "", JobIdScope::All).await?;
        self.read_all(&mut list, |checker, key| {
            checker.patterns.entry(key.queue.clone()).or_default().record_key(&key.key);
            if patterns::is_notable(&key) {
                checker.keys.entry(key.queue.clone()).or_default().insert((key.kind, key.key.clone()), key);
            }
        })
        .await
    }

    /// Reads a broker's own schedules. Those on Redis are found through their next jobs.
    async fn read_schedules(&mut self) -> Result<(), Error> {
        if self.server.system() == System::BullMq {
            return Ok(());
        }
        let mut pages = self.server.schedules(single_queue(self.options));
        loop {
            let page = match pages.next().await {
                Err(error) if is_local_error(&error) => {
                    self.note(Weight::Partial, format!("Cannot read the schedules: {error}"));
                    None
                }
                page => page?,
            };
            let Some(page) = page else { return Ok(()) };
            for schedule in page.rows.into_iter().filter(|schedule| schedule.data_hash.is_some()) {
                self.patterns.entry(schedule.queue.clone()).or_default().record_schedule(schedule);
            }
        }
    }

    async fn read_adds(&mut self) -> Result<(), Error> {
        if !self.server.capabilities().supports(Capability::PastAdds) {
            return Ok(());
        }
        let mut pages = self.server.adds(single_queue(self.options), AddsMode::Past);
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
                if self.scope.as_mut().is_some_and(|scope| !scope.admit(add)) {
                    continue;
                }
                if self.scope.is_some() || add.trace.call_site.is_some() {
                    self.lines.record(add);
                }
                self.patterns.entry(add.queue.clone()).or_default().record_add(add, self.now);
            }
            if self.scope.as_ref().is_some_and(|scope| scope.has_reached_start) {
                break;
            }
            bytes += received;
            adds += page.rows.len() as u64;
            progress(&format!("Checked {}.", plural(adds, "add")));
            let is_recent = page.rows.last().is_none_or(|add| self.now.saturating_sub(add.at) <= EVIDENCE_MS);
            if bytes > TWIN_SEARCH_BYTES || started.elapsed() > time_limit(TWIN_SEARCH_TIME) {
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

    /// A broker stops listing a bunqueue queue that has no jobs, and a key can outlive its queue.
    fn select_queues(&mut self) -> Vec<Queue> {
        let mut queues = std::mem::take(&mut self.queues);
        let is_bunqueue = |name: &&QueueName| {
            name.prefix.is_none()
                && !name.name.is_empty()
                && QueueSystem::split_local_id(&name.name).0 == QueueSystem::Bunqueue
        };
        for name in self.patterns.keys().filter(is_bunqueue).chain(self.keys.keys()) {
            queues.entry(name.clone()).or_insert_with(|| Queue { name: name.clone(), ..Queue::default() });
        }
        let options = self.options;
        for pattern in &options.queues {
            if single_queue(options).is_none() && !queues.keys().any(|name| matches(pattern, name)) {
                self.note(Weight::Missing, format!("The check is incomplete: no queue matches {}.", code(pattern)));
            }
        }
        let is_excluded = |name: &&QueueName| options.excluded.iter().any(|pattern| matches(pattern, name));
        self.report.excluded_queues = queues.keys().filter(is_excluded).count() as u64;
        queues.retain(|name, _| is_selected(options, name));
        if queues.is_empty() && self.report.excluded_queues > 0 {
            self.note(Weight::Missing, "The check is incomplete: --exclude has left no queue to check.".to_owned());
        }
        queues.into_values().collect()
    }

    /// An add that threw in its client does not create its queue.
    fn check_missing_queues(&mut self) {
        for (name, patterns) in std::mem::take(&mut self.patterns) {
            if !is_selected(self.options, &name) {
                continue;
            }
            let queue = Queue { name, ..Queue::default() };
            for finding in patterns.thrown.finish(patterns.lacks_adds) {
                if is_ignored(self.options, finding.code, &queue) {
                    self.report.ignored_findings += 1;
                } else {
                    self.report.rows.push(Row::new(&queue.name, finding, &self.address));
                }
            }
        }
    }

    async fn check_server(&mut self) -> Result<(), Error> {
        let Some(rejection) = self.server.rejection().await? else { return Ok(()) };
        let mut finding = patterns::rejected_adds(&rejection);
        finding.span = Span { began_at: None, last_at: Some(self.now) };
        if self.options.ignored.contains(&(finding.code, None)) {
            self.report.ignored_findings += 1;
        } else {
            self.report.rows.push(Row { queue: None, finding, command: None, sites: Vec::new() });
        }
        Ok(())
    }

    async fn check_queue(&mut self, queue: &Queue, served: &HashMap<QueueIdentity, String>) -> Result<(), Error> {
        let found = match self.read_jobs(queue).await {
            Err(error) if is_local_error(&error) => {
                if !queue.counts.is_empty() {
                    self.note(Weight::Missing, format!("{}: Cannot read the jobs: {error}", queue.name));
                }
                Found::default()
            }
            found => found?,
        };
        let keys = self.keys.remove(&queue.name).unwrap_or_default();
        let judgment = patterns::judge(&Facts {
            queue,
            keys: &Vec::from_iter(keys.values()),
            found: &found,
            found_until: self.now,
            counted_streaks: &[],
            served,
            now: self.now,
            max_wait_ms: self.options.max_wait_ms,
        });
        self.report.queues += 1;
        self.report.paused_queues += u64::from(queue.is_paused == Some(true));
        for finding in judgment.findings {
            if is_ignored(self.options, finding.code, queue) {
                self.report.ignored_findings += 1;
            } else {
                self.report.rows.push(Row::new(&queue.name, finding, &self.address));
            }
        }
        for (kind, weight, text) in judgment.doubts {
            if is_ignored(self.options, kind, queue) {
                continue;
            }
            self.note(weight, format!("{}: {text}", queue.name));
            if weight != Weight::None {
                self.report.unjudged.entry(kind).or_default().insert(queue.name.clone());
            }
        }
        Ok(())
    }

    async fn read_jobs(&mut self, queue: &Queue) -> Result<Found, Error> {
        if self.is_late() {
            return Ok(Found::default());
        }
        let name = queue.name.to_string();
        progress(&format!("Checking the jobs in {name}."));
        let mut candidates = self.server.for_read(&name).await?.into_iter();
        let Some(named) = candidates.find(|named| named.queue == name || queue.name.prefix.is_some()) else {
            return Ok(Found::default());
        };
        let time = self
            .deadline
            .map_or(time_limit(TWIN_SEARCH_TIME), |deadline| deadline.saturating_duration_since(Instant::now()));
        let patterns = self.patterns.remove(&queue.name).unwrap_or_default();
        patterns.finish(&named.backend, queue, Some(Limits { time, ..Limits::FULL }), self.now).await
    }
}
