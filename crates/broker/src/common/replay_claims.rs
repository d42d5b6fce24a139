//! Lets only one of several overlapping recoveries replay an add. Each reads the add's status before it sends, so a claim needs to last
//! only for the time between those two steps.

use parking_lot::Mutex;
use std::collections::{HashSet, VecDeque};
use std::sync::Arc;
use std::time::{Duration, Instant};

const CLAIM_DURATION: Duration = Duration::from_secs(60);
const CLAIMS_MAX: usize = 100_000;

/// Clones share the claims.
#[derive(Clone, Debug, Default)]
pub struct ReplayClaims(Arc<Mutex<Claims>>);

#[derive(Debug, Default)]
struct Claims {
    adds: HashSet<u64>,
    /// Oldest first.
    times: VecDeque<(Instant, u64)>,
}

impl Claims {
    fn expire(&mut self) {
        while let Some(&(at, seq)) = self.times.front()
            && (at.elapsed() > CLAIM_DURATION || self.times.len() > CLAIMS_MAX)
        {
            self.times.pop_front();
            self.adds.remove(&seq);
        }
    }
}

impl ReplayClaims {
    pub fn is_claimed(&self, seq: u64) -> bool {
        let mut claims = self.0.lock();
        claims.expire();
        claims.adds.contains(&seq)
    }

    /// Lets the next recovery send an add whose replay was rejected or rolled back.
    pub fn release(&self, seq: u64) {
        let mut claims = self.0.lock();
        if claims.adds.remove(&seq) {
            claims.times.retain(|(_, claimed)| *claimed != seq);
        }
    }

    /// Returns false if the add `seq` was already claimed.
    pub fn claim(&self, seq: u64) -> bool {
        let mut claims = self.0.lock();
        claims.expire();
        let is_first = claims.adds.insert(seq);
        if is_first {
            claims.times.push_back((Instant::now(), seq));
        }
        is_first
    }
}
