//! The wrapper's guarantees, checked against a backend that keeps none of them.

use super::*;
use crate::job::job_tests::job;
use crate::{AddJob, JobChange, Outcome, Plan, ReleaseKeys, Selection, SetPaused};
use std::future::pending;

/// How [`Careless`] responds to the batch after the first.
#[derive(Clone, Copy)]
enum Fault {
    None,
    Hang,
    Fail,
    DropOutcome,
}

/// Accepts every change, ignores its own capabilities, lists huge values, and never responds to other requests.
struct Careless {
    fault: Fault,
    batches: Mutex<Vec<usize>>,
    identity: Arc<IdentityCheck>,
}

/// Returns one page, then hangs.
struct Stalling<T>(Option<Vec<T>>);

#[async_trait]
impl<T: Send> Pages<T> for Stalling<T> {
    async fn next(&mut self) -> Result<Option<Page<T>>> {
        let Some(rows) = self.0.take() else { return pending().await };
        Ok(Some(Page { rows, scanned: 0, total: None }))
    }

    fn omissions(&self) -> Vec<Omission> {
        Vec::new()
    }
}

fn large_job() -> Job {
    job("large", &"x".repeat(LARGE_BYTES + 1))
}

#[async_trait]
impl Backend for Careless {
    fn title(&self) -> &str {
        "Careless"
    }

    fn system(&self) -> System {
        System::Onceover
    }

    fn capabilities(&self) -> Capabilities {
        Capabilities::all().without(Capability::Release, "No release.").without(Capability::Keys, "No keys.")
    }

    async fn now(&self) -> Result<i64> {
        Ok(0)
    }

    fn queues(&self) -> Box<dyn Pages<Queue>> {
        Box::new(Stalling(None))
    }

    async fn queue(&self, _: &str) -> Result<Queue> {
        pending().await
    }

    fn scan_keys(&self, _: Option<&str>, _: JobIdScope) -> Box<dyn Pages<Key>> {
        Box::new(Stalling(Some(Vec::new())))
    }

    fn jobs(&self, _: JobsQuery) -> Box<dyn Pages<Job>> {
        Box::new(Stalling(Some(vec![job("small", &"x".repeat(LARGE_BYTES)), large_job()])))
    }

    async fn job(&self, _: &str, _: &str) -> Result<Option<JobDetail>> {
        Ok(None)
    }
}

#[async_trait]
impl Writer for Careless {
    fn identity(&self) -> Arc<IdentityCheck> {
        Arc::clone(&self.identity)
    }

    async fn release(&self, keys: &[Key], _: bool) -> Result<Vec<Outcome>> {
        Ok(vec![Outcome::Applied; keys.len()])
    }

    async fn change_jobs(&self, jobs: &[Job], _: JobChange) -> Result<Vec<Outcome>> {
        self.batches.lock().push(jobs.len());
        let is_first = self.batches.lock().len() == 1;
        match if is_first { Fault::None } else { self.fault } {
            Fault::None => Ok(vec![Outcome::Applied; jobs.len()]),
            Fault::Hang => pending().await,
            Fault::Fail => Err(Error::new(ErrorKind::Unconfirmed, "Connection lost.")),
            Fault::DropOutcome => Ok(vec![Outcome::Applied; jobs.len() - 1]),
        }
    }

    async fn set_paused(&self, _: &QueueName, _: bool) -> Result<()> {
        pending().await
    }
}

fn open(fault: Fault) -> (Guarded, Arc<Careless>) {
    let backend = Arc::new(Careless { fault, batches: Mutex::default(), identity: Arc::default() });
    // A response that is ready wins over an expired timeout, so only the calls that hang time out.
    let guarded = Guarded { time_limit: Duration::ZERO, ..Guarded::new(backend.clone()) };
    guarded.set_write_access(WriteAccess::Always);
    (guarded, backend)
}

async fn plan_removal(guarded: &Guarded, jobs: usize) -> Plan<crate::ChangeJobs> {
    let completed = Job { state: crate::JobState::Completed, ..job("", "") };
    guarded.plan_jobs(vec![completed; jobs], JobChange::Remove, Selection::Named, |_| None).await.unwrap()
}

async fn apply(guarded: &Guarded, plan: Plan<crate::ChangeJobs>) -> Result<Vec<Outcome>> {
    let mut outcomes = Vec::new();
    guarded.change_jobs(plan, |_, outcome| outcomes.push(outcome)).await.map(|()| outcomes)
}

#[tokio::test(start_paused = true)]
async fn changes_need_write_access() {
    let (guarded, backend) = open(Fault::None);
    for access in [WriteAccess::Denied, WriteAccess::Until(Instant::now())] {
        guarded.set_write_access(access);
        assert_eq!(apply(&guarded, plan_removal(&guarded, 1).await).await.unwrap_err().kind, ErrorKind::ReadOnly);
        let add = guarded.plan(AddJob {
            request: crate::AddRequest::default(),
            prediction: crate::Prediction::default(),
            has_new_payload: false,
            unchecked_id: None,
            has_new_id: false,
            selected: None,
        });
        assert_eq!(guarded.add(add).await.unwrap_err().kind, ErrorKind::ReadOnly);
    }
    assert!(backend.batches.lock().is_empty());
}

#[tokio::test(start_paused = true)]
async fn a_plan_belongs_to_its_server() {
    let ((guarded, backend), (other, _)) = (open(Fault::None), open(Fault::None));
    assert_eq!(apply(&other, plan_removal(&guarded, 1).await).await, Err(Error::server_changed()));
    let plan = plan_removal(&guarded, 1).await;
    backend.identity.record_unverified();
    assert!(apply(&guarded, plan).await.is_err());
    let plan = plan_removal(&guarded, 1).await;
    backend.identity.record_change();
    assert_eq!(apply(&guarded, plan).await, Err(Error::server_changed()));
    assert_eq!((guarded.write_access(), guarded.now().await), (WriteAccess::Denied, Err(Error::server_changed())));
    assert!(backend.batches.lock().is_empty());
}

#[tokio::test(start_paused = true)]
async fn missing_capabilities_fail_with_their_reason() {
    let (guarded, _) = open(Fault::None);
    let release = guarded.plan(ReleaseKeys { keys: Vec::new(), drop_deferred: false });
    assert_eq!(guarded.release(release).await, Err(Error::new(ErrorKind::Forbidden, "No release.")));
    assert_eq!(guarded.keys(None).next().await, Err(Error::new(ErrorKind::Forbidden, "No keys.")));
    // Declared, but not implemented.
    assert_eq!(guarded.schedules(None).next().await.unwrap_err().kind, ErrorKind::Forbidden);
}

#[tokio::test(start_paused = true)]
async fn changes_are_sent_in_growing_batches() {
    let (guarded, backend) = open(Fault::None);
    assert_eq!(apply(&guarded, plan_removal(&guarded, 300).await).await, Ok(vec![Outcome::Applied; 300]));
    assert_eq!(*backend.batches.lock(), [10, 20, 40, 80, 100, 50]);
}

#[tokio::test(start_paused = true)]
async fn a_failed_batch_is_unknown_and_stops_the_change() {
    for fault in [Fault::Hang, Fault::Fail, Fault::DropOutcome] {
        let (guarded, backend) = open(fault);
        let outcomes = apply(&guarded, plan_removal(&guarded, 250).await).await.unwrap();
        let runs: Vec<_> = outcomes.chunk_by(PartialEq::eq).map(|run| (&run[0], run.len())).collect();
        assert!(matches!(runs[..], [(Outcome::Applied, 10), (Outcome::Unknown(_), 20)]), "{runs:?}");
        assert_eq!(*backend.batches.lock(), [10, 20]);
    }
}

#[tokio::test(start_paused = true)]
async fn calls_time_out() {
    let (guarded, _) = open(Fault::None);
    assert_eq!(guarded.queue("mail").await.unwrap_err().kind, ErrorKind::Unreachable);
    let pause = guarded.plan(SetPaused { queue: job("", "").queue, is_paused: true });
    assert_eq!(guarded.set_paused(pause).await.unwrap_err().kind, ErrorKind::Unconfirmed);
    let mut queues = guarded.queues();
    assert_eq!(queues.omissions(), []);
    assert_eq!(queues.next().await.unwrap_err().kind, ErrorKind::Unreachable);
    assert_eq!(queues.omissions(), [Omission::TimeLimit(Duration::ZERO)]);
}

#[tokio::test]
async fn oversized_values_in_rows_become_previews() {
    let rows = open(Fault::None).0.jobs(JobsQuery::default()).next().await.unwrap().unwrap().rows;
    assert!(rows[0].data.is_loaded());
    assert_eq!(rows[1].data, large_job().truncated(PREVIEW_BYTES).data);
}

#[tokio::test(start_paused = true)]
async fn work_is_not_deleted_without_a_store_for_copies() {
    let (guarded, backend) = open(Fault::None);
    let failed = Job { state: crate::JobState::Failed, ..job("", "") };
    let plan = guarded.plan_jobs(vec![failed], JobChange::Remove, Selection::Named, |_| None).await.unwrap();
    assert!(apply(&guarded, plan).await.is_err());
    assert!(backend.batches.lock().is_empty());
}
