//! Reads the pages of a list in a task, so that the caller is not blocked while a request waits for bunqueue's rate limit.

use onceover_backend::{Error, ErrorKind, Omission, Page, Pages, async_trait};
use std::time::Duration;
use tokio::task::JoinHandle;
use tokio::time::timeout;

/// A page that takes longer than this is returned by a later call.
const WAIT_MAX: Duration = Duration::from_millis(500);

type Read<T> = (Box<dyn Pages<T>>, Result<Option<Page<T>>, Error>);

/// A list that returns an empty page while the next one is still being read.
pub struct Background<T> {
    /// `None` while `task` has the list.
    pages: Option<Box<dyn Pages<T>>>,
    task: Option<JoinHandle<Read<T>>>,
    progress: (u64, Option<u64>),
    omissions: Vec<Omission>,
}

impl<T> Background<T> {
    pub fn new(pages: Box<dyn Pages<T>>) -> Background<T> {
        Background { pages: Some(pages), task: None, progress: (0, None), omissions: Vec::new() }
    }
}

#[async_trait]
impl<T: Send + 'static> Pages<T> for Background<T> {
    async fn next(&mut self) -> Result<Option<Page<T>>, Error> {
        if let Some(mut pages) = self.pages.take() {
            self.task = Some(tokio::spawn(async move {
                let page = pages.next().await;
                (pages, page)
            }));
        }
        let failed = || Error::new(ErrorKind::Other, "Reading the list stopped because of an internal error.");
        let Ok(read) = timeout(WAIT_MAX, self.task.as_mut().ok_or_else(failed)?).await else {
            return Ok(Some(Page { rows: Vec::new(), scanned: self.progress.0, total: self.progress.1 }));
        };
        self.task = None;
        let (pages, page) = read.map_err(|_| failed())?;
        self.omissions = pages.omissions();
        self.pages = Some(pages);
        if let Ok(Some(page)) = &page {
            self.progress = (page.scanned, page.total);
        }
        page
    }

    fn omissions(&self) -> Vec<Omission> {
        self.omissions.clone()
    }
}

impl<T> Drop for Background<T> {
    fn drop(&mut self) {
        self.task.iter().for_each(JoinHandle::abort);
    }
}
