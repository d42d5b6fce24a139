//! Finds the bugs that a queue's adds show: missing values, blocking completed jobs, lost changes and ignored options.

use super::{counted, ids};
use onceover_backend::incidental::has_date;
use onceover_backend::{Add, Backend, Decision, JobState, Result, hash_of, join_list};
use onceover_views::query::filter::quoted;
use onceover_views::rows::finding::{Code, Finding, NextStep, Span};
use onceover_views::text::decision::{LONG_ID, mistaken_options, mistakes_sentence, unused_options};
use onceover_views::text::words::{code, count, plural};
use std::cmp::Reverse;
use std::collections::{BTreeMap, HashSet};

/// A completed job's ID is reported once it has dropped this many adds. A webhook may well be delivered again once or twice.
const DROPPED_ADDS_MIN: usize = 3;
/// A program that keeps adding a job this often is waiting for it to run.
const INSISTENT_ADDS: usize = 10;
/// The completed jobs that are read for one queue.
const COMPLETED_IDS_MAX: usize = 20;

#[derive(Debug, Default)]
pub struct AddPatterns {
    has_adds: bool,
    /// By key or ID.
    missing: BTreeMap<String, MissingValue>,
    /// The keys and IDs for which a newer add has created a job, and the hashes of those adds' names and payloads.
    renewed: HashSet<String>,
    accepted: HashSet<u64>,
    /// For each job ID, the time of each add that it dropped, and whether the job is known to have completed before.
    dropped: BTreeMap<String, Vec<(i64, bool)>>,
    lost: Vec<LostChange>,
    /// The explanation and the times of the adds for each option.
    options: BTreeMap<(Code, String), (String, Vec<i64>)>,
}

#[derive(Debug, Default)]
struct MissingValue {
    value: &'static str,
    dropped: u64,
    has_lost_change: bool,
    span: Span,
}

#[derive(Debug)]
struct LostChange {
    name: String,
    at: i64,
    is_by_id: bool,
    fields: Vec<String>,
}

struct CompletedId {
    id: String,
    dropped_at: Vec<i64>,
    is_kept_by_count: bool,
}

impl CompletedId {
    /// Retention by count cannot make a job run only once.
    fn is_error(&self) -> bool {
        self.is_kept_by_count && self.dropped_at.len() >= INSISTENT_ADDS
    }
}

impl AddPatterns {
    pub fn record_name(&mut self, name: &str, at: Option<i64>) {
        let Some(value) = ids::missing_value(name) else { return };
        let missing = self.missing.entry(name.to_owned()).or_insert(MissingValue { value, ..MissingValue::default() });
        missing.span = Span::of(missing.span.times().chain(at));
    }

    /// Takes the adds newest first.
    pub fn record(&mut self, add: &Add) {
        self.has_adds = true;
        self.record_options(add);
        let work = |name: &str| Some(hash_of(&(name, add.data.as_ref()?.text()?)));
        if !add.is_dropped() {
            if add.is_created() || matches!(add.decision, Decision::Deferred | Decision::DeferredUpdated) {
                for name in add.key.iter().chain(&add.job) {
                    self.record_name(name, Some(add.at));
                    self.renewed.insert(name.clone());
                    self.accepted.extend(work(name));
                }
            }
            return;
        }
        let is_by_id = add.decision == Decision::ExistingJobId;
        let Some(name) = (if is_by_id { &add.job } else { &add.key }) else { return };
        self.record_name(name, Some(add.at));
        if let Some(missing) = self.missing.get_mut(name) {
            missing.dropped += 1;
            missing.has_lost_change |= add.has_lost_change();
            return;
        }
        let is_renewed = self.renewed.contains(name);
        if is_by_id && !is_renewed && matches!(add.existing_state, None | Some(JobState::Completed)) {
            self.dropped.entry(name.clone()).or_default().push((add.at, add.existing_state.is_some()));
        }
        let is_lost = if is_by_id {
            // A failed job's ID is reported as stuck.
            add.existing_state != Some(JobState::Failed) && work(name).is_none_or(|work| !self.accepted.contains(&work))
        } else {
            add.is_late() == Some(true) && !is_renewed && !is_throttled(add)
        };
        if is_lost && add.has_lost_change() {
            self.lost.push(LostChange {
                name: name.clone(),
                at: add.at,
                is_by_id,
                fields: add.trace.changed_fields.clone(),
            });
        }
    }

    fn record_options(&mut self, add: &Add) {
        for path in mistaken_options(add) {
            let sentence =
                add.trace.library.and_then(|library| mistakes_sentence(library, std::slice::from_ref(&path)));
            self.options
                .entry((Code::UnknownOption, path))
                .or_insert((sentence.unwrap_or_default(), Vec::new()))
                .1
                .push(add.at);
        }
        let long_id = add.trace.has_long_id.then(|| ("jobId".to_owned(), LONG_ID.to_owned()));
        for (path, sentence) in unused_options(add).into_iter().chain(long_id) {
            self.options.entry((Code::UnusedOption, path)).or_insert((sentence, Vec::new())).1.push(add.at);
        }
    }

    pub async fn finish(
        mut self,
        backend: &dyn Backend,
        queue: &str,
        lacks_adds: bool,
        lacks_jobs: bool,
    ) -> Result<Vec<Finding>> {
        let mut findings = self.missing_values(lacks_adds || lacks_jobs);
        findings.extend(self.completed_ids(backend, queue, lacks_adds).await?);
        findings.extend(self.lost_changes(lacks_adds));
        for ((kind, path), (sentence, times)) in self.options {
            let count = times.len() as u64;
            let problem = format!("{} had the option {}.", counted(count, "add", lacks_adds), code(&path));
            findings.push(Finding {
                pattern: Some(path.clone()),
                count,
                is_minimum: lacks_adds,
                example: Some(path),
                span: Span::of(times),
                next: NextStep::Adds(String::new()),
                ..Finding::warning(kind, problem, sentence)
            });
        }
        Ok(findings)
    }

    fn missing_values(&self, is_minimum: bool) -> Vec<Finding> {
        // These words can also be real values, as in a cursor or a mode.
        let is_error = |missing: &MissingValue| missing.has_lost_change || !matches!(missing.value, "null" | "None");
        let mut findings = Vec::new();
        for (pattern, names) in ids::group(&self.missing, |(name, _)| ids::pattern(name)) {
            let Some(&(example, worst)) =
                names.iter().min_by_key(|(_, missing)| Reverse((is_error(missing), missing.dropped)))
            else {
                continue;
            };
            let mut problem = format!("The key or job ID {} contains `{}`.", code(example), worst.value);
            if names.len() > 1 {
                problem += &format!(" Found {} keys or IDs with such a part.", count(names.len() as u64));
            }
            problem += &match names.iter().map(|(_, missing)| missing.dropped).sum() {
                0 => " Different tasks can become duplicates of each other.".to_owned(),
                dropped => format!(" Onceover found {} as a result.", plural(dropped, "dropped add")),
            };
            let fix = "Correct the code that builds it, or add such tasks without a key or ID. The finding ends a day after the last such add.";
            findings.push(Finding {
                is_error: is_error(worst),
                pattern: Some(pattern),
                count: names.len() as u64,
                is_minimum,
                example: Some(example.clone()),
                span: Span::of(names.iter().flat_map(|(_, missing)| missing.span.times())),
                next: if self.has_adds { NextStep::Adds(quoted(example)) } else { NextStep::Jobs(quoted(example)) },
                ..Finding::warning(Code::MissingValue, problem, fix)
            });
        }
        findings
    }

    async fn completed_ids(&mut self, backend: &dyn Backend, queue: &str, lacks_adds: bool) -> Result<Vec<Finding>> {
        let mut suspects: Vec<_> = std::mem::take(&mut self.dropped).into_iter().collect();
        suspects.retain(|(id, adds)| adds.len() >= DROPPED_ADDS_MIN && !has_date(id, adds[0].0));
        suspects.sort_by_key(|(_, adds)| Reverse(adds.len()));
        let is_minimum = lacks_adds || suspects.len() > COMPLETED_IDS_MAX;
        let mut confirmed = Vec::new();
        for (id, mut adds) in suspects.into_iter().take(COMPLETED_IDS_MAX) {
            let owner = backend.job_id(queue, &id).await?.and_then(|row| row.owner);
            let Some(owner) = owner.filter(|owner| owner.state == JobState::Completed) else { continue };
            adds.retain(|(at, is_certain)| *is_certain || owner.finished_at.is_some_and(|end| end < *at));
            let is_kept_by_count = owner.retention.is_some_and(|kept| kept.age_ms.is_none() && kept.count.is_some());
            if adds.len() >= DROPPED_ADDS_MIN {
                self.lost.retain(|lost| lost.name != id);
                confirmed.push(CompletedId {
                    id,
                    dropped_at: adds.iter().map(|(at, _)| *at).collect(),
                    is_kept_by_count,
                });
            }
        }
        let mut findings = Vec::new();
        for (pattern, jobs) in ids::group(confirmed, |job| ids::pattern(&job.id)) {
            let Some(worst) = jobs.iter().min_by_key(|job| !job.is_error()) else { continue };
            let count = jobs.len() as u64;
            let adds = plural(worst.dropped_at.len() as u64, "add");
            let mut problem = format!("Job {} has completed, and its ID has dropped at least {adds}.", code(&worst.id));
            if count > 1 {
                problem += &format!(" {} keep dropping adds.", counted(count, "completed job", is_minimum));
            }
            let mut fix = "If the work should run again, remove the job, and set `removeOnComplete: true`.".to_owned();
            if worst.is_kept_by_count {
                fix += " If it must run only once, keep it by `age`: with a count, other jobs decide when the ID becomes free.";
            }
            findings.push(Finding {
                is_error: worst.is_error(),
                pattern: Some(pattern),
                count,
                is_minimum,
                example: Some(worst.id.clone()),
                span: Span::of(jobs.iter().flat_map(|job| &job.dropped_at).copied()),
                next: NextStep::Why,
                ..Finding::warning(Code::CompletedId, problem, fix)
            });
        }
        Ok(findings)
    }

    fn lost_changes(&self, is_minimum: bool) -> Vec<Finding> {
        let mut findings = Vec::new();
        for (pattern, changes) in ids::group(&self.lost, |lost| ids::pattern(&lost.name)) {
            let Some(newest) = changes.iter().min_by_key(|lost| Reverse(lost.at)) else { continue };
            let count = changes.len() as u64;
            let (event, fix) = if newest.is_by_id {
                (
                    "had a different payload, which was discarded because the job ID was in use",
                    "If these are different tasks, put what differs into the `jobId`, and add them again.",
                )
            } else {
                (
                    "had a different payload and arrived after the job had started, and no job has followed",
                    "If the change matters, replay the add once the key is free. The add's drawer, or `why`, names the option that keeps such changes.",
                )
            };
            let fields = join_list(newest.fields.iter().map(|path| code(path)), "and");
            let fields = if fields.is_empty() { fields } else { format!(", and differed in {fields}") };
            let problem = format!(
                "{} {event}. The latest was for {}{fields}.",
                counted(count, "duplicate", is_minimum),
                code(&newest.name)
            );
            findings.push(Finding {
                pattern: Some(pattern),
                count,
                is_minimum,
                example: Some(newest.name.clone()),
                span: Span::of(changes.iter().map(|lost| lost.at)),
                next: NextStep::Adds(if newest.is_by_id { quoted(&newest.name) } else { "late:true".to_owned() }),
                ..Finding::warning(Code::LostChange, problem, fix)
            });
        }
        findings
    }
}

/// Returns whether the add asked for a plain TTL, whose purpose is to drop adds.
fn is_throttled(add: &Add) -> bool {
    add.trace
        .options
        .as_ref()
        .is_some_and(|options| options.dedup.ttl_ms.is_some() && !options.dedup.replace && !options.dedup.keep_last)
}
