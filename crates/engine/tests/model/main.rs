//! Runs random command sequences against the engine and a naive model of the contract (docs/dedup.md).
//!
//! `ONCEOVER_MODEL_SEQUENCES` sets the number of sequences, and `ONCEOVER_MODEL_SEED` the first seed, which is printed. A failing sequence
//! is shrunk and printed in a form that can be pasted into `regressions.rs`. Wire formats, field validation, events and payload hashes are
//! not checked here.

mod adding;
mod adds;
mod commands;
mod coverage;
mod dead;
mod deferred;
mod drive;
mod families;
mod flow_steps;
mod flows;
mod generate;
mod group_steps;
mod groups;
mod lifecycle;
mod limits;
mod moves;
mod naive;
mod regressions;
mod rows;
mod schedule_steps;
mod schedules;
mod shrink;
mod translate;

use commands::Step;
use generate::Random;
use std::panic::{AssertUnwindSafe, catch_unwind};

/// Enough to find most bugs within seconds. `make simulate` runs `FULL_COVERAGE_SEQUENCES`.
const SEQUENCES: u64 = 3_000;
/// A run of at least this many sequences must reach every coverage point.
const FULL_COVERAGE_SEQUENCES: u64 = 100_000;
const SEED: u64 = 20_260_801;

fn from_env(name: &str, default: u64) -> u64 {
    std::env::var(name)
        .map_or(default, |text| text.parse().unwrap_or_else(|_| panic!("{name} must be a number: {text}")))
}

/// Returns the failing step and the difference, if the sequence fails. An engine panic counts as a failure.
fn first_mismatch(steps: &[Step]) -> Option<(usize, String)> {
    match catch_unwind(AssertUnwindSafe(|| drive::run(steps))) {
        Ok(result) => result.err(),
        Err(panic) => {
            let text = panic.downcast_ref::<String>().cloned();
            let text = text.or_else(|| panic.downcast_ref::<&str>().map(|text| (*text).to_owned()));
            Some((steps.len() - 1, format!("panic: {}", text.unwrap_or_default())))
        }
    }
}

/// Runs a sequence given as text, one step per line.
fn check(text: &str) {
    let steps: Vec<Step> = text.lines().filter(|line| !line.trim().is_empty()).map(commands::parse).collect();
    if let Some((at, reason)) = first_mismatch(&steps) {
        panic!("step {} ({}): {reason}", at + 1, steps[at]);
    }
}

fn report(seed: u64, steps: Vec<Step>, at: usize) -> String {
    let steps = steps[..=at].to_vec();
    let small = shrink::shrink(steps, &mut |steps| first_mismatch(steps).is_some());
    let reason = first_mismatch(&small).map_or_else(String::new, |(_, reason)| reason);
    let lines: Vec<String> = small.iter().map(|step| format!("        {step}")).collect();
    format!("seed {seed}: {reason}\n    check(\n        \"\n{}\n        \",\n    );\n", lines.join("\n"))
}

#[test]
fn engine_and_model_agree_on_random_sequences() {
    let seed = from_env("ONCEOVER_MODEL_SEED", SEED);
    let sequences = from_env("ONCEOVER_MODEL_SEQUENCES", SEQUENCES);
    println!("model: {sequences} sequences from seed {seed}");
    for seed in seed..seed + sequences {
        let steps = generate::sequence(&mut Random::new(seed));
        if let Some((at, _)) = first_mismatch(&steps) {
            panic!("{}", report(seed, steps, at));
        }
    }
    let missed = coverage::missed();
    assert!(sequences < FULL_COVERAGE_SEQUENCES || missed.is_empty(), "hardly any sequence came by {missed:?}");
}

#[test]
fn a_printed_sequence_can_be_read_back() {
    for seed in 0..200 {
        for step in generate::sequence(&mut Random::new(seed)) {
            assert_eq!(commands::parse(&step.to_string()), step, "{step}");
        }
    }
}
