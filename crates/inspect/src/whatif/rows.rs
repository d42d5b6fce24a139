//! Formats groups of adds as rows, ordered by number of differing payloads and then by size.

use crate::adds::lost::difference;
use crate::whatif::analysis::{Analysis, Group};
use crate::whatif::simulate::Prediction;
use onceover_views::api::view::{Chip, WhatIfAdd, WhatIfGroup, WhatIfValue};
use onceover_views::payload::line;
use onceover_views::text::words::visible;
use onceover_wire::msgpack::{Raw, Value};
use onceover_wire::{field_at, fingerprint};
use std::cmp::Reverse;

/// Adds shown per group.
const ADDS_SHOWN_MAX: usize = 20;
/// Fields shown per add.
const FIELDS_SHOWN_MAX: usize = 4;
/// Fields searched for differences within a group.
const FIELDS_COMPARED_MAX: usize = 30;
const TITLE_CHARS_MAX: usize = 120;
const VALUE_CHARS_MAX: usize = 40;

/// Returns up to `limit` rows, skipping the first `after`.
pub fn groups(analysis: &Analysis, after: usize, limit: usize) -> Vec<WhatIfGroup> {
    let mut order: Vec<&Group> = analysis.groups.iter().collect();
    order.sort_by_key(|group| {
        (Reverse(group.notable_differences), Reverse(group.adds.len()), Reverse(group.adds.first()))
    });
    order.into_iter().skip(after).take(limit).map(|group| analysis.row(group)).collect()
}

impl Analysis {
    fn row(&self, group: &Group) -> WhatIfGroup {
        let names = self.displayed_fields(group);
        let add = |add: &usize| WhatIfAdd {
            seq: self.sample.adds[*add].seq,
            at: self.sample.adds[*add].at.0,
            chip: chip(self.predictions[*add]),
            values: self.values(*add, &names),
        };
        WhatIfGroup {
            title: group.adds.first().map_or_else(String::new, |first| self.title(*first)),
            adds: group.adds.len() as u64,
            data: self.payload_outcome(group),
            has_notable_differences: group.notable_differences > 0,
            first: group.adds.iter().take(ADDS_SHOWN_MAX).map(add).collect(),
        }
    }

    fn payload(&self, add: usize) -> &[u8] {
        self.sample.adds[add].data.as_deref().unwrap_or_default()
    }

    fn parsed_payload(&self, add: usize) -> Option<Raw<'_>> {
        Raw::parse(self.payload(add)).ok()
    }

    /// Returns the rule's fields in payload order, omitting constant fields unless all are constant.
    pub fn title_fields(&self) -> Vec<&str> {
        let Some(same) = &self.rule.fields else { return Vec::new() };
        let named = self.fields.named().filter(|(name, _)| same.iter().any(|field| **field == **name));
        let (varying, constant): (Vec<_>, Vec<_>) = named.partition(|(_, field)| field.distinct_values() > 1);
        (if varying.is_empty() { constant } else { varying }).into_iter().map(|(name, _)| name).collect()
    }

    /// Formats the values that a group's adds share, for example `2026-01214 · updated`.
    fn title(&self, add: usize) -> String {
        let names = self.title_fields();
        let Some(payload) = self.parsed_payload(add).filter(|_| !names.is_empty()) else {
            return line(self.payload(add), TITLE_CHARS_MAX);
        };
        let field = |name: &&str| field_at(payload, name).map_or_else(|| "–".to_owned(), format_value);
        names.iter().map(field).collect::<Vec<_>>().join(" · ")
    }

    /// Describes how a group's payloads differ, using the first difference that is not a timestamp as the example.
    fn payload_outcome(&self, group: &Group) -> String {
        let [_, _, ..] = group.adds[..] else { return "no duplicates".to_owned() };
        let example = group.adds.iter().find_map(|add| {
            let differs = |owner: &usize| self.fields.differ_beyond_timestamps(*add, *owner);
            let owner = self.predictions[*add].owner().filter(differs)?;
            let (ignored, kept) = if self.rule.replace { (owner, *add) } else { (*add, owner) };
            let is_compared =
                |path: &str| !self.fields.named().any(|(name, field)| name == path && field.is_timestamp());
            difference(self.payload(ignored), self.payload(kept), "kept", &is_compared)
        });
        let differs_beyond_timestamps = |add: &usize| {
            self.predictions[*add].owner().is_some_and(|owner| self.fields.differ_beyond_timestamps(*add, owner))
        };
        match example {
            Some(example) => format!("{}: {example}", if self.rule.replace { "replaced" } else { "discarded" }),
            None if group.different_payloads == 0 => "identical payloads".to_owned(),
            None if group.adds.iter().any(differs_beyond_timestamps) => "payloads differ".to_owned(),
            None => "only timestamps differ".to_owned(),
        }
    }

    /// Selects the fields to show for a group, preferring those whose values differ.
    fn displayed_fields(&self, group: &Group) -> Vec<&str> {
        let is_shared =
            |name: &str| self.rule.fields.as_ref().is_some_and(|same| same.iter().any(|field| **field == *name));
        let named = self.fields.named().filter(|(name, field)| !field.is_timestamp() && !is_shared(name));
        let value_hash = |add: usize, name: &str| Some(fingerprint(field_at(self.parsed_payload(add)?, name)?.bytes()));
        let shown = &group.adds[..group.adds.len().min(ADDS_SHOWN_MAX)];
        let is_constant =
            |name: &str| shown.windows(2).all(|pair| value_hash(pair[0], name) == value_hash(pair[1], name));
        let mut names: Vec<&str> = named.map(|(name, _)| name).take(FIELDS_COMPARED_MAX).collect();
        names.sort_by_cached_key(|name| is_constant(name));
        names.truncate(FIELDS_SHOWN_MAX);
        names
    }

    fn values(&self, add: usize, names: &[&str]) -> Vec<WhatIfValue> {
        let Some(payload) = self.parsed_payload(add) else { return Vec::new() };
        let owner = self.predictions[add].owner().and_then(|owner| self.parsed_payload(owner));
        let value = |name: &&str| {
            let found = field_at(payload, name)?;
            let before = owner.map(|owner| field_at(owner, name).map(|value| fingerprint(value.bytes())));
            let differs = before.is_some_and(|before| before != Some(fingerprint(found.bytes())));
            Some(WhatIfValue { part: visible(name), text: format_value(found), differs })
        };
        names.iter().filter_map(value).collect()
    }
}

/// Formats a truncated value, without quotes if it is a string.
fn format_value(value: Raw<'_>) -> String {
    let text = line(value.bytes(), VALUE_CHARS_MAX);
    match value.value() {
        Value::Str(_) => text.trim_matches('"').to_owned(),
        _ => text,
    }
}

fn chip(prediction: Prediction) -> Chip {
    match prediction {
        Prediction::Created => Chip::Created,
        Prediction::Transferred(_) => Chip::Moved,
        Prediction::Deduplicated(_) => Chip::Returned,
        Prediction::Extended(_) => Chip::Extended,
        Prediction::Replaced(_) => Chip::Replaced,
    }
}
