//! The commands that select jobs: `jobs`, `retry`, `promote` and `remove`.

use crate::Result;
use crate::choice::{parse_expected_state, parse_state};
use crate::client::{ChangeArgs, Operation};
use crate::saved::{RemovedJob, SavedOptions};
use crate::server::{ServerArgs, parse_queue};
use clap::Args;
use onceover_backend::{JobChange, JobState};
use onceover_views::query::filter::Filter;
use onceover_views::rows::job::FIELDS;
use std::num::NonZeroUsize;

const LIMIT_DEFAULT: usize = 100;

/// The texts that a job must match.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct SearchText {
    /// Plain words and payload fields, from each `--find`.
    pub words: Vec<String>,
    /// A filter as in the UI.
    pub filter: String,
}

#[derive(Debug, PartialEq, Eq)]
pub struct JobsOptions {
    pub queue: Option<String>,
    /// Empty means all states.
    pub states: Vec<JobState>,
    pub search: SearchText,
    pub limit: usize,
    /// Whether to list removed jobs instead of existing ones.
    pub removed: bool,
    /// Lists only the saved jobs that this change removed.
    pub change: Option<String>,
    pub same_server: bool,
    pub json: bool,
}

#[derive(Debug, PartialEq, Eq)]
pub struct ChangeOptions {
    pub change: JobChange,
    pub queue: String,
    /// `None` selects all matching jobs in the queue.
    pub id: Option<String>,
    /// Empty means all states.
    pub states: Vec<JobState>,
    pub search: SearchText,
    /// The most jobs to change.
    pub limit: Option<usize>,
    /// Selects the queued copies of the jobs with this name, or with `*` of any job.
    pub copies_of: Option<String>,
    pub yes: bool,
    pub json: bool,
}

#[derive(Args)]
pub(crate) struct JobsArgs {
    /// List only this queue's jobs. For a custom BullMQ prefix, use PREFIX:QUEUE
    #[arg(long, value_parser = parse_queue)]
    queue: Option<String>,
    /// List only jobs in this state: waiting, prioritized, delayed, active,
    /// waiting-children, failed or completed. Can be repeated
    #[arg(long, verbatim_doc_comment)]
    state: Vec<String>,
    /// List only jobs with every word in their ID, name, key, error or payload.
    /// '"shop": 7' matches a payload field. Can be repeated
    #[arg(long, value_name = "WORDS", verbatim_doc_comment)]
    find: Vec<String>,
    /// List only jobs that match a UI filter, such as 'name:send age:>1h'
    #[arg(long)]
    filter: Vec<String>,
    /// Maximum number of jobs to list [default: 100]
    #[arg(long, value_name = "N")]
    limit: Option<String>,
    /// Show removed jobs instead, from their saved copies or a broker's add log
    #[arg(long)]
    removed: bool,
    /// With --removed, select only the jobs that this change removed
    #[arg(long, value_name = "ID", requires = "removed")]
    change: Option<String>,
    /// With --removed, erase the saved copies from this computer
    #[arg(long, requires = "removed", conflicts_with_all = ["state", "find", "filter", "limit"])]
    erase: bool,
    /// With --erase, do not prompt for confirmation
    #[arg(long, requires = "erase")]
    yes: bool,
    /// With --erase and --yes, erase copies although the server has restarted or cannot be identified. With --change, also select copies from the server's former address
    #[arg(long, requires = "removed")]
    same_server: bool,
    /// Show one job with its payload, runs, errors and logs. Requires --queue
    #[arg(long, requires = "queue")]
    id: Option<String>,
    #[command(flatten)]
    pub server: ServerArgs,
}

#[derive(Args)]
pub(crate) struct BulkArgs {
    #[command(flatten)]
    common: ChangeArgs,
    /// ID of the job
    #[arg(conflicts_with = "all")]
    id: Option<String>,
    /// Select all matching jobs in the queue
    #[arg(long)]
    all: bool,
    /// Select jobs in this state: waiting, prioritized, delayed, active,
    /// waiting-children, failed or completed. Can be repeated
    #[arg(long, verbatim_doc_comment)]
    state: Vec<String>,
    /// With --all, select only jobs with every word in their ID, name, key, error
    /// or payload. '"shop": 7' matches a payload field. Can be repeated
    #[arg(long, value_name = "WORDS", verbatim_doc_comment)]
    find: Vec<String>,
    /// With --all, select only jobs that match a UI filter, such as 'name:send age:>1h'
    #[arg(long)]
    filter: Vec<String>,
    /// With --all, change only the first N jobs that allow the change
    #[arg(long, value_name = "N")]
    limit: Option<String>,
}

fn parse_states(names: &[String], parse: fn(&str, &str) -> Result<JobState, String>) -> Result<Vec<JobState>> {
    let mut states = Vec::new();
    for name in names {
        let state = parse("--state", name)?;
        if !states.contains(&state) {
            states.push(state);
        }
    }
    Ok(states)
}

/// Rejects a search that an empty shell variable has made match every job.
fn check_search(flag: &str, texts: &[String]) -> Result<()> {
    for text in texts {
        let parsed = match flag {
            "--find" => Filter::parse("", FIELDS).and_then(|filter| filter.with_words(text)),
            _ => Filter::parse(text, FIELDS),
        };
        if parsed.is_ok_and(|filter| filter.is_empty()) {
            return Err(format!("{flag} must not be empty.").into());
        }
        if text.ends_with(' ') && ["\":", "':"].iter().any(|end| text.trim_end().ends_with(end)) {
            return Err(format!("{flag} has a payload field without a value.").into());
        }
    }
    Ok(())
}

impl BulkArgs {
    pub fn resolve(self, change: JobChange) -> Result<(Operation, ServerArgs)> {
        let BulkArgs { common: ChangeArgs { queue, yes, mut server }, id, all, state, find, filter, limit } = self;
        let mut states = parse_states(&state, if all { parse_state } else { parse_expected_state })?;
        check_search("--find", &find)?;
        check_search("--filter", &filter)?;
        let bulk_flags = [("--find", !find.is_empty()), ("--filter", !filter.is_empty()), ("--limit", limit.is_some())];
        if let Some((flag, _)) = bulk_flags.iter().find(|(_, is_given)| *is_given && !all) {
            return Err(format!("{flag} requires --all.").into());
        }
        let limit = limit.map(|limit| limit.parse().map(NonZeroUsize::get)).transpose();
        let limit = limit.or(Err("--limit must be a number above 0."))?;
        let allowed: &[JobState] = match change {
            JobChange::Retry => &[JobState::Failed, JobState::Completed],
            JobChange::Promote => &[JobState::Delayed],
            JobChange::Requeue => &[JobState::Active],
            JobChange::Remove if all && states.is_empty() && find.is_empty() && filter.is_empty() => {
                return Err("--all requires --state, --find or --filter.".into());
            }
            JobChange::Remove => &[],
        };
        if !allowed.is_empty() && states.iter().any(|state| !allowed.contains(state)) {
            let names: Vec<&str> = allowed.iter().map(|state| state.as_str()).collect();
            return Err(format!("--state must be {}.", names.join(" or ")).into());
        }
        if states.is_empty() {
            states.extend(allowed.first());
        }
        let id = if all { None } else { Some(server.take_operand(id).ok_or("missing the job ID or --all.")?) };
        let search = SearchText { words: find, filter: filter.join(" ") };
        Ok((
            Operation::Change(ChangeOptions {
                change,
                queue,
                id,
                states,
                search,
                limit,
                copies_of: None,
                yes,
                json: server.json,
            }),
            server,
        ))
    }
}

#[derive(Args)]
pub(crate) struct RemoveArgs {
    #[command(flatten)]
    bulk: BulkArgs,
    /// Remove consecutive, identical jobs with this name, except the first. '*' selects every name
    #[arg(long, value_name = "NAME", conflicts_with_all = ["all", "id", "state", "find", "filter", "limit"])]
    copies: Option<String>,
}

impl RemoveArgs {
    pub fn resolve(self) -> Result<(Operation, ServerArgs)> {
        if self.copies.is_none() {
            return self.bulk.resolve(JobChange::Remove);
        }
        let ChangeArgs { queue, yes, server } = self.bulk.common;
        let options = ChangeOptions {
            change: JobChange::Remove,
            queue,
            id: None,
            states: Vec::new(),
            search: SearchText { words: Vec::new(), filter: String::new() },
            limit: None,
            copies_of: self.copies,
            yes,
            json: server.json,
        };
        Ok((Operation::Change(options), server))
    }
}

impl JobsArgs {
    /// Validates the filters only if they apply, which they do not with `--id`.
    pub fn operation(&self) -> Result<Operation> {
        let json = self.server.json;
        if self.erase {
            return Ok(Operation::EraseSaved(SavedOptions {
                queue: self.queue.clone(),
                id: self.id.clone(),
                change: self.change.clone(),
                same_server: self.same_server,
                yes: self.yes,
                json,
                ..SavedOptions::default()
            }));
        }
        if self.same_server && self.change.is_none() {
            return Err("--same-server needs --change or --erase.".into());
        }
        if let (Some(queue), Some(id)) = (self.queue.clone(), self.id.clone()) {
            if !self.removed {
                return Ok(Operation::Job { queue, id, json });
            }
            let job = RemovedJob { queue, id, change: self.change.clone() };
            return Ok(Operation::RemovedJob { job, same_server: self.same_server, json });
        }
        let states = parse_states(&self.state, parse_state)?;
        let limit = self.limit.as_deref().map_or(Ok(LIMIT_DEFAULT), str::parse).or(Err("--limit must be a number."))?;
        let search = SearchText { words: self.find.clone(), filter: self.filter.join(" ") };
        Ok(Operation::Jobs(JobsOptions {
            queue: self.queue.clone(),
            states,
            search,
            limit,
            removed: self.removed,
            change: self.change.clone(),
            same_server: self.same_server,
            json,
        }))
    }
}
