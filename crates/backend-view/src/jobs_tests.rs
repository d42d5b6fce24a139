//! Job lists, details and actions on a fake backend.

use super::*;
use crate::testing::{Fake, NOW, queue};
use onceover_activity::saved::{Archive, SavedJobs};
use onceover_backend::{Content, JobDetail};
use onceover_views::api::request::{ConnectionRequest, JobSelection, QueueAction, QueueQuery, Request};
use onceover_views::api::view::{Action, ActionResult, JobState as State, Reply};

fn job(id: &str, state: JobState, data: &str) -> JobDetail {
    let job = Job {
        removed_at: None,
        progress: None,
        queue: queue(),
        id: id.to_owned(),
        name: "ship".to_owned(),
        counts_only_failures: false,
        priority: None,
        state,
        version: "1".to_owned(),
        key: None,
        attempts: Some(1),
        added_at: Some(NOW - 5_000),
        runs_at: None,
        truncated_digest: None,
        copied: None,
        is_abandoned: false,
        links: onceover_backend::RowLinks::default(),
        started_at: None,
        finished_at: None,
        error: (state == JobState::Failed).then(|| "no stock\n  at ship".into()),
        data: data.into(),
    };
    JobDetail {
        runs: Vec::new(),
        omitted_runs: 0,
        edits: Vec::new(),
        options: r#"{"attempts":3,"delay":0}"#.into(),
        result: None,
        progress: None,
        worker: None,
        is_locked: false,
        stalls: None,
        errors: job.error.iter().cloned().collect(),
        logs: Vec::new(),
        logs_total: 0,
        has_more_children: false,
        may_fail: false,
        parent: None,
        children: Vec::new(),
        job,
    }
}

async fn open() -> (Fake, Connection) {
    let fake = Fake::default();
    fake.change(|content| {
        content.jobs = vec![
            job("1", JobState::Waiting, r#"{"city":"München"}"#),
            job("2", JobState::Failed, r#"{"city":"Köln"}"#),
        ];
    });
    let connection = fake.open();
    connection
        .handle(Request::Connection(ConnectionRequest::AllowChanges { allowed: true, for_ms: None }), None)
        .await
        .expect("the connection is open");
    (fake, connection)
}

async fn listed(connection: &Connection, text: &str) -> JobsPage {
    page(connection, &JobsQuery { filter: text.to_owned(), limit: 10, ..JobsQuery::default() })
        .await
        .expect("the query is valid")
}

async fn done(connection: &Connection, request: Request) -> ActionResult {
    let archive = Archive::new(&SavedJobs::default().turned_off(true));
    match onceover_backend::saved::with_store(archive, connection.handle(request, None)).await {
        Ok(Reply::Action(result)) => *result,
        other => panic!("no result: {other:?}"),
    }
}

#[tokio::test(start_paused = true)]
async fn jobs_are_found_by_words_of_their_data() {
    let (_, connection) = open().await;
    assert_eq!(listed(&connection, "").await.rows.len(), 2);
    let found = listed(&connection, "MÜNCHEN").await;
    assert_eq!((found.rows.len(), found.total, found.counted), (1, 1, true));
    assert_eq!(found.rows[0].found.as_ref().map(|found| found.word.as_str()), Some("München"));
    assert_eq!(listed(&connection, "state:failed id:2").await.rows[0].error.as_deref(), Some("no stock"));
}

#[tokio::test(start_paused = true)]
async fn data_that_is_not_loaded_neither_matches_nor_fails_to_match() {
    let (fake, connection) = open().await;
    fake.change(|content| content.jobs[0].job.data = Content::not_loaded(Some(1_000_000)));
    assert_eq!(listed(&connection, "").await.rows[0].large_bytes, Some(1_000_000));
    for (filter, rows) in [("köln", 1), ("-köln", 0), ("-berlin", 1)] {
        let page = listed(&connection, filter).await;
        assert_eq!(
            (page.rows.len(), page.note.as_deref()),
            (rows, Some("The job list is incomplete. Skipped 1 job with values too large to search."))
        );
    }
    assert_eq!(listed(&connection, "köln state:failed").await.note, None);
    let jobs = JobSelection::Matching { queue: None, state: None, filter: "-köln".to_owned(), exactly: None };
    done(&connection, Request::QueueAction(QueueAction::BulkJobs { action: Action::Remove, jobs })).await;
    assert_eq!(fake.0.lock().jobs.len(), 2);
}

#[tokio::test(start_paused = true)]
async fn a_job_is_shown_in_full() {
    let (_, connection) = open().await;
    let name = listed(&connection, "id:2").await.rows[0].id.clone();
    let Ok(Reply::Job(job)) = connection.handle(Request::QueueQuery(QueueQuery::Job { id: name }), None).await else {
        panic!("no job")
    };
    assert_eq!(
        (job.row.attempts_max, job.row.state, job.errors[0].message.as_str()),
        (Some(3), State::Failed, "no stock")
    );
    assert_eq!(job.options.iter().map(|option| option.name.as_str()).collect::<Vec<_>>(), ["delay"]);
    assert!(job.data.text.contains("Köln"));
}

#[tokio::test(start_paused = true)]
async fn ineligible_jobs_are_skipped() {
    let (fake, connection) = open().await;
    let all = JobSelection::Matching { queue: None, state: None, filter: String::new(), exactly: None };
    let Ok(Reply::JobsPreview(preview)) = connection
        .handle(Request::QueueQuery(QueueQuery::JobsPreview { action: Action::Retry, jobs: all.clone() }), None)
        .await
    else {
        panic!("no preview")
    };
    assert_eq!((preview.total, preview.possible), (2, 1));
    let result =
        done(&connection, Request::QueueAction(QueueAction::BulkJobs { action: Action::Retry, jobs: all })).await;
    assert_eq!(result.message, "Retried 1 job. 1 was skipped.");
    assert_eq!(result.left_alone[0].reason, "The job is waiting. Only finished jobs can be retried.");
    assert_eq!(fake.0.lock().jobs.len(), 1);
}

#[test]
fn a_key_is_not_called_free_before_the_first_scan_has_ended() {
    let waiting = Job { key: Some("user:42".to_owned()), ..job("1", JobState::Waiting, "{}").job };
    let is_unknown = |cache: &Cache| cache.job_row(&waiting, &Value::Null).key.unwrap().is_unknown;
    let mut cache = Cache::default();
    assert!(is_unknown(&cache));
    cache.record_omissions(crate::omissions::Source::Keys, Vec::new());
    assert!(!is_unknown(&cache));
}

#[test]
fn the_key_of_a_job_that_is_newer_than_the_last_scan_is_unknown() {
    let mut cache = Cache::default();
    cache.record_response(100_000);
    cache.begin_scan();
    cache.record_omissions(crate::omissions::Source::Keys, Vec::new());
    cache.end_scan(None);
    for (added_at, is_unknown) in [(0, false), (200_000, true)] {
        let key = Some("user:42".to_owned());
        let waiting = Job { key, added_at: Some(added_at), ..job("1", JobState::Waiting, "{}").job };
        assert_eq!(cache.job_row(&waiting, &Value::Null).key.unwrap().is_unknown, is_unknown);
    }
}
