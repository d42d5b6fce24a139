//! The arguments of `check`.

use crate::Result;
use crate::queue::parse_max_wait;
use crate::server::{ServerArgs, parse_queue};
use clap::Args;
use onceover_views::rows::finding::Code;

#[derive(Debug, Default, PartialEq, Eq)]
pub struct CheckOptions {
    /// Names or patterns. Empty means all queues.
    pub queues: Vec<String>,
    pub excluded: Vec<String>,
    pub is_quiet: bool,
    pub is_strict: bool,
    /// Each code, with the queue that it is ignored in, or `None` for all queues.
    pub ignored: Vec<(Code, Option<String>)>,
    pub max_wait_ms: Option<i64>,
    pub json: bool,
}

#[derive(Args)]
pub(crate) struct CheckArgs {
    /// Check only this queue, or those that match a pattern such as 'shop:*'. Can be repeated
    #[arg(long, value_parser = parse_queue)]
    queue: Vec<String>,
    /// Leave out a queue, or those that match a pattern such as '*-v1'. Can be repeated
    #[arg(long, value_name = "QUEUE", value_parser = clap::builder::NonEmptyStringValueParser::new())]
    exclude: Vec<String>,
    /// Print nothing if the check passes
    #[arg(long)]
    quiet: bool,
    /// Exit with code 3 for warnings too
    #[arg(long)]
    strict: bool,
    /// Leave out a code, such as queued-copies, or a code in matching queues. Can be repeated
    #[arg(long, value_name = "CODE[:QUEUE]")]
    ignore: Vec<String>,
    /// How long work may wait or run without completing [default: 15m]
    #[arg(long, value_name = "DURATION")]
    max_wait: Option<String>,
    #[command(flatten)]
    pub server: ServerArgs,
}

impl CheckArgs {
    pub fn options(&self) -> Result<CheckOptions> {
        let ignored = parse_ignored(&self.ignore)?;
        let max_wait_ms = parse_max_wait(self.max_wait.as_deref())?;
        Ok(CheckOptions {
            queues: self.queue.clone(),
            excluded: self.exclude.clone(),
            is_quiet: self.quiet,
            is_strict: self.strict,
            ignored,
            max_wait_ms,
            json: self.server.json,
        })
    }
}

pub(crate) fn parse_ignored(lists: &[String]) -> Result<Vec<(Code, Option<String>)>> {
    let mut ignored = Vec::new();
    for text in lists.iter().flat_map(|list| list.split(',')) {
        let (code, queue) = match text.split_once(':') {
            Some((code, queue)) => (code, Some(queue.trim().to_owned())),
            None => (text, None),
        };
        let code = code.trim().to_lowercase().replace('_', "-");
        match code.parse::<Code>().ok() {
            Some(code) if queue.as_deref() != Some("") => ignored.push((code, queue)),
            _ => {
                return Err(
                    format!("--ignore must be CODE or CODE:QUEUE. The codes are {}.", Code::NAMES.join(", ")).into()
                );
            }
        }
    }
    Ok(ignored)
}
