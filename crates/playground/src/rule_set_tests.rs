//! Tests each rule set's options, scenarios and sentences. `tests/rule_sets` compares the decisions with the real systems.

use super::builtin::scenarios;
use super::scenario_tests::play;
use crate::rule_set::RuleSetExt;
use crate::scenario::Validate;
use onceover_views::api::scenario::RuleSet::{self, BullMq, Bunqueue, Conveyor, Onceover};
use onceover_views::api::scenario::{LaneSpec, LaneStrategy, Scenario, ScriptAction, ScriptStep, WorkerAction};
use onceover_views::api::view::{JobState, LaneEnding, LaneView, PlayRun};

fn builtin(id: &str) -> Scenario {
    scenarios(Onceover).into_iter().find(|scenario| scenario.id == id).unwrap()
}

/// Builds a scenario with manual workers. Steps are 400ms apart: `+KEY` adds the next payload, and `.` only waits.
fn scripted(systems: &[RuleSet], lane: LaneSpec, steps: &str) -> Scenario {
    let (mut scenario, mut v) = (builtin("custom"), 0);
    for step in steps.split(' ') {
        scenario.length_ms += 400;
        let work = |what| ScriptAction::Work { what, lane: None };
        let act = match step {
            "." => continue,
            "pull" => work(WorkerAction::PickUp),
            "complete" => work(WorkerAction::Complete),
            "fail" => work(WorkerAction::Fail),
            "crash" => work(WorkerAction::Kill),
            add => {
                v += 1;
                ScriptAction::Add { v, key: Some(add.strip_prefix('+').unwrap().to_owned()), queue: None }
            }
        };
        scenario.script.push(ScriptStep { at_ms: scenario.length_ms, act, note: None });
    }
    scenario.worker.auto = false;
    scenario.worker.lease_ms = 1_000;
    scenario.lanes = systems.iter().map(|rules| LaneSpec { rules: *rules, ..lane.clone() }).collect();
    scenario
}

/// Returns the payload versions of a lane's attempts, in order.
fn runs(lane: &LaneView) -> String {
    let spans = lane.jobs.iter().flat_map(|job| job.spans.iter().map(move |span| (span, job.v)));
    let mut runs: Vec<_> =
        spans.filter(|(span, _)| span.state == JobState::Active).map(|(span, v)| (span.from, v)).collect();
    runs.sort_unstable();
    runs.iter().map(|(_, v)| v.to_string()).collect()
}

fn differences(run: &PlayRun) -> Vec<&str> {
    run.differences.iter().map(|difference| &*difference.text).collect()
}

#[test]
fn missing_option_is_rejected_by_name() {
    let cases = [
        (Conveyor, LaneStrategy::Extend, "Conveyor has no extend option"),
        (Conveyor, LaneStrategy::Replace, "Conveyor has no replace option"),
        (BullMq, LaneStrategy::Hash, "BullMQ has no hash option"),
        (Bunqueue, LaneStrategy::KeepLast, "bunqueue server has no keepLastIfActive option"),
    ];
    for (rules, strategy, expected) in cases {
        let error = scripted(&[Onceover, rules], LaneSpec::new(strategy, Some(500)), "+k").validate().unwrap_err();
        assert_eq!(error, format!("lanes[1].strategy: {expected}. Choose another strategy or rule set"));
        assert!(rules.view().strategies.iter().all(|option| option.strategy != strategy));
    }
    assert_eq!(RuleSet::ALL.map(|rules| rules.view().strategies.len()), [9, 9, 6, 4]);
}

/// The explanations in `scenarios` describe these results, so change both together.
#[test]
fn builtin_scenarios_run_as_explained_for_every_system() {
    let expected = [
        ("ttl-extend-replace", ["14 1 5", "14 1 35", "14 1 5", "1 14"]),
        ("double-click", ["11 1", "11 1", "11 1", "11 1"]),
        (
            "webhook-storm",
            ["11111111 111111 1", "11111111 111111 1", "11111111 111111 111111", "11111111 111111 111111"],
        ),
        ("search-as-you-type", ["123456 1 6", "123456 1 6", "123456 1 6", "123456 1 123456"]),
        ("latest-settings-win", ["1 14 14", "1 1 14", "1 14", "1234 1"]),
        ("worker-dies", ["11 131 1231", "11 131 11", "11 131 1231", "11 131"]),
        ("two-queues", ["1 12", "12 12", "1 12", "12 12"]),
        ("lost-reply", ["111 11 1", "111 1 1", "111 11 11", "111 1 11"]),
        ("retained-job-id", ["1 12 12"; 4]),
        ("replace-without-delay", ["12 13 13"; 4]),
        ("extend-after-finish", ["1 1 123"; 4]),
    ];
    for (column, rules) in RuleSet::ALL.into_iter().enumerate() {
        let mut all = scenarios(rules);
        let custom = all.pop().unwrap();
        assert!(custom.validate().is_ok() && custom.lanes.iter().all(|lane| lane.rules == rules));
        assert_eq!(all.len(), expected.len());
        for (scenario, (id, results)) in all.into_iter().zip(expected) {
            let run = play(scenario);
            let actual = run.lanes.iter().map(runs).collect::<Vec<_>>().join(" ");
            assert_eq!((&*run.scenario.id, &*actual), (id, results[column]), "{rules:?}");
            assert!(run.explanation.len() >= 2);
            assert!(run.lanes.iter().flat_map(|lane| &lane.jobs).all(|job| job.end.is_some()), "{id} ends too early");
        }
    }
}

#[test]
fn retained_job_id_blocks_the_next_add_in_bullmq() {
    let run = play(builtin("retained-job-id"));
    let expected = "BullMQ and bunqueue on Onceover diverged at 2.4s, when `Tuesday` was added. BullMQ deduplicated the add because the completed \
        job keeps its ID until it is removed. bunqueue on Onceover created a job because it frees a job ID as soon as the job finishes.";
    assert_eq!(differences(&run), [expected]);
    assert_eq!((run.differences[0].lanes, run.differences[0].t), ([0, 1], 2_400));
    let sentences: Vec<_> = [0, 2].iter().flat_map(|lane| &run.lanes[*lane].adds).map(|add| &*add.why).collect();
    let created = "Created: no job in `reports` had the ID `daily-report`.";
    let deduplicated = "Deduplicated: a completed job already has the ID `daily-report`. BullMQ keeps an ID in use until its job is removed.";
    let again = "Created again: the previous job with the ID `daily-report` was removed when it completed.";
    assert_eq!(sentences, [created, deduplicated, created, again]);
    let id = &run.lanes[0].keys[0];
    assert_eq!((&*id.key, id.owner_ended, id.to), ("daily-report", Some(1_400), None));
    assert!(run.lanes[2].jobs.iter().all(|job| job.end.as_ref().unwrap().how == LaneEnding::Completed));
}

#[test]
fn replace_without_a_delay_runs_the_old_payload_in_bullmq() {
    let run = play(builtin("replace-without-delay"));
    let expected = "BullMQ and bunqueue on Onceover diverged at 1.3s, when `final` was added. BullMQ kept the old payload \
        because the job was waiting, not delayed. bunqueue on Onceover replaced the waiting job.";
    assert_eq!(differences(&run), [expected]);
    assert!(run.lanes[0].adds[2].why.ends_with("In BullMQ, `replace` applies only to delayed jobs."));
}

#[test]
fn extend_after_the_job_has_finished_differs_in_three_systems() {
    let start = "diverged at 2s, when `95%` was added. BullMQ deduplicated the add and reset the TTL because the completed job still \
        held the key.";
    let expected = [
        format!(
            "BullMQ and bunqueue on Onceover {start} bunqueue on Onceover rejected the add because its `extend` fails when the job has finished."
        ),
        format!(
            "BullMQ and bunqueue server {start} bunqueue server created a job because it releases the key when the job finishes, even before \
            the TTL expires."
        ),
    ];
    assert_eq!(differences(&play(builtin("extend-after-finish"))), expected);
}

#[test]
fn difference_names_the_rule() {
    let (plain, job_id) = (LaneSpec::new(LaneStrategy::Plain, None), LaneSpec::new(LaneStrategy::JobId, None));
    let debounce = LaneSpec { delay_ms: 1_000, ..LaneSpec::new(LaneStrategy::Replace, Some(1_000)) };
    let cases = [
        (
            Bunqueue,
            &plain,
            "+k pull fail +k",
            "keeps its key between attempts. bunqueue server created a job because it releases the key when an attempt fails.",
        ),
        (Bunqueue, &plain, "+k pull crash . . . . . . . . . . +k", "it releases the key when a lock expires."),
        (BullMq, &debounce, "+k +k +k +k", "the TTL had expired (its `replace` resets the TTL only with `extend`)."),
        (
            BullMq,
            &LaneSpec::new(LaneStrategy::Ttl, Some(0)),
            "+k +k",
            "a TTL of 0 expires immediately. BullMQ deduplicated the add because the waiting job still held the key.",
        ),
        (BullMq, &job_id, "+42", "BullMQ rejected the add because a job ID cannot be an integer."),
        (Conveyor, &job_id, "+k +k", "a stored job (waiting) has the same ID, and its SQL stores require unique IDs."),
        (
            Conveyor,
            &LaneSpec::new(LaneStrategy::Ttl, Some(9_000)),
            "+k pull complete +k",
            "even before the TTL expires.",
        ),
        (
            BullMq,
            &plain,
            "+a pull fail . . . +b pull",
            "bunqueue on Onceover ran v1 but BullMQ ran v2, because their retries returned to the queue in a different order.",
        ),
    ];
    for (rules, lane, steps, ending) in cases {
        let run = play(scripted(&[Onceover, rules], lane.clone(), steps));
        assert!(matches!(differences(&run)[..], [text] if text.ends_with(ending)), "{steps}: {:?}", run.differences);
    }
}

#[test]
fn no_difference_is_reported_for_equal_results_or_different_options() {
    let lane = LaneSpec::new(LaneStrategy::Replace, None);
    assert!(play(scripted(&[Onceover, Bunqueue], lane.clone(), "+k +k pull +k")).differences.is_empty());
    let mut scenario = scripted(&[Onceover, BullMq], lane, "+k +k pull");
    assert_eq!(play(scenario.clone()).differences.len(), 1);
    scenario.lanes[1].ttl_ms = Some(9_000);
    assert!(play(scenario).differences.is_empty());
}

#[test]
fn log_says_when_a_system_releases_its_keys_early() {
    let run = play(scripted(&[Bunqueue, Conveyor], LaneSpec::new(LaneStrategy::Ttl, Some(9_000)), "+k +k pull fail"));
    assert!(
        run.lanes[0].adds[1]
            .why
            .ends_with("bunqueue server releases the key as soon as an attempt completes or fails.")
    );
    assert!(run.lanes[1].adds[1].why.ends_with("Conveyor releases the key earlier if the job finishes."));
    let releases: Vec<_> = run.lines.iter().filter(|line| line.text.contains("` was released")).collect();
    assert!(matches!(releases[..], [line] if line.lane == Some(0) && line.text.ends_with("failed an attempt.")));
}

#[test]
fn a_lesson_mentions_bullmq_if_its_result_differs_there() {
    let results = |scenario: &Scenario| play(scenario.clone()).lanes.iter().map(runs).collect::<Vec<_>>();
    for (lesson, bullmq) in scenarios(Onceover).iter().zip(scenarios(BullMq)).filter(|(one, _)| one.is_scripted()) {
        let text = lesson.explanation.join(" ");
        assert!(text.contains("BullMQ") || results(lesson) == results(&bullmq), "{}", lesson.id);
    }
}
