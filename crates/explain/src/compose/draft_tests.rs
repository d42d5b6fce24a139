//! Tests that converting an add to a draft and back is lossless.

use super::*;
use crate::compose::send;
use crate::testing::Rng;
use onceover_engine::model::job_spec::{Group, JobSpec};
use onceover_engine::time::Timestamp;
use onceover_engine::time::calendar::Pattern;
use std::sync::Arc;

impl Rng {
    fn maybe<T>(&mut self, value: impl FnOnce(&mut Rng) -> T) -> Option<T> {
        if self.flip() { Some(value(self)) } else { None }
    }

    fn millis(&mut self) -> Millis {
        Millis(self.below(86_400_000) as i64)
    }

    fn ids(&mut self) -> Vec<JobId> {
        (0..self.below(3)).map(|at| JobId::parse(&format!("job-{at}"))).collect()
    }
}

fn random_backoff(rng: &mut Rng) -> Backoff {
    let delay = rng.millis();
    if rng.flip() {
        Backoff { delay, ..Backoff::default() }
    } else {
        Backoff { delay, fixed: rng.flip(), as_object: true, max_delay: rng.flip().then_some(delay) }
    }
}

fn random_rare_options(rng: &mut Rng) -> RareOptions {
    let mut rare = RareOptions {
        tags: (0..rng.below(3)).map(|at| format!("tag \u{e9} {at}")).collect(),
        timeout: rng.maybe(Rng::millis),
        ttl: rng.maybe(Rng::millis),
        stall_timeout: rng.maybe(Rng::millis),
        timestamp: rng.maybe(|rng| Timestamp(rng.below(1 << 50) as i64 - (1 << 49))),
        stack_trace_limit: rng.maybe(|rng| rng.below(100) as u32),
        keep_logs: rng.maybe(|rng| rng.below(100) as f64 / 4.0),
        size_limit: rng.maybe(|rng| rng.below(1 << 40) as f64),
        debounce_id: rng.maybe(|_| "d".to_owned()),
        debounce_ttl: rng.maybe(|rng| rng.below(9_000) as f64),
        fail_parent_on_failure: rng.flip(),
        remove_dependency_on_failure: rng.flip(),
        continue_parent_on_failure: rng.flip(),
        ignore_dependency_on_failure: rng.flip(),
        group: rng.maybe(|rng| Group { id: Arc::from("lane"), max_size: rng.maybe(|rng| rng.below(50) + 1) }),
        ..RareOptions::default()
    };
    if rng.flip() {
        let timing = match rng.maybe(|rng| rng.maybe(|_| "Europe/Berlin")) {
            Some(zone) => Timing::Calendar(Pattern::parse("*/5 2 * * mon", zone).unwrap()),
            None => Timing::Every(Millis(1 + rng.below(10_000) as i64)),
        };
        rare.repeat = Some(Repeat {
            timing,
            limit: rng.maybe(|rng| rng.below(9)),
            count: rng.below(3),
            immediately: rng.maybe(Rng::flip),
            start: rng.maybe(|rng| Timestamp(rng.below(9_000) as i64)),
            end: rng.maybe(|rng| Timestamp(rng.below(9_000) as i64)),
            offset: Millis(rng.below(50) as i64 - 25),
            job_id: rng.maybe(|_| "nightly".into()),
        });
    } else {
        rare.depends_on = rng.ids();
        rare.parent_id = rng.maybe(|_| JobId::parse("0192f0c1-1111-7222-8333-444400a1b2c3"));
        rare.children_ids = rng.ids();
    }
    rare
}

/// Generates a random add that a client could send.
fn random_add(rng: &mut Rng, data: &[u8]) -> Add {
    let rare = rng.maybe(random_rare_options).filter(|rare| *rare != RareOptions::default());
    let grouped = rare.as_ref().is_some_and(|rare| rare.group.is_some());
    let repeats = rare.as_ref().is_some_and(|rare| rare.repeat.is_some());
    let dedup = rng.maybe(|rng| DedupRequest {
        from_hash: rng.flip(),
        ttl: rng.maybe(|rng| Millis(rng.below(1 << 45) as i64)),
        extend: rng.flip(),
        replace: rng.flip(),
        keep_last: rng.flip(),
    });
    let hash = || onceover_wire::canonical::canonical_hash(data).unwrap();
    let dedup_key =
        dedup.as_ref().map(|dedup| if dedup.from_hash { Arc::from(hash()) } else { Arc::from("a key, \"quoted\"") });
    let series = rare.as_ref().and_then(|rare| rare.repeat.as_ref()?.job_id.as_deref());
    let dedup_key = dedup_key.or_else(|| series.map(|name| onceover_engine::model::job_spec::series_key(name).into()));
    let custom_id = rng.maybe(|_| JobId::parse("order-1")).filter(|_| !repeats);
    let spec = JobSpec {
        queue: Arc::from("a-queue.1"),
        name: Arc::from("name \u{1f600}"),
        dedup: dedup.unwrap_or_default(),
        priority: rng.below(2_000_000) as i32 - if grouped { 0 } else { 1_000_000 },
        delay: rng.maybe(Rng::millis).unwrap_or_default(),
        max_attempts: 1 + rng.below(1_000) as u32,
        backoff: rng.maybe(random_backoff).unwrap_or_default(),
        lifo: rng.flip(),
        remove_on_complete: rng.flip(),
        remove_on_fail: rng.flip(),
        durable: rng.flip(),
        rare: rare.map(Box::new),
    };
    Add { spec: Arc::new(spec), custom_id, dedup_key, data: Some(Arc::from(data)), notes: None }
}

#[test]
fn random_options_round_trip_through_a_draft() {
    let data: &[u8] = &[0x81, 0xa1, b'n', 0xcf, 0, 0x20, 0, 0, 0, 0, 0, 1];
    for seed in 0..20_000 {
        let add = random_add(&mut Rng(seed), data);
        let round_tripped = send::add(&options(&add), Some(data));
        assert_eq!(round_tripped, Ok(add), "seed {seed}");
    }
}
