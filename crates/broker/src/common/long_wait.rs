//! Detects a wait that has lasted 30s. It counts checks instead of reading a clock, so a suspended process raises no false alarm.

use std::time::Duration;

pub const CHECK_INTERVAL: Duration = Duration::from_secs(5);
/// With [`CHECK_INTERVAL`], this makes 30s.
const CHECKS_MAX: u32 = 6;

#[derive(Debug, Default)]
pub struct LongWait {
    progress: Option<u64>,
    checks: u32,
}

impl LongWait {
    /// Returns true once for each wait in which `progress` has not changed for 30s. `None` means that nothing is waiting.
    pub fn check(&mut self, progress: Option<u64>) -> bool {
        if progress.is_none() || progress != self.progress {
            *self = LongWait { progress, checks: 0 };
            return false;
        }
        self.checks = self.checks.saturating_add(1);
        self.checks == CHECKS_MAX
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_long_wait_is_reported_once() {
        let mut wait = LongWait::default();
        let mut reports = |progress, checks| Vec::from_iter((0..checks).filter(|_| wait.check(progress)));
        assert!(reports(None, 20).is_empty());
        assert!(reports(Some(1), 6).is_empty());
        assert_eq!(reports(Some(2), 20), [6]);
        assert_eq!(reports(Some(3), 20), [6]);
    }
}
