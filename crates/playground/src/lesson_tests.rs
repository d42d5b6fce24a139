//! Tests the headings and results of lanes.

use super::describe::{heading, headline};
use super::payloads::Payloads;
use onceover_views::api::scenario::{LaneSpec, LaneStrategy, RuleSet};
use onceover_views::api::view::PlayRun;

fn results(run: &PlayRun) -> Vec<String> {
    run.lanes.iter().map(|lane| format!("{} | {}", lane.title, lane.figures.ran)).collect()
}

#[test]
fn the_first_lesson_shows_the_result_of_ttl_extend_and_replace() {
    let run = super::scenario_tests::play(super::builtin::scenarios(RuleSet::Onceover).remove(0));
    assert_eq!(
        results(&run),
        ["TTL | Ran twice: v1, v4", "TTL + extend | Ran once: v1", "TTL + replace | Ran once: v5"]
    );
    assert_eq!(run.explanation, run.scenario.explanation);
    assert_eq!(run.lanes[0].options, "bunqueue on Onceover, TTL 1.5s, delay 3s");
    assert_eq!(run.lanes[2].figures.counts, "5 jobs, 4 removed");
}

#[test]
fn titles_name_what_differs() {
    let ttl = |ms| LaneSpec::new(LaneStrategy::Ttl, Some(ms));
    let bullmq = LaneSpec { rules: RuleSet::BullMq, ..ttl(1_000) };
    let replace = LaneSpec::new(LaneStrategy::Replace, None);
    let cases = [
        (vec![ttl(1_000)], vec!["TTL"]),
        (vec![ttl(1_000), ttl(2_000), replace.clone()], vec!["TTL 1s", "TTL 2s", "Replace"]),
        (vec![ttl(1_000), LaneSpec { delay_ms: 500, ..ttl(1_000) }], vec!["TTL", "TTL, delay 500ms"]),
        (vec![bullmq.clone(), replace], vec!["BullMQ, TTL", "bunqueue on Onceover, Replace"]),
        (
            vec![bullmq.clone(), ttl(1_000), LaneSpec { remove_when_finished: true, ..bullmq }],
            vec!["BullMQ", "bunqueue on Onceover", "BullMQ, jobs removed"],
        ),
    ];
    for (lanes, titles) in cases {
        assert_eq!(lanes.iter().map(|lane| heading(lane, &lanes).0).collect::<Vec<_>>(), titles);
    }
}

#[test]
fn the_headline_names_payloads_only_if_they_differ() {
    let cases: [(&[u32], &[u32], &str); 6] = [
        (&[], &[], "No adds yet"),
        (&[1, 2], &[], "No job has run"),
        (&[1, 1], &[1, 1], "Ran twice"),
        (&[1, 2], &[1], "Ran once: v1"),
        (&[1, 2, 3], &[1, 2, 3, 1], "Ran 4 times: v1, v2, v3, v1"),
        (&[1, 2, 3, 4, 5], &[1, 2, 3, 4, 5], "Ran 5 times: v1, …, v5"),
    ];
    for (added, runs, expected) in cases {
        assert_eq!(headline(added, runs, &Payloads::new(&[])), expected);
    }
}
