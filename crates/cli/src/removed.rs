//! Finds removed jobs for commands and MCP: in a broker's add log, and among the saved copies.

use crate::recorder::Recorder;
use onceover_actions::saved::{self, Copies, storage};
use onceover_activity::saved::{Archive, Selection};
use onceover_args::saved::{RemovedJob, SavedOptions};
use onceover_backend::{
    Backend, Error, ErrorKind, Job, JobDetail, JobsQuery, NameMatch, Omission, Page, Pages, System, async_trait,
};
use onceover_connect::{AllQueues, ServerUrl};
use onceover_views::text::plan::joined;
use onceover_views::text::{shell, visible};
use std::collections::{BTreeMap, BTreeSet, HashSet};
use std::sync::Arc;

/// An ID can be reused, and the last job that had it may have no copy.
pub const SAVED_COPY: &str =
    "A removed job with this ID has a saved copy, which may be older than the job that you mean.";

/// Selects copies, and checks those whose removal was interrupted. With a recorder, they can be brought back.
pub async fn open(
    server: &AllQueues,
    archive: &Arc<Archive>,
    options: &SavedOptions,
    recorder: Option<&Recorder>,
) -> Result<Copies, Error> {
    let selection = Selection {
        id: options.id.clone(),
        change: options.change.clone(),
        ..saved::select(archive, options.queue.as_deref())?
    };
    let systems: BTreeSet<_> = selection.queues.iter().map(|queue| saved::system_of(&queue.name)).collect();
    let mut backends = BTreeMap::new();
    for system in systems {
        let backend = match server.backend(system).await {
            // A link cannot reach a broker's BullMQ queues, but their copies can still be read.
            Err(error) if error.kind == ErrorKind::Forbidden => continue,
            backend => backend?,
        };
        backends.insert(system, recorder.map(|recorder| recorder.writable(&backend)).unwrap_or(backend));
    }
    let mut copies = Copies { archive: Arc::clone(archive), selection, backends };
    copies.check_unsettled().await?;
    if let (Some(queue), Some(_)) = (&options.queue, &options.id) {
        copies.selection.number = newest_in_one_queue(&copies, queue)?;
    }
    Ok(copies)
}

/// Job IDs repeat across prefixes and libraries, so a name that fits several queues is an error.
fn newest_in_one_queue(copies: &Copies, typed: &str) -> Result<Option<i64>, Error> {
    let mut newest = BTreeMap::new();
    for queue in &copies.selection.queues {
        let selection = Selection { queues: vec![queue.clone()], ..copies.selection.clone() };
        if let Some(job) = copies.archive.page(&selection, i64::MAX).map_err(storage)?.first() {
            let number = newest.entry(&queue.name).or_insert(job.number);
            *number = job.number.max(*number);
        }
    }
    let exact = newest.iter().find(|(queue, _)| queue.match_name(typed).is_some_and(|found| found <= NameMatch::Exact));
    if exact.is_none() && newest.len() > 1 {
        let names: Vec<String> = newest.keys().map(|queue| visible(&queue.to_string())).collect();
        let message = format!("Several queues had a job with this ID. Name one of them: {}.", names.join(", "));
        return Err(Error::new(ErrorKind::InvalidInput, message));
    }
    Ok(exact.or(newest.first_key_value()).map(|(_, number)| *number))
}

/// Selects the newest copy of a job.
pub async fn open_job(server: &AllQueues, archive: &Arc<Archive>, job: &RemovedJob) -> Result<Copies, Error> {
    let RemovedJob { queue, id, change } = job.clone();
    let options = SavedOptions { queue: Some(queue), id: Some(id), change, ..SavedOptions::default() };
    open(server, archive, &options, None).await
}

/// Returns a removed job's records from the add log, unless only a copy has its payload. The text has the notes about that copy.
pub async fn find(
    server: &AllQueues,
    archive: &Arc<Archive>,
    job: &RemovedJob,
) -> Result<(Vec<JobDetail>, Option<String>), Error> {
    let RemovedJob { queue, id, change } = job;
    let has_log = server.system() == System::Onceover && change.is_none();
    let mut logged = if has_log { server.removed_job(queue, id).await? } else { Vec::new() };
    if !logged.iter().any(|detail| detail.job.data.is_loaded())
        && let copies = open_job(server, archive, job).await?
        && let Some(copy) = copies.newest()?
        && logged.iter().all(|detail| detail.job.added_at <= copy.copy.job.removed_at)
    {
        let notes = copies.notes(&copy).await.into_iter().chain(saved::text::older_copies(archive, &copies.selection)?);
        return Ok((vec![saved::detail(&copy)], joined(notes)));
    }
    // The log's records can be shown even if the copies cannot be read.
    let note = link_copies(archive, queue, &mut logged).unwrap_or_else(|error| Some(error.message));
    let replay = if let [detail] = &logged[..] { detail.job.links.replayed_by } else { None };
    let older = older_copies(archive, job).ok().flatten().filter(|_| !logged.is_empty());
    Ok((logged, joined(note.or(replay.map(saved::text::replayed_by)).into_iter().chain(older))))
}

fn older_copies(archive: &Archive, job: &RemovedJob) -> Result<Option<String>, Error> {
    saved::text::older_copies(
        archive,
        &Selection { id: Some(job.id.clone()), ..saved::select(archive, Some(&job.queue))? },
    )
}

/// Adds the facts of its copy to each record. Returns a note if there is only one job, and it was brought back.
fn link_copies(archive: &Archive, queue: &str, logged: &mut [JobDetail]) -> Result<Option<String>, Error> {
    let selection = saved::select(archive, Some(queue))?;
    let is_single = logged.len() == 1;
    let mut note = None;
    for detail in logged {
        for copy in saved::copies_of_logged(archive, &selection, &detail.job)? {
            detail.job.links.saved = copy.row().links.saved;
            if is_single {
                note = saved::text::replayed(&copy);
            }
        }
    }
    Ok(note)
}

/// Returns whether a job with this ID has a saved copy. An error means no, because this serves only hints.
pub fn has_copy(archive: &Archive, queue: &str, id: &str) -> bool {
    let Ok(selection) = saved::select(archive, Some(queue)) else { return false };
    archive.count(&Selection { id: Some(id.to_owned()), ..selection }).is_ok_and(|copies| copies > 0)
}

/// Works like [`has_copy`], but also searches the add log.
pub async fn exists(server: &AllQueues, archive: &Archive, queue: &str, id: &str) -> bool {
    has_copy(archive, queue, id) || server.removed_job(queue, id).await.is_ok_and(|jobs| !jobs.is_empty())
}

pub fn not_found(archive: &Archive, job: &RemovedJob) -> Result<String, Error> {
    let RemovedJob { queue, id, change } = job;
    if change.is_none() {
        return Ok(format!("No removed job {} was found in {}.", visible(id), visible(queue)));
    }
    let selection = Selection { id: Some(id.clone()), change: change.clone(), ..saved::select(archive, Some(queue))? };
    Ok(saved::explain_missing(archive, &selection)?.unwrap_or_default())
}

/// Explains an empty list of one change's jobs. Returns `None` without a change, or if a filter has hidden its jobs.
pub fn explain_change(archive: &Archive, queue: Option<&str>, change: Option<String>) -> Result<Option<String>, Error> {
    if change.is_none() {
        return Ok(None);
    }
    saved::explain_missing(archive, &Selection { change, ..saved::select(archive, queue)? })
}

/// The time, change and queue of each listed job that has a copy. A broker's add log does not list jobs in the order of their removals.
#[derive(Default)]
pub struct ListedRemovals(BTreeSet<(Option<i64>, String, String)>);

impl ListedRemovals {
    pub fn record(&mut self, job: &Job) {
        if let Some(saved) = &job.links.saved {
            self.0.insert((job.removed_at, saved.change.clone(), job.queue.to_string()));
        }
    }

    /// Returns the command that undoes the latest of the removals that can be undone at this address.
    pub async fn undo_command(
        &self,
        server: &AllQueues,
        archive: &Archive,
        address: &ServerUrl,
    ) -> Result<Option<String>, Error> {
        let mut checked = HashSet::new();
        for (_, change, queue) in self.0.iter().rev() {
            if !checked.insert((change, queue)) {
                continue;
            }
            let selection = Selection { change: Some(change.clone()), ..saved::select(archive, Some(queue))? };
            let Some(saved) = selection.queues.first() else { continue };
            if archive.last_undoable_change(&selection).map_err(storage)?.is_some()
                && server.backend(saved::system_of(&saved.name)).await.is_ok()
            {
                let command =
                    shell::flags_only("replay", &address.arguments(), &[("queue", queue), ("change", change)]);
                let flag = if archive.assumes_same_server() { " --same-server" } else { "" };
                return Ok(command.map(|command| command + flag));
            }
        }
        Ok(None)
    }
}

/// Lists the add log's removed jobs, and then the copies of other jobs.
pub struct RemovedPages {
    log: Option<Box<dyn Pages<Job>>>,
    omissions: Vec<Omission>,
    copies: Copies,
    query: JobsQuery,
    /// The copies whose jobs came from the log.
    listed: HashSet<i64>,
    before: i64,
}

impl RemovedPages {
    pub async fn open(
        server: &AllQueues,
        archive: &Arc<Archive>,
        query: JobsQuery,
        change: Option<String>,
    ) -> Result<Box<dyn Pages<Job>>, Error> {
        let log = (server.system() == System::Onceover && change.is_none()).then(|| server.jobs(query.clone()));
        let options = SavedOptions { queue: query.queue.clone(), change, ..SavedOptions::default() };
        let copies = open(server, archive, &options, None).await?;
        Ok(Box::new(RemovedPages {
            log,
            omissions: Vec::new(),
            copies,
            query,
            listed: HashSet::new(),
            before: i64::MAX,
        }))
    }
}

#[async_trait]
impl Pages<Job> for RemovedPages {
    async fn next(&mut self) -> Result<Option<Page<Job>>, Error> {
        if let Some(log) = &mut self.log {
            let page = log.next().await?;
            self.omissions = log.omissions();
            if let Some(mut page) = page {
                let Copies { archive, selection, .. } = &self.copies;
                for mut job in std::mem::take(&mut page.rows) {
                    if job.data.is_loaded() {
                        for copy in saved::copies_of_logged(archive, selection, &job)? {
                            self.listed.insert(copy.number);
                            job.links.saved = copy.row().links.saved;
                        }
                    } else if saved::has_copy_of_logged(archive, selection, &job)? {
                        // The copy has the whole payload, and is listed instead.
                        continue;
                    }
                    page.rows.push(job);
                }
                return Ok(Some(page));
            }
            self.log = None;
        }
        let page = self.copies.page(self.before)?;
        let Some(last) = page.last() else { return Ok(None) };
        self.before = last.number;
        let mut rows = Vec::new();
        for saved in page {
            let job = saved.row();
            if !self.listed.contains(&saved.number)
                && self.query.includes_state(job.state)
                && self.query.decide(&job) == Some(true)
            {
                rows.push(job);
            }
        }
        Ok(Some(Page { rows, scanned: 0, total: None }))
    }

    fn omissions(&self) -> Vec<Omission> {
        self.omissions.clone()
    }
}
