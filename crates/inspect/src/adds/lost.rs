//! What was lost with an add: the parts of its data that the job that stands for it does not have.

use crate::payload::line;
use crate::query::data::job_data;
use crate::query::limits::{COMPARED_BYTES_MAX, PREVIEW_CHARS_MAX};
use crate::text::words::{count, visible};
use onceover_broker::CoreView;
use onceover_broker::observe::add_log::AddEntry;
use onceover_engine::model::ids::Generation;
use onceover_engine::model::job::Blob;
use onceover_engine::model::job_spec::Payload;
use onceover_engine::model::job_state::JobState;
use onceover_engine::model::key::{DecisionCode, Outcome, OwnerSeen};
use onceover_wire::fingerprint;
use onceover_wire::msgpack::{Map, Raw, Value};
use std::borrow::Cow;
use std::collections::HashMap;

/// Parts that are named; of others only the number is.
const PARTS_NAMED: usize = 2;
/// Objects in objects that are compared member by member.
const LEVELS: usize = 2;
/// Characters of a name or a value that was lost, and of the one that counts instead.
const LOST_CHARS: usize = 48;
const KEPT_CHARS: usize = 24;
/// Data without anything in it, as MessagePack.
const NOTHING: [u8; 1] = [0x80];

/// The job whose data counts instead of the add's, where the two are short enough to be compared.
pub fn stands_for(entry: &AddEntry) -> Option<Generation> {
    let record = entry.decided().filter(|_| entry.data_bytes <= COMPARED_BYTES_MAX)?;
    let lost = record.decision.facts.data_differs;
    record.decision.owner.as_ref().filter(|_| lost).map(|owner| owner.key)
}

/// That job's data, while it is there. Runs on the core thread.
pub fn kept(core: &CoreView<'_>, job: Generation) -> Option<Payload> {
    match core.engine.job_by_key(job)?.data {
        Blob::Absent => Some(Payload::from(NOTHING)),
        Blob::InMemory(_) | Blob::OnDisk => job_data(core, job),
    }
}

/// What was lost, to be put behind "lost:"; none when nothing was. Where the other data is not there any more, it is all of it.
pub fn of(entry: &AddEntry, kept: Option<&[u8]>) -> Option<String> {
    let whole = || Some("the entire add".to_owned());
    let Some(record) = entry.decided() else { return whole() };
    let decision = &record.decision;
    if decision.code.outcome() == Outcome::Rejected || decision.code == DecisionCode::ExistingElsewhere {
        return whole();
    }
    if !decision.facts.data_differs {
        return None;
    }
    let lost = record.add.data.as_deref().unwrap_or(&NOTHING);
    let kept = kept.filter(|kept| kept.len() <= COMPARED_BYTES_MAX);
    let parts = kept.and_then(|kept| difference(lost, kept, becomes(decision.owner.as_ref()), &|_| true));
    parts.or_else(|| Some(line(lost, PREVIEW_CHARS_MAX)))
}

/// What the other data did or will do, as it stood when the add came.
fn becomes(owner: Option<&OwnerSeen>) -> &'static str {
    match owner.and_then(|owner| owner.state) {
        Some(JobState::Active) => "runs",
        Some(JobState::Completed | JobState::Failed) | None => "ran",
        Some(_) => "will run",
    }
}

/// `amount 24.9 (19.9 will run)`, of the parts that count. None when the two cannot be compared, or say the same.
pub fn difference(lost: &[u8], kept: &[u8], becomes: &str, counts: &dyn Fn(&str) -> bool) -> Option<String> {
    let mut parts = Vec::new();
    compare("", Raw::parse(lost).ok()?, Raw::parse(kept).ok()?, LEVELS, &mut parts);
    parts.retain(|part| counts(&part.path));
    let named: Vec<String> = parts.iter().take(PARTS_NAMED).map(|part| part.text(becomes)).collect();
    let more = match parts.len().saturating_sub(PARTS_NAMED) {
        0 => String::new(),
        more => format!(" and {} more", count(more as u64)),
    };
    (!named.is_empty()).then(|| named.join(", ") + &more)
}

/// A place in which two payloads differ.
struct Part<'a> {
    path: String,
    lost: Option<Raw<'a>>,
    kept: Option<Raw<'a>>,
}

impl Part<'_> {
    fn text(&self, becomes: &str) -> String {
        let instead = self.kept.map(|kept| line(kept.bytes(), KEPT_CHARS)).filter(|text| !text.ends_with('…'));
        let instead = instead.map_or_else(String::new, |text| format!(" ({text} {becomes})"));
        let path: String = visible(&self.path).chars().take(LOST_CHARS).collect();
        match self.lost {
            Some(lost) => format!("{path} {}{instead}", line(lost.bytes(), LOST_CHARS)).trim_start().to_owned(),
            None => format!("no {path}{instead}"),
        }
    }
}

fn compare<'a>(path: &str, lost: Raw<'a>, kept: Raw<'a>, levels: usize, parts: &mut Vec<Part<'a>>) {
    let (Value::Map(lost), Value::Map(kept), 1..) = (lost.value(), kept.value(), levels) else {
        if fingerprint(lost.bytes()) != fingerprint(kept.bytes()) {
            parts.push(Part { path: path.to_owned(), lost: Some(lost), kept: Some(kept) });
        }
        return;
    };
    let below = |name: &[u8]| {
        let name = String::from_utf8_lossy(name);
        if path.is_empty() { name.into_owned() } else { format!("{path}.{name}") }
    };
    let mut others: HashMap<Cow<'_, [u8]>, Raw<'_>> = members(kept).collect();
    for (name, value) in members(lost) {
        match others.remove(&name) {
            Some(other) => compare(&below(&name), value, other, levels - 1, parts),
            None => parts.push(Part { path: below(&name), lost: Some(value), kept: None }),
        }
    }
    let missing = members(kept).filter(|(name, _)| others.contains_key(name));
    parts.extend(missing.map(|(name, value)| Part { path: below(&name), lost: None, kept: Some(value) }));
}

fn members(map: Map<'_>) -> impl Iterator<Item = (Cow<'_, [u8]>, Raw<'_>)> {
    map.iter().filter(|(_, value)| !value.is_undefined())
}

#[cfg(test)]
#[path = "lost_tests.rs"]
mod lost_tests;
