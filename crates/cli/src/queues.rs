//! `onceoverd queues`: lists queues with their job counts, and checks that their work is moving.

use crate::check::{self, Findings};
use crate::listing::Listing;
use crate::{note, progress, scan_progress, workers};
use onceover_args::queue::QueuesOptions;
use onceover_backend::{
    Backend, Error, Gap, JobState, Omission, Page, Pages, Queue, QueueHealth, QueueStatus, System, async_trait,
};
use onceover_connect::{AllQueues, ServerUrl};
use onceover_terminal::{self as terminal, Style, Text};
use onceover_views::text::queue::unknown_workers_reason;
use onceover_views::text::queue_health::{UNRECORDED_RUNS, describe, label};
use onceover_views::text::shell;
use serde_json::{Map, Value, json};

/// Lists all queues, or those with a name, together with their troubled schedules.
pub fn listing<'a>(server: &'a AllQueues, queue: Option<&'a str>) -> Listing<'a, Queue> {
    let pages = WithSchedules {
        server: server.clone(),
        all: queue.is_none().then(|| server.queues()),
        name: queue.map(str::to_owned),
        omissions: Vec::new(),
    };
    Listing::new(server, queue, "queue", Box::new(pages))
}

struct WithSchedules {
    server: AllQueues,
    all: Option<Box<dyn Pages<Queue>>>,
    /// The name to read instead of all queues, until it has been read.
    name: Option<String>,
    omissions: Vec<Omission>,
}

impl WithSchedules {
    async fn read_named(&mut self) -> Result<Option<Page<Queue>>, Error> {
        let (Some(name), mut rows) = (self.name.take(), Vec::new()) else { return Ok(None) };
        for named in self.server.for_read(&name).await? {
            if check::is_in_use(&named.backend, &named.queue).await? {
                rows.push(named.backend.queue(&named.queue).await?);
            }
        }
        self.omissions.extend(self.server.hidden_note(Some(&name)).map(Omission::HiddenQueues));
        Ok(Some(Page { rows, scanned: 0, total: None }))
    }

    async fn read_schedules(&mut self, queue: &mut Queue) -> Result<(), Error> {
        let mut pages = self.server.schedules(Some(&queue.name.to_string()));
        while let Some(page) = pages.next().await? {
            for schedule in page.rows {
                if schedule.state.is_troubled() {
                    queue.troubled_schedules.push((schedule.id, schedule.state));
                }
            }
        }
        self.omissions.extend(pages.omissions());
        Ok(())
    }
}

#[async_trait]
impl Pages<Queue> for WithSchedules {
    async fn next(&mut self) -> Result<Option<Page<Queue>>, Error> {
        let mut page = match &mut self.all {
            Some(pages) => pages.next().await?,
            None => self.read_named().await?,
        };
        let Some(Page { rows, .. }) = &mut page else { return Ok(None) };
        for queue in rows {
            if queue.chained_schedules > 0
                && let Err(error) = self.read_schedules(queue).await
            {
                terminal::warn(&format!("Cannot read the schedules of {}: {error}", queue.name));
                queue.timing.is_incomplete = true;
            }
        }
        Ok(page)
    }

    fn omissions(&self) -> Vec<Omission> {
        self.all.iter().flat_map(|pages| pages.omissions()).chain(self.omissions.clone()).collect()
    }
}

pub async fn list(backend: &AllQueues, address: &ServerUrl, options: &QueuesOptions) -> Result<u8, Error> {
    let &QueuesOptions { ref queue, check, max_wait_ms, json } = options;
    // A later time would count the duration of the scan as a wait.
    let now = backend.now().await?;
    let health = |queue: &Queue| queue.health(now, max_wait_ms);
    let (mut queues, mut pages) = (Vec::new(), listing(backend, queue.as_deref()));
    while let Some(page) = pages.next().await? {
        queues.extend(page.rows);
        progress(&format!("{} Found {} queues.", scan_progress(page.scanned, page.total), queues.len()));
    }
    progress("");
    queues.sort_by(|a, b| a.name.cmp(&b.name));
    if queues.is_empty() {
        note(pages.empty_note(&format!("No queues were found on {}.", backend.title())));
    } else if json {
        queues.iter().for_each(|queue| terminal::print_json(&line(queue, health(queue), now)));
    } else {
        let heading = ["QUEUE", "WAITING", "ACTIVE", "DELAYED", "PARENTS", "FAILED", "COMPLETED", "WORKERS", "STATUS"];
        terminal::print_table(heading, queues.iter().map(|queue| cells(queue, health(queue))));
        if !terminal::is_closed() && queues.iter().any(|queue| queue.workers.is_none()) {
            let reason = unknown_workers_reason(backend.system());
            terminal::note_wrapped(format!("? means that the number of workers is unknown. {reason}"));
        }
        if queue.is_some() {
            workers::print(&queues);
        }
    }
    if let Some(text) = pages.other_libraries_note().await {
        note(text);
    }
    let mut found = Findings { is_stuck: false, is_doubtful: false };
    let mut has_command = false;
    for queue in &queues {
        let health = health(queue);
        found.is_stuck |= health.is_stuck;
        found.is_doubtful |= health.gap.is_some();
        if let Some(text) = warning(queue, health, check, now) {
            terminal::warn(&format!("{}: {text}", queue.name));
        }
        if let Some(id) = &queue.timing.gone
            && let Some(command) = shell::command(
                "remove",
                &address.arguments(),
                &[("queue", &queue.name.to_string()), ("state", "gone")],
                id,
            )
        {
            note(format!("  {command}"));
            has_command = true;
        }
    }
    if has_command {
        crate::print_secret_note(address);
    }
    let code = pages.finish();
    if !check {
        return Ok(code);
    }
    if let Some(first) = queues.first().filter(|_| backend.system() == System::BullMq)
        && is_unreliable(backend, first).await?
    {
        found = Findings { is_stuck: false, is_doubtful: true };
    }
    check::exit_code(backend, queue.as_deref(), &pages, found).await
}

/// Returns what the table does not already say about a queue.
fn warning(queue: &Queue, health: QueueHealth, is_check: bool, now: i64) -> Option<String> {
    let text = describe(queue, health.status, now);
    let has_leftover = queue.timing.gone.is_some() || !queue.troubled_schedules.is_empty();
    match health.status {
        QueueStatus::NoWorkers | QueueStatus::Unknown(Gap::Unread) if !is_check && !has_leftover => None,
        QueueStatus::NoWorkers if is_check && health.gap.is_some() => Some(format!("{} {UNRECORDED_RUNS}", text?)),
        QueueStatus::NoWorkers if is_check && !health.is_stuck => {
            Some(format!("{} The check will fail if this lasts.", text?))
        }
        _ if health.is_stuck || health.gap.is_some() || has_leftover => text,
        // A worker that is shutting down also disconnects before it finishes its jobs.
        QueueStatus::Ok if is_check && queue.workers == Some(0) && queue.count(JobState::Active) > 0 => {
            Some("Jobs are active, but no worker is connected. The check will fail if this lasts.".to_owned())
        }
        _ => None,
    }
}

/// Warns if a queue's data cannot be trusted, as on a replica that has lost its primary.
async fn is_unreliable(server: &AllQueues, queue: &Queue) -> Result<bool, Error> {
    let mut doubts = Vec::new();
    for named in server.for_read(&queue.name.to_string()).await? {
        doubts.extend(named.backend.policy(&named.queue).await?.doubts);
    }
    doubts.iter().for_each(|doubt| terminal::warn(doubt));
    Ok(!doubts.is_empty())
}

/// Returns a queue for `--json` output. Scripts rely on these field names. Unknown values are null.
fn line(queue: &Queue, health: QueueHealth, now: i64) -> Value {
    let count = |state: JobState| (state.as_str().to_owned(), json!(queue.counts.get(&state)));
    let mut row = queue.name.in_json(json!({
        "counts": JobState::LISTED.into_iter().map(count).collect::<Map<_, _>>(),
        "paused": queue.is_paused,
        "workers": queue.workers,
        "status": <&str>::from(health.status),
        "stuck": health.is_stuck,
        "reason": describe(queue, health.status, now),
    }));
    if !queue.worker_connections.is_empty() {
        row["workerConnections"] = queue.worker_connections.iter().map(workers::to_json).collect();
    }
    row
}

fn cells(queue: &Queue, health: QueueHealth) -> [Text; 9] {
    let count = |state| queue.counts.get(&state).copied();
    let cell = |number: Option<u64>| Text::from(number.map_or_else(|| "?".to_owned(), |number| number.to_string()));
    let style = if matches!(health.status, QueueStatus::Throttled(_)) { Style::Plain } else { Style::Warning };
    let status = label(health.status).map(|label| Text::styled(style, label)).unwrap_or_default();
    [
        queue.name.to_string().into(),
        cell(
            count(JobState::Waiting).zip(count(JobState::Prioritized)).map(|(plain, prioritized)| plain + prioritized),
        ),
        cell(count(JobState::Active)),
        cell(count(JobState::Delayed)),
        cell(count(JobState::WaitingChildren)),
        cell(count(JobState::Failed)),
        cell(count(JobState::Completed)),
        cell(queue.workers),
        status,
    ]
}
