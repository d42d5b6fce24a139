//! Invariants that must hold after every step. Checking is linear in the number of jobs, so it is for tests and the simulator.

use crate::collections::ranked_set::RankedSet;
use crate::model::ids::{Generation, JobId};
use crate::model::job::{Job, StoredState};
use crate::model::job_state::JobState;
use crate::model::limits::SCHEDULES_MAX;
use crate::model::rows::DependencyOutcome;
use crate::model::schedule::{Schedule, overlap_key};
use crate::model::settings::Rate;
use crate::model::webhook::WEBHOOKS_MAX;
use crate::state::Engine;
use crate::state::delivered_lists::DeliveredLists;
use crate::state::groups::Group;
use crate::state::limiter::Availability;
use crate::state::page_order::PAGE_ORDER;
use crate::state::queue::Queue;
use crate::state::timers::Timer;
use crate::time::Timestamp;
use std::collections::{BTreeMap, BTreeSet};

impl Engine {
    /// Panics if an invariant is violated. Call it after `tick(now)` and the step.
    pub fn check(&self, now: Timestamp) {
        self.check_jobs();
        self.check_waiting();
        self.check_retained_results();
        self.check_keys(now);
        self.check_timers(now);
        self.check_queues(now);
        self.check_schedules();
        assert!(self.webhooks().count() <= WEBHOOKS_MAX, "there are only so many webhooks");
    }

    fn check_jobs(&self) {
        for job in self.jobs.iter() {
            assert_eq!(self.jobs.generation_of(&job.id), Some(job.generation), "every id in the index names its job");
            assert_eq!(
                job.state == StoredState::Active,
                job.delivery.is_some(),
                "an active job has exactly one delivery"
            );
            assert_eq!(
                job.state == StoredState::Failed,
                job.failure().is_some(),
                "dead letters, and only they, have a reason"
            );
            self.check_dead_letter(job);
            if let Some(conn) = job.delivery.as_ref().and_then(|delivery| delivery.conn) {
                let is_listed = self
                    .delivered
                    .get(&conn)
                    .is_some_and(|taken| taken.iter().any(|generation| *generation == job.generation));
                assert!(is_listed, "a delivery stands in its connection's list");
            }
            for id in job.depends_on() {
                let is_listed = self.dependents.get(id).is_some_and(|blocked| blocked.contains(&job.generation));
                let waits = job.rare().is_some_and(|rare| !rare.unresolved.is_empty());
                assert_eq!(is_listed, job.state == StoredState::Blocked && waits, "consumers wait for a dependency");
            }
        }
        let named = self.jobs.iter().filter(|job| job.is_live() && job.has_custom_id);
        let named: BTreeSet<(Timestamp, Generation)> = named.map(|job| (job.created_at, job.generation)).collect();
        assert!(self.jobs_with_custom_id.iter().eq(named.iter()), "the live jobs with a custom id are listed");
        let taken: usize = self.delivered.values().map(RankedSet::len).sum();
        let held = self.jobs.iter().filter_map(|job| job.delivery.as_ref()?.conn).count();
        assert_eq!(taken, held, "a connection's list names deliveries only");
        let mut listed = DeliveredLists::default();
        let lists = self.jobs.iter().filter_map(|job| job.delivery.as_ref()?.list);
        lists.for_each(|list| *listed.entry(list).or_default() += 1);
        assert_eq!(self.delivered_lists, listed, "a list has as many jobs as name it");
    }

    fn check_dead_letter(&self, job: &Job) {
        if let Some(failure) = job.failure() {
            let stamps = [failure.next_retry_at, failure.expires_at];
            let is_later = stamps.into_iter().flatten().all(|at| at >= failure.entered_at);
            assert!(is_later, "a dead letter is retried or forgotten after it came: {}", job.id);
        }
        let is_removable = job.rare().is_some_and(|rare| rare.remove_when_linked);
        let is_kept = !job.is_live() && job.is_parent_pending();
        assert!(!is_removable || is_kept, "only what has ended is kept until its parent is named: {}", job.id);
    }

    /// Checks the dependencies of blocked jobs.
    fn check_waiting(&self) {
        assert!(self.failed_children.is_empty(), "after a step every parent has heard of its children's failures");
        let mut open: BTreeMap<&JobId, BTreeSet<&JobId>> = BTreeMap::new();
        for job in self.jobs.iter() {
            let unresolved = job.rare().map_or(&[][..], |rare| &rare.unresolved);
            let parked = job.rare().is_some_and(|rare| rare.parked_by_worker);
            assert!(unresolved.is_sorted_by(|a, b| a < b), "what a job waits for is in order: {}", job.id);
            assert!(!parked || unresolved.is_empty(), "a parked job waits for nothing: {}", job.id);
            let waits = parked || !unresolved.is_empty();
            assert_eq!(job.state == StoredState::Blocked, waits, "a job is blocked by something: {}", job.id);
            let depends_on = job.depends_on();
            assert!(
                unresolved.iter().all(|id| depends_on.contains(id)),
                "dependencies only are waited for: {}",
                job.id
            );
            let waiting_for: BTreeSet<&JobId> =
                unresolved.iter().filter(|id| self.is_waiting_for(job.generation, id)).collect();
            let counted = self.dependencies.get(&job.generation).map_or(0, |dependencies| dependencies.unresolved);
            assert_eq!(waiting_for.len(), counted, "the counter of open dependencies equals a recount: {}", job.id);
            assert!(!waiting_for.is_empty() || unresolved.is_empty(), "nobody waits when all have ended: {}", job.id);
            for id in &waiting_for {
                assert!(!self.has_completed(id), "{} waits for {id}, which has completed", job.id);
            }
            open.insert(&job.id, waiting_for);
        }
        // Repeatedly remove the jobs that wait for nothing. Any that remain form a cycle.
        open.retain(|_, waiting_for| !waiting_for.is_empty());
        let mut free: Vec<&JobId> = open.values().flatten().copied().filter(|id| !open.contains_key(id)).collect();
        while let Some(id) = free.pop() {
            for waiting in self.dependents.get(id).into_iter().flatten().map(|generation| &self.job(*generation).id) {
                let Some(waiting_for) = open.get_mut(waiting) else { continue };
                waiting_for.remove(id);
                if waiting_for.is_empty() {
                    open.remove(waiting);
                    free.push(waiting);
                }
            }
        }
        assert!(open.is_empty(), "jobs wait for one another in a circle: {:?}", open.keys());
    }

    /// Checks which results are retained, and for which jobs.
    fn check_retained_results(&self) {
        let mut holders: BTreeMap<Generation, BTreeSet<Generation>> = BTreeMap::new();
        for (generation, dependencies) in &self.dependencies {
            let job = self.jobs.get(*generation).expect("a family belongs to a job");
            assert!(job.state != StoredState::Completed, "a completed job needs nothing of its children: {}", job.id);
            assert!(
                dependencies.unresolved > 0 || !dependencies.outcomes.is_empty(),
                "a family says something: {}",
                job.id
            );
            for id in dependencies.outcomes.keys() {
                let is_related = job.children_ids().contains(id) || job.depends_on().contains(id);
                assert!(is_related, "a job knows of the ends of its children and dependencies only: {}, {id}", job.id);
            }
            for end in dependencies.outcomes.values() {
                if let DependencyOutcome::Value(child) = end.outcome {
                    holders.entry(child).or_default().insert(*generation);
                }
            }
        }
        let held = self.retained_results.iter().map(|(child, held)| (*child, held.readers.iter().copied().collect()));
        assert_eq!(
            held.collect::<BTreeMap<Generation, BTreeSet<Generation>>>(),
            holders,
            "results are kept for who may read them"
        );
        for (child, held) in &self.retained_results {
            assert!(held.orphan.is_none() || self.jobs.get(*child).is_none(), "a result is not kept beside its job");
        }
    }

    fn check_keys(&self, now: Timestamp) {
        let mut owners = BTreeSet::new();
        let ends = self.keys.iter().map(|entry| (entry.expires_at().unwrap_or(Timestamp(i64::MAX)), entry.entry));
        assert!(
            self.keys.by_expiration().iter().copied().eq(ends.collect::<BTreeSet<_>>()),
            "every window has its end in order"
        );
        assert!(self.keys.in_order().iter().eq(self.keys.by_entry(None).map(|key| &key.entry)), "every key is found");
        for entry in self.keys.iter() {
            let owner = self.jobs.get(entry.owner);
            assert!(owners.insert(entry.owner), "a job owns at most one key: {}", entry.owner_id);
            match entry.expires_at() {
                Some(end) => assert!(end > now, "after a tick no window is past its end: {}", entry.key),
                None => {
                    assert!(owner.is_some_and(Job::is_live), "a key without window has a live owner: {}", entry.key)
                }
            }
            if let Some(owner) = owner {
                assert_eq!(owner.queue, entry.queue, "a key's owner lives in the key's queue");
                assert_eq!(owner.id, entry.owner_id, "a key names its owner's id");
                assert_eq!(owner.dedup_key.as_ref(), Some(&entry.key), "a key's owner asked for it");
            }
        }
    }

    /// Checks that deadlines and timers correspond one to one.
    fn check_timers(&self, now: Timestamp) {
        let mut expected: BTreeSet<(Timestamp, Timer)> = BTreeSet::new();
        for job in self.jobs.iter() {
            let rare = job.spec.rare.as_deref();
            match job.state {
                StoredState::Queued => {
                    if !job.ready {
                        expected.insert((job.run_at, Timer::Promote(job.generation)));
                    }
                    if let Some(ttl) = rare.and_then(|rare| rare.ttl) {
                        let end = job.created_at.plus(ttl).plus(crate::time::Millis(1));
                        expected.insert((end, Timer::JobExpiry(job.generation)));
                    }
                }
                StoredState::Active => {
                    let timeout = rare.and_then(|rare| rare.timeout).filter(|timeout| timeout.0 > 0);
                    let skipped = job.delivery.as_ref().map_or(crate::time::Millis(0), |delivery| delivery.skipped);
                    if let Some((timeout, started)) = timeout.zip(job.started_at) {
                        expected.insert((started.plus(timeout).plus(skipped), Timer::JobTimeout(job.generation)));
                    }
                }
                StoredState::Failed => expected.extend(self.queues.get(job.queue).settings.dlq.timers(job)),
                StoredState::Blocked | StoredState::Completed => {}
            }
        }
        expected.extend(self.schedules.iter().map(|schedule| (schedule.next_run, Timer::Schedule(schedule.id))));
        expected.extend(self.parked.iter().map(|(park, until)| (until, Timer::ParkTimeout(park))));
        for queue in self.queues.iter() {
            expected.extend(queue.settings.limits.temporary.map(|(_, end)| (end, Timer::RateExpiry(queue.id))));
            expected.extend(queue.groups.first_expiration().map(|end| (end, Timer::GroupExpiry(queue.id))));
            expected.extend(queue.limiter.refill_at.map(|at| (at, Timer::Refill(queue.id))));
        }
        expected.extend(self.pending_stats.due().map(|due| (due, Timer::KeyStats)));
        let set: BTreeSet<(Timestamp, Timer)> =
            self.timers.iter().filter(|(_, timer)| *timer != Timer::Sweep).copied().collect();
        assert_eq!(set, expected, "every deadline has its timer and every timer its deadline");
        assert_eq!(set.iter().find(|(at, _)| at.is_due(now)), None, "after a step nothing is overdue");
    }

    fn check_schedules(&self) {
        let names = self.schedules.iter().map(|schedule| &schedule.rule.name).collect::<BTreeSet<_>>();
        assert_eq!(names.len(), self.schedules.len(), "every schedule is found by its name");
        assert!(names.len() <= SCHEDULES_MAX, "there are only so many schedules");
        for Schedule { rule, .. } in self.schedules.iter() {
            let rare = rule.spec.rare.as_ref();
            let drops = rare.is_some_and(|rare| rare.drop_if_lost);
            let own_key = rule.dedup_key.as_deref() == Some(&*overlap_key(&rule.name));
            assert!(!drops || own_key, "only jobs with their schedule's own key are dropped: {}", rule.name);
            assert!(rule.limit != Some(0), "a limit is none or above 0: {}", rule.name);
            let depends = rare.is_some_and(|rare| !rare.depends_on.is_empty() || rare.parent_id.is_some());
            assert!(!depends, "a schedule's jobs refer to no others: {}", rule.name);
            assert_eq!(rare.and_then(|rare| rare.schedule.as_ref()), Some(&rule.name), "a schedule's jobs name it");
        }
    }

    fn check_queues(&self, now: Timestamp) {
        let mut counted = 0;
        let mut keys = 0;
        let listed = self.queues.registered();
        let in_order = listed.is_sorted_by(|one, other| one.settings.position < other.settings.position);
        assert!(in_order, "each listed queue has a place of its own in the order of registration");
        for queue in self.queues.iter() {
            for generation in queue.all_jobs() {
                assert_eq!(self.job(generation).queue, queue.id, "a job stands in its own queue's sets");
                counted += 1;
            }
            let held = self.keys.iter().filter(|entry| entry.queue == queue.id).map(|entry| entry.entry);
            assert!(queue.keys.iter().copied().eq(held.collect::<BTreeSet<_>>()), "a queue lists the keys held in it");
            keys += queue.keys.len();
            self.check_lists(queue);
            let has_waiter =
                queue.parked.group_options().any(|options| queue.ready.first(options, &queue.groups).is_some());
            let refill_at = match queue.availability(now) {
                Availability::Open => {
                    assert!(!has_waiter, "nothing is ready while a pull waits for it: {}", queue.name);
                    None
                }
                Availability::Closed => None,
                Availability::Until(at) => has_waiter.then_some(at),
            };
            assert_eq!(queue.limiter.refill_at, refill_at, "who waits for a token is looked at when it is there");
            self.check_groups(queue, now);
            assert!(queue.limiter.matches(&queue.settings.limits), "each rate has its bucket: {}", queue.name);
            let max = queue.settings.dlq.max_entries.map_or(self.config.failed_max, |max| max as usize);
            assert!(queue.failed.len() <= max, "no more dead letters than are kept: {}", queue.name);
        }
        assert_eq!(counted, self.jobs.len(), "every job is in exactly one set");
        assert_eq!(keys, self.keys.len(), "the queues' key counters equal the number of keys");
    }

    /// Checks the group counters against a recount, and that each view lists exactly the available groups.
    fn check_groups(&self, queue: &Queue, now: Timestamp) {
        let mut counted: BTreeMap<&str, (u64, u64)> = BTreeMap::new();
        for job in queue.all_jobs().map(|generation| self.job(generation)) {
            let Some(group) = job.group() else { continue };
            let (queued, active) = counted.entry(group).or_default();
            *queued += u64::from(job.state == StoredState::Queued);
            *active += u64::from(job.state == StoredState::Active);
        }
        counted.retain(|_, counts| *counts != (0, 0));
        let kept = queue.groups.iter().map(|(name, group)| (&**name, (group.queued, group.active)));
        let kept: BTreeMap<&str, (u64, u64)> = kept.filter(|(_, counts)| *counts != (0, 0)).collect();
        assert_eq!(kept, counted, "the counters of groups equal a recount");
        assert_eq!(queue.groups.queued(), counted.values().map(|(queued, _)| queued).sum::<u64>());
        let is_default = |(_, group): (_, &Group)| *group == Group::default();
        assert!(!queue.groups.iter().any(is_default), "a group with nothing special is forgotten");
        for (name, Group { settings, windows, .. }) in queue.groups.iter() {
            let is_held = settings.held_until.is_none_or(|end| end > now);
            assert!(is_held, "after a tick no hold of a group is past its end: {name}");
            let is_open = windows.iter().all(|window| window.expires_at > now && window.starts > 0);
            assert!(is_open, "a window of a group is open and has begun with a start: {name}");
            let rates: BTreeSet<Rate> = windows.iter().map(|window| window.rate).collect();
            assert_eq!(rates.len(), windows.len(), "a group has one window of each rate: {name}");
            assert!(settings.concurrency != Some(0), "a group is paused, not limited to nothing: {name}");
        }
        let positions: BTreeSet<u64> = queue.ready.group_order().map(|(turn, _)| turn).collect();
        assert_eq!(positions.len(), queue.ready.group_order().count(), "each group has a place of its own in the line");
        for (limits, free) in queue.ready.round_robin().views() {
            let line = queue.ready.group_order().filter(|(_, name)| queue.groups.is_available(name, limits));
            let line: BTreeMap<u64, &str> = line.map(|(turn, name)| (turn, &**name)).collect();
            let free = free.iter().map(|(turn, name)| (*turn, &**name));
            assert!(free.eq(line), "a view has the free groups with a ready job, in their turns");
        }
    }

    /// Checks that a queue's indexes for each state contain the same jobs.
    fn check_lists(&self, queue: &Queue) {
        let ready: BTreeSet<Generation> = queue.ready.iter().collect();
        let aged =
            |state: JobState| queue.by_age(state).iter().map(|(_, generation)| *generation).collect::<BTreeSet<_>>();
        let (prioritized, waiting): (BTreeSet<Generation>, BTreeSet<Generation>) =
            ready.iter().copied().partition(|generation| self.job(*generation).priority > 0);
        assert_eq!((aged(JobState::Prioritized), aged(JobState::Waiting)), (prioritized, waiting), "what is ready");
        for state in PAGE_ORDER {
            let listed: BTreeSet<Generation> = queue.listed(state, None).map(|(_, generation)| generation).collect();
            assert_eq!(listed, aged(state), "every list of {} has the same jobs", state.as_str());
        }
        let mut priorities: BTreeMap<i32, u64> = BTreeMap::new();
        for generation in queue.ready.iter().chain(queue.delayed.iter().map(|(_, generation)| *generation)) {
            *priorities.entry(self.job(generation).priority).or_default() += 1;
        }
        assert_eq!(queue.priorities, priorities, "the counters equal a recount");
    }
}
