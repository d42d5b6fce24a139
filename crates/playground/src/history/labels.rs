//! Numbers and labels the payloads of a history.

use super::record::{KeyRecord, RecordedPayload};
use onceover_views::text::words::{capitalize, visible};
use serde_json::Value;
use std::collections::{HashMap, HashSet};

/// A longer label would be cut on the timeline.
const LABEL_CHARS_MAX: usize = 12;
/// The fields that are tried as labels.
const FIELDS_MAX: usize = 64;

pub enum Label {
    /// A name such as `v2`.
    Version(String),
    /// The user's own words, from a field of the payload.
    Value(String),
    /// The position of an add, used if some payloads are unknown.
    Add(usize),
    /// The position of a job among those whose add is not in the log.
    OlderJob(usize),
}

impl Label {
    pub fn text(&self) -> String {
        match self {
            Label::Version(text) | Label::Value(text) => text.clone(),
            Label::Add(position) => format!("add {position}"),
            Label::OlderJob(1) => "older job".to_owned(),
            Label::OlderJob(position) => format!("older job {position}"),
        }
    }

    /// Names the payload in a sentence, where the user's own words need quotation marks.
    pub fn in_sentence(&self, is_first_word: bool) -> String {
        match self {
            Label::Value(text) => format!("“{text}”"),
            Label::Add(_) if is_first_word => capitalize(&self.text()),
            Label::OlderJob(_) if is_first_word => format!("The {}", self.text()),
            _ => self.text(),
        }
    }

    pub fn is_position(&self) -> bool {
        matches!(self, Label::Add(_) | Label::OlderJob(_))
    }
}

/// Equal payloads have the same version. Each unknown payload has its own.
pub struct Versions {
    pub of_add: Vec<u32>,
    pub of_job: Vec<u32>,
    pub labels: Vec<Label>,
}

impl Versions {
    pub fn new(record: &KeyRecord) -> Versions {
        let mut seen = HashSet::new();
        let known = record.adds.iter().filter_map(|add| add.payload.as_ref());
        let distinct: Vec<&RecordedPayload> = known.filter(|payload| seen.insert(payload.fingerprint)).collect();
        let is_all_known = record.adds.iter().all(|add| add.payload.is_some());
        let mut by_field = field_labels(&distinct, &reserved_labels(record)).unwrap_or_default().into_iter();
        let (mut labels, mut numbers) = (Vec::new(), HashMap::new());
        let mut push = |label: Option<Label>| {
            labels.push(label.unwrap_or_else(|| Label::Version(format!("v{}", labels.len() + 1))));
            labels.len() as u32
        };
        // One add's position cannot name a payload that several jobs have.
        let mut jobs_with = HashMap::<u64, usize>::new();
        for payload in record.jobs.iter().filter_map(|job| record.adds[job.add?].payload.as_ref()) {
            *jobs_with.entry(payload.fingerprint).or_default() += 1;
        }
        let is_shared = |payload: &RecordedPayload| jobs_with.get(&payload.fingerprint).is_some_and(|jobs| *jobs > 1);
        let of_add: Vec<u32> = (1..)
            .zip(&record.adds)
            .map(|(position, add)| {
                let by_position = || (!is_all_known).then_some(Label::Add(position));
                match &add.payload {
                    Some(payload) => *numbers
                        .entry(payload.fingerprint)
                        .or_insert_with(|| push(by_field.next().or(by_position().filter(|_| !is_shared(payload))))),
                    None => push(by_position()),
                }
            })
            .collect();
        let mut unlogged = (1..).map(Label::OlderJob);
        let of_job =
            record.jobs.iter().map(|job| job.add.map_or_else(|| push(unlogged.next()), |add| of_add[add])).collect();
        Versions { of_add, of_job, labels }
    }
}

/// Returns the labels of the unknown payloads, which no other payload may have.
fn reserved_labels(record: &KeyRecord) -> HashSet<String> {
    let adds = (1..).zip(&record.adds).filter(|(_, add)| add.payload.is_none()).map(|(at, _)| Label::Add(at));
    let jobs = (1..=record.jobs.iter().filter(|job| job.add.is_none()).count()).map(Label::OlderJob);
    adds.chain(jobs).map(|label| label.text()).collect()
}

/// Labels the payloads with a field whose short values tell them all apart. Words are preferred to numbers.
fn field_labels(payloads: &[&RecordedPayload], reserved: &HashSet<String>) -> Option<Vec<Label>> {
    let values: Vec<&Value> = payloads.iter().map(|payload| payload.json.as_ref()).collect::<Option<_>>()?;
    let [first, _, ..] = values[..] else { return None };
    let mut pointers = Vec::new();
    collect_pointers(first, String::new(), &mut pointers);
    pointers.sort_by_key(|pointer| !first.pointer(pointer).is_some_and(Value::is_string));
    pointers.iter().find_map(|pointer| {
        let field = pointer.rsplit('/').find(|name| name.parse::<usize>().is_err()).unwrap_or_default();
        let mut seen = HashSet::new();
        let mut is_unique = |label: &Label| !reserved.contains(&label.text()) && seen.insert(label.text());
        values.iter().map(|value| label(field, value.pointer(pointer)?).filter(&mut is_unique)).collect()
    })
}

pub fn collect_pointers(value: &Value, pointer: String, found: &mut Vec<String>) {
    match value {
        _ if found.len() == FIELDS_MAX => {}
        Value::Object(fields) => {
            for (name, value) in fields {
                collect_pointers(value, format!("{pointer}/{}", name.replace('~', "~0").replace('/', "~1")), found);
            }
        }
        Value::Array(items) => items
            .iter()
            .enumerate()
            .for_each(|(index, value)| collect_pointers(value, format!("{pointer}/{index}"), found)),
        _ => found.push(pointer),
    }
}

/// A value that is not a word gets the name of its field, as in `amount=2`.
fn label(field: &str, value: &Value) -> Option<Label> {
    let label = match value {
        Value::String(text) if text.contains(char::is_alphabetic) => text.clone(),
        Value::Number(number) if matches!(field, "v" | "version") => format!("v{number}"),
        _ if field.is_empty() => value.to_string(),
        Value::String(text) => format!("{field}={text}"),
        _ => format!("{field}={value}"),
    };
    let is_version = label.strip_prefix('v').is_some_and(|number| number.parse::<u64>().is_ok());
    let kind = if is_version { Label::Version } else { Label::Value };
    (label.chars().count() <= LABEL_CHARS_MAX).then(|| kind(visible(&label)))
}
