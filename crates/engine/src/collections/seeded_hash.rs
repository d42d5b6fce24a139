//! Seeded hashing for strings that clients choose: job IDs, deduplication keys and queue names.
//!
//! Colliding strings cannot be found without the seed. With a predictable hash, 40,000 colliding strings would make every lookup scan
//! all of them and freeze the broker. Numbers that the engine assigns itself (generations, entries, connections) need no such
//! protection and use a faster hash.
//!
//! The seed is passed to the engine, so that a run can be reproduced exactly. The order of outputs must never depend on it.

use std::hash::{BuildHasher, DefaultHasher, Hasher};

/// Builds standard library hashers (SipHash 1-3) that have been fed a secret seed. SipHash is designed for this purpose and needs no
/// extra crate. Hashing a string takes about 20ns, compared with several microseconds for a whole add.
#[derive(Clone, Debug, Default)]
pub(crate) struct SeededHasher {
    seeded: DefaultHasher,
}

impl SeededHasher {
    pub(crate) fn new(seed: u128) -> SeededHasher {
        let mut seeded = DefaultHasher::new();
        seeded.write(&seed.to_ne_bytes());
        SeededHasher { seeded }
    }
}

impl BuildHasher for SeededHasher {
    type Hasher = DefaultHasher;

    fn build_hasher(&self) -> DefaultHasher {
        self.seeded.clone()
    }
}

#[cfg(test)]
mod hashing_tests {
    use super::*;

    #[test]
    fn the_hash_depends_on_the_seed() {
        let of = |seed, text: &str| SeededHasher::new(seed).hash_one(text);
        assert_eq!(of(7, "text"), of(7, "text"));
        assert_ne!(of(7, "text"), of(8, "text"));
        assert_ne!(of(7, "text"), of(7 << 64, "text"));
    }

    #[test]
    fn texts_that_collide_without_a_seed_do_not() {
        // These strings are crafted to collide in `rustc_hash`. `tests/hostile/attacks.py` sends such strings to a broker.
        let texts = (0..1_000).map(|number| format!("XLYo4nhV9VMfGlHzmmmmmmmmmmmmmmmmc/${{#VXk{number:08}"));
        let (mut keyed, mut plain) = (std::collections::BTreeSet::new(), std::collections::BTreeSet::new());
        for text in texts {
            keyed.insert(SeededHasher::new(1).hash_one(&text));
            plain.insert(rustc_hash::FxBuildHasher.hash_one(&text));
        }
        assert_eq!((keyed.len(), plain.len()), (1_000, 1));
    }
}
