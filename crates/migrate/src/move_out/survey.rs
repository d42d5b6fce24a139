//! Finds the local items that can move and counts those that stay. Works in steps, so that the core serves its clients in between.

use super::LocalQueue;
use super::report::{Problem, Report};
use crate::Error;
use crate::plural::counted;
use onceover_backend::QueueSystem;
use onceover_broker::CoreView;
use onceover_engine::api::view::{JobsQuery, ScanAction};
use onceover_engine::model::ids::{EntryId, Generation};
use onceover_engine::model::job_state::JobState;
use onceover_engine::model::limits::PAGE_SCAN_MAX;
use onceover_engine::model::moving::Obstacle;
use onceover_engine::model::schedule::Schedule;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

/// In the order in which a job passes through them, so one that advances in the meantime is seen twice instead of never.
const STATES: [JobState; 4] = [JobState::WaitingChildren, JobState::Delayed, JobState::Prioritized, JobState::Waiting];

/// bunqueue periodically drops half of the deduplication keys of a queue that has more.
const MAX_KEYS_PER_QUEUE: u64 = 1_000;

/// Returns the requested queue, or all queues that have jobs, settings or schedules, together with those of an interrupted move.
pub(super) fn queues(
    core: &CoreView<'_>,
    requested: Option<String>,
    interrupted: Vec<Arc<str>>,
) -> Result<Vec<LocalQueue>, Error> {
    let all = all_queues(core);
    let mut names = match requested {
        None => all,
        Some(queue) if all.contains(&*queue) => BTreeSet::from([queue.into()]),
        Some(queue)
            if core.redis_queue_ids().is_ok_and(|ids| ids.iter().any(|id| QueueSystem::selects(&queue, id))) =>
        {
            return Err(Error::Move(format!(
                "{queue:?} is a BullMQ or Bull queue. Only bunqueue queues can move to bunqueue."
            )));
        }
        Some(queue) => return Err(Error::Move(format!("The local broker has no queue {queue:?}."))),
    };
    names.extend(interrupted);
    let with_jobs = |name: Arc<str>| {
        let counts = core.engine.counts(Some(&name));
        LocalQueue { jobs: counts.waiting + counts.prioritized + counts.delayed, name }
    };
    Ok(names.into_iter().map(with_jobs).collect())
}

/// Names the BullMQ and Bull queues that a move of the requested queue, or of all queues, leaves behind.
pub(super) fn redis_note(core: &CoreView<'_>, requested: Option<&str>) -> Option<String> {
    const NAMED_MAX: usize = 10;
    const STAY: &str = "BullMQ and Bull queues stay local, because bunqueue cannot run them";
    let Ok(mut ids) = core.redis_queue_ids() else { return Some(format!("{STAY}.")) };
    ids.retain(|id| requested.is_none_or(|queue| QueueSystem::selects(queue, id)));
    let names = ids.iter().take(NAMED_MAX).copied().collect::<Vec<_>>().join(", ");
    let more = if ids.len() > NAMED_MAX { format!(" and {} more", ids.len() - NAMED_MAX) } else { String::new() };
    (!ids.is_empty()).then(|| format!("{STAY}: {names}{more}."))
}

pub(super) fn all_queues(core: &CoreView<'_>) -> BTreeSet<Arc<str>> {
    let listed = core.engine.queue_totals().map(|(queue, _)| queue);
    listed.chain(core.engine.schedules().map(|one| &one.rule.spec.queue)).cloned().collect()
}

/// Returns the schedules of these queues that have runs left.
pub(super) fn schedules(core: &CoreView<'_>, queues: &BTreeSet<Arc<str>>) -> Vec<Schedule> {
    core.engine
        .schedules()
        .filter(|one| queues.contains(&one.rule.spec.queue) && !one.is_exhausted())
        .cloned()
        .collect()
}

enum Step {
    Jobs(JobsQuery),
    /// The keys after this entry.
    Keys(Option<EntryId>),
    Rest,
}

#[derive(Default)]
pub(super) struct Survey {
    queues: BTreeSet<Arc<str>>,
    steps: VecDeque<Step>,
    /// The jobs that can move, in the order in which they were added.
    pub(super) jobs: BTreeSet<Generation>,
    /// The IDs and queues of the jobs that cannot move.
    pub(super) kept: Vec<(String, Arc<str>)>,
    /// Also has the jobs that stay.
    pub(super) seen: BTreeSet<Generation>,
    /// Lists the jobs that stay.
    pub(super) report: Report,
    /// Whether every job that has not been seen yet stays.
    is_after_move: bool,
    keys_per_queue: BTreeMap<Arc<str>, u64>,
    stays: Stays,
}

#[derive(Default)]
struct Stays {
    keys_of_finished_jobs: u64,
    in_flows: u64,
    active: u64,
    finished: u64,
    rules: u64,
    webhooks: u64,
}

impl Survey {
    /// Adds the jobs that the preview has not `seen` to the report.
    pub(super) fn of_new_jobs(queues: &BTreeSet<Arc<str>>, seen: BTreeSet<Generation>, report: Report) -> Survey {
        let steps = queues.iter().flat_map(job_steps).collect();
        Survey { steps, seen, report, is_after_move: true, ..Survey::default() }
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
            Some(Step::Jobs(query)) => self.scan_jobs(core, query),
            Some(Step::Keys(after)) => self.scan_keys(core, after),
            Some(Step::Rest) => self.scan_rest(core),
            None => {}
        }
        self
    }

    fn scan_jobs(&mut self, core: &CoreView<'_>, query: JobsQuery) {
        let page = core
            .engine
            .jobs_page(&query, core.now, &mut |job| ScanAction::include_if(!self.seen.contains(&job.generation)));
        for job in page.jobs.iter().filter_map(|job| core.engine.job_by_generation(*job)) {
            self.seen.insert(job.generation);
            match core.engine.move_version(job, core.now) {
                _ if self.is_after_move => {
                    self.report.skip_id(Problem::NotPreviewed, &job.id.to_string(), &job.spec.queue, "");
                }
                Ok(_) => drop(self.jobs.insert(job.generation)),
                Err(obstacle) => {
                    self.stays.in_flows += u64::from(obstacle == Obstacle::Flow);
                    self.report.keep_job(obstacle, &job.id.to_string(), &job.spec.queue);
                    self.kept.push((job.id.to_string(), Arc::clone(&job.spec.queue)));
                }
            }
        }
        if page.next.is_some() {
            self.steps.push_front(Step::Jobs(JobsQuery { after: page.next, ..query }));
        }
    }

    fn scan_keys(&mut self, core: &CoreView<'_>, after: Option<EntryId>) {
        let mut last = None;
        for key in core.engine.keys_by_entry(after).take(PAGE_SCAN_MAX) {
            last = Some(key.entry);
            if self.jobs.contains(&key.owner) {
                *self.keys_per_queue.entry(Arc::clone(core.engine.queue_name(key.queue))).or_default() += 1;
            } else if self.queues.contains(core.engine.queue_name(key.queue)) {
                self.stays.keys_of_finished_jobs +=
                    u64::from(core.engine.job_by_generation(key.owner).is_none_or(|job| !job.is_live()));
            }
        }
        if last.is_some() {
            self.steps.push_front(Step::Keys(last));
        }
    }

    fn scan_rest(&mut self, core: &CoreView<'_>) {
        for queue in &self.queues {
            let counts = core.engine.counts(Some(queue));
            self.stays.active += counts.active;
            self.stays.finished += counts.completed + counts.failed;
            self.stays.rules += u64::from(core.engine.rule_of(queue).is_some());
        }
        let concerns = |queue: &Option<Arc<str>>| queue.as_ref().is_none_or(|queue| self.queues.contains(queue));
        self.stays.webhooks = core.engine.webhooks().filter(|hook| concerns(&hook.queue)).count() as u64;
    }

    /// Returns a line for each kind of item that bunqueue cannot take or treats differently.
    pub(super) fn notes(&self, is_postgres: bool) -> Vec<String> {
        let stays = &self.stays;
        let crowded =
            self.keys_per_queue.values().filter(|keys| !is_postgres && **keys > MAX_KEYS_PER_QUEUE).count() as u64;
        let notes = [
            (
                crowded,
                "queue with more than 1,000 keys",
                "will lose keys: bunqueue drops the oldest above that number.",
            ),
            (
                stays.keys_of_finished_jobs,
                "key with a finished job",
                "cannot be moved: a duplicate will create a new job.",
            ),
            (stays.active, "active job", "will stay local. Repeat the move to take any that are retried."),
            (
                stays.in_flows,
                "job with a parent, children or dependencies",
                "will stay local. Keep a local worker running.",
            ),
            (stays.finished, "completed or failed job", "will stay local."),
            (stays.rules, "deduplication rule", "will stay local: with bunqueue, producers must set the keys."),
            (stays.webhooks, "webhook", "will stay local: bunqueue does not store webhooks."),
        ];
        let line = |(count, what, outcome)| Some(format!("{} {outcome}", counted(&[(count, what)])?));
        notes.into_iter().filter_map(line).collect()
    }
}

fn job_steps(queue: &Arc<str>) -> [Step; 4] {
    let query =
        |state| JobsQuery { queue: Some(Arc::clone(queue)), state: Some(state), after: None, limit: usize::MAX };
    STATES.map(|state| Step::Jobs(query(state)))
}
