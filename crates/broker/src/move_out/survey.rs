//! What can move and what stays, found in steps between which the core serves its clients.

use crate::common::error::DataError;
use crate::common::words::counted;
use crate::observe::core_view::CoreView;
use onceover_engine::api::view::{JobsQuery, Look};
use onceover_engine::model::ids::{EntryId, Generation};
use onceover_engine::model::job_state::JobState;
use onceover_engine::model::limits::PAGE_SCAN_MAX;
use onceover_engine::model::schedule::Schedule;
use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;

/// Delayed ones first: one whose time comes meanwhile is then met twice, and not never.
const STATES: [JobState; 3] = [JobState::Delayed, JobState::Prioritized, JobState::Waiting];

/// The queue that is wanted, or all that have jobs, settings or schedules.
pub(super) fn queues(core: &CoreView<'_>, wanted: Option<String>) -> Result<Vec<Arc<str>>, DataError> {
    let listed = core.engine.queue_totals().map(|(queue, _)| queue);
    let all: BTreeSet<_> = listed.chain(core.engine.schedules().map(|one| &one.rule.spec.queue)).cloned().collect();
    match wanted {
        None => Ok(all.into_iter().collect()),
        Some(queue) if all.contains(&*queue) => Ok(vec![queue.into()]),
        Some(queue) => Err(DataError::Move(format!("There is no queue {queue:?} here."))),
    }
}

/// The schedules of a queue that have runs left.
pub(super) fn schedules<'a>(core: &'a CoreView<'_>, queue: &str) -> impl Iterator<Item = &'a Schedule> {
    core.engine.schedules().filter(move |one| *one.rule.spec.queue == *queue && !one.is_exhausted())
}

enum Step {
    Jobs(JobsQuery),
    /// Those behind this one.
    Keys(Option<EntryId>),
    Rest,
}

#[derive(Default)]
pub(super) struct Survey {
    queues: BTreeSet<Arc<str>>,
    steps: VecDeque<Step>,
    /// Those that can move, in the order of their adds.
    pub(super) jobs: BTreeSet<Generation>,
    keys: u64,
    /// Of `keys`, those with a TTL.
    windows: u64,
    schedules: u64,
    stays: Stays,
}

#[derive(Default)]
struct Stays {
    /// Keys whose jobs have ended.
    windows: u64,
    in_flows: u64,
    active: u64,
    ended: u64,
    rules: u64,
    webhooks: u64,
}

impl Survey {
    pub(super) fn of_jobs(queue: Arc<str>) -> Survey {
        Survey { steps: job_steps(&queue).into(), ..Survey::default() }
    }

    pub(super) fn of_everything(queues: Vec<Arc<str>>) -> Survey {
        let steps = queues.iter().flat_map(job_steps).chain([Step::Keys(None), Step::Rest]).collect();
        Survey { steps, queues: queues.into_iter().collect(), ..Survey::default() }
    }

    pub(super) fn is_done(&self) -> bool {
        self.steps.is_empty()
    }

    /// Runs on the core thread.
    pub(super) fn step(mut self, core: &CoreView<'_>) -> Survey {
        match self.steps.pop_front() {
            Some(Step::Jobs(query)) => self.look_at_jobs(core, query),
            Some(Step::Keys(after)) => self.look_at_keys(core, after),
            Some(Step::Rest) => self.look_at_rest(core),
            None => {}
        }
        self
    }

    fn look_at_jobs(&mut self, core: &CoreView<'_>, query: JobsQuery) {
        let page = core.engine.jobs_page(&query, core.now, &mut |job| Look::take_if(!core.engine.is_in_flow(job)));
        self.stays.in_flows += (page.scanned - page.jobs.len()) as u64;
        self.jobs.extend(page.jobs);
        if page.next.is_some() {
            self.steps.push_front(Step::Jobs(JobsQuery { after: page.next, ..query }));
        }
    }

    fn look_at_keys(&mut self, core: &CoreView<'_>, after: Option<EntryId>) {
        let mut last = None;
        for key in core.engine.keys_by_entry(after).take(PAGE_SCAN_MAX) {
            last = Some(key.entry);
            if self.jobs.contains(&key.owner) {
                self.keys += 1;
                self.windows += u64::from(key.expires_at().is_some());
            } else if self.queues.contains(core.engine.queue_name(key.queue)) {
                self.stays.windows += u64::from(core.engine.job_by_key(key.owner).is_none_or(|job| !job.is_live()));
            }
        }
        if last.is_some() {
            self.steps.push_front(Step::Keys(last));
        }
    }

    fn look_at_rest(&mut self, core: &CoreView<'_>) {
        for queue in &self.queues {
            let counts = core.engine.counts(Some(queue));
            self.schedules += schedules(core, queue).count() as u64;
            self.stays.in_flows += counts.waiting_children;
            self.stays.active += counts.active;
            self.stays.ended += counts.completed + counts.failed;
            self.stays.rules += u64::from(core.engine.rule_of(queue).is_some());
        }
        let concerns = |queue: &Option<Arc<str>>| queue.as_ref().is_none_or(|queue| self.queues.contains(queue));
        self.stays.webhooks = core.engine.webhooks().filter(|hook| concerns(&hook.queue)).count() as u64;
    }

    /// What would move in the first line, then a line for each thing that the server cannot hold.
    pub(super) fn told(&self, server: &str) -> String {
        let moves = [
            (self.queues.len() as u64, "queue"),
            (self.jobs.len() as u64, "waiting or delayed job"),
            (self.keys, "key"),
            (self.schedules, "schedule"),
        ];
        let moves = format!("To move to {server}: {}.", counted(&moves).as_deref().unwrap_or("nothing"));
        let Stays { windows, in_flows, active, ended, rules, webhooks } = self.stays;
        let notes = [
            (self.windows, "key with a TTL", "will end there as soon as the job does."),
            (windows, "key with a job that has ended", "cannot be held there: a repeat will make a new job."),
            (active, "active job", "will stay here. Move again if any comes back for a retry."),
            (in_flows, "job with a parent, children or dependencies", "will stay here. Keep a worker for that."),
            (ended, "completed or failed job", "will stay here."),
            (rules, "deduplication rule", "will stay here: with bunqueue, programs have to name keys."),
            (webhooks, "webhook", "will stay here: bunqueue does not store webhooks."),
        ];
        let notes =
            notes.into_iter().filter_map(|(count, what, fate)| Some(format!("{} {fate}", counted(&[(count, what)])?)));
        std::iter::once(moves).chain(notes).collect::<Vec<_>>().join("\n")
    }
}

fn job_steps(queue: &Arc<str>) -> [Step; 3] {
    let query =
        |state| JobsQuery { queue: Some(Arc::clone(queue)), state: Some(state), after: None, limit: usize::MAX };
    STATES.map(|state| Step::Jobs(query(state)))
}
