//! The flags of `onceoverd replay --not-run`.

use clap::Args;

#[derive(Debug, PartialEq, Eq)]
pub struct RecoverOptions {
    pub queue: String,
    pub filter: String,
    pub oldest_first: bool,
    pub with_repeated: bool,
    pub yes: bool,
    pub json: bool,
}

#[derive(Args)]
pub(crate) struct RecoverArgs {
    /// Replay the adds whose payload never ran: the newest one of each key or job ID
    #[arg(long, conflicts_with_all = ["id", "add", "data"])]
    pub(crate) not_run: bool,
    /// With --not-run, select only the adds that match this filter, such as 'key:user-* age:<2h'
    #[arg(long, requires = "not_run", conflicts_with_all = ["id", "add", "data"], allow_hyphen_values = true)]
    filter: Option<String>,
    /// With --not-run, send the oldest add of each key instead of the newest
    #[arg(long, requires = "not_run", conflicts_with_all = ["id", "add", "data"])]
    oldest_first: bool,
    /// With --not-run, include the adds that a stuck key dropped although an equal payload had run
    #[arg(long, requires = "not_run", conflicts_with_all = ["id", "add", "data"])]
    repeated: bool,
}

impl RecoverArgs {
    pub(crate) fn options(self, queue: String, yes: bool, json: bool) -> Result<RecoverOptions, &'static str> {
        if self.filter.as_ref().is_some_and(|filter| filter.trim().is_empty()) {
            return Err("--filter is empty. If it comes from a variable, check that the variable is set.");
        }
        let filter = self.filter.unwrap_or_default();
        Ok(RecoverOptions { queue, filter, oldest_first: self.oldest_first, with_repeated: self.repeated, yes, json })
    }
}
