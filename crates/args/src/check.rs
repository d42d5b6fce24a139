//! The arguments of `check`.

use crate::Result;
use crate::queue::parse_max_wait;
use crate::server::{ServerArgs, parse_queue};
use clap::Args;
use onceover_explain::rows::finding::CODES;

#[derive(Debug, Default, PartialEq, Eq)]
pub struct CheckOptions {
    pub queue: Option<String>,
    pub is_strict: bool,
    /// Each code, with the queue that it is ignored in, or `None` for all queues.
    pub ignored: Vec<(&'static str, Option<String>)>,
    pub max_wait_ms: Option<i64>,
    pub json: bool,
}

#[derive(Args)]
pub(crate) struct CheckArgs {
    /// Check only this queue. For a custom BullMQ prefix, use PREFIX:QUEUE
    #[arg(long, value_parser = parse_queue)]
    queue: Option<String>,
    /// Exit with code 3 for warnings too
    #[arg(long)]
    strict: bool,
    /// Leave out a code, such as queued-copies, or a code in one queue. Can be repeated
    #[arg(long, value_name = "CODE[:QUEUE]")]
    ignore: Vec<String>,
    /// How long a job may run, keep stalling, or wait without getting a turn [default: 15m]
    #[arg(long, value_name = "DURATION")]
    max_wait: Option<String>,
    #[command(flatten)]
    pub server: ServerArgs,
}

impl CheckArgs {
    pub fn options(&self) -> Result<CheckOptions> {
        let mut ignored = Vec::new();
        for text in self.ignore.iter().flat_map(|list| list.split(',')) {
            let (code, queue) = match text.split_once(':') {
                Some((code, queue)) => (code, Some(queue.trim().to_owned())),
                None => (text, None),
            };
            let code = code.trim().to_lowercase().replace('_', "-");
            match CODES.into_iter().find(|known| *known == code) {
                Some(code) if queue.as_deref() != Some("") => ignored.push((code, queue)),
                _ => {
                    return Err(
                        format!("--ignore must be CODE or CODE:QUEUE. The codes are {}.", CODES.join(", ")).into()
                    );
                }
            }
        }
        let max_wait_ms = parse_max_wait(self.max_wait.as_deref())?;
        Ok(CheckOptions {
            queue: self.queue.clone(),
            is_strict: self.strict,
            ignored,
            max_wait_ms,
            json: self.server.json,
        })
    }
}
