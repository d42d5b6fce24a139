//! A queue's job indexes and parked pulls.

use crate::api::rejection::Rejection;
use crate::api::reply::{JobCounts, Totals};
use crate::collections::ranked_set::RankedSet;
use crate::collections::seeded_hash::SeededHasher;
use crate::model::ids::{EntryId, Generation, QueueId};
use crate::model::job::{Job, StoredState};
use crate::model::job_spec::JobSpec;
use crate::model::job_state::JobState;
use crate::model::limits::SHARED_SPECS_MAX;
use crate::model::settings::{Affinity, GroupLimits, GroupOptions, QueueSettings};
use crate::state::groups::{Group, Groups};
use crate::state::limiter::{Availability, RateLimiter};
use crate::state::parked::ParkedPulls;
use crate::state::ready::Ready;
use crate::time::Timestamp;
use std::cell::Cell;
use std::collections::{BTreeMap, BTreeSet, HashMap, VecDeque};
use std::sync::Arc;

#[derive(Debug, Default)]
pub(crate) struct Queue {
    pub(crate) id: QueueId,
    pub(crate) name: Arc<str>,
    /// Set once the queue has received an add or a setting. A queue that was only queried is not listed.
    pub(crate) registered: bool,
    pub(crate) settings: QueueSettings,
    /// Rate limit usage.
    pub(crate) limiter: RateLimiter,
    pub(crate) ready: Ready,
    pub(crate) groups: Groups,
    /// Ready and delayed jobs of each priority.
    pub(crate) priorities: BTreeMap<i32, u64>,
    pub(crate) delayed: RankedSet<(Timestamp, Generation)>,
    pub(crate) active: RankedSet<Generation>,
    pub(crate) blocked: RankedSet<Generation>,
    /// Ordered by completion time.
    pub(crate) completed: RankedSet<(Timestamp, Generation)>,
    /// Ordered by the time of entering the dead-letter queue.
    pub(crate) failed: RankedSet<(Timestamp, Generation)>,
    /// The jobs in each state by creation time, then insertion order, for GetJobs. Indexed by `JobState`.
    by_age: [RankedSet<(Timestamp, Generation)>; 7],
    /// Parked pulls, served in FIFO order among those with the same group options.
    pub(crate) parked: ParkedPulls,
    /// When a pull last returned without a job and without waiting. Workers that poll over HTTP show only in this.
    pub(crate) polled_at: Option<Timestamp>,
    /// The keys held in this queue, in registration order.
    pub(crate) keys: RankedSet<EntryId>,
    pub(crate) totals: Totals,
    /// The number of running commands that are emptying this queue.
    pub(crate) emptying_commands: u32,
    /// The distinct specs of the most recent jobs.
    specs: VecDeque<Arc<JobSpec>>,
}

impl Queue {
    fn new(id: QueueId, name: Arc<str>) -> Queue {
        Queue { id, name, ..Queue::default() }
    }

    /// Interns a spec among the recently used ones. Most jobs in a queue differ only in payload and identity, so a million of them can
    /// share one spec.
    pub(crate) fn intern_spec(&mut self, spec: &Arc<JobSpec>) -> Arc<JobSpec> {
        if let Some(known) = self.known_spec(spec) {
            return Arc::clone(known);
        }
        if self.specs.len() == SHARED_SPECS_MAX {
            self.specs.pop_back();
        }
        self.specs.push_front(Arc::clone(spec));
        Arc::clone(spec)
    }

    /// Finds an equal spec among the recently used ones.
    pub(crate) fn known_spec(&self, spec: &Arc<JobSpec>) -> Option<&Arc<JobSpec>> {
        self.specs.iter().find(|known| Arc::ptr_eq(known, spec) || *known == spec)
    }

    /// Inserts the job into the set for its state. `job.ready` distinguishes ready jobs from delayed ones.
    pub(crate) fn insert(&mut self, job: &Job) {
        let is_new = match job.state {
            StoredState::Queued if job.ready => self.ready.insert(job, &self.groups),
            StoredState::Queued => self.delayed.insert((job.run_at, job.generation)),
            StoredState::Blocked => self.blocked.insert(job.generation),
            StoredState::Active => self.active.insert(job.generation),
            StoredState::Completed => self.completed.insert((finished_at(job), job.generation)),
            StoredState::Failed => self.failed.insert((finished_at(job), job.generation)),
        };
        assert!(is_new, "a job is in exactly one set: {}", job.id);
        // A delayed job that is due stays listed as delayed until the next tick.
        self.by_age[job.state_if_due(job.ready) as usize].insert((job.created_at, job.generation));
        if job.state == StoredState::Queued {
            *self.priorities.entry(job.priority).or_default() += 1;
        }
        if let Some(group) = job.group() {
            match job.state {
                StoredState::Queued => self.groups.change(group, |group| group.queued += 1),
                StoredState::Active => self.change_group(group, |group| group.active += 1),
                StoredState::Blocked | StoredState::Completed | StoredState::Failed => {}
            }
        }
    }

    /// Removes the job from the set for its state.
    pub(crate) fn remove(&mut self, job: &Job) {
        let was_there = match job.state {
            StoredState::Queued if job.ready => self.ready.remove(job, &self.groups),
            StoredState::Queued => self.delayed.remove(&(job.run_at, job.generation)),
            StoredState::Blocked => self.blocked.remove(&job.generation),
            StoredState::Active => self.active.remove(&job.generation),
            StoredState::Completed => self.completed.remove(&(finished_at(job), job.generation)),
            StoredState::Failed => self.failed.remove(&(finished_at(job), job.generation)),
        };
        assert!(was_there, "a job is in the set of its state: {}", job.id);
        let was_listed = // A delayed job that is due stays listed as delayed until the next tick.
 self.by_age[job.state_if_due(job.ready) as usize].remove(&(job.created_at, job.generation));
        assert!(was_listed, "a job is listed by its age: {}", job.id);
        if job.state == StoredState::Queued {
            decrement(&mut self.priorities, &job.priority);
        }
        if let Some(group) = job.group() {
            match job.state {
                StoredState::Queued => self.groups.change(group, |group| group.queued -= 1),
                StoredState::Active => self.change_group(group, |group| group.active -= 1),
                StoredState::Blocked | StoredState::Completed | StoredState::Failed => {}
            }
        }
    }

    /// Applies a change to a group, then rechecks whether the group can be served.
    pub(crate) fn change_group<T>(&mut self, name: &Arc<str>, how: impl FnOnce(&mut Group) -> T) -> T {
        let changed = self.groups.change(name, how);
        self.ready.refresh_group(name, &self.groups);
        changed
    }

    /// Returns the job that a pull would receive now.
    pub(crate) fn next_job(&self, options: Option<&GroupOptions>, now: Timestamp) -> Option<Generation> {
        if self.ready.is_empty() || self.availability(now) != Availability::Open {
            return None;
        }
        self.ready.first(options, &self.groups)
    }

    /// Prepares the view of the groups that a pull with these options needs.
    pub(crate) fn prepare_group_view(
        &mut self,
        options: Option<&GroupOptions>,
        now: Timestamp,
    ) -> Result<(), Rejection> {
        match options {
            Some(GroupOptions { affinity: Affinity::Any, limits }) => {
                self.ready.prepare_view(limits, now, &self.groups)
            }
            // No view is needed: a single group is checked directly, and ungrouped jobs have no group limits.
            Some(GroupOptions { affinity: Affinity::Ungrouped | Affinity::Group(_), .. }) | None => Ok(()),
        }
    }

    pub(crate) fn prune_views(&mut self, now: Timestamp) {
        let waited: BTreeSet<GroupLimits> =
            self.parked.group_options().filter_map(|options| Some(options?.limits)).collect();
        self.ready.round_robin_mut().prune_views(now, |limits| waited.contains(limits));
    }

    /// Returns the jobs in a state by creation time. Ready jobs count as waiting or prioritized even if the queue is paused.
    pub(crate) fn by_age(&self, state: JobState) -> &RankedSet<(Timestamp, Generation)> {
        &self.by_age[state as usize]
    }

    /// Counts a group's ready and delayed jobs.
    pub(crate) fn group_size(&self, group: &str) -> u64 {
        self.groups.get(group).map_or(0, |group| group.queued)
    }

    /// Counts jobs by state. Ready jobs count as paused while the queue is paused.
    pub(crate) fn counts(&self) -> JobCounts {
        let ready = self.ready.len() as u64;
        let mut counts = JobCounts {
            delayed: self.delayed.len() as u64,
            active: self.active.len() as u64,
            completed: self.completed.len() as u64,
            failed: self.failed.len() as u64,
            waiting_children: self.blocked.len() as u64,
            ..JobCounts::default()
        };
        if self.settings.paused {
            counts.paused = ready;
        } else {
            counts.prioritized = self.by_age(JobState::Prioritized).len() as u64;
            counts.waiting = self.by_age(JobState::Waiting).len() as u64;
        }
        counts
    }

    pub(crate) fn all_jobs(&self) -> impl Iterator<Item = Generation> {
        self.by_age.iter().flatten().map(|(_, generation)| *generation)
    }

    /// Returns whether the queue can be removed because it has no jobs, keys, parked pulls or settings.
    pub(crate) fn is_idle(&self) -> bool {
        self.all_jobs().next().is_none()
            && self.parked.is_empty()
            && self.keys.is_empty()
            && self.groups.is_empty()
            && self.emptying_commands == 0
            && self.settings == QueueSettings { position: self.settings.position, ..QueueSettings::default() }
    }
}

fn decrement<K: Ord>(counts: &mut BTreeMap<K, u64>, of: &K) {
    if let Some(count) = counts.get_mut(of) {
        *count -= 1;
        if *count == 0 {
            counts.remove(of);
        }
    }
}

/// Returns when a finished job completed or failed.
pub(crate) fn finished_at(job: &Job) -> Timestamp {
    match job.failure() {
        Some(failure) => failure.entered_at,
        None => job.completed_at.unwrap_or(job.created_at),
    }
}

/// All queues, in the order in which they were first used.
#[derive(Debug)]
pub(crate) struct Queues {
    by_id: BTreeMap<QueueId, Queue>,
    by_name: HashMap<Arc<str>, QueueId, SeededHasher>,
    /// The queue last found by name, cached to save most commands a hash. It may no longer exist.
    last: Cell<QueueId>,
    next: u32,
    /// The last list position assigned.
    last_position: u64,
    /// Queues added to or removed from the list since the last notification.
    queue_changes: QueueChanges,
}

#[derive(Debug, Default)]
pub(crate) struct QueueChanges {
    pub(crate) created: Vec<Arc<str>>,
    pub(crate) removed: Vec<Arc<str>>,
}

impl Queues {
    pub(crate) fn new(keyed: &SeededHasher) -> Queues {
        Queues {
            by_id: BTreeMap::new(),
            by_name: HashMap::with_hasher(keyed.clone()),
            last: Cell::new(QueueId(0)),
            next: 0,
            last_position: 0,
            queue_changes: QueueChanges::default(),
        }
    }

    /// Appends a queue to the list. Returns false if it was already listed.
    pub(crate) fn register(&mut self, id: QueueId) -> bool {
        let position = self.last_position + 1;
        let queue = self.get_mut(id);
        if queue.registered {
            return false;
        }
        queue.registered = true;
        queue.settings.position = position;
        let name = Arc::clone(&queue.name);
        self.last_position = position;
        self.queue_changes.created.push(name);
        true
    }

    /// Removes a queue from the list, and resets its settings and totals.
    pub(crate) fn reset(&mut self, id: QueueId) {
        let queue = self.get_mut(id);
        queue.settings = QueueSettings::default();
        queue.totals = Totals::default();
        if std::mem::take(&mut queue.registered) {
            let name = Arc::clone(&queue.name);
            self.queue_changes.removed.push(name);
        }
    }

    /// Returns the unreported changes, for the caller to drain.
    pub(crate) fn queue_changes(&mut self) -> &mut QueueChanges {
        &mut self.queue_changes
    }

    /// Restores a queue's stored settings.
    pub(crate) fn restore(&mut self, id: QueueId, settings: QueueSettings) {
        // Databases from older versions have no positions. Their queues are listed in the order in which they are loaded.
        let position = settings.position.max(self.last_position + 1);
        self.last_position = position;
        let queue = self.get_mut(id);
        queue.registered = true;
        queue.settings = QueueSettings { position, ..settings };
    }

    /// Returns the listed queues in registration order.
    pub(crate) fn registered(&self) -> Vec<&Queue> {
        let mut listed: Vec<&Queue> = self.iter().filter(|queue| queue.registered).collect();
        listed.sort_by_key(|queue| queue.settings.position);
        listed
    }

    /// Returns the ID of the named queue, creating the queue if needed.
    pub(crate) fn ensure(&mut self, name: &Arc<str>) -> QueueId {
        if let Some(id) = self.by_name.get(name) {
            return *id;
        }
        let id = QueueId(self.next);
        self.next += 1;
        self.by_name.insert(name.clone(), id);
        self.by_id.insert(id, Queue::new(id, name.clone()));
        id
    }

    pub(crate) fn find(&self, name: &str) -> Option<&Queue> {
        self.by_id.get(&self.last.get()).filter(|queue| *queue.name == *name).or_else(|| {
            self.last.set(*self.by_name.get(name)?);
            Some(self.get(self.last.get()))
        })
    }

    pub(crate) fn get(&self, id: QueueId) -> &Queue {
        self.by_id.get(&id).expect("a queue id in use names a queue")
    }

    pub(crate) fn get_mut(&mut self, id: QueueId) -> &mut Queue {
        self.by_id.get_mut(&id).expect("a queue id in use names a queue")
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = &Queue> {
        self.by_id.values()
    }

    pub(crate) fn iter_mut(&mut self) -> impl Iterator<Item = &mut Queue> {
        self.by_id.values_mut()
    }

    /// Removes a queue. Nothing may still refer to it.
    pub(crate) fn remove(&mut self, id: QueueId) {
        let queue = self.by_id.remove(&id).expect("a queue id in use names a queue");
        self.by_name.remove(&queue.name);
        if queue.registered {
            self.queue_changes.removed.push(queue.name);
        }
    }
}
