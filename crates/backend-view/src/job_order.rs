//! Sorts a job list that is too long to read completely. The backend sorts the jobs of each queue and state, and those lists are merged.

use onceover_backend::{
    Backend, Error, Job, JobOrder, JobState, JobsQuery, Omission, Page, Pages, QueueName, async_trait,
};
use onceover_views::api::request::JobsSort;
use onceover_views::query::limits::REMOTE_SORTED_JOBS_MAX;
use std::cmp::Reverse;
use std::collections::{BTreeMap, HashSet, VecDeque};

/// The lookahead of a remote list that does not fit in [`REMOTE_SORTED_JOBS_MAX`]. A list that fits may also grow by this much.
const SHORT_LOOKAHEAD: usize = 100;

type Rank = (Option<JobState>, Option<String>, Reverse<(Option<i64>, usize, String)>);

/// Returns a job's position in a sorted list, as on the local broker.
pub fn rank(job: &Job, sort: JobsSort) -> Rank {
    let state = (sort == JobsSort::State).then_some(job.state);
    let queue = (sort == JobsSort::Queue).then(|| job.queue.id().into_owned());
    let time = if is_by_finish(sort, job.state) { job.finished_at.or(job.added_at) } else { job.added_at };
    // Of two numeric IDs, the longer one is newer.
    (state, queue, Reverse((time, job.id.len(), job.id.clone())))
}

fn is_by_finish(sort: JobsSort, state: JobState) -> bool {
    sort == JobsSort::Failed && state == JobState::Failed
}

/// The jobs of one queue in one state.
pub struct Part {
    pub queue: QueueName,
    pub state: JobState,
    pub jobs: u64,
}

struct List {
    pages: Box<dyn Pages<Job>>,
    rows: VecDeque<Job>,
}

pub struct Merged {
    sort: JobsSort,
    reverse: bool,
    lists: Vec<List>,
    /// The indexes of the lists whose next row has to be read.
    unread: Vec<usize>,
    /// The next row of each other list that has not ended, with the index of that list.
    heads: BTreeMap<(Rank, usize), Job>,
    /// A job that changes its state during the read is in two lists.
    returned: HashSet<(QueueName, String)>,
    omissions: Vec<Omission>,
}

impl Merged {
    /// On the local server, every timestamp may be read, so the order is always exact.
    pub fn new(
        backend: &dyn Backend,
        query: &JobsQuery,
        mut parts: Vec<Part>,
        sort: JobsSort,
        reverse: bool,
        is_local: bool,
    ) -> Merged {
        parts.sort_by_key(|part| part.jobs);
        let mut budget = if is_local { usize::MAX } else { REMOTE_SORTED_JOBS_MAX };
        let mut lists = Vec::new();
        for Part { queue, state, jobs } in parts {
            let mut lookahead = SHORT_LOOKAHEAD;
            if let Some(rest) = budget.checked_sub(jobs as usize) {
                lookahead = budget.saturating_add(SHORT_LOOKAHEAD);
                budget = rest;
            }
            let order = Some(JobOrder { is_by_finish: is_by_finish(sort, state), is_oldest_first: reverse, lookahead });
            let query = JobsQuery { queue: Some(queue.to_string()), states: vec![state], order, ..query.clone() };
            lists.push(List { pages: backend.jobs(query), rows: VecDeque::new() });
        }
        let unread = (0..lists.len()).collect();
        Merged { sort, reverse, lists, unread, heads: BTreeMap::new(), returned: HashSet::new(), omissions: Vec::new() }
    }

    fn advance(&mut self, index: usize) {
        match self.lists[index].rows.pop_front() {
            Some(job) => _ = self.heads.insert((rank(&job, self.sort), index), job),
            None => self.unread.push(index),
        }
    }
}

#[async_trait]
impl Pages<Job> for Merged {
    async fn next(&mut self) -> Result<Option<Page<Job>>, Error> {
        let Some(&index) = self.unread.last() else { return Ok(None) };
        let page = self.lists[index].pages.next().await?;
        self.unread.pop();
        for omission in self.lists[index].pages.omissions() {
            if !self.omissions.contains(&omission) {
                self.omissions.push(omission);
            }
        }
        if let Some(page) = page {
            self.lists[index].rows = page.rows.into();
            self.advance(index);
        }
        let mut rows = Vec::new();
        while self.unread.is_empty() {
            let first = if self.reverse { self.heads.pop_last() } else { self.heads.pop_first() };
            let Some(((_, index), job)) = first else { break };
            self.advance(index);
            if self.returned.insert((job.queue.clone(), job.id.clone())) {
                rows.push(job);
            }
        }
        Ok(Some(Page { rows, scanned: self.returned.len() as u64, total: None }))
    }

    fn omissions(&self) -> Vec<Omission> {
        self.omissions.clone()
    }
}
