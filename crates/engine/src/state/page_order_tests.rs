//! Tests that a listing can continue after any job, even one that has since changed or been removed.

use crate::api::command::{Command, JobCommand};
use crate::api::effects::Effects;
use crate::api::view::{JobOrder, JobsQuery, ScanAction};
use crate::model::ids::{Generation, Origin};
use crate::model::job_spec::{Group, JobSpec, RareOptions};
use crate::model::job_state::JobState;
use crate::state::page_order::PAGE_ORDER;
use crate::state::{Engine, EngineConfig};
use crate::testing::new_job;
use crate::time::{Millis, Timestamp};
use std::sync::Arc;

const NOW: Timestamp = Timestamp(1_700_000_000_000);

fn run(engine: &mut Engine, command: Command) {
    let mut effects = Effects::default();
    engine.tick(NOW, &mut effects);
    engine.handle(NOW, Origin::Internal, command, &mut effects);
}

fn push(engine: &mut Engine, queue: &str, change: impl FnOnce(&mut JobSpec)) {
    let mut spec = new_job(queue);
    change(&mut spec);
    let add = crate::model::job_spec::Add::new(spec);
    run(engine, Command::Push { add, replay_of: None });
}

/// Builds two queues of waiting, prioritized and delayed jobs, including grouped and LIFO jobs.
fn filled() -> Engine {
    let mut engine = Engine::new(EngineConfig::default(), 1);
    for n in 0..40i32 {
        for queue in ["a", "b"] {
            let rare = |group: &str| Some(Box::new(RareOptions { group: group_of(group), ..RareOptions::default() }));
            push(&mut engine, queue, |job| job.priority = n % 5 - 2);
            push(&mut engine, queue, |job| (job.lifo, job.priority) = (true, n % 3 - 1));
            push(&mut engine, queue, |job| job.delay = Millis(i64::from(n % 7) * 1_000 + 1));
            push(&mut engine, queue, |job| {
                (job.rare, job.priority) = (rare(["x", "y.z", "ü"][n as usize % 3]), n % 4 - 1)
            });
        }
    }
    engine
}

fn group_of(id: &str) -> Option<Group> {
    Some(Group { id: Arc::from(id), max_size: None })
}

fn page(engine: &Engine, query: &JobsQuery) -> (Vec<Generation>, Option<String>) {
    let page = engine.jobs_page(query, NOW, &mut |_| ScanAction::Include);
    (page.jobs, page.next)
}

#[test]
fn pages_of_any_length_cover_the_whole_list() {
    let engine = filled();
    for state in [None].into_iter().chain(PAGE_ORDER.map(Some)) {
        for queue in [None, Some(Arc::from("b"))] {
            let query = JobsQuery { queue, state, after: None, limit: usize::MAX };
            let (all, next) = page(&engine, &query);
            assert_eq!(next, None);
            assert_eq!(all.len(), engine.listed_len(query.queue.as_deref(), state), "the length is known beforehand");
            for limit in [1, 2, 7, all.len().max(1)] {
                let (mut found, mut after) = (Vec::new(), None);
                loop {
                    let (jobs, next) = page(&engine, &JobsQuery { after, limit, ..query.clone() });
                    found.extend(jobs);
                    after = next;
                    if after.is_none() {
                        break;
                    }
                }
                assert_eq!(found, all, "pages of {limit} in {state:?}");
            }
        }
    }
}

#[test]
fn paging_continues_after_a_removed_job() {
    let mut engine = filled();
    let query = JobsQuery { limit: usize::MAX, ..JobsQuery::default() };
    let (all, _) = page(&engine, &query);
    for limit in (1..all.len() - all.len() / 9).step_by(8) {
        let (jobs, after) = page(&engine, &JobsQuery { limit, ..query.clone() });
        let last = *jobs.last().unwrap();
        let at = all.iter().position(|generation| *generation == last).unwrap();
        let id = engine.job_by_generation(last).unwrap().id.clone();
        run(&mut engine, Command::Job(JobCommand::Cancel { id, may_delete: None }));
        assert!(engine.job_by_generation(last).is_none());
        let (rest, _) = page(&engine, &JobsQuery { after, ..query.clone() });
        let left = all[at + 1..].iter().filter(|generation| engine.job_by_generation(**generation).is_some());
        assert!(rest.iter().eq(left), "behind place {at}");
    }
}

#[test]
fn an_invalid_cursor_starts_from_the_beginning() {
    let engine = filled();
    let query = JobsQuery { limit: 5, ..JobsQuery::default() };
    let (first, _) = page(&engine, &query);
    for after in ["", "start", "1", "9.0.1.0.0.0", "1.-1.1.0.0.0", "x.y.z", "0.0.18446744073709551616.0.0.0"] {
        assert_eq!(page(&engine, &JobsQuery { after: Some(after.to_owned()), ..query.clone() }).0, first, "{after:?}");
    }
    // Positions that belong to another state, and the last possible position.
    for after in ["2.0.1.0.5.1.x", "1.0.1.0.-5.1.x", "3.4294967295.9223372036854775807.9223372036854775807.0.0"] {
        page(&engine, &JobsQuery { after: Some(after.to_owned()), ..query.clone() });
    }
    let state = Some(JobState::Waiting);
    assert!(page(&engine, &JobsQuery { state, after: Some("2.0.1.0.5.1.x".to_owned()), ..query }).0.len() <= 5);
}

#[test]
fn sorted_pages_of_any_length_match_a_plain_sort() {
    let engine = filled();
    for order in [JobOrder::Created, JobOrder::Queue, JobOrder::State, JobOrder::Failed] {
        let mut jobs: Vec<_> = engine.jobs().collect();
        jobs.sort_by_key(|job| {
            let state = PAGE_ORDER.iter().position(|state| *state == job.state_name(NOW));
            let queue = (order == JobOrder::Queue).then(|| job.spec.queue.clone());
            (state.filter(|_| order == JobOrder::State), queue, std::cmp::Reverse((job.created_at, job.generation)))
        });
        for reverse in [false, true] {
            for limit in [1, 7, usize::MAX] {
                let (mut found, mut query) = (Vec::new(), JobsQuery { limit, ..JobsQuery::default() });
                loop {
                    let page = engine.sorted_jobs_page(&query, order, reverse, &mut |_| ScanAction::Include);
                    found.extend(page.jobs);
                    query.after = page.next;
                    if query.after.is_none() {
                        break;
                    }
                }
                assert!(found.iter().eq(jobs.iter().map(|job| &job.generation)), "{order:?}, {reverse}, {limit}");
            }
            jobs.reverse();
        }
    }
}
