//! The groups of adds that would have become one job each, as rows: those first that lose data, then the greatest.

use crate::adds::lost::difference;
use crate::api::view::{Chip, WhatIfAdd, WhatIfGroup, WhatIfValue};
use crate::payload::line;
use crate::text::words::visible;
use crate::whatif::foretell::Told;
use crate::whatif::judge::{Group, Judgement};
use onceover_wire::field_at;
use onceover_wire::fingerprint;
use onceover_wire::msgpack::{Raw, Value};
use std::cmp::Reverse;

/// Adds shown of a group.
const ADDS_SHOWN_MAX: usize = 20;
/// Parts shown of an add.
const PARTS_SHOWN_MAX: usize = 4;
/// Parts among which those are looked for in which the adds differ.
const PARTS_COMPARED_MAX: usize = 30;
/// Characters of what a group shares, and of a value.
const TITLE_CHARS_MAX: usize = 120;
const VALUE_CHARS_MAX: usize = 40;

/// `limit` groups behind the first `after`.
pub fn groups(judged: &Judgement, after: usize, limit: usize) -> Vec<WhatIfGroup> {
    let mut order: Vec<&Group> = judged.groups.iter().collect();
    order.sort_by_key(|group| (Reverse(group.other_data), Reverse(group.adds.len()), Reverse(group.adds.first())));
    order.into_iter().skip(after).take(limit).map(|group| judged.row(group)).collect()
}

impl Judgement {
    fn row(&self, group: &Group) -> WhatIfGroup {
        let names = self.names_of(group);
        let add = |add: &usize| WhatIfAdd {
            seq: self.copied.adds[*add].seq,
            at: self.copied.adds[*add].at.0,
            chip: chip(self.told[*add]),
            values: self.values(*add, &names),
        };
        WhatIfGroup {
            title: group.adds.first().map_or_else(String::new, |first| self.title(*first)),
            adds: group.adds.len() as u64,
            data: self.becomes(group),
            loses: group.other_data > 0,
            first: group.adds.iter().take(ADDS_SHOWN_MAX).map(add).collect(),
        }
    }

    fn data(&self, add: usize) -> &[u8] {
        self.copied.adds[add].data.as_deref().unwrap_or_default()
    }

    fn members(&self, add: usize) -> Option<Raw<'_>> {
        Raw::parse(self.data(add)).ok()
    }

    /// The parts that name a group: those of the rule, in the order in which they come, without what is always the same.
    pub fn titled_by(&self) -> Vec<&str> {
        let Some(same) = &self.rule.same else { return Vec::new() };
        let named = self.parts.named().filter(|(name, _)| same.iter().any(|part| **part == **name));
        let (tell, alike): (Vec<_>, Vec<_>) = named.partition(|(_, part)| part.distinct() > 1);
        (if tell.is_empty() { alike } else { tell }).into_iter().map(|(name, _)| name).collect()
    }

    /// What the adds of a group share: `2026-01214 · updated`.
    fn title(&self, add: usize) -> String {
        let names = self.titled_by();
        let Some(members) = self.members(add).filter(|_| !names.is_empty()) else {
            return line(self.data(add), TITLE_CHARS_MAX);
        };
        let part = |name: &&str| field_at(members, name).map_or_else(|| "–".to_owned(), short);
        names.iter().map(part).collect::<Vec<_>>().join(" · ")
    }

    /// What would have become of the data: the first that is lost tells how.
    fn becomes(&self, group: &Group) -> String {
        let [_, _, ..] = group.adds[..] else { return "no duplicates".to_owned() };
        let replaces = self.rule.replace;
        let lost = group.adds.iter().find_map(|add| {
            let owner = self.told[*add].owner().filter(|owner| self.parts.differ(*add, *owner))?;
            let (lost, runs) = if replaces { (owner, *add) } else { (*add, owner) };
            let counts = |part: &str| !self.parts.named().any(|(name, known)| name == part && known.tells_time());
            difference(self.data(lost), self.data(runs), "kept", &counts)
        });
        match lost {
            Some(lost) => format!("{}: {lost}", if replaces { "replaced" } else { "discarded" }),
            None if group.other_data > 0 => "different payload discarded".to_owned(),
            None => "identical payloads".to_owned(),
        }
    }

    /// The parts that are shown of a group's adds: those first in which they differ.
    fn names_of(&self, group: &Group) -> Vec<&str> {
        let is_shared =
            |name: &str| self.rule.same.as_ref().is_some_and(|same| same.iter().any(|part| **part == *name));
        let named = self.parts.named().filter(|(name, part)| !part.tells_time() && !is_shared(name));
        let of = |add: usize, name: &str| Some(fingerprint(field_at(self.members(add)?, name)?.bytes()));
        let shown = &group.adds[..group.adds.len().min(ADDS_SHOWN_MAX)];
        let is_one = |name: &str| shown.windows(2).all(|pair| of(pair[0], name) == of(pair[1], name));
        let mut names: Vec<&str> = named.map(|(name, _)| name).take(PARTS_COMPARED_MAX).collect();
        names.sort_by_cached_key(|name| is_one(name));
        names.truncate(PARTS_SHOWN_MAX);
        names
    }

    fn values(&self, add: usize, names: &[&str]) -> Vec<WhatIfValue> {
        let Some(members) = self.members(add) else { return Vec::new() };
        let owner = self.told[add].owner().and_then(|owner| self.members(owner));
        let value = |name: &&str| {
            let found = field_at(members, name)?;
            let before = owner.map(|owner| field_at(owner, name).map(|value| fingerprint(value.bytes())));
            let differs = before.is_some_and(|before| before != Some(fingerprint(found.bytes())));
            Some(WhatIfValue { part: visible(name), text: short(found), differs })
        };
        names.iter().filter_map(value).collect()
    }
}

/// A value in few characters; a text without its quotation marks.
fn short(value: Raw<'_>) -> String {
    let text = line(value.bytes(), VALUE_CHARS_MAX);
    match value.value() {
        Value::Str(_) => text.trim_matches('"').to_owned(),
        _ => text,
    }
}

fn chip(told: Told) -> Chip {
    match told {
        Told::Created => Chip::Created,
        Told::Moved(_) => Chip::Moved,
        Told::Returned(_) => Chip::Returned,
        Told::Extended(_) => Chip::Extended,
        Told::Replaced(_) => Chip::Replaced,
    }
}
