//! Tests the results of the built-in scenarios and the parsing of scenario files.
use super::scenario::parse;
use crate::scenario::Validate;
use onceover_engine::model::key::DecisionCode;
use onceover_views::api::scenario::{RuleSet, Scenario};
use onceover_views::api::view::{JobState, LaneEnding, LaneView, PlayRun};

fn builtin() -> Vec<Scenario> {
    super::builtin::scenarios(RuleSet::Onceover)
}

fn builtin_by_id(id: &str) -> Scenario {
    builtin().into_iter().find(|scenario| scenario.id == id).unwrap()
}

fn run_to_end(id: &str) -> PlayRun {
    play(builtin_by_id(id))
}

/// Validates a scripted scenario and runs it to its end.
pub fn play(scenario: Scenario) -> PlayRun {
    scenario.validate().unwrap();
    super::simulation::run(&scenario, None, false)
}

/// Returns each lane's title, its counts (jobs, runs, deduplicated, removed, rejected) and the last version that ran.
fn outcome(run: &PlayRun) -> Vec<(&str, [u32; 5], Option<u32>)> {
    let lane = |lane: &LaneView| {
        let metrics = &lane.figures;
        ([metrics.jobs, metrics.runs, metrics.absorbed, metrics.removed, metrics.rejected], metrics.last_run)
    };
    run.lanes.iter().map(|view| (&*view.title, lane(view).0, lane(view).1)).collect()
}

fn run_summaries(run: &PlayRun) -> Vec<&str> {
    run.lanes.iter().map(|lane| &*lane.figures.ran).collect()
}

#[test]
fn double_click_runs_once_with_a_job_id() {
    let run = run_to_end("double-click");
    let expected = [("No deduplication", [2, 2, 0, 0, 0], Some(1)), ("Job ID", [1, 1, 1, 0, 0], Some(1))];
    assert_eq!(outcome(&run), expected);
    assert_eq!(run_summaries(&run), ["Ran twice", "Ran once"]);
    assert_eq!(run.lanes[1].adds[1].decision.unwrap(), DecisionCode::ExistingJobId);
}

#[test]
fn webhook_storm_runs_once_only_with_a_ttl() {
    let run = run_to_end("webhook-storm");
    let expected = [
        ("No deduplication", [8, 8, 0, 0, 0], Some(1)),
        ("Key without TTL", [6, 6, 2, 0, 0], Some(1)),
        ("TTL", [1, 1, 7, 0, 0], Some(1)),
    ];
    assert_eq!(outcome(&run), expected);
    let key = &run.lanes[2].keys[0];
    assert_eq!((key.from, key.owner_ended, key.to, key.until), (400, Some(900), Some(8_400), Some(8_400)));
}

#[test]
fn search_as_you_type_runs_the_first_text_with_extend_and_the_last_with_replace() {
    let run = run_to_end("search-as-you-type");
    let expected = [
        ("No deduplication", [6, 6, 0, 0, 0], Some(6)),
        ("TTL + extend", [1, 1, 5, 0, 0], Some(1)),
        ("TTL + replace", [6, 1, 0, 5, 0], Some(6)),
    ];
    assert_eq!(outcome(&run), expected);
    assert_eq!(run_summaries(&run)[1], "Ran once: c");
    assert_eq!(run_summaries(&run)[2], "Ran once: coffee");
    let removed = run.lanes[2].jobs.iter().filter(|job| job.end.as_ref().unwrap().how == LaneEnding::Removed);
    assert_eq!(removed.count(), 5);
    assert!(run.lanes[1].adds[1].why.ends_with("The remaining TTL was reset from 1.4s to 1.5s."));
    assert!(run.lines.iter().any(|line| line.text == "Key `search-box` was released when its TTL expired."));
}

#[test]
fn latest_settings_win_with_replace_and_get_lost_with_a_plain_key() {
    let run = run_to_end("latest-settings-win");
    let expected = [
        ("Key without TTL", [1, 1, 3, 0, 0], Some(1)),
        ("Replace", [4, 2, 0, 2, 0], Some(4)),
        ("keepLastIfActive", [2, 2, 3, 0, 0], Some(4)),
    ];
    assert_eq!(outcome(&run), expected);
    let summaries = ["Ran once: light", "Ran twice: light, auto", "Ran twice: light, auto"];
    assert_eq!(run_summaries(&run), summaries);
    let deferred = run.lanes[2].adds.last().unwrap();
    assert!(deferred.follows && deferred.why.starts_with("The deferred add became a job."), "{deferred:?}");
}

#[test]
fn crashed_worker_keeps_its_lock_and_a_short_ttl_admits_a_twin() {
    let run = run_to_end("worker-dies");
    let expected = [
        ("Key without TTL", [1, 2, 2, 0, 0], Some(1)),
        ("TTL", [2, 3, 1, 0, 0], Some(1)),
        ("Replace", [3, 4, 0, 0, 0], Some(1)),
    ];
    assert_eq!(outcome(&run), expected);
    // The lock expires at 4.3s, and the sweep runs every 5s.
    let spans = &run.lanes[0].jobs[0].spans;
    assert_eq!((spans[0].worker_gone, spans[0].to), (Some(1_000), Some(5_000)));
    assert_eq!((spans[1].state, spans[1].from, spans[1].to), (JobState::Active, 5_000, Some(6_500)));
    assert_eq!(run.lanes[1].adds[2].decision.unwrap(), DecisionCode::CreatedTwin);
    assert!(run.lines.iter().any(|line| line.text.contains("crashed. Its lock expires in 3.3s.")));
}

#[test]
fn the_same_id_in_two_queues_is_one_job_but_two_keys() {
    let run = run_to_end("two-queues");
    let expected = [("Job ID", [1, 1, 1, 0, 0], Some(1)), ("Key without TTL", [2, 2, 0, 0, 0], Some(2))];
    assert_eq!(outcome(&run), expected);
    assert_eq!(run.lanes[0].adds[1].decision.unwrap(), DecisionCode::ExistingElsewhere);
    let queues: Vec<_> = run.lanes[1].keys.iter().map(|key| &*key.queue).collect();
    assert_eq!(queues, ["emails", "notifications"]);
}

#[test]
fn retry_after_a_lost_reply_runs_once_with_a_ttl() {
    let run = run_to_end("lost-reply");
    let expected = [
        ("No deduplication", [3, 3, 0, 0, 0], Some(1)),
        ("Job ID", [2, 2, 1, 0, 0], Some(1)),
        ("TTL", [1, 1, 2, 0, 0], Some(1)),
    ];
    assert_eq!(outcome(&run), expected);
    assert_eq!(run_summaries(&run), ["Ran 3 times", "Ran twice", "Ran once"]);
    assert!(run.lines.iter().any(|line| line.lane.is_none() && line.text.contains("the response is lost")));
}

#[test]
fn job_spans_are_contiguous_and_end_with_the_job() {
    for scenario in builtin().iter().filter(|scenario| scenario.is_scripted()) {
        for job in run_to_end(&scenario.id).lanes.iter().flat_map(|lane| &lane.jobs) {
            let contiguous = job.spans.windows(2).all(|pair| pair[0].to == Some(pair[1].from));
            assert!(contiguous && !job.spans.is_empty(), "{}: {job:?}", scenario.id);
            assert_eq!(job.spans.last().unwrap().to, job.end.as_ref().map(|end| end.t), "{}: {job:?}", scenario.id);
        }
    }
}

#[test]
fn builtin_scenarios_have_unique_ids_an_introduction_and_an_explanation() {
    let all = builtin();
    let mut ids: Vec<_> = all.iter().map(|scenario| &scenario.id).collect();
    ids.dedup();
    assert_eq!(ids.len(), 12);
    let (custom, scripted) = all.split_last().unwrap();
    assert!(scripted.iter().all(|scenario| scenario.text.len() == 1 && scenario.explanation.len() >= 2));
    assert!(custom.id == "custom" && !custom.is_scripted());
}

#[test]
fn scenarios_round_trip_through_json() {
    for scenario in builtin() {
        assert_eq!(parse(&serde_json::to_string_pretty(&scenario).unwrap()), Ok(scenario));
    }
}

#[test]
fn parse_errors_name_the_field() {
    let valid = serde_json::to_value(builtin_by_id("double-click")).unwrap();
    let cases = [
        ("/title", "\"\"", "title: must not be empty"),
        ("/queue", "\"a b\"", "queue: Queue name contains invalid characters"),
        ("/lanes", "[]", "lanes: must have 1 to 3 entries"),
        ("/lanes/0", r#"{"strategy": "extend"}"#, "lanes[0].ttlMs: required for this strategy"),
        (
            "/lanes/1",
            r#"{"strategy": "jobId", "ttlMs": 5}"#,
            "lanes[1].ttlMs: not allowed for a strategy without a key",
        ),
        ("/lanes/1", r#"{"strategy": "ttl", "ttlMs": 3600001}"#, "lanes[1].ttlMs: must be between 0 and 3600000"),
        ("/lanes/0", r#"{"strategy": "magic"}"#, "unknown value `magic`"),
        ("/lanes/0", r#"{"strategy": "plain", "tll": 5}"#, "unknown field `tll`"),
        ("/lanes/0/rules", r#""sidekiq""#, "lanes[0].rules: unknown value `sidekiq`"),
        ("/lanes/0/strategy", "5", "lanes[0].strategy: expected text in double quotes"),
        ("/payloads", r#"["a", ""]"#, "payloads[1]: must not be empty"),
        ("/payloads", r#"["a", "b", "a"]"#, "payloads[2]: must differ from payloads[0]"),
        ("/explanation", r#"["", "", "", "", "", ""]"#, "explanation: must have at most 5 lines"),
        ("/worker/durationMs", "1", "worker.durationMs: must be between 10 and 600000"),
        ("/worker/leaseMs", "-4", "worker.leaseMs: expected a whole number"),
        ("/script/1/atMs", "1", "script[1].atMs: must not be earlier than the previous step"),
        ("/script/1/atMs", "9999", "script[1].atMs: must not exceed lengthMs (3500)"),
        ("/script/0/act", r#"{"do": "add", "v": 0}"#, "script[0].act.v: must be between 1 and 4294967295"),
        (
            "/script/0/act",
            r#"{"do": "work", "what": "kill", "lane": 2}"#,
            "script[0].act.lane: must be between 0 and 1",
        ),
        ("/lengthMs", "600001", "lengthMs: must be between 0 and 600000"),
    ];
    for (pointer, value, expected) in cases {
        let mut invalid = valid.clone();
        *invalid.pointer_mut(pointer).unwrap() = serde_json::from_str(value).unwrap();
        let text = parse(&invalid.to_string()).unwrap_err();
        assert!(text.contains(expected), "{pointer} = {value}: {text}");
    }
    let mut invalid = valid.clone();
    invalid["lanes"][0]["ttlMs"] = "soon".into();
    let error = parse(&invalid.to_string()).unwrap_err();
    assert!(error.starts_with("Invalid scenario: lanes[0].ttlMs: expected a whole number"), "{error}");
    assert!(parse("{").unwrap_err().starts_with("Invalid scenario: the JSON is incomplete"));
    assert!(parse("hi").unwrap_err().contains("not valid JSON at line 1, column 1"));
    assert!(parse("[]").unwrap_err().starts_with("Invalid scenario: "));
}

#[test]
fn parse_accepts_bom_code_fences_and_any_line_ending() {
    let scenario = builtin_by_id("double-click");
    let text = serde_json::to_string_pretty(&scenario).unwrap();
    let variants = [
        format!("\u{feff}{text}"),
        text.replace('\n', "\r\n"),
        text.replace('\n', "\r"),
        format!("\n```json\n{text}\n```\n"),
        format!("```\n{text}```"),
    ];
    for text in variants {
        assert_eq!(parse(&text).as_ref(), Ok(&scenario), "{text}");
    }
}

#[test]
fn file_without_rule_sets_or_labels_plays_with_onceover_rules() {
    let text = r#"{"id": "my-custom", "title": "Saved run", "text": [], "queue": "q", "key": "k",
        "lanes": [{"strategy": "replace", "ttlMs": null, "delayMs": 0}, {"strategy": "jobId", "ttlMs": null, "delayMs": 0}],
        "worker": {"auto": true, "durationMs": 500, "failEvery": 0, "leaseMs": 5000},
        "script": [{"atMs": 0, "act": {"do": "add", "v": 1}}, {"atMs": 100, "act": {"do": "add", "v": 2}},
            {"atMs": 200, "act": {"do": "add", "v": 3}}, {"atMs": 900, "act": {"do": "add", "v": 4}}], "lengthMs": 3000}"#;
    let run = play(parse(text).unwrap());
    assert_eq!(outcome(&run), [("Replace", [4, 3, 0, 1, 0], Some(4)), ("Job ID", [2, 2, 2, 0, 0], Some(4))]);
    assert_eq!(run_summaries(&run)[0], "Ran 3 times: v1, v3, v4");
}
