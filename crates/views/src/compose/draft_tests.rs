//! Tests that converting an add to a draft and back is lossless.

use super::*;
use crate::compose::send;
use fastrand::Rng;
use onceover_engine::model::job_spec::{Group, JobSpec};
use onceover_engine::time::Timestamp;
use onceover_engine::time::calendar::Pattern;
use std::sync::Arc;

fn maybe<T>(rng: &mut Rng, value: impl FnOnce(&mut Rng) -> T) -> Option<T> {
    if rng.bool() { Some(value(rng)) } else { None }
}

fn millis(rng: &mut Rng) -> Millis {
    Millis(rng.u64(..86_400_000) as i64)
}

fn ids(rng: &mut Rng) -> Vec<JobId> {
    (0..rng.u64(..3)).map(|at| JobId::parse(&format!("job-{at}"))).collect()
}

fn random_backoff(rng: &mut Rng) -> Backoff {
    let delay = millis(rng);
    if rng.bool() {
        Backoff { delay, ..Backoff::default() }
    } else {
        Backoff { delay, fixed: rng.bool(), as_object: true, max_delay: rng.bool().then_some(delay) }
    }
}

fn random_rare_options(rng: &mut Rng) -> RareOptions {
    let mut rare = RareOptions {
        tags: (0..rng.u64(..3)).map(|at| format!("tag \u{e9} {at}")).collect(),
        timeout: maybe(rng, millis),
        ttl: maybe(rng, millis),
        stall_timeout: maybe(rng, millis),
        timestamp: maybe(rng, |rng| Timestamp(rng.u64(..1 << 50) as i64 - (1 << 49))),
        stack_trace_limit: maybe(rng, |rng| rng.u64(..100) as u32),
        keep_logs: maybe(rng, |rng| rng.u64(..100) as f64 / 4.0),
        size_limit: maybe(rng, |rng| rng.u64(..1 << 40) as f64),
        debounce_id: maybe(rng, |_| "d".to_owned()),
        debounce_ttl: maybe(rng, |rng| rng.u64(..9_000) as f64),
        fail_parent_on_failure: rng.bool(),
        remove_dependency_on_failure: rng.bool(),
        continue_parent_on_failure: rng.bool(),
        ignore_dependency_on_failure: rng.bool(),
        group: maybe(rng, |rng| Group { id: Arc::from("lane"), max_size: maybe(rng, |rng| rng.u64(..50) + 1) }),
        ..RareOptions::default()
    };
    if rng.bool() {
        let timing = match maybe(rng, |rng| maybe(rng, |_| "Europe/Berlin")) {
            Some(zone) => Timing::Calendar(Pattern::parse("*/5 2 * * mon", zone).unwrap()),
            None => Timing::Every(Millis(1 + rng.u64(..10_000) as i64)),
        };
        rare.repeat = Some(Repeat {
            timing,
            limit: maybe(rng, |rng| rng.u64(..9)),
            count: rng.u64(..3),
            immediately: maybe(rng, Rng::bool),
            start: maybe(rng, |rng| Timestamp(rng.u64(..9_000) as i64)),
            end: maybe(rng, |rng| Timestamp(rng.u64(..9_000) as i64)),
            offset: Millis(rng.u64(..50) as i64 - 25),
            job_id: maybe(rng, |_| "nightly".into()),
        });
    } else {
        rare.depends_on = ids(rng);
        rare.parent_id = maybe(rng, |_| JobId::parse("0192f0c1-1111-7222-8333-444400a1b2c3"));
        rare.children_ids = ids(rng);
    }
    rare
}

/// Generates a random add that a client could send.
fn random_add(rng: &mut Rng, data: &[u8]) -> Add {
    let rare = maybe(rng, random_rare_options).filter(|rare| *rare != RareOptions::default());
    let grouped = rare.as_ref().is_some_and(|rare| rare.group.is_some());
    let repeats = rare.as_ref().is_some_and(|rare| rare.repeat.is_some());
    let dedup = maybe(rng, |rng| DedupRequest {
        from_hash: rng.bool(),
        ttl: maybe(rng, |rng| Millis(rng.u64(..1 << 45) as i64)),
        extend: rng.bool(),
        replace: rng.bool(),
        keep_last: rng.bool(),
    });
    let hash = || onceover_wire::canonical::canonical_hash(data).unwrap();
    let dedup_key =
        dedup.as_ref().map(|dedup| if dedup.from_hash { Arc::from(hash()) } else { Arc::from("a key, \"quoted\"") });
    let series = rare.as_ref().and_then(|rare| rare.repeat.as_ref()?.job_id.as_deref());
    let dedup_key = dedup_key.or_else(|| series.map(|name| onceover_engine::model::job_spec::series_key(name).into()));
    let custom_id = maybe(rng, |_| JobId::parse("order-1")).filter(|_| !repeats);
    let spec = JobSpec {
        queue: Arc::from("a-queue.1"),
        name: Arc::from("name \u{1f600}"),
        dedup: dedup.unwrap_or_default(),
        priority: rng.u64(..2_000_000) as i32 - if grouped { 0 } else { 1_000_000 },
        delay: maybe(rng, millis).unwrap_or_default(),
        max_attempts: 1 + rng.u64(..1_000) as u32,
        backoff: maybe(rng, random_backoff).unwrap_or_default(),
        lifo: rng.bool(),
        remove_on_complete: rng.bool(),
        remove_on_fail: rng.bool(),
        durable: rng.bool(),
        rare: rare.map(Box::new),
    };
    Add { spec: Arc::new(spec), custom_id, dedup_key, data: Some(Arc::from(data)), notes: None }
}

#[test]
fn random_options_round_trip_through_a_draft() {
    let data: &[u8] = &[0x81, 0xa1, b'n', 0xcf, 0, 0x20, 0, 0, 0, 0, 0, 1];
    for seed in 0..20_000 {
        let add = random_add(&mut Rng::with_seed(seed), data);
        let round_tripped = send::add(&options(&add), Some(data));
        assert_eq!(round_tripped, Ok(add), "seed {seed}");
    }
}
