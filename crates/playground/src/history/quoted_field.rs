//! Finds the field that best tells the payloads of a history apart.

use super::labels::collect_pointers;
use super::record::{KeyRecord, RecordedAdd};
use onceover_backend::incidental::is_incidental;
use onceover_views::text::words::{code, keep_ends};
use serde_json::Value;
use std::collections::HashSet;

/// The distinct payloads that are compared.
const PAYLOADS_MAX: usize = 20;
const VALUE_END_CHARS: usize = 18;

/// A JSON pointer.
pub struct QuotedField(String);

impl QuotedField {
    /// Returns `None` if the known payloads do not differ.
    pub fn find(record: &KeyRecord) -> Option<QuotedField> {
        let mut seen = HashSet::new();
        let known = record.adds.iter().rev().filter_map(|add| add.payload.as_ref());
        let distinct = known.filter(|payload| seen.insert(payload.fingerprint));
        let payloads: Vec<&Value> = distinct.filter_map(|payload| payload.json.as_ref()).take(PAYLOADS_MAX).collect();
        let mut best = None;
        for payload in [payloads.first()?, payloads.last()?] {
            let mut pointers = Vec::new();
            collect_pointers(payload, String::new(), &mut pointers);
            for pointer in pointers {
                let texts: HashSet<_> = payloads.iter().map(|other| other.pointer(&pointer).map(shortened)).collect();
                let value = payload.pointer(&pointer)?;
                let name = pointer.rsplit('/').next().unwrap_or_default();
                let rank = (!is_incidental(name, value, None), texts.len(), value.is_string());
                if texts.len() > 1 && best.as_ref().is_none_or(|(other, _)| rank > *other) {
                    best = Some((rank, pointer));
                }
            }
        }
        best.map(|(_, pointer)| QuotedField(pointer))
    }

    /// Returns a text such as `title: "Draft"`, or `None` if the add's payload is unknown.
    pub fn quote(&self, add: &RecordedAdd) -> Option<String> {
        let path = self.0.trim_start_matches('/').replace('/', ".").replace("~1", "/").replace("~0", "~");
        Some(match add.payload.as_ref()?.json.as_ref()?.pointer(&self.0) {
            Some(value) if path.is_empty() => code(&shortened(value)),
            Some(value) => code(&format!("{path}: {}", shortened(value))),
            None => format!("No {}", code(&path)),
        })
    }
}

/// Keeps both ends of a long value, because related values often differ at one of them.
fn shortened(value: &Value) -> String {
    let text = value.to_string();
    keep_ends(&text, VALUE_END_CHARS).unwrap_or(text)
}
