//! Sorted sets: a map from members to scores, and a tree ordered by score and then member.

use crate::Bytes;
use crate::change::Log;
use crate::types::rank_tree::RankTree;
use crate::types::{ElementStep, Map, MapStep};
use std::ops::Range;

const SCORE_BYTES: usize = size_of::<f64>();

#[derive(Clone)]
pub(crate) struct Scored {
    /// Never NaN.
    pub(crate) score: f64,
    pub(crate) member: Bytes,
}

#[derive(Default)]
pub(crate) struct SortedSet {
    scores: Map<f64>,
    order: RankTree<Scored>,
}

impl SortedSet {
    pub(crate) fn len(&self) -> usize {
        self.scores.len()
    }

    pub(crate) fn scores(&self) -> &Map<f64> {
        &self.scores
    }

    pub(crate) fn score(&self, member: &[u8]) -> Option<f64> {
        self.scores.get(member).copied()
    }

    pub(crate) fn rank(&self, member: &[u8]) -> Option<usize> {
        Some(self.rank_of(self.score(member)?, member))
    }

    /// Returns the rank of the first member for which `is_before` is false.
    pub(crate) fn partition_point(&self, is_before: impl Fn(&Scored) -> bool) -> usize {
        self.order.partition_point(&is_before)
    }

    pub(crate) fn range(&self, ranks: Range<usize>) -> Vec<Scored> {
        let mut found = Vec::with_capacity(ranks.len());
        self.order.for_each(ranks, &mut |item| found.push(item.clone()));
        found
    }

    pub(crate) fn load(&mut self, member: Bytes, score: &[u8]) -> Option<()> {
        let score = f64::from_be_bytes(score.try_into().ok()?);
        (!score.is_nan() && !self.scores.contains_key(&member)).then(|| self.insert(member, score))
    }

    pub(crate) fn set(&mut self, member: &[u8], score: f64, log: &mut Log) {
        let (member, previous, step) = match self.scores.get_full(member) {
            Some((index, _, &old)) => (self.take_from_order(index), Some(SCORE_BYTES), MapStep::Replaced(index, old)),
            None => (member.into(), None, MapStep::Appended),
        };
        log.step(ElementStep::SortedSet(step));
        log.put(&member, &score.to_be_bytes().into(), previous);
        self.insert(member, score);
    }

    pub(crate) fn remove_at(&mut self, rank: usize, log: &mut Log) -> Scored {
        let removed = self.order.remove(rank);
        if let Some((index, member, score)) = self.scores.swap_remove_full(&removed.member) {
            log.step(ElementStep::SortedSet(MapStep::Removed(index, member, score)));
        }
        log.delete(removed.member.clone(), SCORE_BYTES);
        removed
    }

    pub(super) fn reverse(&mut self, step: MapStep<f64>) {
        match step {
            MapStep::Appended => {
                self.take_from_order(self.len() - 1);
                self.scores.pop();
            }
            MapStep::Replaced(index, score) => {
                let member = self.take_from_order(index);
                self.insert(member, score);
            }
            MapStep::Removed(index, member, score) => {
                self.insert(member, score);
                self.scores.swap_indices(index, self.len() - 1);
            }
        }
    }

    /// Removes a member from the tree only. `index` is its index in the map.
    fn take_from_order(&mut self, index: usize) -> Bytes {
        let (member, score) = self.scores.get_index(index).expect("the caller has found the member");
        self.order.remove(self.rank_of(*score, member)).member
    }

    fn insert(&mut self, member: Bytes, score: f64) {
        self.order.insert(self.rank_of(score, &member), Scored { score, member: member.clone() });
        self.scores.insert(member, score);
    }

    fn rank_of(&self, score: f64, member: &[u8]) -> usize {
        self.partition_point(|item| (item.score, &*item.member) < (score, member))
    }
}
