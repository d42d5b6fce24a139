//! The arguments of the commands about queues: `queues`, `add`, `pause`, `resume` and `clean`.

use crate::Result;
use crate::choice::parse_state;
use crate::server::{ServerArgs, parse_queue};
use clap::Args;
use onceover_backend::{Cleanup, JobState, NewJob};
use onceover_views::text::duration::parse_duration;

/// The queue to change, and how to confirm and report the change.
#[derive(Debug, PartialEq, Eq)]
pub struct QueueOptions {
    pub queue: String,
    pub yes: bool,
    pub json: bool,
}

#[derive(Debug, PartialEq, Eq)]
pub struct CleanOptions {
    pub state: JobState,
    pub older_than_ms: u64,
    pub limit: Option<u64>,
}

#[derive(Args)]
pub(crate) struct QueueArgs {
    #[command(flatten)]
    pub server: ServerArgs,
    /// Name of the queue. For a custom BullMQ prefix, use PREFIX:QUEUE
    #[arg(value_name = "QUEUE", conflicts_with = "queue")]
    operand: Option<String>,
    /// Same as the QUEUE argument
    #[arg(long)]
    queue: Option<String>,
    /// Do not prompt for confirmation
    #[arg(long)]
    yes: bool,
}

#[derive(Args)]
pub(crate) struct AddArgs {
    /// The payload. Use - to read it from stdin
    #[arg(long, value_name = "JSON")]
    data: String,
    /// Name of the job, which workers may use to choose a handler
    #[arg(long)]
    name: Option<String>,
    /// Deduplication key. While a job holds it, the add creates no new job
    #[arg(long)]
    key: Option<String>,
    /// TTL of the key, such as 30s, 10m or 1h30m. By default, the key is held
    /// until the job finishes
    #[arg(long, value_name = "DURATION", requires = "key", verbatim_doc_comment)]
    ttl: Option<String>,
    /// Reset the key's TTL if this add is a duplicate
    #[arg(long, requires = "ttl")]
    extend: bool,
    /// Replace the job that holds the key if it has not started. BullMQ replaces
    /// only delayed jobs
    #[arg(long, requires = "key", verbatim_doc_comment)]
    replace: bool,
    /// Custom job ID. While a job has it, the add creates no new job
    #[arg(long, value_name = "ID")]
    job_id: Option<String>,
    /// Time until the job becomes ready, such as 30s, 10m or 1h30m
    #[arg(long, value_name = "DURATION")]
    delay: Option<String>,
    #[command(flatten)]
    pub common: QueueArgs,
}

#[derive(Args)]
pub(crate) struct CleanArgs {
    /// Remove jobs in this state: completed, failed, delayed, waiting or prioritized
    #[arg(long, default_value = "completed")]
    state: String,
    /// Remove only jobs that finished more than this long ago, such as 1h or 7d.
    /// For unfinished jobs, the time since they were added
    #[arg(long, value_name = "DURATION", visible_alias = "grace", verbatim_doc_comment)]
    older_than: Option<String>,
    /// Remove at most this many jobs
    #[arg(long, value_name = "N")]
    limit: Option<String>,
    #[command(flatten)]
    pub common: QueueArgs,
}

#[derive(Debug, Default, PartialEq, Eq)]
pub struct QueuesOptions {
    pub queue: Option<String>,
    /// Whether the exit code reports stuck queues.
    pub check: bool,
    pub max_wait_ms: Option<i64>,
    pub json: bool,
}

#[derive(Args)]
pub(crate) struct QueuesArgs {
    /// List only this queue. For a custom BullMQ prefix, use PREFIX:QUEUE
    #[arg(long, value_parser = parse_queue)]
    queue: Option<String>,
    /// Exit with code 3 if work is not moving, or 1 if the check was incomplete
    #[arg(long)]
    check: bool,
    /// How long a job may run, keep stalling, or wait without getting a turn [default: 15m]
    #[arg(long, value_name = "DURATION")]
    max_wait: Option<String>,
    #[command(flatten)]
    pub server: ServerArgs,
}

pub(crate) fn parse_max_wait(text: Option<&str>) -> Result<Option<i64>> {
    let max_wait_ms = duration("--max-wait", text)?.map(|ms| i64::try_from(ms).unwrap_or(i64::MAX));
    if max_wait_ms == Some(0) || text.is_some_and(|text| !text.contains(char::is_alphabetic)) {
        return Err("--max-wait must be longer than 0 and have a unit, as in 30s, 15m or 2h.".into());
    }
    Ok(max_wait_ms)
}

impl QueuesArgs {
    pub fn options(&self) -> Result<QueuesOptions> {
        let max_wait_ms = parse_max_wait(self.max_wait.as_deref())?;
        Ok(QueuesOptions { queue: self.queue.clone(), check: self.check, max_wait_ms, json: self.server.json })
    }
}

impl QueueArgs {
    pub fn options(&mut self) -> Result<QueueOptions> {
        let queue = self.queue.take().or_else(|| self.server.take_operand(self.operand.take()));
        // A single argument that is a URL is the address.
        let queue = queue.filter(|queue| !queue.trim().is_empty() && !queue.contains("://"));
        Ok(QueueOptions { queue: queue.ok_or("missing the QUEUE.")?, yes: self.yes, json: self.server.json })
    }
}

impl AddArgs {
    /// Returns the job. Its payload is `-` if it is to be read from stdin.
    pub fn job(&self) -> Result<NewJob> {
        for (flag, value) in
            [("--name", self.name.as_ref()), ("--key", self.key.as_ref()), ("--job-id", self.job_id.as_ref())]
        {
            if value.is_some_and(String::is_empty) {
                return Err(format!("{flag} must not be empty.").into());
            }
        }
        let ttl_ms = duration("--ttl", self.ttl.as_deref())?;
        if ttl_ms == Some(0) {
            return Err("--ttl must be longer than 0. Omit it to hold the key until the job finishes.".into());
        }
        Ok(NewJob {
            name: self.name.clone().unwrap_or_default(),
            data: self.data.clone(),
            id: self.job_id.clone(),
            delay_ms: duration("--delay", self.delay.as_deref())?,
            key: self.key.clone(),
            ttl_ms,
            extend: self.extend,
            replace: self.replace,
            ..NewJob::default()
        })
    }
}

impl CleanArgs {
    pub fn options(&self) -> Result<CleanOptions> {
        let state = Some(parse_state("--state", &self.state)?).filter(|state| Cleanup::STATES.contains(state));
        let parse_limit =
            |limit: &str| limit.parse().ok().filter(|limit| *limit > 0).ok_or("--limit must be a number above 0.");
        let older_than_ms = duration("--older-than", self.older_than.as_deref())?.unwrap_or(0);
        // Elsewhere a plain number means milliseconds. Here, `7` for seven days would remove nearly every job.
        if older_than_ms > 0 && self.older_than.as_ref().is_some_and(|text| !text.contains(char::is_alphabetic)) {
            return Err("--older-than needs a unit, as in 7d, 12h or 5000ms.".into());
        }
        Ok(CleanOptions {
            state: state.ok_or("--state must be completed, failed, delayed, waiting or prioritized.")?,
            older_than_ms,
            limit: self.limit.as_deref().map(parse_limit).transpose()?,
        })
    }
}

fn duration(flag: &str, text: Option<&str>) -> Result<Option<u64>> {
    text.map(parse_duration).transpose().map_err(|error| format!("{flag} must be {}.", error.expected()).into())
}
