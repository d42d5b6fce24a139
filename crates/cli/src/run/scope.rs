//! Tells the adds of one command from the others in a broker's add log, and counts them.

use onceover_backend::status::AddStatus;
use onceover_backend::trace::CallSite;
use onceover_backend::{Add, System};
use onceover_views::text::callers;
use std::collections::{BTreeMap, HashSet};
use std::sync::Arc;

#[derive(Default)]
pub struct Scope {
    /// The ID that the hook sends with each add.
    pub(super) run: String,
    /// The number of the last add before the command started.
    pub(super) after: u64,
    /// Whether the broker was started for this command, which then also owns the adds that bypassed the hook.
    pub(super) owns_broker: bool,
    pub has_reached_start: bool,
    /// The log's entries since the start, from any sender.
    pub(super) seen: u64,
    /// The adds that clients have made without the hook.
    pub(super) unhooked: u64,
    /// The library of one of those adds.
    pub(super) unhooked_system: Option<System>,
    pub(super) rejected: u64,
    /// The command's other adds.
    pub(super) statuses: BTreeMap<AddStatus, u64>,
    /// The distinct locations of those with the status `not-run`, and their descriptions.
    pub(super) not_run_sites: Vec<Arc<CallSite>>,
    pub(super) not_run_places: HashSet<String>,
}

impl Scope {
    pub(super) fn own_adds(&self) -> u64 {
        self.statuses.values().sum::<u64>() + self.rejected
    }

    /// Counts an add, and returns whether it belongs to the command.
    pub fn admit(&mut self, add: &Add) -> bool {
        if add.seq() <= Some(self.after) {
            self.has_reached_start = true;
            return false;
        }
        self.seen += 1;
        let is_from_program = !matches!(add.client.as_deref(), Some("window" | "broker"));
        let is_own = match &add.trace.call_site {
            Some(site) => site.run == self.run,
            None => {
                if is_from_program && add.schedule.is_none() {
                    self.unhooked += 1;
                    self.unhooked_system = add.trace.library.map(|library| library.system);
                }
                self.owns_broker
            }
        };
        if is_own && is_from_program {
            if add.decision.as_str().starts_with("rejected") {
                self.rejected += 1;
            } else {
                *self.statuses.entry(add.status()).or_default() += 1;
                if add.status() == AddStatus::NotRun
                    && let Some(site) = &add.trace.call_site
                    && callers::sentence(site).is_some_and(|place| self.not_run_places.insert(place))
                {
                    self.not_run_sites.push(Arc::clone(site));
                }
            }
        }
        is_own
    }
}
