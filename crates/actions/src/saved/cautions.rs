//! The warnings that follow from a copy's state and options.

use super::text;
use crate::adds;
use onceover_activity::saved::SavedJob;
use onceover_backend::{AddRequest, Backend, Guarded, JobState, Result, System, hash_of};
use serde_json::Value;
use std::collections::HashSet;

const MAY_BE_OLDER: &str =
    "If another client edited the job or reused its ID during the removal, the copy has the earlier version.";
const WAS_ACTIVE: &str = "The job was active, so its worker may have finished the work, or may still be running it.";
const HAD_STALLED: &str =
    "The job had stalled, so its handler may have succeeded. Bringing it back may repeat that work.";
const HAD_FAILED: &str = "A failed job comes back as a waiting job, and runs again.";
const DROPS_REPLACE: &str =
    "On PostgreSQL and on old bunqueue versions, the job comes back without its `replace` option.";
const RESTARTS_KEY_TTL: &str = "The job takes its key with a new TTL, even if the key had expired. Until that TTL expires, your \
    program's adds with this key can be deduplicated, and their payloads discarded.";
const HAS_EXPIRED: &str =
    "The job's `ttl` has expired, so its work may be obsolete. The job comes back with a new `ttl`.";
const GROUP_ORDER: &str = "The job was added in the same millisecond as another job of its group. With custom IDs, their order is \
    unknown. To choose it, bring them back one at a time.";

/// Returns the reasons why a job's work may already have been done.
pub(super) fn of_state(backend: &Guarded, saved: &SavedJob) -> Vec<&'static str> {
    let job = &saved.copy.job;
    let warnings = [
        (!saved.is_confirmed && !saved.copy.is_deferred_add).then_some(text::UNCONFIRMED),
        (!saved.is_confirmed && backend.system() == System::Bunqueue).then_some(MAY_BE_OLDER),
        (job.state == JobState::Active).then_some(WAS_ACTIVE),
        (job.state != JobState::Active && job.links.stalls > 0).then_some(HAD_STALLED),
        (job.state == JobState::Failed).then_some(HAD_FAILED),
    ];
    warnings.into_iter().flatten().collect()
}

/// Checks the options of one queue's adds.
#[derive(Default)]
pub(super) struct OptionChecks {
    /// The hash of the group and creation time of each earlier job, and of whether it had a custom ID.
    group_times: HashSet<u64>,
}

impl OptionChecks {
    /// `now` is the server's time.
    pub(super) async fn warnings(
        &mut self,
        backend: &Guarded,
        saved: &SavedJob,
        request: &AddRequest,
        now: i64,
    ) -> Result<Vec<&'static str>> {
        let added_at = saved.copy.job.added_at;
        let options: Value =
            if backend.system().is_on_redis() { Value::Null } else { saved.copy.options.parse().unwrap_or_default() };
        let expires_at = added_at.zip(options["ttl"].as_f64()).map(|(added_at, ttl)| added_at as f64 + ttl);
        // `keepLastIfActive` ignores the TTL.
        let has_key_ttl = request.job.key.is_some() && request.job.ttl_ms.is_some() && !request.job.keep_last;
        let has_custom_id = request.job.id.is_some();
        let has_unknown_place = backend.system() == System::Bunqueue
            && self.has_unknown_place(&options["groupId"], added_at, has_custom_id);
        let warnings = [
            backend.drops_replace(request).await?.then_some(DROPS_REPLACE),
            has_key_ttl.then_some(RESTARTS_KEY_TTL),
            expires_at.is_some_and(|at| at < now as f64).then_some(HAS_EXPIRED),
            has_unknown_place.then_some(GROUP_ORDER),
            adds::expires_while_delayed(backend, request).then_some(adds::EXPIRES_WHILE_DELAYED),
            backend.keeps_numeric_id(request).await?.then_some(adds::NUMERIC_ID),
            adds::repeat_warning(request),
        ];
        Ok(warnings.into_iter().flatten().collect())
    }

    /// Only generated IDs show the order of two jobs from one millisecond.
    fn has_unknown_place(&mut self, group: &Value, added_at: Option<i64>, has_custom_id: bool) -> bool {
        if group.is_null() {
            return false;
        }
        let entry = |has_custom_id: bool| hash_of(&(group, added_at, has_custom_id));
        let is_unknown =
            self.group_times.contains(&entry(true)) || (has_custom_id && self.group_times.contains(&entry(false)));
        self.group_times.insert(entry(has_custom_id));
        is_unknown
    }
}
