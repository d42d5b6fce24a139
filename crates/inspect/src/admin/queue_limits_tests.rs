//! Tests the confirmation message for a change of limits.

use super::*;

#[test]
fn describes_the_new_limits() {
    let rate = |max, duration_ms| Some(RateLimit { max, duration_ms });
    assert_eq!(describe_limits("q", None, None), format!("{} has no limits.", code("q")));
    assert_eq!(describe_limits("q", Some(1), None), format!("{} is limited to 1 job at a time.", code("q")));
    assert_eq!(
        describe_limits("q", Some(2), rate(5, 1_000)),
        format!("{} is limited to 2 jobs at a time and 5 jobs per second.", code("q"))
    );
}
