//! Finds work that will run more than once: queued copies, jobs that share a key, and equal schedules.

use super::copies::CopySet;
use super::{counted, ids};
use onceover_backend::exact_json::parse_unrounded;
use onceover_backend::trace::KeyEnd;
use onceover_backend::{Add, Backend, Job, Result, Schedule, ScheduleState, System, hash_of, join_list, scripted};
use onceover_engine::time::Millis;
use onceover_views::query::filter::quoted;
use onceover_views::rows::finding::{Code, Finding, NextStep, Span, is_named};
use onceover_views::text::words::{code, count, duration, plural};
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};

/// The shared keys whose jobs are read, and the schedules that a finding lists.
const EXAMPLES_MAX: usize = 5;
const RELEASED_KEY: &str = "The key expired or was released before the first job had finished. Without a `ttl`, the key is held until its job finishes.";

#[derive(Debug, Default)]
pub struct Repeats {
    pub schedules: Vec<Schedule>,
    /// For the ID of each schedule's queued job, the hash of its name and payload, and when it was added.
    scheduled_jobs: HashMap<String, (u64, Option<i64>)>,
    /// For each key that was released from an unfinished job and then taken, the time of that add and both jobs.
    shared_keys: BTreeMap<String, (i64, [String; 2])>,
}

impl Repeats {
    pub fn record_job(&mut self, job: &Job) {
        if job.state.is_unfinished()
            && scripted::schedule(&job.id).is_some()
            && let Some(text) = job.data.text()
        {
            let data = parse_unrounded(text).ok_or(text);
            self.scheduled_jobs.insert(job.id.clone(), (hash_of(&(&job.name, data)), job.added_at));
        }
    }

    pub fn record_add(&mut self, add: &Add) {
        let (Some(previous), Some(key), Some(job)) = (&add.trace.previous, &add.key, &add.job) else { return };
        let was_released = matches!(previous.key_end, Some(KeyEnd::Released(_))) && previous.state.is_unfinished();
        if was_released && add.trace.end.is_none() && self.shared_keys.len() < EXAMPLES_MAX {
            self.shared_keys.entry(key.clone()).or_insert((add.at, [previous.id.clone(), job.clone()]));
        }
    }

    pub async fn finish(
        mut self,
        backend: &dyn Backend,
        queue: &str,
        sets: Vec<CopySet>,
        is_minimum: bool,
    ) -> Result<Vec<Finding>> {
        self.read_schedules(backend, queue).await?;
        let mut findings = self.duplicate_schedules();
        for (key, (at, jobs)) in self.shared_keys {
            let is_listed = sets.iter().any(|set| set.jobs[0].key.as_ref() == Some(&key));
            if !is_listed && are_queued(backend, queue, &jobs).await? {
                findings.push(shared_key(&key, at, &jobs));
            }
        }
        if !sets.is_empty() {
            let system = backend.policy(queue).await.map_or(backend.system(), |policy| policy.system);
            for (name, sets) in ids::group(sets, |set| set.jobs[0].name.clone()) {
                findings.extend(queued_copies(name, &sets, system, is_minimum));
            }
        }
        Ok(findings)
    }

    /// Reads the schedules if two of their jobs are equal. Those may also be two runs of one schedule.
    async fn read_schedules(&mut self, backend: &dyn Backend, queue: &str) -> Result<()> {
        let hashes: HashSet<u64> = self.scheduled_jobs.values().map(|(hash, _)| *hash).collect();
        if hashes.len() == self.scheduled_jobs.len() {
            return Ok(());
        }
        let mut pages = backend.schedules(Some(queue));
        while let Some(page) = pages.next().await? {
            for schedule in page.rows {
                let data_hash = self.next_job(&schedule).map(|(hash, _)| hash);
                self.schedules.push(Schedule { data_hash, ..schedule });
            }
        }
        Ok(())
    }

    fn next_job(&self, schedule: &Schedule) -> Option<(u64, Option<i64>)> {
        self.scheduled_jobs.get(schedule.next_job.as_ref()?).copied()
    }

    fn duplicate_schedules(&self) -> Vec<Finding> {
        let mut equal: BTreeMap<_, Vec<&Schedule>> = BTreeMap::new();
        for schedule in &self.schedules {
            if schedule.data_hash.is_some() && schedule.state == ScheduleState::Running {
                equal.entry((&schedule.name, schedule.data_hash)).or_default().push(schedule);
            }
        }
        let sets = equal.into_values().filter(|set| set.len() > 1);
        let mut findings = Vec::new();
        for (name, sets) in ids::group(sets, |set| set[0].name.clone().unwrap_or_default()) {
            let Some(largest) = sets.iter().max_by_key(|set| set.len()) else { continue };
            let timings: BTreeSet<String> = largest.iter().map(|schedule| timing(schedule)).collect();
            let problem = format!(
                "{} add the same job{}, with the same payload. Their timings include {}.",
                plural(largest.len() as u64, "schedule"),
                named(largest[0].name.as_deref().unwrap_or_default()),
                join_list(timings.into_iter().take(EXAMPLES_MAX), "and")
            );
            let fix = "If one was meant to replace the others, remove those from your application. A schedule with a fixed ID is updated instead of added again.";
            findings.push(Finding {
                pattern: Some(name),
                count: sets.iter().flatten().count() as u64,
                example: Some(largest[0].id.clone()),
                span: Span::of(largest.iter().filter_map(|schedule| self.next_job(schedule)?.1)),
                next: NextStep::Schedules,
                ..Finding::warning(Code::DuplicateSchedule, problem, fix)
            });
        }
        findings
    }
}

fn timing(schedule: &Schedule) -> String {
    let every = Millis(0_i64.saturating_add_unsigned(schedule.every_ms.unwrap_or(0)));
    schedule.pattern.as_deref().map_or_else(|| format!("every {}", duration(every)), code)
}

fn named(name: &str) -> String {
    if is_named(name) { format!(" named {}", code(name)) } else { String::new() }
}

/// A handler may release its own key to allow a successor, so an active job does not count.
async fn are_queued(backend: &dyn Backend, queue: &str, jobs: &[String]) -> Result<bool> {
    for id in jobs {
        if !backend.job(queue, id).await?.is_some_and(|detail| super::copies::QUEUED.contains(&detail.job.state)) {
            return Ok(false);
        }
    }
    Ok(true)
}

fn shared_key(key: &str, at: i64, [first, second]: &[String; 2]) -> Finding {
    let problem = format!("The queued jobs {} and {} share the key {}.", code(first), code(second), code(key));
    Finding {
        pattern: Some(ids::pattern(key)),
        count: 2,
        example: Some(second.clone()),
        span: Span::of([at]),
        next: NextStep::Jobs(format!("key:={}", quoted(key))),
        ..Finding::warning(
            Code::QueuedCopies,
            problem,
            "The key was released before the first job had finished. Remove any job that should not run.",
        )
    }
}

/// `name` is that of the jobs, or [`ids::ANY`].
fn queued_copies(name: String, sets: &[CopySet], system: System, is_minimum: bool) -> Option<Finding> {
    let largest = sets.iter().min_by_key(|set| Reverse(set.jobs.len()))?;
    let job = &largest.jobs[0];
    let total = sets.iter().map(|set| set.jobs.len() as u64).sum();
    let jobs = counted(total, "queued job", is_minimum) + &named(&name);
    let ignored = join_list(largest.ignored.iter().map(|path| code(path)), "and");
    let apart = if ignored.is_empty() { ignored } else { format!(", apart from {ignored}") };
    let payload = code(&format!("{}{}", job.data.known_text(), if job.data.is_loaded() { "" } else { "…" }));
    let example = code(&job.id);
    let problem = match sets.len() {
        1 => format!("{jobs} have the same payload{apart}: {payload}. One is job {example}."),
        payloads => format!(
            "{jobs} have only {} different payloads{apart}. For example, {} of them have {payload}, including job {example}.",
            count(payloads as u64),
            count(largest.jobs.len() as u64)
        ),
    };
    let option = match system {
        System::Bull => "the same `jobId`, with `removeOnComplete` and `removeOnFail`",
        System::BullMq | System::Bunqueue | System::Onceover => "the same key: `deduplication: { id }`",
    };
    let fix = if job.key.is_some() && largest.jobs.iter().all(|copy| copy.key == job.key) {
        format!("The jobs have the same key. {RELEASED_KEY}")
    } else {
        format!("If one job is enough, give these adds {option}. If each job must run, nothing is wrong.")
    };
    let by_name = if is_named(&name) { format!(" name:={}", quoted(&name)) } else { String::new() };
    Some(Finding {
        pattern: Some(name),
        count: total,
        is_minimum,
        example: Some(job.id.clone()),
        span: Span::of(sets.iter().flat_map(|set| &set.jobs).filter_map(|job| job.added_at)),
        next: NextStep::Jobs(format!("state:waiting,prioritized,delayed{by_name}")),
        ..Finding::warning(Code::QueuedCopies, problem, fix)
    })
}
