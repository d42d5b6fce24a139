//! A B-tree that counts its items, so that it finds them by rank as well as by value in logarithmic time.

use std::ops::Range;

const NODE_LEN_MAX: usize = if cfg!(test) { 4 } else { 64 };

/// A sequence that its owner keeps sorted. Empty nodes are removed but small ones are not merged, so the height is bounded by the
/// logarithm of the number of insertions.
pub(crate) struct RankTree<T> {
    len: usize,
    node: Node<T>,
}

enum Node<T> {
    Leaf(Vec<T>),
    Branch(Vec<RankTree<T>>),
}

impl<T> Default for RankTree<T> {
    fn default() -> Self {
        RankTree { len: 0, node: Node::Leaf(Vec::new()) }
    }
}

impl<T> RankTree<T> {
    fn branch(children: Vec<RankTree<T>>) -> Self {
        RankTree { len: children.iter().map(|child| child.len).sum(), node: Node::Branch(children) }
    }

    fn last(&self) -> Option<&T> {
        match &self.node {
            Node::Leaf(items) => items.last(),
            Node::Branch(children) => children.last()?.last(),
        }
    }

    /// Returns the rank of the first item for which `is_before` is false.
    pub(crate) fn partition_point(&self, is_before: &impl Fn(&T) -> bool) -> usize {
        match &self.node {
            Node::Leaf(items) => items.partition_point(is_before),
            Node::Branch(children) => {
                let index = children.partition_point(|child| child.last().is_some_and(is_before));
                let skipped: usize = children[..index].iter().map(|child| child.len).sum();
                skipped + children.get(index).map_or(0, |child| child.partition_point(is_before))
            }
        }
    }

    pub(crate) fn insert(&mut self, rank: usize, item: T) {
        if let Some(right) = self.insert_and_split(rank, item) {
            *self = RankTree::branch(vec![std::mem::take(self), right]);
        }
    }

    /// Returns the right half of this node if it became too large.
    fn insert_and_split(&mut self, rank: usize, item: T) -> Option<Self> {
        self.len += 1;
        let right = match &mut self.node {
            Node::Leaf(items) => {
                items.insert(rank, item);
                let right = split(items)?;
                RankTree { len: right.len(), node: Node::Leaf(right) }
            }
            Node::Branch(children) => {
                let (index, rank) = locate(children, rank);
                let right = children[index].insert_and_split(rank, item)?;
                children.insert(index + 1, right);
                RankTree::branch(split(children)?)
            }
        };
        self.len -= right.len;
        Some(right)
    }

    pub(crate) fn remove(&mut self, rank: usize) -> T {
        self.len -= 1;
        let children = match &mut self.node {
            Node::Leaf(items) => return items.remove(rank),
            Node::Branch(children) => children,
        };
        let (index, rank) = locate(children, rank);
        let item = children[index].remove(rank);
        if children[index].len == 0 {
            children.remove(index);
        }
        if children.len() == 1 {
            *self = children.remove(0);
        }
        item
    }

    /// Visits the items with these ranks in order. The range must lie within the tree.
    pub(crate) fn for_each(&self, ranks: Range<usize>, visit: &mut impl FnMut(&T)) {
        match &self.node {
            Node::Leaf(items) => items[ranks].iter().for_each(visit),
            Node::Branch(children) => {
                let (index, mut start) = locate(children, ranks.start);
                let mut left = ranks.len();
                for child in &children[index..] {
                    if left == 0 {
                        break;
                    }
                    let count = left.min(child.len - start);
                    child.for_each(start..start + count, visit);
                    (start, left) = (0, left - count);
                }
            }
        }
    }
}

fn split<T>(items: &mut Vec<T>) -> Option<Vec<T>> {
    let right = (items.len() > NODE_LEN_MAX).then(|| items.split_off(NODE_LEN_MAX / 2))?;
    items.shrink_to_fit();
    Some(right)
}

/// Returns the child that holds a rank, and the rank within it. The rank after the last item belongs to the last child.
fn locate<T>(children: &[RankTree<T>], mut rank: usize) -> (usize, usize) {
    let mut index = 0;
    while index + 1 < children.len() && rank >= children[index].len {
        rank -= children[index].len;
        index += 1;
    }
    (index, rank)
}
