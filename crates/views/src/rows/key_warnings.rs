//! The key alerts that need a count of every add, which the local server has for all its queues.

use crate::api::view::{KeyAlert, KeyAlertCode};
use crate::rows::alert_codes::{AlertCodes, severity};
use crate::text::words::plural;
use onceover_engine::time::Millis;

/// The names of these alerts in a filter.
pub const NAMES: [&str; 4] = ["no_worker", "paused", "starving", "data_lost"];
/// How long a ready job with duplicates may wait before its queue is reported as paused or without workers.
pub const READY_WAIT_MAX: Millis = Millis(30_000);
/// A job that has never started is starving after more than this many replacements or extensions.
pub const POSTPONEMENTS_MAX: u64 = 50;
/// A job is no longer being postponed once it has not been replaced for this long.
pub const POSTPONED_WITHIN: Millis = Millis(5 * 60_000);

/// A key's adds since its owner was created, and the state of that owner and its queue.
#[derive(Clone, Copy, Debug, Default)]
pub struct WarningFacts {
    pub deduplicated: u64,
    pub discarded_payloads: u64,
    pub replaced: u64,
    pub extended: u64,
    /// How long the owner has been ready to run; `None` if it is not.
    pub ready_for: Option<Millis>,
    /// Whether the owner is unfinished and has never run.
    pub is_unstarted: bool,
    pub has_delay: bool,
    pub is_paused: bool,
    pub has_worker: bool,
}

impl WarningFacts {
    #[inline]
    pub fn insert_codes(&self, codes: &mut AlertCodes) {
        let has_waited = self.deduplicated > 0 && self.ready_for >= Some(READY_WAIT_MAX);
        codes.insert_if(KeyAlertCode::DataLost, self.discarded_payloads > 0);
        codes.insert_if(KeyAlertCode::NoWorker, has_waited && !self.is_paused && !self.has_worker);
        codes.insert_if(KeyAlertCode::Paused, has_waited && self.is_paused);
        codes.insert_if(
            KeyAlertCode::Starving,
            self.is_unstarted && self.replaced.max(self.extended) > POSTPONEMENTS_MAX,
        );
    }

    /// Returns `None` for a code that is not one of [`NAMES`].
    pub fn alert(&self, code: KeyAlertCode, since: Option<i64>) -> Option<KeyAlert> {
        let duplicates =
            format!("An unfinished job holds this key, and {} deduplicated.", adds_were(self.deduplicated));
        let (title, text) = match code {
            KeyAlertCode::NoWorker => ("The queue has no workers".to_owned(), duplicates.as_str()),
            KeyAlertCode::Paused => ("The queue is paused".to_owned(), duplicates.as_str()),
            KeyAlertCode::Starving => self.describe_starving(),
            KeyAlertCode::DataLost => (
                format!("{} had a different payload", plural(self.discarded_payloads, "duplicate")),
                "Discarded payloads are available only in the add log.",
            ),
            _ => return None,
        };
        Some(KeyAlert { code, severity: severity(code), title, text: text.to_owned(), since, heals_at: None })
    }

    /// Only `replace` with a delay postpones a job.
    fn describe_starving(&self) -> (String, &'static str) {
        if self.extended > self.replaced {
            let title = format!("Extended {}, and the job has not started", plural(self.extended, "time"));
            return (title, "Each add with `extend` resets the key's TTL, but does not postpone the job.");
        }
        // The count includes keys that were transferred from active jobs, so earlier jobs may have run.
        let title = format!("Replaced {}, and the newest job has not started", plural(self.replaced, "time"));
        if self.has_delay {
            (title, "Each add with `replace` creates a new job and restarts the delay.")
        } else {
            (title, "Each add with `replace` removes the waiting job and creates a new one.")
        }
    }
}

/// Formats a count as `1 add was` or `2 adds were`.
pub fn adds_were(count: u64) -> String {
    format!("{} {}", plural(count, "add"), if count == 1 { "was" } else { "were" })
}
