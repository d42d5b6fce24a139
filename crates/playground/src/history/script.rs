//! Converts a history to the script and the worker of a recording.

use super::record::{KeyRecord, RecordedJob};
use crate::limits::{RECORDED_MS_MAX, WORK_MS_MIN};
use onceover_backend::trace::JobEventKind;
use onceover_backend::{JobState as State, System};
use onceover_views::api::scenario::{JobStep, Recording, ScriptAction, ScriptStep};
use onceover_views::api::view::{JobState, KeyHistory, LaneJob, LaneSpan};
use std::cmp::Ordering::{self, Equal, Greater, Less};

/// The run time if no real attempt has finished.
const DEFAULT_RUN_MS: u32 = 500;
/// A lane's job can be ready this much before the real one, because a server reads its clock for each event.
const CLOCK_TOLERANCE_MS: i64 = 2;

/// Sorts steps: by time, by the number of the nearest add, and then by whether the step is before, at or after that add.
type Order = (i64, u64, Ordering);

pub fn millis(time: impl TryInto<u32> + Ord + Default) -> u32 {
    time.max(Default::default()).try_into().map_or(RECORDED_MS_MAX, |time| time.min(RECORDED_MS_MAX))
}

fn spans(history: &KeyHistory, state: JobState) -> impl Iterator<Item = &LaneSpan> {
    history.jobs.iter().flat_map(|job| &job.spans).filter(move |span| span.state == state)
}

/// Returns the median run time.
pub fn run_ms(history: &KeyHistory) -> u32 {
    let mut times: Vec<i64> = spans(history, JobState::Active).filter_map(|span| Some(span.to? - span.from)).collect();
    times.sort_unstable();
    times.get(times.len() / 2).map_or(DEFAULT_RUN_MS, |time| millis(*time).max(WORK_MS_MIN))
}

pub fn steps(record: &KeyRecord, history: &KeyHistory) -> Vec<ScriptStep> {
    let mut steps: Vec<(Order, ScriptAction)> = Vec::new();
    for (recorded, add) in record.adds.iter().filter(|add| !add.follows).zip(&history.adds) {
        let order = (add.add.t, recorded.number(), Equal);
        steps.push((order, ScriptAction::Add { v: add.add.v, key: None, queue: None }));
    }
    let run_ms = i64::from(run_ms(history));
    for (job, bar) in record.jobs.iter().zip(&history.jobs) {
        let (v, created) = (bar.v, job.created_at - history.started_at);
        if job.add.is_none() {
            steps.push(((created, 0, Less), ScriptAction::Add { v, key: None, queue: None }));
        }
        let act = |(order, step)| (order, ScriptAction::Job { v, added_ms: millis(created), step });
        steps.extend(job_steps(record, job, bar, history.started_at, run_ms).into_iter().map(act));
    }
    steps.sort_by_key(|(order, _)| *order);
    steps.into_iter().map(|((at, ..), act)| ScriptStep { at_ms: millis(at), act, note: None }).collect()
}

fn job_steps(record: &KeyRecord, job: &RecordedJob, bar: &LaneJob, start: i64, run_ms: i64) -> Vec<(Order, JobStep)> {
    let (mut steps, mut is_active, after_now) = (Vec::new(), false, record.now - start + 1);
    let mut order = (job.created_at - start, 0, Greater);
    for (index, event) in job.events.iter().enumerate() {
        order = order.max((event.at - start, event.after, Greater));
        let restart = job.events[index + 1..].iter().find(|next| next.kind == JobEventKind::Started);
        let step = match event.kind {
            JobEventKind::Started => {
                steps.extend(is_active.then_some((order, JobStep::Retry(0))));
                JobStep::Start
            }
            JobEventKind::Retrying => {
                JobStep::Retry(millis(restart.map_or(after_now, |next| next.at - start) - order.0))
            }
            JobEventKind::Completed => JobStep::Complete,
            JobEventKind::Failed => JobStep::Fail,
            JobEventKind::Created | JobEventKind::Removed | JobEventKind::KeyReleased | JobEventKind::Edited => {
                continue;
            }
        };
        is_active = step == JobStep::Start;
        steps.push((order, step));
    }
    if is_active {
        let end = bar.end.as_ref().map_or(after_now.max(order.0 + run_ms), |end| end.t);
        steps.push(((end, u64::MAX, Greater), JobStep::Complete));
    }
    // `replace` depends on whether the job was still delayed.
    if record.options.as_ref().is_some_and(|options| options.dedup.replace) {
        let adds = job.duplicates.iter().map(|add| &record.adds[*add]);
        let waiting = adds.filter(|add| matches!(add.add.existing_state, Some(State::Waiting | State::Prioritized)));
        steps.extend(waiting.map(|add| ((add.add.at - start, add.number(), Less), JobStep::Ready)));
    }
    steps
}

pub fn recording(record: &KeyRecord, history: &KeyHistory, script: &[ScriptStep]) -> Recording {
    let now = history.now - history.started_at;
    let delay_ms = record.options.as_ref().map_or(0, |options| millis(options.delay_ms));
    let waits = spans(history, JobState::Waiting).map(|span| (span.from, span.to.unwrap_or(now)));
    let starts = spans(history, JobState::Active).map(|span| (span.from, span.from));
    // A BullMQ job stays delayed after its due time until a worker is free.
    let first_spans = history.jobs.iter().filter_map(|job| job.spans.first());
    let overdue = first_spans.map(|span| (span.from + i64::from(delay_ms), span.to.unwrap_or(now)));
    let periods = waits.chain(starts).chain(overdue).filter(|(from, to)| from <= to);
    let mut busy: Vec<[u32; 2]> = periods.map(|(from, to)| [from - CLOCK_TOLERANCE_MS, to].map(millis)).collect();
    busy.sort_unstable();
    busy.dedup_by(|next, kept| {
        let overlaps = next[0] <= kept[1] + 1;
        if overlaps {
            kept[1] = kept[1].max(next[1]);
        }
        overlaps
    });
    let running = script.iter().scan(0_u32, |running, step| {
        match step.act {
            ScriptAction::Job { step: JobStep::Start, .. } => *running += 1,
            ScriptAction::Job { step, .. } if step != JobStep::Ready => *running = running.saturating_sub(1),
            _ => {}
        }
        Some(*running)
    });
    Recording {
        started_at: history.started_at,
        is_bull: record.library.system == System::Bull,
        releases_when_done: record.releases_when_done,
        delay_ms,
        concurrency: running.fold(1, u32::max),
        busy,
    }
}
