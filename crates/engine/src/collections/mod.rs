//! General-purpose data structures that do not depend on the job model.

pub(crate) mod hash_index;
pub(crate) mod ranked_set;
pub(crate) mod seeded_hash;
pub(crate) mod slab;
pub(crate) mod sorted_index;
