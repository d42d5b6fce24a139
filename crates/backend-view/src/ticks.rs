//! Combines the ticks of each schedule into one row of a connection's add list. A tick is the add of a scheduled run.

use onceover_backend::{Add, JobState, QueueName};
use onceover_views::api::view::AddGroup;
use std::collections::HashMap;

/// What the ticks in one row share: the queue, the schedule and the decision.
type Series<'a> = (&'a QueueName, &'a str, &'a str);

pub fn series(add: &Add) -> Option<Series<'_>> {
    Some((&add.queue, add.schedule.as_deref()?, add.decision.as_str()))
}

#[derive(Default)]
pub struct Ticks<'a>(HashMap<Series<'a>, AddGroup>);

impl<'a> Ticks<'a> {
    /// Takes numbered adds, newest first.
    pub fn count(adds: impl Iterator<Item = (u64, &'a Add)>) -> Ticks<'a> {
        let mut groups = HashMap::new();
        for (seq, add) in adds {
            if let Some(series) = series(add) {
                groups.entry(series).or_insert(AddGroup { first_seq: seq, count: 0 }).count += 1;
            }
        }
        Ticks(groups)
    }

    /// Returns the group of which this add is the newest tick.
    pub fn group(&self, seq: u64, add: &'a Add) -> Option<AddGroup> {
        self.0.get(&series(add)?).copied().filter(|group| group.first_seq == seq)
    }

    /// Returns whether the add is in the row of a newer tick. A failed run keeps its own row.
    pub fn hides(&self, seq: u64, add: &'a Add) -> bool {
        let is_older = series(add).and_then(|series| self.0.get(&series)).is_some_and(|group| group.first_seq != seq);
        is_older && add.trace.end.as_ref().is_none_or(|end| end.state != JobState::Failed)
    }
}
