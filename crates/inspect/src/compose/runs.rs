//! Runs of many adds: their bounds, their start, and their figures in words.

use crate::api::request::{NewAdd, StartRun};
use crate::api::view::{ActionResult, ApiError, ApiErrorCode, RefusalCode, RunProgress, RunView};
use crate::compose::{self, send};
use crate::query::core_access::{Outcome, done, read_core, refused};
use crate::text::words::{count, duration, plural};
use onceover_broker::BrokerHandle;
use onceover_broker::load::run::{RUN_CONNECTIONS, RUN_GAP_MAX, RUN_TIMES, RunFigures, RunPlan, RunState};
use onceover_engine::time::Millis;
use std::time::Duration;

pub async fn start(broker: &BrokerHandle, asked: StartRun) -> Outcome {
    let StartRun { add, times, gap_ms, connections } = asked;
    let gap_max = u64::try_from(RUN_GAP_MAX.as_millis()).unwrap_or(u64::MAX);
    bounded("times", times, *RUN_TIMES.start(), *RUN_TIMES.end())?;
    bounded("connections", connections, *RUN_CONNECTIONS.start(), *RUN_CONNECTIONS.end())?;
    bounded("gapMs", gap_ms, 0, gap_max)?;
    let command = match command(broker, &add).await? {
        Ok(command) => command,
        Err(text) => return Ok(refused(RefusalCode::Rejected, text)),
    };
    let gap = Duration::from_millis(gap_ms);
    let result = match broker.start_run(RunPlan { command, times, gap, connections, origin: add.origin }) {
        Ok(_) => {
            let over = plural(u64::from(connections), "connection");
            done(format!("Sending {} over {over}.", plural(u64::from(times), "add")))
        }
        Err(why) => refused(RefusalCode::NotPossible, why.to_string()),
    };
    Ok(result)
}

/// The frame of an add that can be sent.
async fn command(broker: &BrokerHandle, add: &NewAdd) -> Result<Result<Vec<u8>, String>, ApiError> {
    let data = match compose::data(broker, add).await? {
        Ok(data) => data,
        Err(text) => return Ok(Err(text)),
    };
    Ok(send::add(add, data.as_deref()).map(|_| send::frame(add, data.as_deref()).to_vec()))
}

fn bounded<T: PartialOrd + std::fmt::Display>(field: &str, value: T, min: T, max: T) -> Result<(), ApiError> {
    if value >= min && value <= max {
        return Ok(());
    }
    Err(ApiError { code: ApiErrorCode::BadRequest, message: format!("{field}: must be between {min} and {max}") })
}

/// Ends a run before its time.
pub async fn stop(broker: &BrokerHandle, id: u64) -> Outcome {
    let result: ActionResult = if broker.stop_run(id) {
        done(format!("Stopping run {id}. No more adds will be sent."))
    } else {
        refused(RefusalCode::Gone, format!("Run {id} has already finished."))
    };
    Ok(result)
}

/// The last run.
///
/// # Errors
/// The broker does not run.
pub async fn view(broker: &BrokerHandle) -> Result<RunView, ApiError> {
    let revision = read_core(broker, |core| core.revision).await?;
    Ok(RunView { revision, run: broker.run().as_ref().map(progress) })
}

/// A run in words.
fn progress(figures: &RunFigures) -> RunProgress {
    RunProgress {
        id: figures.mark.run,
        origin: figures.mark.origin,
        going: figures.state == RunState::Going,
        times: figures.times,
        answered: figures.answered(),
        created: figures.created,
        replaced: figures.replaced,
        returned: figures.returned,
        rejected: figures.rejected,
        took_ms: u64::try_from(figures.took.as_millis()).unwrap_or(u64::MAX),
        sentence: sentence(figures),
        error: figures.error.clone(),
    }
}

fn sentence(figures: &RunFigures) -> String {
    let number = |number: u32| count(u64::from(number));
    let replaced = match figures.replaced {
        0 => String::new(),
        some => format!("{} replaced, ", number(some)),
    };
    let counts = format!(
        "{} created, {replaced}{} deduplicated, {} rejected",
        number(figures.created),
        number(figures.returned),
        number(figures.rejected)
    );
    let took = duration(Millis(i64::try_from(figures.took.as_millis()).unwrap_or(i64::MAX)));
    let (answered, times) = (number(figures.answered()), plural(u64::from(figures.times), "add"));
    match figures.state {
        RunState::Going => format!("{answered} of {times}: {counts}."),
        RunState::Done => format!("{times}: {counts} in {took}."),
        RunState::Stopped => format!("Stopped after {answered} of {times}: {counts} in {took}."),
        RunState::Failed => format!("Failed after {answered} of {times}: {counts} in {took}."),
    }
}

#[cfg(test)]
#[path = "runs_tests.rs"]
mod runs_tests;
