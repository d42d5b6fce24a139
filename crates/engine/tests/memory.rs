//! Measures the bytes requested from the allocator per waiting job and per held key.
//!
//! This excludes the add log and the allocator's overhead (about 16 bytes per allocation, with one or two allocations per job).
//! `onceover-bench scale` measures the whole process.

use onceover_engine::api::command::{ChunkedCommand, Command};
use onceover_engine::api::effects::Effects;
use onceover_engine::model::ids::Origin;
use onceover_engine::model::job_spec::{Add, DedupRequest, JobSpec};
use onceover_engine::time::{Millis, Timestamp};
use onceover_engine::{Engine, EngineConfig};
use peak_alloc::PeakAlloc;
use std::sync::Arc;

#[global_allocator]
static HEAP: PeakAlloc = PeakAlloc;

const MANY: usize = 100_000;
const NOW: Timestamp = Timestamp(1_700_000_000_000);
const PAYLOAD: [u8; 100] = [b'x'; 100];

/// A waiting job with a 100-byte payload.
const JOB_BYTES_MAX: usize = 412;
/// The additional cost of a short key with a TTL.
const KEY_BYTES_MAX: usize = 150;
/// What remains after a job is removed: index capacity that later jobs reuse.
const REST_BYTES_MAX: usize = 40;

fn fill(engine: &mut Engine, with_key: bool) {
    let dedup = DedupRequest { ttl: with_key.then_some(Millis(3_600_000)), ..DedupRequest::default() };
    for batch in 0..MANY / 1_000 {
        let add = |at: usize| Add {
            dedup_key: with_key.then(|| Arc::from(format!("user-{:06}", batch * 1_000 + at))),
            data: Some(Arc::from(PAYLOAD)),
            // Each add from a client has its own spec.
            ..Add::new(JobSpec { dedup: dedup.clone(), ..JobSpec::new("queue", "job") })
        };
        run(engine, Command::PushBulk { adds: (0..1_000).map(add).collect() });
    }
}

fn run(engine: &mut Engine, command: Command) {
    let mut effects = Effects::default();
    engine.tick(NOW, &mut effects);
    engine.handle(NOW, Origin::Internal, command, &mut effects);
    engine.committed();
}

/// Returns the bytes per waiting job, and the bytes per job that remain after draining the queue.
fn bytes_per_job(with_key: bool) -> (usize, usize) {
    let before = HEAP.current_usage();
    let mut engine = Engine::new(EngineConfig::default(), 1);
    fill(&mut engine, with_key);
    let full = (HEAP.current_usage() - before) / MANY;
    run(&mut engine, Command::Chunked(ChunkedCommand::Drain { queue: Arc::from("queue") }));
    // Drain runs in chunks, each due immediately.
    while engine.next_deadline().is_some_and(|due| due.is_due(NOW)) {
        engine.tick(NOW, &mut Effects::default());
        engine.committed();
    }
    let rest = (HEAP.current_usage() - before) / MANY;
    drop(engine);
    (full, rest)
}

/// This must be the only test in the binary, because the allocator counts the whole process.
#[test]
fn memory_per_job_and_key_is_bounded() {
    let (job, rest) = bytes_per_job(false);
    let (keyed, _) = bytes_per_job(true);
    println!("a job: {job} bytes, {rest} when it is gone; a key: {} bytes", keyed - job);
    assert!(job <= JOB_BYTES_MAX, "a waiting job takes {job} bytes");
    assert!(keyed - job <= KEY_BYTES_MAX, "a key takes {} bytes", keyed - job);
    assert!(rest <= REST_BYTES_MAX, "a job that is gone still takes {rest} bytes");
}
