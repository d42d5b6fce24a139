//! Tests that a chunked batch gets a single response.

use super::*;
use onceover_engine::api::rejection::Rejection;
use onceover_engine::model::ids::JobId;
use onceover_engine::model::job_spec::JobSpec;

const CONN: ConnId = ConnId(1);
const ORIGIN: Origin = Origin::Client { conn: CONN, request: 7 };

fn batch(count: usize, bytes: usize) -> Vec<Add> {
    vec![Add { data: Some(vec![0; bytes].into()), ..Add::new(JobSpec::new("q", "n")) }; count]
}

fn chunk(adds: Vec<Add>) -> Chunk {
    Chunk::all(adds).unwrap_or_else(|_| panic!("it may be cut"))
}

#[test]
fn a_batch_is_split_by_jobs_and_by_bytes() {
    let max = Size { commands: 10, bytes: 1_000 };
    assert!(chunk(batch(10, 100)).split_off(max).is_none());
    assert!(chunk(Vec::new()).split_off(max).is_none());
    let mut rest = chunk(batch(23, 10));
    let cut: Vec<_> = std::iter::from_fn(|| rest.split_off(max))
        .map(|first_chunk| (first_chunk.adds.len(), first_chunk.before, first_chunk.last))
        .collect();
    assert_eq!(cut, [(10, 0, false), (10, 10, false)]);
    assert_eq!((rest.adds.len(), rest.before, rest.total, rest.last), (3, 20, 23, true));
    assert_eq!(chunk(batch(5, 400)).split_off(max).map(|first_chunk| first_chunk.adds.len()), Some(2));
    assert_eq!(
        chunk(batch(5, 4_000)).split_off(max).map(|first_chunk| first_chunk.adds.len()),
        Some(1),
        "one always goes"
    );
}

#[test]
fn a_batch_with_dependencies_stays_whole() {
    let mut adds = batch(100, 10);
    let mut spec = JobSpec::new("q", "n");
    spec.rare.get_or_insert_default().depends_on = vec![JobId::parse("later")];
    adds[0] = Add::new(spec);
    assert!(Chunk::all(adds).is_err());
}

fn response(reply: Reply) -> Vec<Output> {
    let other = Output::Reply { to: Origin::Client { conn: CONN, request: 8 }, reply: Reply::Ok };
    vec![Output::Reply { to: ORIGIN, reply }, other]
}

fn added(ids: &[&str]) -> Reply {
    let one = |id: &&str| Added { id: JobId::parse(id), duplicate: None, replaced: None };
    Reply::AddedBulk(ids.iter().map(one).collect())
}

/// Processes a chunk's reply, and returns the batch's response if it is now known.
fn after(batches: &mut Batches, reply: Reply, last: bool) -> Option<String> {
    let mut outputs = response(reply);
    batches.on_response(CONN, 7, last, &mut outputs);
    assert!(matches!(outputs.last(), Some(Output::Reply { reply: Reply::Ok, .. })), "another answer was taken");
    outputs.into_iter().find_map(|output| match output {
        Output::Reply { to, reply } if to == ORIGIN => Some(format!("{reply:?}")),
        _ => None,
    })
}

#[test]
fn the_ids_of_all_chunks_form_one_response() {
    let mut batches = Batches::default();
    assert_eq!(after(&mut batches, added(&["a", "b"]), false), None);
    assert_eq!(after(&mut batches, added(&["c"]), true), Some(format!("{:?}", added(&["a", "b", "c"]))));
    assert!(batches.states.is_empty());
}

#[test]
fn a_rejection_is_the_response_and_later_chunks_are_skipped() {
    let mut batches = Batches::default();
    let rejected = Reply::Rejected(Rejection::DuplicateExtended);
    assert_eq!(after(&mut batches, added(&["a"]), false), None);
    assert_eq!(after(&mut batches, rejected.clone(), false), Some(format!("{rejected:?}")));
    assert!(!batches.should_continue(CONN, 7, false) && batches.should_continue(CONN, 8, false));
    assert!(!batches.should_continue(CONN, 7, true));
    assert!(batches.states.is_empty());
    assert_eq!(after(&mut batches, rejected.clone(), true), Some(format!("{rejected:?}")));
    assert!(batches.states.is_empty());
}

#[test]
fn unfinished_batches_are_dropped_with_their_connection() {
    let mut batches = Batches::default();
    after(&mut batches, added(&["a"]), false);
    batches.forget(ConnId(2));
    assert_eq!(batches.states.len(), 1);
    batches.forget(CONN);
    assert!(batches.states.is_empty());
}

#[test]
fn logged_positions_refer_to_the_whole_batch() {
    let mut engine = Engine::new(onceover_engine::EngineConfig::default(), 1);
    let mut effects = Effects::default();
    engine.tick(Timestamp(1), &mut effects);
    let mut rest = chunk(batch(23, 1));
    let first = rest.split_off(Size { commands: 20, bytes: 1_000 });
    let mut batches = Batches::default();
    let mut seen = Vec::new();
    for chunk in first.into_iter().chain([rest]) {
        batches.take(Timestamp(1), (CONN, 7), chunk, &mut engine, &mut effects);
        seen.extend(effects.adds.drain(..).filter_map(|record| record.bulk));
    }
    let first = seen[0].0;
    assert_eq!(seen, (0..23).map(|at| (first + at, 23)).collect::<Vec<_>>());
}
