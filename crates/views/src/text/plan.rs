//! Describes the consequences of a plan and the jobs that it skips.

use crate::text::words::{code, plural};
use onceover_backend::{Consequence, Refusal, Target};

/// The number of different reasons for skipping that a preview lists.
const REASONS_MAX: usize = 5;

/// Counts jobs by a reason, and remembers the first job of each.
pub struct Reasons<R> {
    groups: Vec<(R, String, u64)>,
    /// Jobs whose reason did not fit.
    others: u64,
}

impl<R> Default for Reasons<R> {
    fn default() -> Reasons<R> {
        Reasons { groups: Vec::new(), others: 0 }
    }
}

impl<R: Clone> Reasons<R> {
    fn add_by(&mut self, reason: &R, id: impl FnOnce() -> String, is_same: impl Fn(&R) -> bool) {
        let is_full = self.groups.len() == REASONS_MAX;
        match self.groups.iter_mut().find(|(known, ..)| is_same(known)) {
            Some((.., jobs)) => *jobs += 1,
            None if is_full => self.others += 1,
            None => self.groups.push((reason.clone(), id(), 1)),
        }
    }
}

impl Reasons<Consequence> {
    pub fn add(&mut self, consequence: &Consequence, id: impl FnOnce() -> String) {
        self.add_by(consequence, id, |known| known.is_same_kind(consequence));
    }

    /// Returns one note for each kind of consequence.
    pub fn notes(&self) -> impl Iterator<Item = String> {
        self.groups.iter().map(|(consequence, id, jobs)| match jobs {
            1 => format!("Job {}: {consequence}", code(id)),
            _ => format!("{}, such as {}: {consequence}", plural(*jobs, "job"), code(id)),
        })
    }
}

impl Reasons<Refusal> {
    pub fn add(&mut self, refusal: &Refusal, id: impl FnOnce() -> String) {
        self.add_by(refusal, id, |known| match (known, refusal) {
            (Refusal::NotNamed(known), Refusal::NotNamed(consequence)) => known.is_same_kind(consequence),
            _ => known == refusal,
        });
    }

    /// Returns one note for each reason why jobs will be skipped.
    pub fn notes(&self) -> impl Iterator<Item = String> {
        let notes = self.groups.iter().map(|(refusal, id, jobs)| match (refusal, jobs) {
            (Refusal::NotNamed(_), 1) => format!("Job {} will be skipped: {refusal}", code(id)),
            (Refusal::NotNamed(_), _) => {
                format!("{} will be skipped, such as {}: {refusal}", plural(*jobs, "job"), code(id))
            }
            _ => format!("{} will be skipped: {refusal}", plural(*jobs, "job")),
        });
        notes.chain(
            (self.others > 0).then(|| format!("{} will be skipped for other reasons.", plural(self.others, "job"))),
        )
    }
}

/// Returns the notes of a preview: first what the change does to other work, then which jobs it skips.
pub fn notes<T>(targets: &[Target<T>], skipped: &[(T, Refusal)], id: impl Fn(&T) -> String) -> Vec<String> {
    if let ([only], []) = (targets, skipped) {
        return only.consequences.iter().map(ToString::to_string).collect();
    }
    let (mut consequences, mut refusals) = (Reasons::<Consequence>::default(), Reasons::<Refusal>::default());
    for target in targets {
        target.consequences.iter().for_each(|consequence| consequences.add(consequence, || id(&target.job)));
    }
    skipped.iter().for_each(|(job, refusal)| refusals.add(refusal, || id(job)));
    consequences.notes().chain(refusals.notes()).collect()
}

/// Joins notes into one paragraph.
pub fn joined(notes: impl IntoIterator<Item = String>) -> Option<String> {
    notes.into_iter().reduce(|first, second| format!("{first} {second}"))
}
