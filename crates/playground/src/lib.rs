//! The playground, which sends the same adds to several lanes, each with its own engine, rule set and strategy.
//!
//! It needs no broker or database. Each UI instance has its own session, bounded by `limits`. Nothing runs in the
//! background: each request first advances its session by the time elapsed since the previous one.

use crate::rule_set::RuleSetExt;
use crate::scenario::Validate;
mod builtin;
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
mod session;
mod timeline;

use limits::{FILE_BYTES_MAX, SESSION_IDLE_MAX, SESSION_NAME_MAX, SESSIONS_MAX};
use onceover_backend::Instant;
use onceover_explain::api::request::PlaygroundAction;
use onceover_explain::api::scenario::{RuleSet, Scenario};
use onceover_explain::api::view::{ApiError, ApiErrorCode, PlaygroundView, ScenariosView};
use parking_lot::Mutex;
use session::Session;
use std::collections::HashMap;
use std::sync::Arc;

/// The sessions of all UI instances. Clones share the same sessions.
#[derive(Clone, Default)]
pub struct Playgrounds {
    sessions: Arc<Mutex<HashMap<String, Session>>>,
}

impl Playgrounds {
    /// Applies an action to the named session, creating it if necessary, and returns its state.
    pub fn act(&self, name: &str, act: PlaygroundAction, now: Instant) -> Result<PlaygroundView, ApiError> {
        if name.is_empty() || name.len() > SESSION_NAME_MAX {
            return Err(bad_request(format!("session: must be 1 to {SESSION_NAME_MAX} characters long")));
        }
        // A panic in one session does not affect the others.
        let mut sessions = self.sessions.lock();
        evict_sessions(&mut sessions, name, now);
        let is_new = !sessions.contains_key(name);
        let session = sessions.entry(name.to_owned()).or_insert_with(|| first_session(now));
        session.catch_up(now);
        let since = match act {
            PlaygroundAction::Look { since } => since.filter(|_| !is_new),
            act => {
                apply(session, act, now).map_err(bad_request)?;
                None
            }
        };
        Ok(session.view(since))
    }
}

/// Returns the built-in scenarios for one system, and all rule sets.
#[must_use]
pub fn scenarios(rules: RuleSet) -> ScenariosView {
    ScenariosView { scenarios: builtin::scenarios(rules), rule_sets: RuleSet::ALL.map(RuleSet::view).into() }
}

fn first_session(now: Instant) -> Session {
    let mut session = Session::new(builtin::scenarios(RuleSet::Onceover).swap_remove(0), 1, now);
    session.skip_to_end();
    session
}

fn apply(session: &mut Session, act: PlaygroundAction, now: Instant) -> Result<(), String> {
    match act {
        PlaygroundAction::Look { .. } => Ok(()),
        PlaygroundAction::Load { scenario } => load(session, *scenario, now),
        PlaygroundAction::Show { scenario } => show(session, *scenario, now),
        PlaygroundAction::Open { text } if text.len() > FILE_BYTES_MAX => {
            Err(format!("Invalid scenario: the file is larger than {} MiB.", FILE_BYTES_MAX >> 20))
        }
        PlaygroundAction::Open { text } => show(session, scenario::parse(&text)?, now),
        PlaygroundAction::Run => {
            session.run(now);
            Ok(())
        }
        PlaygroundAction::Pause => {
            session.pause();
            Ok(())
        }
        PlaygroundAction::Step => {
            session.step();
            Ok(())
        }
        PlaygroundAction::StepBack => {
            session.step_back(now);
            Ok(())
        }
        PlaygroundAction::Reset => {
            session.reset(now);
            Ok(())
        }
        PlaygroundAction::Speed { speed } => session.set_speed(speed),
        PlaygroundAction::Add { v, key, queue } => session.add(v, key, queue, now),
        PlaygroundAction::Work { lane, what } => session.work(lane, what, now),
        PlaygroundAction::SetWorker { worker } => session.set_worker(worker),
    }
}

fn load(session: &mut Session, scenario: Scenario, now: Instant) -> Result<(), String> {
    scenario.validate().map_err(|error| format!("scenario.{error}"))?;
    *session = Session::new(scenario, session.revision() + 1, now);
    Ok(())
}

fn show(session: &mut Session, scenario: Scenario, now: Instant) -> Result<(), String> {
    load(session, scenario, now)?;
    session.skip_to_end();
    Ok(())
}

/// Removes idle sessions, then the least recently polled one if there is no room for `name`.
fn evict_sessions(sessions: &mut HashMap<String, Session>, name: &str, now: Instant) {
    sessions.retain(|_, session| now.saturating_duration_since(session.polled_at()) < SESSION_IDLE_MAX);
    if sessions.contains_key(name) || sessions.len() < SESSIONS_MAX {
        return;
    }
    let oldest = sessions.iter().min_by_key(|(_, session)| session.polled_at()).map(|(name, _)| name.clone());
    if let Some(oldest) = oldest {
        sessions.remove(&oldest);
    }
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
#[path = "session_tests.rs"]
mod session_tests;
