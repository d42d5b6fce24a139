//! The playground, which sends the same adds to several lanes, each with its own engine, rule set and strategy.
//!
//! It needs no broker or database, and keeps no state: each request simulates its scenario from the start, within `limits`.

use crate::rule_set::RuleSetExt;
use crate::scenario::Validate;
mod builtin;
mod caption;
mod describe;
mod differences;
mod explain;
pub mod history;
mod lane;
mod limits;
mod parse_error;
mod payloads;
mod producer;
mod rule_set;
mod scenario;
mod simulation;
mod timeline;

use limits::FILE_BYTES_MAX;
use onceover_views::api::request::PlaygroundAction;
use onceover_views::api::scenario::RuleSet;
use onceover_views::api::view::{ApiError, ApiErrorCode, PlaygroundView, ScenariosView};

/// Simulates a scenario.
///
/// # Errors
/// The scenario is invalid.
pub fn act(action: PlaygroundAction) -> Result<PlaygroundView, ApiError> {
    let run = match action {
        PlaygroundAction::Show { scenario, at_ms, finishes_jobs } => {
            scenario.validate().map_err(|error| bad_request(format!("scenario.{error}")))?;
            simulation::run(&scenario, at_ms, finishes_jobs)
        }
        PlaygroundAction::Open { text } if text.len() > FILE_BYTES_MAX => {
            let limit = FILE_BYTES_MAX >> 20;
            return Err(bad_request(format!("Invalid scenario: the file is larger than {limit} MiB.")));
        }
        PlaygroundAction::Open { text } => simulation::run(&scenario::parse(&text).map_err(bad_request)?, None, false),
    };
    Ok(PlaygroundView { run: Box::new(run) })
}

/// Returns the built-in scenarios for one system, and all rule sets.
#[must_use]
pub fn scenarios(rules: RuleSet) -> ScenariosView {
    ScenariosView { scenarios: builtin::scenarios(rules), rule_sets: RuleSet::ALL.map(RuleSet::view).into() }
}

fn bad_request(message: String) -> ApiError {
    ApiError::new(ApiErrorCode::BadRequest, message)
}

#[cfg(test)]
#[path = "comparison_tests.rs"]
mod comparison_tests;
#[cfg(test)]
#[path = "lesson_tests.rs"]
mod lesson_tests;
#[cfg(test)]
#[path = "rule_set_tests.rs"]
mod rule_set_tests;
#[cfg(test)]
#[path = "scenario_tests.rs"]
mod scenario_tests;
#[cfg(test)]
#[path = "simulation_tests.rs"]
mod simulation_tests;
