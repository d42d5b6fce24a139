//! Tests for the release preview in every owner state.

use super::*;
use crate::testing::{NOW, entry};

#[test]
fn preview_describes_the_owner_and_the_next_add() {
    let cases = [
        (
            Some(JobState::Waiting),
            "Job …a1b2c3 stays in the queue. The next add with key `k` creates a second job, and both will run.",
        ),
        (
            Some(JobState::Prioritized),
            "Job …a1b2c3 stays in the queue. The next add with key `k` creates a second job, and both will run.",
        ),
        (
            Some(JobState::Delayed),
            "Job …a1b2c3 stays delayed. The next add with key `k` creates a second job, which may run before job …a1b2c3.",
        ),
        (
            Some(JobState::WaitingChildren),
            "Job …a1b2c3 keeps waiting for its children. The next add with key `k` creates a second job, which may run before job …a1b2c3.",
        ),
        (
            Some(JobState::Active),
            "Releasing the key does not stop job …a1b2c3 on worker `mailer-1`. The next add with key `k` creates a second job, and both may run at the same time.",
        ),
        (
            Some(JobState::Completed),
            "Job …a1b2c3 has completed. The next add with key `k` creates a new job immediately instead of after 41s. Release the key only if it is safe to repeat the work before the TTL expires.",
        ),
        (
            Some(JobState::Failed),
            "Job …a1b2c3 has failed permanently. The next add with key `k` creates a new job immediately instead of after 41s. Release the key only if it is safe to repeat the work before the TTL expires.",
        ),
        (
            None,
            "Job …a1b2c3 no longer exists. The next add with key `k` creates a new job immediately instead of after 41s. Release the key only if it is safe to repeat the work before the TTL expires.",
        ),
    ];
    for (state, text) in cases {
        assert_eq!(describe_effect(&entry(Some(41_000)), state, Some("mailer-1"), NOW), text);
    }
}
