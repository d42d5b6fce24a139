//! Finds the adds behind a finding, and so its lines of code.

use super::rows::Row;
use onceover_actions::patterns::thrown::thrown_at;
use onceover_actions::patterns::{FAR_FUTURE_MS, ids, overwritten};
use onceover_backend::status::AddStatus;
use onceover_backend::trace::CallSite;
use onceover_backend::{Add, Decision, QueueName, hash_of};
use onceover_views::rows::finding::{Code, Finding};
use onceover_views::text::callers;
use onceover_views::text::decision::{mistaken_options, unused_options};
use onceover_views::text::words::plural;
use std::collections::{BTreeMap, HashMap, HashSet};
use std::sync::Arc;

/// The places that are printed for one finding.
const PLACES_MAX: usize = 5;

/// The adds of each queue, newest first, each with the hash of its name and payload.
#[derive(Default)]
pub struct Lines(BTreeMap<QueueName, Vec<(Add, u64)>>);

impl Lines {
    pub fn record(&mut self, add: &Add) {
        let work = hash_of(&(&add.name, add.data.as_ref().map(|data| data.known_text())));
        let add = Add { data: None, existing_data: None, ..add.clone() };
        self.0.entry(add.queue.clone()).or_default().push((add, work));
    }

    pub fn has_queue(&self, queue: &QueueName) -> bool {
        self.0.contains_key(queue)
    }

    /// Sets [`Row::sites`]. Returns whether a recorded add has a part in the finding.
    pub fn attach(&self, row: &mut Row) -> bool {
        let Some(adds) = row.queue.as_ref().and_then(|queue| self.0.get(queue)) else { return false };
        let finding = &row.finding;
        let involved: Vec<&Add> = match finding.code {
            Code::QueuedCopies => copies(finding, adds),
            _ => adds.iter().map(|(add, _)| add).filter(|add| is_involved(finding, add)).collect(),
        };
        let mut seen = HashSet::new();
        for site in involved.iter().filter_map(|add| add.trace.call_site.as_ref()) {
            if callers::sentence(site).is_some_and(|place| seen.insert(place)) {
                row.sites.push(Arc::clone(site));
            }
        }
        !involved.is_empty()
    }
}

fn has_pattern(finding: &Finding, pattern: &str) -> bool {
    finding.pattern.as_deref().is_none_or(|own| own == ids::ANY || own == pattern)
}

fn is_involved(finding: &Finding, add: &Add) -> bool {
    let names = || add.key.iter().chain(&add.job);
    let is_example = |name: &String| finding.example.as_ref() == Some(name);
    let fits = |name: &String| has_pattern(finding, &ids::pattern(name));
    match finding.code {
        Code::ThrownAdd => thrown_at(add).is_some_and(|line| has_pattern(finding, &line)),
        Code::MissingValue => names().any(|name| ids::missing_value(name).is_some() && fits(name)),
        Code::LostChange if finding.pattern.is_none() => add.trace.late_edit_at.is_some(),
        Code::LostChange if overwritten::has_overwritten_work(add) => has_pattern(finding, overwritten::PATTERN),
        Code::LostChange => {
            let is_too_late = add.decision == Decision::ExistingJobId || add.is_late() == Some(true);
            add.has_lost_change() && is_too_late && names().any(fits)
        }
        Code::UnknownOption => mistaken_options(add).into_iter().any(|path| is_example(&path)),
        Code::UnusedOption => {
            unused_options(add).into_iter().any(|(path, _)| is_example(&path))
                || (add.trace.has_long_id && has_pattern(finding, "jobId"))
        }
        Code::FarFuture => add.trace.options.as_ref().is_some_and(|options| {
            options.delay_ms.max(options.dedup.ttl_ms.unwrap_or(0)) > FAR_FUTURE_MS.unsigned_abs()
        }),
        Code::DuplicateSchedule => add.schedule.is_some() && has_pattern(finding, add.name.as_deref().unwrap_or("")),
        Code::StuckKey | Code::StuckJobId => {
            names().any(is_example) || add.held_key.as_ref().is_some_and(|key| key.is_stuck() && fits(&key.key))
        }
        Code::CompletedId | Code::RenewedKey => add.is_dropped() && names().any(is_example),
        Code::BlockedFlow | Code::StarvedKey | Code::PostponedJob => names().any(is_example),
        _ => false,
    }
}

/// Returns the adds of queued jobs that repeat each other, and that of the finding's example.
fn copies<'a>(finding: &Finding, adds: &'a [(Add, u64)]) -> Vec<&'a Add> {
    let queued: Vec<_> =
        adds.iter().filter(|(add, _)| add.is_created() && add.status() == AddStatus::Pending).collect();
    let mut counts: HashMap<u64, usize> = HashMap::new();
    for (_, work) in &queued {
        *counts.entry(*work).or_default() += 1;
    }
    let mut copies = Vec::new();
    for (add, work) in queued {
        if add.job == finding.example || (counts[work] > 1 && has_pattern(finding, add.name.as_deref().unwrap_or(""))) {
            copies.push(add);
        }
    }
    copies
}

/// Returns one indented line for each location.
pub fn describe(sites: &[Arc<CallSite>]) -> Vec<String> {
    let mut lines: Vec<String> =
        sites.iter().take(PLACES_MAX).filter_map(|site| Some(format!("  {}", callers::sentence(site)?))).collect();
    if sites.len() > PLACES_MAX {
        lines.push(format!("  And at {}.", plural((sites.len() - PLACES_MAX) as u64, "other place")));
    }
    lines
}
