//! The real history of a key or job ID: as a list of events for the drawers, and as a scenario that compares it with other options.

mod compare;
mod conclusions;
mod events;
mod groups;
mod labels;
mod quoted_field;
mod record;
mod script;
mod spans;

pub use compare::scenario;
pub use record::{KeyRecord, OwnChange, RecordedAdd, RecordedJob, RecordedPayload, select};

use crate::describe;
use crate::payloads::Payloads;
use crate::timeline::{event_times, retries};
use labels::{Label, Versions};
use onceover_backend::join_list;
use onceover_views::api::view::{Chip, HistoryAdd, JobState, KeyHistory, LaneAdd, LaneEnding, LaneJob};
use onceover_views::text::words::{count, plural};
use spans::JobHistory;
use std::collections::BTreeSet;

/// More discarded payloads are counted instead of named.
const NAMED_MAX: usize = 3;
const EDITED: &str = "A job's payload was edited after its add, and this history does not show the edit";

#[must_use]
pub fn view(record: &KeyRecord) -> KeyHistory {
    let history = lane(record);
    KeyHistory {
        summary: groups::summary(record, &history, lacks_runs(record, &history)),
        events: groups::group(&events::list(record, &history), record.query.seq),
        ..history
    }
}

/// Returns the history without its list of events.
fn lane(record: &KeyRecord) -> KeyHistory {
    let versions = Versions::new(record);
    let first_add = record.adds.first().map_or(record.now, |add| add.add.at);
    let start = record.jobs.iter().map(|job| job.created_at).fold(first_add, i64::min);
    let (mut jobs, mut keys) = (Vec::new(), Vec::new());
    for (index, (job, v)) in record.jobs.iter().zip(versions.of_job).enumerate() {
        let history = JobHistory { record, job, v, start };
        let bar = history.bar();
        keys.push(history.band(&bar, record.jobs.get(index + 1)));
        jobs.push(bar);
    }
    let sent = record.adds.iter().zip(versions.of_add).filter(|(add, _)| !add.follows);
    let adds: Vec<HistoryAdd> = sent
        .map(|(RecordedAdd { row, add, .. }, v)| HistoryAdd {
            seq: row.seq,
            data_preview: row.data_preview.clone(),
            add: LaneAdd {
                t: add.at - start,
                v,
                decision: row.decision,
                chip: row.chip,
                warn: row.warn,
                why: row.why.clone(),
                reason: row.reason.clone(),
                job: add.job.clone(),
                follows: false,
            },
        })
        .collect();
    let times: BTreeSet<i64> = event_times(&jobs, &keys).chain(adds.iter().map(|add| add.add.t)).collect();
    let mut history = KeyHistory {
        now: record.now,
        started_at: start,
        times: times.into_iter().collect(),
        payloads: versions.labels.iter().map(Label::text).collect(),
        counts: format!("{}, {}", plural(adds.len() as u64, "add"), plural(jobs.len() as u64, "job")),
        ttl_is_minimum: record.is_ttl_minimum,
        result: String::new(),
        summary: String::new(),
        events: Vec::new(),
        notes: Vec::new(),
        adds,
        jobs,
        keys,
    };
    history.result = result(record, &history, &versions.labels) + &explain_runs(&history);
    history.notes = notes(record, &history);
    history
}

/// Returns the start and the payload version of each attempt, in order.
fn runs(jobs: &[LaneJob]) -> Vec<(i64, u32)> {
    let attempts = jobs
        .iter()
        .flat_map(|job| job.spans.iter().filter(|span| span.state == JobState::Active).map(|span| (span.from, job.v)));
    let mut runs: Vec<_> = attempts.collect();
    runs.sort_by_key(|(at, _)| *at);
    runs
}

fn completed_at(job: &LaneJob) -> Option<i64> {
    job.end.as_ref().filter(|end| end.how == LaneEnding::Completed).map(|end| end.t)
}

/// Returns whether the newest completed job finished before an older one.
pub(crate) fn older_finishes_last(jobs: &[LaneJob]) -> bool {
    let mut ends = jobs.iter().rev().filter_map(completed_at);
    ends.next().is_some_and(|newest| ends.any(|older| older > newest))
}

/// Says what the list of runs does not show. Each sentence starts with a space.
fn explain_runs(history: &KeyHistory) -> String {
    let mut text = match history.jobs.iter().map(retries).sum::<usize>() {
        0 => String::new(),
        1 => " 1 run was a retry of a failed or interrupted attempt.".to_owned(),
        many => format!(" {} runs were retries of failed or interrupted attempts.", count(many as u64)),
    };
    if older_finishes_last(&history.jobs) {
        text.push_str(" The jobs overlapped, and an older one finished last.");
    }
    text
}

fn unknown_jobs(history: &KeyHistory) -> usize {
    history.jobs.iter().filter(|job| job.end.as_ref().is_some_and(|end| end.how == LaneEnding::Unknown)).count()
}

fn lacks_runs(record: &KeyRecord, history: &KeyHistory) -> bool {
    unknown_jobs(history) > 0 || record.jobs.iter().any(|job| !job.is_traced)
}

fn result(record: &KeyRecord, history: &KeyHistory, labels: &[Label]) -> String {
    let payloads = Payloads::new(&history.payloads);
    let runs: Vec<u32> = runs(&history.jobs).into_iter().map(|(_, v)| v).collect();
    let all: Vec<u32> = (1..=history.payloads.len() as u32).collect();
    let ran = match record.is_partial || lacks_runs(record, history) {
        false => describe::headline(&all, &runs, &payloads),
        true if runs.is_empty() => "No run was recorded".to_owned(),
        true => format!("Ran at least {}", describe::run_list(&all, &runs, &payloads)),
    };
    let newest_job = history.jobs.last().and_then(|job| {
        let state = match (job.end.as_ref().map(|end| end.how), job.spans.last()?.state) {
            (Some(LaneEnding::Completed | LaneEnding::Unknown), _) => return None,
            (Some(LaneEnding::Failed), _) => "failed",
            (Some(LaneEnding::Removed), _) => "was removed",
            (None, JobState::Active) => "is running",
            (None, _) if job.spans.iter().any(|span| span.state == JobState::Active) => "is waiting to run again",
            (None, JobState::Delayed) => "is delayed",
            (None, _) => "is waiting",
        };
        let subject = if all.len() == 1 { "The job".to_owned() } else { labels[job.v as usize - 1].in_sentence(true) };
        Some(format!("{subject} {state}"))
    });
    let older_jobs = match history.jobs.iter().rev().skip(1).filter(|job| job.end.is_none()).count() {
        0 => None,
        1 => Some("An older job has not finished".to_owned()),
        many => Some(format!("{} older jobs have not finished", count(many as u64))),
    };
    let edit = record.jobs.iter().any(|job| job.is_edited).then(|| EDITED.to_owned());
    let kept = history.jobs.last().map(|job| job.v);
    let is_dropped = |add: &&HistoryAdd| matches!(add.add.chip, Chip::Returned | Chip::Extended);
    let has_earlier = history.adds.iter().take_while(|add| Some(add.add.v) != kept).any(|add| is_dropped(&add));
    let later = later_adds(history, labels);
    let total = (has_earlier && later.is_some()).then(|| {
        format!("In all, {} created no job", plural(history.adds.iter().filter(is_dropped).count() as u64, "add"))
    });
    let sentences = [Some(ran), newest_job, older_jobs, later, total, edit];
    let sentences: Vec<String> = sentences.into_iter().flatten().collect();
    format!("{}.", sentences.join(". "))
}

/// Says what became of the payloads that were sent after the newest job's.
fn later_adds(history: &KeyHistory, labels: &[Label]) -> Option<String> {
    let kept = history.jobs.last().map(|job| job.v);
    let mut later = history.adds.iter().rev().map(|add| &add.add).take_while(|add| Some(add.v) != kept).peekable();
    let newest = *later.peek()?;
    let verb = |chip| match chip {
        Chip::Returned | Chip::Extended => Some("discarded"),
        Chip::Rejected => Some("rejected"),
        Chip::Held => Some("deferred"),
        Chip::Created | Chip::Replaced | Chip::Moved | Chip::Unknown => None,
    };
    // Only the newest deferred add is kept.
    let deferred = later.clone().find(|add| add.chip == Chip::Held).filter(|_| newest.chip != Chip::Held);
    let earlier =
        later.filter(|add| add.v != newest.v && add.chip != Chip::Held && verb(add.chip) == verb(newest.chip));
    let earlier: BTreeSet<u32> = earlier.map(|add| add.v).collect();
    let verb = verb(newest.chip)?;
    let name = |v: u32, position: usize| labels[v as usize - 1].in_sentence(position == 0);
    let deferred = deferred.map(|add| format!("{} was deferred. ", name(add.v, 0))).unwrap_or_default();
    let dropped = match earlier.len() {
        0 => format!("{} was {verb}", name(newest.v, 0)),
        1..NAMED_MAX => {
            let names = earlier.into_iter().chain([newest.v]).enumerate().map(|(position, v)| name(v, position));
            format!("{} were {verb}", join_list(names, "and"))
        }
        others => format!("The last {} payloads were {verb}", count(others as u64 + 1)),
    };
    Some(deferred + &dropped)
}

fn notes(record: &KeyRecord, history: &KeyHistory) -> Vec<String> {
    let unknown = unknown_jobs(history) as u64;
    let without_payload = record.adds.iter().filter(|add| add.payload.is_none()).count() as u64;
    let notes = [
        record.jobs.iter().any(|job| job.is_edited).then(|| format!("{EDITED}.")),
        (unknown == 0 && lacks_runs(record, history)).then(|| "Some attempts were not recorded.".to_owned()),
        (without_payload > 0).then(|| format!("The payload of {} is unknown.", plural(without_payload, "add"))),
    ];
    record.notes.iter().cloned().chain(notes.into_iter().flatten()).collect()
}
