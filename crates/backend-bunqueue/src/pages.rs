//! The paged lists that both servers support.

use crate::Client;
use crate::job_list::JobList;
use onceover_backend::{Error, Job, JobState, JobsQuery, Omission, Page, Pages, QueueName, async_trait};
use std::collections::{HashSet, VecDeque};

impl Client {
    pub fn jobs(&self, query: JobsQuery) -> Box<dyn Pages<Job>> {
        Box::new(JobPages {
            client: self.clone(),
            query,
            lists: None,
            list: None,
            returned: HashSet::new(),
            scanned: 0,
            gaps: Vec::new(),
        })
    }
}

/// The jobs that match a query.
struct JobPages {
    client: Client,
    query: JobsQuery,
    /// The lists to read after `list`. `None` before the first page.
    lists: Option<VecDeque<(QueueName, JobState)>>,
    list: Option<JobList>,
    /// IDs already returned. A job can appear twice if it changes state during the scan.
    returned: HashSet<String>,
    scanned: u64,
    gaps: Vec<Omission>,
}

#[async_trait]
impl Pages<Job> for JobPages {
    async fn next(&mut self) -> Result<Option<Page<Job>>, Error> {
        let Some(lists) = &mut self.lists else {
            let queues = self.client.queue_names(self.query.queue.as_deref()).await?;
            let found = self.find_by_id().await?;
            let states = || JobState::LISTED.into_iter().filter(|state| self.query.includes_state(*state));
            self.lists = Some(queues.iter().flat_map(|queue| states().map(|state| (queue.clone(), state))).collect());
            return Ok(Some(Page { rows: found, scanned: 0, total: None }));
        };
        if self.list.as_ref().is_none_or(JobList::is_at_end) {
            // A search needs complete values, which the cache does not have.
            let uses_cache = self.query.search.is_none();
            let Some((queue, state)) = lists.pop_front() else { return Ok(None) };
            let list = self.list.insert(if self.query.is_for_change {
                JobList::for_change(self.client.clone(), queue.name, state)
            } else {
                JobList::new(self.client.clone(), queue.name, state, uses_cache)
            });
            if let Some(order) = self.query.order {
                list.set_oldest_first(order.is_oldest_first);
            }
            if self.query.with_options {
                list.include_options();
            }
        }
        let Some(list) = &mut self.list else { return Ok(None) };
        let mut rows = list.next().await?;
        self.gaps.extend(list.omission().filter(|gap| !self.gaps.contains(gap)));
        self.scanned += rows.len() as u64;
        rows.retain(|row| self.query.decide(&row.job) == Some(true) && self.returned.insert(row.job.id.clone()));
        Ok(Some(Page {
            rows: rows.into_iter().map(|row| row.unloaded().job).collect(),
            scanned: self.scanned,
            total: None,
        }))
    }

    fn omissions(&self) -> Vec<Omission> {
        let order = self.query.order.is_some_and(|order| order.is_by_finish).then_some(Omission::ExactOrder);
        self.gaps.iter().cloned().chain(order).collect()
    }
}

impl JobPages {
    /// Looks up the search text as a job ID, so that an exact match does not wait for the scan.
    async fn find_by_id(&mut self) -> Result<Vec<Job>, Error> {
        let id = self.query.searched_id();
        if id.is_empty() || id.contains(char::is_whitespace) {
            return Ok(Vec::new());
        }
        let found = self.client.row(id).await?.map(|row| row.job);
        let in_queue = |job: &Job| self.query.queue.as_ref().is_none_or(|queue| *queue == job.queue.name);
        let found = found.filter(|job| self.query.includes_state(job.state) && in_queue(job));
        self.returned.extend(found.as_ref().map(|job| job.id.clone()));
        Ok(found.into_iter().collect())
    }
}

/// Returns a list whose only page comes from `fetch`. After an error, the next call runs `fetch` again.
pub fn single_page<T, F>(fetch: impl Fn() -> F + Send + 'static) -> Box<dyn Pages<T>>
where
    F: Future<Output = Result<Vec<T>, Error>> + Send,
{
    Box::new(SinglePage { fetch, is_at_end: false })
}

struct SinglePage<Fetch> {
    fetch: Fetch,
    is_at_end: bool,
}

#[async_trait]
impl<T, F, Fetch> Pages<T> for SinglePage<Fetch>
where
    F: Future<Output = Result<Vec<T>, Error>> + Send,
    Fetch: Fn() -> F + Send,
{
    async fn next(&mut self) -> Result<Option<Page<T>>, Error> {
        if self.is_at_end {
            return Ok(None);
        }
        let rows = (self.fetch)().await?;
        self.is_at_end = true;
        Ok(Some(Page { scanned: rows.len() as u64, total: Some(rows.len() as u64), rows }))
    }

    fn omissions(&self) -> Vec<Omission> {
        Vec::new()
    }
}
