//! The wrapper's guarantees, checked against a backend that keeps none of them.

use super::*;
use crate::job::job_tests::job;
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
}

/// Returns one page, then hangs.
struct Stalling<T>(Option<Vec<T>>);

#[async_trait]
impl<T: Send> Pages<T> for Stalling<T> {
    async fn next(&mut self) -> Result<Option<Page<T>>> {
        let Some(rows) = self.0.take() else { return pending().await };
        Ok(Some(Page { rows, scanned: 0, total: None }))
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
        pending().await
    }

    fn queues(&self) -> Box<dyn Pages<Queue>> {
        Box::new(Stalling(None))
    }

    async fn queue(&self, _: &str) -> Result<Queue> {
        pending().await
    }

    fn keys(&self, _: Option<&str>) -> Box<dyn Pages<Key>> {
        Box::new(Stalling(Some(Vec::new())))
    }

    fn jobs(&self, _: JobsQuery) -> Box<dyn Pages<Job>> {
        Box::new(Stalling(Some(vec![job("small", &"x".repeat(LARGE_BYTES)), large_job()])))
    }

    async fn job(&self, _: &str, _: &str) -> Result<Option<JobDetail>> {
        pending().await
    }

    async fn related_job(&self, _: &str) -> Result<Option<JobDetail>> {
        pending().await
    }

    async fn release(&self, keys: &[Key], _: bool) -> Result<Vec<Outcome>> {
        Ok(vec![Outcome::Applied; keys.len()])
    }

    async fn change_jobs(&self, jobs: &[Job], _: JobChange) -> Result<Vec<Outcome>> {
        self.batches.lock().unwrap().push(jobs.len());
        let is_first = self.batches.lock().unwrap().len() == 1;
        match if is_first { Fault::None } else { self.fault } {
            Fault::None => Ok(vec![Outcome::Applied; jobs.len()]),
            Fault::Hang => pending().await,
            Fault::Fail => Err(Error::new(ErrorKind::Unconfirmed, "Connection lost.")),
            Fault::DropOutcome => Ok(vec![Outcome::Applied; jobs.len() - 1]),
        }
    }

    async fn replay(&self, _: &Job, _: Option<&str>) -> Result<AddResult> {
        pending().await
    }
}

fn open(fault: Fault) -> (Guarded, Arc<Careless>) {
    let backend = Arc::new(Careless { fault, batches: Mutex::default() });
    // A response that is ready wins over an expired timeout, so only the calls that hang time out.
    (Guarded { time_limit: Duration::ZERO, ..Guarded::new(backend.clone()) }, backend)
}

#[tokio::test]
async fn changes_need_write_access() {
    let ((guarded, backend), jobs) = (open(Fault::None), [job("", "")]);
    assert_eq!(guarded.change_jobs(&jobs, JobChange::Remove).await.unwrap_err().kind, ErrorKind::ReadOnly);
    guarded.set_write_access(WriteAccess::Until(Instant::now()));
    assert_eq!(guarded.change_jobs(&jobs, JobChange::Remove).await.unwrap_err().kind, ErrorKind::ReadOnly);
    assert_eq!(guarded.replay(&jobs[0], None).await.unwrap_err().kind, ErrorKind::ReadOnly);
    assert!(backend.batches.lock().unwrap().is_empty());
}

#[tokio::test]
async fn missing_capabilities_fail_with_their_reason() {
    let (guarded, _) = open(Fault::None);
    guarded.set_write_access(WriteAccess::Always);
    assert_eq!(guarded.release(&[], false).await, Err(Error::new(ErrorKind::Forbidden, "No release.")));
    assert_eq!(guarded.keys(None).next().await, Err(Error::new(ErrorKind::Forbidden, "No keys.")));
    // Declared, but not implemented.
    assert_eq!(guarded.schedules(None).next().await.unwrap_err().kind, ErrorKind::Forbidden);
}

#[tokio::test]
async fn changes_are_sent_in_batches() {
    let (guarded, backend) = open(Fault::None);
    guarded.set_write_access(WriteAccess::Always);
    let outcomes = guarded.change_jobs(&vec![job("", ""); 250], JobChange::Retry).await;
    assert_eq!(outcomes, Ok(vec![Outcome::Applied; 250]));
    assert_eq!(*backend.batches.lock().unwrap(), [100, 100, 50]);
}

#[tokio::test]
async fn a_failed_batch_is_unknown_and_stops_the_change() {
    for fault in [Fault::Hang, Fault::Fail, Fault::DropOutcome] {
        let (guarded, backend) = open(fault);
        guarded.set_write_access(WriteAccess::Always);
        let outcomes = guarded.change_jobs(&vec![job("", ""); 250], JobChange::Retry).await.unwrap();
        let runs: Vec<_> = outcomes.chunk_by(PartialEq::eq).map(|run| (&run[0], run.len())).collect();
        assert!(
            matches!(runs[..], [(Outcome::Applied, 100), (Outcome::Unknown(_), 100), (Outcome::Failed(_), 50)]),
            "{runs:?}"
        );
        assert_eq!(*backend.batches.lock().unwrap(), [100, 100]);
    }
}

#[tokio::test]
async fn calls_time_out() {
    let (guarded, _) = open(Fault::None);
    guarded.set_write_access(WriteAccess::Always);
    assert_eq!(guarded.now().await.unwrap_err().kind, ErrorKind::Unreachable);
    assert_eq!(guarded.replay(&job("", ""), None).await.unwrap_err().kind, ErrorKind::Unconfirmed);
    let mut queues = guarded.queues();
    assert_eq!(queues.omissions(), []);
    assert_eq!(queues.next().await.unwrap_err().kind, ErrorKind::Unreachable);
    assert_eq!(queues.omissions(), [Omission::TimeLimit(Duration::ZERO)]);
}

#[tokio::test]
async fn oversized_values_in_rows_become_previews() {
    let rows = open(Fault::None).0.jobs(JobsQuery::default()).next().await.unwrap().unwrap().rows;
    assert!(rows[0].data.is_loaded());
    assert_eq!(rows[1], large_job().truncated(PREVIEW_BYTES));
}
