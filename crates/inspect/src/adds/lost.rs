//! Describes what a discarded payload contained, by comparing it with the payload of the existing job.

use crate::query::data::job_data;
use onceover_backend::Content;
use onceover_broker::CoreView;
use onceover_broker::add_log::AddEntry;
use onceover_broker::add_log::scripted::ScriptedAdd;
use onceover_engine::model::ids::Generation;
use onceover_engine::model::job::Blob;
use onceover_engine::model::job_spec::Payload;
use onceover_engine::model::job_state::JobState;
use onceover_engine::model::key::{DecisionCode, Outcome};
use onceover_views::payload::{line, parse};
use onceover_views::query::limits::{COMPARED_BYTES_MAX, PREVIEW_CHARS_MAX};
use onceover_views::rows::values::Data;
use onceover_views::text::words::{backend_state_view, count, state_name, visible};
use onceover_wire::fingerprint;
use onceover_wire::msgpack::{Map, Raw, Value};
use std::borrow::Cow;
use std::collections::HashMap;

/// Maximum number of differences to list. The rest are only counted.
const LISTED_DIFFS_MAX: usize = 2;
/// Levels of nested objects that are compared field by field.
const DEPTH_MAX: usize = 2;
/// Maximum characters shown of a path or discarded value, and of the value that was kept.
const LOST_CHARS_MAX: usize = 48;
const KEPT_CHARS_MAX: usize = 24;
/// An empty MessagePack map, used in place of a missing payload.
const EMPTY_MAP: [u8; 1] = [0x80];

/// Returns the job whose payload has to be loaded to describe what the add lost, if the add's payload is small enough to compare.
pub fn comparable_owner(entry: &AddEntry) -> Option<Generation> {
    let record = entry.decided().filter(|_| entry.data_bytes <= COMPARED_BYTES_MAX && entry.owner_data.is_none())?;
    let differs = record.decision.facts.data_differs;
    record.decision.owner.as_ref().filter(|_| differs).map(|owner| owner.generation)
}

/// Returns the payload of the job that an add was a duplicate of, if it differs and is still available. Runs on the core thread.
pub fn owner_data(core: &CoreView<'_>, entry: &AddEntry) -> Option<Payload> {
    let decision = &entry.decided()?.decision;
    let differs = decision.facts.data_differs || decision.facts.ignored_fields_differ;
    let owner = decision.owner.as_ref().filter(|_| differs)?;
    entry.owner_data.clone().or_else(|| owner_payload(core, owner.generation))
}

/// Returns a job's payload, or for a job that no longer exists the payload of its logged add. Runs on the core thread.
pub fn owner_payload(core: &CoreView<'_>, job: Generation) -> Option<Payload> {
    let data = match core.engine.job_by_generation(job).map(|job| &job.data) {
        Some(Blob::InMemory(_) | Blob::OnDisk) => return job_data(core, job),
        Some(Blob::Absent) => None,
        None => core.add_log.creator(job).filter(|entry| !entry.is_truncated())?.decided()?.add.data.clone(),
    };
    Some(data.unwrap_or_else(|| Payload::from(EMPTY_MAP)))
}

/// Describes what an add lost, or returns `None` if it lost nothing. Falls back to a preview of the discarded payload
/// if it cannot be compared with `kept`.
pub fn describe(entry: &AddEntry, kept: Option<&[u8]>) -> Option<String> {
    let entire_add = || Some("the entire add".to_owned());
    if let Some(add) = entry.scripted().filter(|add| add.error.is_none()) {
        return describe_scripted(add);
    }
    let Some(record) = entry.decided() else { return entire_add() };
    let decision = &record.decision;
    if decision.code.outcome() == Outcome::Rejected || decision.code == DecisionCode::ExistingElsewhere {
        return entire_add();
    }
    if !decision.facts.data_differs {
        return None;
    }
    let lost = record.add.data.as_deref().unwrap_or(&EMPTY_MAP);
    let is_comparable = |kept: &&[u8]| kept.len().max(entry.data_bytes) <= COMPARED_BYTES_MAX;
    let kept = entry.owner_data.as_deref().or(kept).filter(is_comparable);
    let summary = kept.and_then(|kept| {
        difference(lost, kept, run_verb(decision.owner.as_ref().and_then(|owner| owner.state)), &|_| true)
    });
    summary.or_else(|| Some(line(lost, PREVIEW_CHARS_MAX)))
}

fn describe_scripted(add: &ScriptedAdd) -> Option<String> {
    let (lost, kept) = add.data.as_deref().zip(add.existing_data.as_deref())?;
    let packed = |json: &Content| parse(json.text().filter(|text| text.len() <= COMPARED_BYTES_MAX)?, None).ok();
    let verb = run_verb(add.existing_state.map(backend_state_view).and_then(state_name));
    let summary = packed(lost).zip(packed(kept)).and_then(|(lost, kept)| difference(&lost, &kept, verb, &|_| true));
    summary.or_else(|| Some(Data::Json(lost).preview()))
}

/// Returns the words that introduce a kept value, in the tense that matches its job's state at the time of the add.
fn run_verb(state: Option<JobState>) -> &'static str {
    match state {
        Some(JobState::Active) => "job uses",
        Some(JobState::Completed | JobState::Failed) | None => "job used",
        Some(_) => "job will use",
    }
}

/// Summarizes the differences whose path satisfies `include`, for example `amount=24.9 (job will use 19.9)`. Returns
/// `None` if there are none or a payload cannot be parsed.
pub fn difference(lost: &[u8], kept: &[u8], verb: &str, include: &dyn Fn(&str) -> bool) -> Option<String> {
    let mut diffs = Vec::new();
    compare("", Raw::parse(lost).ok()?, Raw::parse(kept).ok()?, DEPTH_MAX, &mut diffs);
    diffs.retain(|diff| include(&diff.path));
    let listed: Vec<String> = diffs.iter().take(LISTED_DIFFS_MAX).map(|diff| diff.describe(verb)).collect();
    let more = match diffs.len().saturating_sub(LISTED_DIFFS_MAX) {
        0 => String::new(),
        more => format!(" and {} more", count(more as u64)),
    };
    (!listed.is_empty()).then(|| listed.join(", ") + &more)
}

/// A field in which two payloads differ.
struct FieldDiff<'a> {
    path: String,
    lost: Option<Raw<'a>>,
    kept: Option<Raw<'a>>,
}

impl FieldDiff<'_> {
    fn describe(&self, verb: &str) -> String {
        let kept_text = self.kept.map(|kept| line(kept.bytes(), KEPT_CHARS_MAX)).filter(|text| !text.ends_with('…'));
        let kept_text = kept_text.map_or_else(String::new, |text| format!(" ({verb} {text})"));
        let path: String = visible(&self.path).chars().take(LOST_CHARS_MAX).collect();
        match self.lost {
            Some(lost) if path.is_empty() => line(lost.bytes(), LOST_CHARS_MAX) + &kept_text,
            Some(lost) => format!("{path}={}{kept_text}", line(lost.bytes(), LOST_CHARS_MAX)),
            None => format!("no {path}{kept_text}"),
        }
    }
}

fn compare<'a>(path: &str, lost: Raw<'a>, kept: Raw<'a>, depth: usize, diffs: &mut Vec<FieldDiff<'a>>) {
    let (Value::Map(lost), Value::Map(kept), 1..) = (lost.value(), kept.value(), depth) else {
        if fingerprint(lost.bytes()) != fingerprint(kept.bytes()) {
            diffs.push(FieldDiff { path: path.to_owned(), lost: Some(lost), kept: Some(kept) });
        }
        return;
    };
    let child_path = |name: &[u8]| {
        let name = String::from_utf8_lossy(name);
        if path.is_empty() { name.into_owned() } else { format!("{path}.{name}") }
    };
    let mut unmatched: HashMap<Cow<'_, [u8]>, Raw<'_>> = defined_fields(kept).collect();
    for (name, value) in defined_fields(lost) {
        match unmatched.remove(&name) {
            Some(other) => compare(&child_path(&name), value, other, depth - 1, diffs),
            None => diffs.push(FieldDiff { path: child_path(&name), lost: Some(value), kept: None }),
        }
    }
    let missing = defined_fields(kept).filter(|(name, _)| unmatched.contains_key(name));
    diffs.extend(missing.map(|(name, value)| FieldDiff { path: child_path(&name), lost: None, kept: Some(value) }));
}

fn defined_fields(map: Map<'_>) -> impl Iterator<Item = (Cow<'_, [u8]>, Raw<'_>)> {
    map.iter().filter(|(_, value)| !value.is_undefined())
}

#[cfg(test)]
#[path = "lost_tests.rs"]
mod lost_tests;
