//! Gathers the facts for an answer from a backend.

use crate::keys::{removal_refusal, retry_refusal, second_block};
use crate::why::recent::{RecentAdds, is_relevant};
use crate::why::{Answer, EMPTY_TEXT, Facts, bare_text};
use crate::{queue_name, redis_name};
use onceover_backend::budget::time_limit;
use onceover_backend::{
    Add, AddsMode, Backend, Capability, Error, ErrorKind, Guarded, Instant, JobState, Key, KeyKind, QueueName,
    QueuePolicy, System,
};
use onceover_connect::ServerUrl;
use onceover_views::query::limits::{WHY_ADDS_TIME_MAX, WHY_QUEUES_MAX, WHY_QUEUES_MIN, WHY_SEARCH_TIME_MAX};
use onceover_views::text::content::incomplete_note;

/// Answers what an add to `queue` with this key or job ID would do now. `address` is used in the commands of the fixes. `known` has
/// rows from a cache or an add log, which can show more than the server's own records.
///
/// # Errors
/// The text is empty, the queue is unknown, or the server cannot be read.
pub async fn ask(
    backend: &Guarded,
    address: Option<&ServerUrl>,
    queue: &str,
    text: &str,
    known: &[Key],
) -> Result<Answer, Error> {
    let mut facts = read_checked(backend, queue, text, known).await?;
    let recent = recent_adds(backend, &facts.queue.to_string(), text).await;
    add_recent(backend, &mut facts, recent).await;
    // On a replica, a command with this address would fail.
    let capabilities = backend.capabilities();
    let read_only = capabilities.reason(Capability::Release);
    let arguments = if read_only.is_none() { address.map(ServerUrl::arguments) } else { None };
    let mut answer = facts.answer(arguments.as_deref());
    let diagnosis = &mut answer.why.diagnosis;
    if let Some(reason) = read_only.filter(|_| !diagnosis.fixes.is_empty()) {
        diagnosis.explanation += &format!(" {reason}");
    }
    Ok(answer)
}

async fn add_recent(backend: &dyn Backend, facts: &mut Facts, recent: RecentAdds) {
    if !facts.key.as_ref().is_some_and(Key::blocks_adds) {
        let adds = recent.rows.as_deref().unwrap_or_default();
        facts.blocking_id = blocking_job_id(backend, &facts.queue.to_string(), &facts.text, adds).await;
    }
    if crate::adds::has_add_log(backend) {
        for row in facts.key.iter_mut().chain(&mut facts.job_id) {
            recent.count_blocked(row);
        }
    }
    facts.recent = recent;
}

/// Returns the custom job ID of the newest add with this key, if that ID blocks adds.
async fn blocking_job_id(backend: &dyn Backend, queue: &str, key: &str, adds: &[Add]) -> Option<String> {
    let add = adds.iter().find(|add| add.key.as_deref() == Some(key))?;
    let is_custom = |id: &&String| add.is_created() && !id.bytes().all(|byte| byte.is_ascii_digit());
    let id = add.requested_id.as_ref().or(add.job.as_ref().filter(is_custom))?;
    // The answer about the key does not depend on this ID, so a failed read only shortens the explanation.
    let held = backend.job_id(queue, id).await.ok()??;
    (held.blocks_adds() && !held.is_generated_id).then_some(held.key)
}

/// What the UI already has about a text. The UI repeats its questions, so it does not search the server's adds for each.
pub struct Known {
    /// The queues to search, most likely first.
    pub queues: Vec<QueueName>,
    pub rows: Vec<Key>,
    /// The adds with the text in all queues, newest first.
    pub adds: Vec<Add>,
}

async fn with_known_adds(backend: &dyn Backend, mut facts: Facts, known: &Known) -> Facts {
    let mut recent = RecentAdds::start();
    for add in known.adds.iter().filter(|add| add.queue == facts.queue && is_relevant(&facts.text, add)) {
        if !recent.record(Some(add.clone())) {
            break;
        }
    }
    add_recent(backend, &mut facts, recent).await;
    facts
}

/// Reads the same facts as [`ask`].
pub async fn read_queue(backend: &Guarded, queue: &str, text: &str, known: &Known) -> Result<Facts, Error> {
    Ok(with_known_adds(backend, read_checked(backend, queue, text, &known.rows).await?, known).await)
}

/// Looks for a key or job ID in as many queues as time allows, and in the queue that the text names if it is a name in Redis. Also
/// returns the number of queues that were checked.
pub async fn search(backend: &Guarded, text: &str, known: &Known) -> Result<(Vec<Facts>, usize), Error> {
    let started = Instant::now();
    let mut found = Vec::new();
    for queue in &known.queues {
        let names: Vec<String> = redis_name::readings(queue, text).collect();
        for name in &names {
            found.extend(read_listed(backend, queue, name, known).await?);
        }
    }
    let mut checked = 0;
    for queue in known.queues.iter().take(WHY_QUEUES_MAX) {
        if checked >= WHY_QUEUES_MIN && started.elapsed() >= time_limit(WHY_SEARCH_TIME_MAX) {
            break;
        }
        found.extend(read_listed(backend, queue, text, known).await?);
        if let Some(bare) = bare_text(text) {
            found.extend(read_listed(backend, queue, bare, known).await?);
        }
        checked += 1;
    }
    Ok((found, checked))
}

/// Reads one queue for a search. Returns `None` if the queue was deleted after it was listed.
async fn read_listed(backend: &Guarded, queue: &QueueName, text: &str, known: &Known) -> Result<Option<Facts>, Error> {
    let mut facts = match read(backend, &queue.to_string(), text, &known.rows).await {
        Err(error) if error.kind == ErrorKind::InvalidInput => return Ok(None),
        facts => facts?,
    };
    // An ID that spans queues would otherwise be listed once for each of them.
    facts.job_id.take_if(|id| id.queue != *queue);
    Ok(Some(with_known_adds(backend, facts, known).await))
}

async fn read_checked(backend: &Guarded, queue: &str, text: &str, known: &[Key]) -> Result<Facts, Error> {
    if text.is_empty() {
        return Err(Error::new(ErrorKind::InvalidInput, EMPTY_TEXT));
    }
    let unlisted = match queue_name::check(backend, queue).await {
        Err(error) if error.kind == ErrorKind::InvalidInput => {
            let Ok(Some(key)) = backend.key(queue, text).await else { return Err(error) };
            return Ok(Facts {
                key: Some(key.clone()),
                is_queue_deleted: true,
                ..Facts::new(key.queue, text, backend.system())
            });
        }
        unlisted => unlisted?,
    };
    let mut facts = read(backend, queue, text, known).await?;
    if let (None, None, Some(bare)) = (&facts.key, &facts.job_id, bare_text(text))
        && read(backend, queue, bare, &[]).await?.brief_answer().diagnosis.blocked
    {
        facts.blocked_bare_text = Some(bare.to_owned());
    }
    match unlisted.filter(|_| !facts.shows_queue_is_in_use()) {
        Some(message) => Err(Error::new(ErrorKind::InvalidInput, message)),
        None => Ok(Facts { finished: finished_state(backend, &facts).await, ..facts }),
    }
}

async fn read(backend: &Guarded, queue: &str, text: &str, known: &[Key]) -> Result<Facts, Error> {
    let QueuePolicy { queue, system, rule, doubts } = backend.policy(queue).await?;
    let invalid = |error| Error::new(ErrorKind::Other, format!("The server returned an invalid rule: {error}"));
    let rule = rule.map(|json| serde_json::from_str(&json)).transpose().map_err(invalid)?;
    let name = queue.to_string();
    let (mut key, mut job_id) = (backend.key(&name, text).await?, backend.job_id(&name, text).await?);
    for row in key.iter_mut().chain(&mut job_id) {
        complete(backend, row, known).await;
    }
    let shares_names = key.is_none() && matches!(system, System::BullMq | System::Bull);
    let colliding_job = if shares_names { backend.job_id(&name, &format!("de:{text}")).await? } else { None };
    let mut facts = Facts { rule, key, job_id, colliding_job, doubts, ..Facts::new(queue, text, system) };
    if let Some(id) = &facts.job_id {
        facts.cannot_remove = removal_refusal(backend, id).await?;
        facts.cannot_retry = retry_refusal(backend, id).await;
        facts.second_block = second_block(backend, id).await?;
    }
    if let Some(key) = &facts.key {
        facts.cannot_remove_owner = removal_refusal(backend, key).await?;
        facts.cannot_retry_child = retry_refusal(backend, key).await;
    }
    if let Some(queue) = facts.queue_of_ready_owner() {
        // The prediction does not depend on the queue's state, so a failed read only shortens the explanation.
        facts.owner_queue = backend.queue(&queue.to_string()).await.ok();
    }
    Ok(facts)
}

/// Adds what is `known` about a row, and the owner's times if the server's keys do not have them.
async fn complete(backend: &dyn Backend, row: &mut Key, known: &[Key]) {
    for known in known {
        if (known.kind, &known.key, &known.queue) != (row.kind, &row.key, &row.queue) {
            continue;
        }
        // An add log has no details of the job.
        if known.kind == KeyKind::JobId && known.is_owner_gone() {
            row.merge_duplicates(known.duplicates);
        } else {
            row.inherit(known);
        }
    }
    if let Some(owner) = &mut row.owner
        && matches!(owner.state, JobState::Active | JobState::Delayed)
        && owner.started_at.or(owner.runs_at).is_none()
        && let Ok(Some(detail)) = backend.job(&row.queue.to_string(), &owner.id).await
    {
        (owner.started_at, owner.runs_at) = (detail.job.started_at, detail.job.runs_at);
    }
}

/// Returns the state of the job with the queried ID, if that job has finished and has therefore freed its ID.
async fn finished_state(backend: &dyn Backend, facts: &Facts) -> Option<JobState> {
    if facts.job_id.is_some() || !matches!(facts.system, System::Onceover | System::Bunqueue) {
        return None;
    }
    // The prediction does not depend on this job, so a failed read only shortens the explanation.
    let state = backend.job(&facts.queue.to_string(), &facts.text).await.ok()??.job.state;
    matches!(state, JobState::Completed | JobState::Failed).then_some(state)
}

/// Searches the queue's adds. An error becomes a note, because the prediction does not depend on them.
pub(crate) async fn recent_adds(backend: &dyn Backend, queue: &str, text: &str) -> RecentAdds {
    if let Some(reason) = backend.capabilities().reason(Capability::PastAdds) {
        return RecentAdds::unavailable(reason);
    }
    let (mut recent, mut pages) = (RecentAdds::start(), backend.adds(Some(queue), AddsMode::Past));
    let started = Instant::now();
    loop {
        let rows = match pages.next().await {
            Ok(Some(page)) => page.rows,
            Ok(None) => break,
            Err(error) => return RecentAdds::unavailable(&error.message),
        };
        for add in rows {
            let is_wanted = is_relevant(text, &add);
            recent.count_unattributed(&add);
            if !recent.record(is_wanted.then_some(add)) {
                return recent;
            }
        }
        if started.elapsed() >= time_limit(WHY_ADDS_TIME_MAX) {
            recent.stop();
            return recent;
        }
    }
    recent.note = incomplete_note(&pages.omissions(), "add");
    recent
}
