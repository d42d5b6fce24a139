//! Tests positions, worker steps, captions and limits.
use super::limits::{ADDS_MAX, LINES_MAX};
use super::simulation::run;
use super::{act, scenarios};
use onceover_engine::model::key::DecisionCode;
use onceover_views::api::request::PlaygroundAction;
use onceover_views::api::scenario::{
    LaneSpec, LaneStrategy, RuleSet, Scenario, ScriptAction, ScriptStep, WorkerAction,
};
use onceover_views::api::view::{JobState, PlayRun};

fn lesson() -> Scenario {
    scenarios(RuleSet::BullMq).scenarios.remove(0)
}

fn add(at_ms: u32, v: u32) -> ScriptStep {
    ScriptStep { at_ms, act: ScriptAction::Add { v, key: None, queue: None }, note: None }
}

fn work(at_ms: u32, lane: u8, what: WorkerAction) -> ScriptStep {
    ScriptStep { at_ms, act: ScriptAction::Work { what, lane: Some(lane) }, note: None }
}

fn scripted(strategy: LaneStrategy, script: Vec<ScriptStep>) -> Scenario {
    Scenario { lanes: vec![LaneSpec::new(strategy, None); 3], script, ..lesson() }
}

fn captions(run: &PlayRun) -> Vec<&str> {
    run.lanes.iter().map(|lane| &*lane.caption).collect()
}

#[test]
fn every_position_shows_a_prefix_of_the_run_without_the_answer() {
    for scenario in scenarios(RuleSet::BullMq).scenarios {
        let whole = run(&scenario, None, false);
        for at_ms in whole.times.iter().copied().chain([-1, whole.end_ms]) {
            let part = run(&scenario, Some(at_ms), false);
            assert!(part.lines.iter().eq(whole.lines.iter().filter(|line| line.t <= at_ms)));
            assert_eq!((&part.times, part.end_ms), (&whole.times, whole.end_ms));
            assert!(!part.is_finished && part.explanation.is_empty());
            for caption in captions(&part) {
                assert!(!caption.contains('…') && !caption.contains("last add") && caption.len() < 70, "{caption}");
            }
        }
    }
}

#[test]
fn captions_name_payloads() {
    assert_eq!(
        captions(&run(&lesson(), Some(900), false)),
        [
            "v2 was discarded: v1 held the key.",
            "v2 was discarded, but reset the TTL.",
            "v2 replaced v1, but did not reset the TTL."
        ]
    );
    assert_eq!(captions(&run(&lesson(), Some(2_100), false))[0], "v4 created a job: the TTL had expired.");
}

#[test]
fn the_answer_follows_an_edit() {
    let mut scenario = lesson();
    assert_eq!(
        captions(&run(&scenario, None, true)),
        [
            "The last add, v5, never ran: v4 held the key.",
            "The last add, v5, never ran: it only reset the TTL of v1.",
            "The last add, v5, ran: it replaced v4."
        ]
    );
    scenario.script[4].at_ms = 6_000;
    assert_eq!(captions(&run(&scenario, None, false)), ["The last add, v5, has not run yet."; 3]);
    assert_eq!(captions(&run(&scenario, None, true)), ["The last add, v5, ran: the TTL had expired."; 3]);
    let deferred = scripted(LaneStrategy::KeepLast, vec![add(0, 1), add(100, 2)]);
    assert_eq!(captions(&run(&deferred, None, true))[0], "The last add, v2, ran: it was deferred until v1 finished.");
}

#[test]
fn hash_lane_distinguishes_payloads() {
    let run = run(&scripted(LaneStrategy::Hash, vec![add(0, 1), add(0, 2), add(0, 1)]), None, false);
    let decisions: Vec<_> = run.lanes[0].adds.iter().map(|add| add.decision.unwrap()).collect();
    assert_eq!(decisions, [DecisionCode::Created, DecisionCode::Created, DecisionCode::ExistingHash]);
}

#[test]
fn worker_steps_reach_only_their_lane() {
    use WorkerAction::{Complete, Fail, Kill, PickUp};
    let script = vec![
        add(0, 1),
        work(10, 0, PickUp),
        work(10, 1, PickUp),
        work(20, 0, Fail),
        work(20, 2, Complete),
        work(6_000, 1, Kill),
    ];
    let mut scenario = scripted(LaneStrategy::None, script);
    scenario.worker.auto = false;
    let states = |at_ms| {
        let lanes = run(&scenario, at_ms, true).lanes;
        Vec::from_iter(lanes.iter().map(|lane| lane.jobs[0].spans.last().unwrap().state))
    };
    assert_eq!(states(Some(20)), [JobState::Delayed, JobState::Active, JobState::Waiting]);
    assert_eq!(states(Some(6_000))[1], JobState::Active, "heartbeats renewed the lock");
    assert_eq!(states(None), [JobState::Waiting; 3]);
    assert_eq!(captions(&run(&scenario, Some(20), true))[2], "No worker is running a job.");
}

#[test]
fn failing_every_attempt_fails_the_job_permanently() {
    let mut scenario = scripted(LaneStrategy::None, vec![add(0, 1)]);
    scenario.worker.fail_every = 1;
    let lane = run(&scenario, None, true).lanes.remove(0);
    assert_eq!((lane.figures.runs, &*lane.caption), (3, "The last add, v1, failed permanently."));
}

#[test]
fn a_run_is_bounded() {
    let mut scenario = scripted(LaneStrategy::None, vec![add(0, 1); ADDS_MAX]);
    scenario.worker.duration_ms = 100_000;
    let run = run(&scenario, None, true);
    assert_eq!((run.end_ms, run.lines.len()), (600_000, LINES_MAX));
    assert!(run.lines_dropped > 0);
}

#[test]
fn bad_requests_name_the_field() {
    let scenario = Box::new(Scenario { lanes: Vec::new(), ..lesson() });
    let error = act(PlaygroundAction::Show { scenario, at_ms: None, finishes_jobs: false }).unwrap_err();
    assert_eq!(error.message, "scenario.lanes: must have 1 to 3 entries");
    let error = act(PlaygroundAction::Open { text: " ".repeat(1_100_000) }).unwrap_err();
    assert_eq!(error.message, "Invalid scenario: the file is larger than 1 MiB.");
}
