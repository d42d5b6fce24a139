//! Starts, stops and reports on runs, which send one add many times.

use crate::compose::add_saver::{AddSaver, SavingAdd};
use crate::query::core_access::read_core;
use onceover_actions::ui::adds;
use onceover_actions::ui::details::DetailSource;
use onceover_backend_bunqueue::Push;
use onceover_broker::BrokerHandle;
use onceover_broker::load::run::{RUN_CONNECTIONS, RUN_GAP_MAX, RUN_TIMES, RunPlan, RunState, RunStats};
use onceover_engine::time::Millis;
use onceover_views::api::request::StartRun;
use onceover_views::api::result::{Outcome, done, refused};
use onceover_views::api::view::{ActionResult, ApiError, ApiErrorCode, RefusalCode, RunProgress, RunView};
use onceover_views::text::words::{count, duration, plural};
use std::sync::Arc;
use std::time::Duration;

pub async fn start(broker: &BrokerHandle, source: &dyn DetailSource, saver: AddSaver, request: StartRun) -> Outcome {
    let StartRun { add, times, gap_ms, connections } = request;
    let gap_max = u64::try_from(RUN_GAP_MAX.as_millis()).unwrap_or(u64::MAX);
    check_range("times", times, *RUN_TIMES.start(), *RUN_TIMES.end())?;
    check_range("connections", connections, *RUN_CONNECTIONS.start(), *RUN_CONNECTIONS.end())?;
    check_range("gapMs", gap_ms, 0, gap_max)?;
    let request = match adds::plan(source, &add).await? {
        Ok((plan, _)) => plan.request.clone(),
        Err(invalid) => return Ok(refused(RefusalCode::Rejected, invalid.message)),
    };
    let command = Push::from(&request).encode().to_vec();
    let saver = Arc::new(SavingAdd::new(saver, request)?);
    let gap = Duration::from_millis(gap_ms);
    let result = match broker.start_run(RunPlan { command, times, gap, connections, origin: add.origin }, saver) {
        Ok(_) => {
            let over = plural(u64::from(connections), "connection");
            done(format!("Sending {} over {over}.", plural(u64::from(times), "add")))
        }
        Err(error) => refused(RefusalCode::NotPossible, error.to_string()),
    };
    Ok(result)
}

fn check_range<T: PartialOrd + std::fmt::Display>(field: &str, value: T, min: T, max: T) -> Result<(), ApiError> {
    if value >= min && value <= max {
        return Ok(());
    }
    Err(ApiError::new(ApiErrorCode::BadRequest, format!("{field}: must be between {min} and {max}")))
}

pub async fn stop(broker: &BrokerHandle, id: u64) -> Outcome {
    let result: ActionResult = if broker.stop_run(id) {
        done(format!("Stopping run {id}. No more adds will be sent."))
    } else {
        refused(RefusalCode::Gone, format!("Run {id} has already finished."))
    };
    Ok(result)
}

/// Returns the progress of the most recent run, if any.
pub async fn view(broker: &BrokerHandle) -> Result<RunView, ApiError> {
    let revision = read_core(broker, |core| core.revision).await?;
    Ok(RunView { revision, run: broker.run().as_ref().map(progress) })
}

fn progress(stats: &RunStats) -> RunProgress {
    RunProgress {
        id: stats.tag.run,
        origin: stats.tag.origin,
        going: stats.state == RunState::Running,
        times: stats.times,
        answered: stats.responses(),
        created: stats.created,
        replaced: stats.replaced,
        returned: stats.deduplicated,
        rejected: stats.rejected,
        took_ms: u64::try_from(stats.elapsed.as_millis()).unwrap_or(u64::MAX),
        sentence: sentence(stats),
        error: stats.error.clone(),
    }
}

fn sentence(stats: &RunStats) -> String {
    let number = |number: u32| count(u64::from(number));
    let replaced = match stats.replaced {
        0 => String::new(),
        n => format!("{} replaced, ", number(n)),
    };
    let counts = format!(
        "{} created, {replaced}{} deduplicated, {} rejected",
        number(stats.created),
        number(stats.deduplicated),
        number(stats.rejected)
    );
    let took = duration(Millis(i64::try_from(stats.elapsed.as_millis()).unwrap_or(i64::MAX)));
    let (answered, times) = (number(stats.responses()), plural(u64::from(stats.times), "add"));
    match stats.state {
        RunState::Running => format!("{answered} of {times}: {counts}."),
        RunState::Done => format!("{times}: {counts} in {took}."),
        RunState::Stopped => format!("Stopped after {answered} of {times}: {counts} in {took}."),
        RunState::Failed => format!("Failed after {answered} of {times}: {counts} in {took}."),
    }
}

#[cfg(test)]
#[path = "runs_tests.rs"]
mod runs_tests;
