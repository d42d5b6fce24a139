//! `onceoverd retry`, `promote` and `remove`: changes one job or many.

use crate::jobs::{PROMPT_BYTES_MAX, error_or_data, excerpt, note_unsupported_filter, shown_error};
use crate::recorder::Recorder;
use crate::search::{JobMatcher, Matches};
use crate::{CHANGED, FAILURE, is_confirmed, note, progress, scan_progress};
use onceover_actions::exact_copies::ExactCopies;
use onceover_actions::jobs::CompletedJobs;
use onceover_actions::{ActionError, jobs as actions, queue_name};
use onceover_activity::saved::Archive;
use onceover_args::jobs::ChangeOptions;
use onceover_backend::saved::CopyStore;
use onceover_backend::{
    Backend, ChangeJobs, Consequence, Error, ErrorKind, Guarded, Job, JobChange, JobState, JobsQuery, Omission,
    Outcome, Plan, Refusal, Selection, Target, join_list,
};
use onceover_connect::ServerUrl;
use onceover_terminal as terminal;
use onceover_views::query::limits::SAMPLE_ROWS;
use onceover_views::text::visible;
use onceover_views::text::words::plural;
use serde_json::{Value, json};
use std::collections::{HashMap, HashSet};

/// The limit of a preview, with further jobs that match in other fields than the first ones.
const SAMPLE_JOBS_MAX: usize = SAMPLE_ROWS + 5;
const SAMPLE_BYTES_MAX: usize = 60;
/// The number of skipped jobs that are named individually.
const SKIPPED_JOBS_MAX: usize = 20;

/// Applies a change to one job, or to every job of a queue that matches the options.
pub async fn change(
    backend: &Guarded,
    address: &ServerUrl,
    archive: &Archive,
    args: &ChangeOptions,
    recorder: Option<&Recorder>,
) -> Result<u8, Error> {
    let mut copies = None;
    let (jobs, matches) = match (&args.id, &args.copies_of) {
        (Some(id), _) => match find_one(backend, args, id).await {
            Ok(job) => (vec![job], HashMap::new()),
            Err(error) => return refused(error, recorder),
        },
        (None, Some(name)) => {
            (copies.insert(find_copies(backend, &args.queue, name).await?).to_remove(), HashMap::new())
        }
        (None, None) => find_all(backend, args).await?,
    };
    if jobs.is_empty() {
        recorder.inspect(|recorder| recorder.explain_refusal("No job matched."));
        return Ok(CHANGED);
    }
    let found = jobs.len();
    let plan = plan(backend, args, jobs).await?;
    preview(backend, args, &plan, &matches);
    if let Some(copies) = &copies {
        note(copies.note());
    }
    if plan.targets.len() + plan.skipped.len() < found {
        note(format!("--limit selected {} of {found} matching jobs.", plan.targets.len()));
    }
    crate::saved::print_forecast(backend, &*plan).await;
    if !plan.targets.is_empty() && !args.yes && !is_confirmed(&question(&plan)) {
        return Ok(FAILURE);
    }
    if let Some((copies, name)) = copies.zip(args.copies_of.as_ref())
        && !copies.is_confirmed_by(&ExactCopies::find(backend, &args.queue, name).await?)
    {
        note(
            "Nothing was removed, because a job has started or changed since the preview. If the queue is busy, pause it first.",
        );
        return Ok(CHANGED);
    }
    // A schedule always has a next run, which `--all` is not meant to include.
    let ignores_next_runs = args.id.is_none() && !plan.targets.is_empty();
    let is_reported = |refusal: &Refusal| {
        !ignores_next_runs || !matches!(refusal, Refusal::NextRun | Refusal::NotNamed(Consequence::EndsSeries))
    };
    let total = plan.targets.len() + plan.skipped.iter().filter(|(_, refusal)| is_reported(refusal)).count();
    let (verb, mut done) = (actions::past_tense(args.change), 0);
    let print = |job: &Job, outcome: &Outcome| {
        if args.json {
            terminal::print_json(&result_row(archive, job, verb, outcome));
        }
        done += 1;
        progress(&format!("{done} of {}", plural(total as u64, "job")));
    };
    let report = actions::apply(backend, plan, is_reported, print).await;
    for (job, reason) in report.skipped.iter().take(SKIPPED_JOBS_MAX) {
        note(format!("Skipped job {}: {}", visible(&job.id), reason.message("job")));
    }
    for (job, _) in &report.unknown {
        note(format!("Job {} may have been {verb}.", visible(&job.id)));
    }
    note(actions::summary(&report, args.change));
    if let [job] = &report.applied[..]
        && args.change == JobChange::Remove
    {
        let freed: Vec<&str> = job.key.as_deref().into_iter().chain([&*job.id]).collect();
        crate::add::offer_replay(backend, address, &job.queue, &freed, &job.id, true).await;
    }
    Ok(match (report.has_failed(), report.skipped.is_empty()) {
        (true, _) => FAILURE,
        (false, true) => 0,
        (false, false) => CHANGED,
    })
}

fn result_row(archive: &Archive, job: &Job, verb: &str, outcome: &Outcome) -> Value {
    // Neither `true` nor `false` would be a fact for an unknown outcome.
    let is_applied = (!matches!(outcome, Outcome::Unknown(_))).then_some(*outcome == Outcome::Applied);
    let mut row = json!({ "id": job.id, verb: is_applied });
    if is_applied != Some(false) && archive.has_copy_with_id(&job.id) {
        row["change"] = archive.change.as_str().into();
    }
    job.queue.in_json(row)
}

/// Plans the change. A job that would be skipped does not count toward `--limit`, so that repeating a command makes progress.
async fn plan(backend: &Guarded, args: &ChangeOptions, mut jobs: Vec<Job>) -> Result<Plan<ChangeJobs>, Error> {
    let selection = if args.id.is_some() { Selection::Named } else { Selection::Matching };
    args.change.sort_to_run(backend.system(), &mut jobs);
    let plan_for = |mut jobs: Vec<Job>| {
        // A plan expects finished jobs as they are listed, newest first.
        if args.change == JobChange::Retry {
            jobs.reverse();
        }
        // `args.states` includes `completed` only if the user asked for it.
        actions::plan(backend, jobs, args.change, selection, CompletedJobs::Retry)
    };
    let Some(limit) = args.limit.filter(|limit| *limit < jobs.len()) else { return plan_for(jobs).await };
    let mut count = limit;
    loop {
        let plan = plan_for(jobs[..count].to_vec()).await?;
        match plan.targets.get(..limit) {
            Some(first) if count > limit => {
                return plan_for(first.iter().map(|target| target.job.clone()).collect()).await;
            }
            None if count < jobs.len() => count = jobs.len().min(count * 2),
            _ => return Ok(plan),
        }
    }
}

/// Prints why an action did not succeed, and returns its exit code. A backend error is left for the caller to print.
pub fn exit_code(error: ActionError) -> Result<u8, Error> {
    let (message, code) = match error {
        ActionError::Refused(message) => (message, CHANGED),
        ActionError::Unknown(message) => (message, FAILURE),
        ActionError::Backend(error) => return Err(error),
    };
    note(&message);
    Ok(code)
}

/// Works like [`exit_code`], and gives the activity log the reason for a refusal.
pub fn refused(error: ActionError, recorder: Option<&Recorder>) -> Result<u8, Error> {
    if let (ActionError::Refused(reason), Some(recorder)) = (&error, recorder) {
        recorder.explain_refusal(reason);
    }
    exit_code(error)
}

fn preview(backend: &dyn Backend, args: &ChangeOptions, plan: &ChangeJobs, matches: &HashMap<String, Matches>) {
    let jobs: Vec<&Job> =
        plan.targets.iter().map(|target| &target.job).chain(plan.skipped.iter().map(|(job, _)| job)).collect();
    let queue = jobs.first().map_or_else(|| args.queue.clone(), |job| job.queue.to_string());
    let place = format!("in {} on {}", visible(&queue), backend.title());
    if let [job] = jobs[..] {
        note(format!("Job {} ({}) {place}", visible(&job.id), job.state.as_str()));
        note(name_and(job, &summary(job, PROMPT_BYTES_MAX)));
        matches.get(&job.id).and_then(Matches::describe).inspect(|matched| note(format!("The search {matched}")));
        return plan
            .targets
            .iter()
            .flat_map(|target| &target.consequences)
            .for_each(|found| terminal::warn(&found.to_string()));
    }
    note(format!("{} {} {place}", jobs.len(), describe(args)));
    let (mut shown, mut shown_places) = (0, HashSet::new());
    for Target { job, .. } in &plan.targets {
        let matches = matches.get(&job.id);
        let places = matches.map(Matches::places).unwrap_or_default();
        // A job that matches by accident, such as by its ID, would otherwise hide behind the first few.
        if shown == SAMPLE_JOBS_MAX || (!shown_places.insert(places.clone()) && shown >= SAMPLE_ROWS) {
            continue;
        }
        let place = if job.error.is_some() { "error" } else { "data" };
        let is_new = !places.contains(&place) && (place == "error" || !job.data.known_text().is_empty());
        let summary = if is_new { summary(job, SAMPLE_BYTES_MAX) } else { String::new() };
        let matched = matches.and_then(Matches::describe).map(|text| format!(", {text}")).unwrap_or_default();
        note(
            format!("  {} ({}) {}{matched}", visible(&job.id), job.state.as_str(), name_and(job, &summary)).trim_end(),
        );
        shown += 1;
    }
    if plan.targets.len() > shown {
        note(format!("  and {} more", plan.targets.len() - shown));
    }
    actions::notes(plan).iter().for_each(note);
}

/// Returns the start of a job's error or payload. Unless the job has failed, an unlabeled error would look like its payload.
fn summary(job: &Job, max_bytes: usize) -> String {
    let label = if shown_error(job).is_some() && job.state != JobState::Failed { "last error: " } else { "" };
    format!("{label}{}", excerpt(error_or_data(job), max_bytes))
}

/// Joins a job's name and the excerpt of its error or payload. Either can be empty.
fn name_and(job: &Job, excerpt: &str) -> String {
    let separator = if job.name.is_empty() || excerpt.is_empty() { "" } else { ": " };
    format!("{}{separator}{excerpt}", visible(&job.name))
}

fn question(plan: &ChangeJobs) -> String {
    match (plan.change, plan.targets.len()) {
        (JobChange::Retry, 1) => "Retry?".to_owned(),
        (JobChange::Promote, 1) => "Promote?".to_owned(),
        (JobChange::Remove, 1) => "Remove the job and release any key that it holds?".to_owned(),
        (JobChange::Requeue, _) => "Requeue?".to_owned(),
        (JobChange::Retry, count) => format!("Retry {count} jobs?"),
        (JobChange::Promote, count) => format!("Promote {count} jobs?"),
        (JobChange::Remove, count) => format!("Remove {count} jobs and release any keys that they hold?"),
    }
}

/// Names the selected jobs, as in "failed jobs matching timeout".
fn describe(args: &ChangeOptions) -> String {
    let text = format!("{} {}", args.search.words.join(" "), args.search.filter);
    let words = if text.trim().is_empty() { String::new() } else { format!("matching `{}`", visible(text.trim())) };
    format!("{} jobs {words}", state_names(args)).trim().to_owned()
}

fn state_names(args: &ChangeOptions) -> String {
    join_list(args.states.iter().map(|state| state.as_str().to_owned()), "or")
}

/// Returns the job if it exists and is in a selected state.
async fn find_one(backend: &dyn Backend, args: &ChangeOptions, id: &str) -> Result<Job, ActionError> {
    let job = match backend.job(&args.queue, id).await {
        Ok(detail) => detail.map(|detail| detail.job),
        Err(error) => return Err(ActionError::Backend(queue_name::with_suggestion(backend, &args.queue, error).await)),
    };
    let Some(job) = job else { return Err(ActionError::Refused(actions::not_found(backend, &args.queue, id).await)) };
    if args.states.is_empty() || args.states.contains(&job.state) {
        return Ok(job);
    }
    let can_retry = args.change == JobChange::Retry && job.state == JobState::Completed;
    let hint = if can_retry { " To run it again, add --state completed." } else { "" };
    let state = job.state.as_str();
    Err(ActionError::Refused(format!("The state of job {} is {state}, not {}.{hint}", visible(id), state_names(args))))
}

/// Searches for exact copies. If there are none, prints that.
async fn find_copies(backend: &Guarded, queue: &str, name: &str) -> Result<ExactCopies, Error> {
    let copies = ExactCopies::find(backend, queue, name).await?;
    if copies.uncompared > 0 {
        terminal::warn(&format!(
            "Skipped {} whose payload or options cannot be compared.",
            plural(copies.uncompared, "job")
        ));
    }
    if copies.is_empty() {
        note(format!("No copies of jobs named `{}` were found in {}.", visible(name), visible(queue)));
        note(
            "Copies have the same name, payload, options and key, no custom job ID, and no different job between them.",
        );
    }
    Ok(copies)
}

/// Returns all matching jobs, and what matched in each by its ID. If there are none, prints that.
async fn find_all(backend: &dyn Backend, args: &ChangeOptions) -> Result<(Vec<Job>, HashMap<String, Matches>), Error> {
    let matcher = JobMatcher::new(backend, &args.search).await?;
    matcher.require_valid()?;
    let query = JobsQuery { states: args.states.clone(), skip_data: true, is_for_change: true, ..JobsQuery::default() };
    let (mut found, mut matches, mut pages) =
        (Vec::new(), HashMap::new(), matcher.list(backend, Some(&args.queue), query));
    while let Some(page) = pages.next().await? {
        matches.extend(page.rows.iter().map(|job| (job.id.clone(), matcher.matches(job))));
        found.extend(page.rows.into_iter().map(|job| job.truncated(PROMPT_BYTES_MAX)));
        progress(&format!("{} Found {}.", scan_progress(page.scanned, page.total), plural(found.len() as u64, "job")));
    }
    if let Some(reasons) = pages.incomplete_note() {
        if !pages.omissions().iter().all(Omission::is_busy_queue) {
            let message = format!("{reasons} Nothing was changed, because --all needs the complete list.");
            return Err(Error::new(ErrorKind::Other, message));
        }
        terminal::warn(&reasons);
    }
    match &mut found[..] {
        [] => {
            note(pages.empty_note(&format!("No {} found in {}.", describe(args), visible(&args.queue))));
            note_unsupported_filter(&args.search);
        }
        // The prompt shows the data of a single job, which the list has skipped.
        [job] => {
            if let Some(detail) = backend.job(&args.queue, &job.id).await? {
                job.data = detail.job.data;
            }
        }
        _ => {}
    }
    Ok((found, matches))
}
