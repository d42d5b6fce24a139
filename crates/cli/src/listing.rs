//! Reads a list for a command or an MCP tool, so that an incomplete list or a misspelled queue never looks like an empty result.

use crate::{FAILURE, progress, scan_progress};
use onceover_actions::queue_name;
use onceover_backend::{Backend, Error, Omission, Page, Pages, System, other_libraries};
use onceover_views::text::content::{incomplete_note, undecided_note};

/// Returns whether a row matches, or `None` if that depends on an unknown value.
type Decide<T> = Box<dyn Fn(&T) -> Option<bool> + Send + Sync>;

/// A list of rows from one queue, or from all queues.
pub struct Listing<'a, T> {
    backend: &'a dyn Backend,
    queue: Option<&'a str>,
    pages: Box<dyn Pages<T>>,
    /// What a row is called, such as `job`.
    pub noun: &'static str,
    has_rows: bool,
    /// Omissions that the caller caused, such as its own time limit.
    own_omissions: Vec<Omission>,
    /// Says that the list is empty because the server does not know the queue.
    unknown_queue: Option<String>,
    /// What the server holds instead, if it has no queues.
    pub other_data: Option<String>,
    decide: Option<Decide<T>>,
    undecided: u64,
    error_if_empty: Option<Error>,
}

impl<'a, T> Listing<'a, T> {
    /// `queue` is the name with which `pages` was opened.
    pub fn new(backend: &'a dyn Backend, queue: Option<&'a str>, noun: &'static str, pages: Box<dyn Pages<T>>) -> Self {
        Listing {
            backend,
            queue,
            pages,
            noun,
            has_rows: false,
            own_omissions: Vec::new(),
            unknown_queue: None,
            other_data: None,
            decide: None,
            undecided: 0,
            error_if_empty: None,
        }
    }

    /// Keeps only the matching rows. A row that cannot be decided makes the list incomplete.
    pub fn filtered(self, decide: impl Fn(&T) -> Option<bool> + Send + Sync + 'static) -> Self {
        Listing { decide: Some(Box::new(decide)), ..self }
    }

    /// Makes a list without matching rows end with this error.
    pub fn failing_if_empty(self, error_if_empty: Option<Error>) -> Self {
        Listing { error_if_empty, ..self }
    }

    /// Returns the next page, or `None` at the end, and shows the progress on a terminal. Fails at the end of an empty list if the
    /// queue name is misspelled.
    pub async fn next(&mut self) -> Result<Option<Page<T>>, Error> {
        let Some(mut page) = self.read().await? else { return self.error_if_empty.take().map_or(Ok(None), Err) };
        if let Some(decide) = &self.decide {
            page.rows.retain(|row| {
                let matches = decide(row);
                self.undecided += u64::from(matches.is_none());
                matches == Some(true)
            });
        }
        if !page.rows.is_empty() {
            self.error_if_empty = None;
        }
        Ok(Some(page))
    }

    async fn read(&mut self) -> Result<Option<Page<T>>, Error> {
        let page = self.pages.next().await;
        if let Ok(Some(page)) = &page {
            progress(&format!("Reading {}s. {}", self.noun, scan_progress(page.scanned, page.total)));
        }
        self.has_rows |= matches!(&page, Ok(Some(page)) if !page.rows.is_empty());
        if matches!(page, Ok(None)) && !self.has_rows && self.queue.is_none() {
            // The list is empty either way, so a failed read only shortens its note.
            self.other_data = instead_of_queues(self.backend).await.unwrap_or_default();
        }
        let Some(queue) = self.queue.filter(|_| !self.has_rows) else { return page };
        match page {
            Ok(None)
                if self
                    .pages
                    .omissions()
                    .iter()
                    .all(|omission| matches!(omission, Omission::LogGaps(_) | Omission::Flushes(_))) =>
            {
                self.unknown_queue = queue_name::check(self.backend, queue).await?;
                Ok(None)
            }
            Ok(page) => Ok(page),
            Err(error) => Err(queue_name::with_suggestion(self.backend, queue, error).await),
        }
    }

    /// Names the libraries whose data a list of all queues leaves out. An empty list has them in [`Listing::empty_note`].
    pub async fn other_libraries_note(&mut self) -> Option<String> {
        if self.queue.is_some() || self.other_data.is_some() {
            return None;
        }
        other_libraries_note(self.backend).await
    }

    /// Records that the caller stopped reading before the end, for a reason that the user did not ask for.
    pub fn omit(&mut self, omission: Omission) {
        self.own_omissions.push(omission);
    }

    pub fn omissions(&self) -> Vec<Omission> {
        let undecided = undecided_note(self.undecided, self.noun).map(Omission::Unrecorded);
        [self.own_omissions.clone(), self.pages.omissions(), Vec::from_iter(undecided)].concat()
    }

    /// Returns whether the list has all the keys that the user may read, although it may lack job IDs. A list of stuck rows must not
    /// stop at the limit on those, because an empty one would pass for an all-clear.
    pub fn has_all_keys(&self, is_stuck_only: bool) -> bool {
        let is_harmless = |omission: &Omission| {
            if matches!(omission, &Omission::JobIdLimit { .. }) {
                return !is_stuck_only;
            }
            matches!(
                omission,
                Omission::UncheckedJobIds { .. }
                    | Omission::ForbiddenQueues { .. }
                    | Omission::WrongType { .. }
                    | Omission::Outdated
                    | Omission::BusyQueue(_)
                    | Omission::HiddenQueues(_)
            )
        };
        self.omissions().iter().all(is_harmless)
    }

    /// Returns whether the rows may differ from the primary's.
    pub fn is_outdated(&self) -> bool {
        self.omissions().contains(&Omission::Outdated)
    }

    /// Explains why the rows so far are incomplete. Returns `None` if nothing was left out.
    pub fn incomplete_note(&self) -> Option<String> {
        incomplete_note(&self.omissions(), self.noun)
    }

    /// Returns the sentence for a list without rows. `none_found` is used only if the whole list of a known queue was read.
    pub fn empty_note(&self, none_found: &str) -> String {
        if let Some(error) = &self.error_if_empty {
            return error.message.clone();
        }
        let note = match self.incomplete_note() {
            Some(_) => format!("No matching {}s in the part that was read.", self.noun),
            None => self.unknown_queue.clone().unwrap_or_else(|| none_found.to_owned()),
        };
        match self.other_data.as_ref().filter(|other| !note.contains(*other)) {
            Some(other) => format!("{note} {other}"),
            None => note,
        }
    }

    /// Writes to stderr why the list is incomplete, and returns the exit code, which is 0 only if the list has every row that the
    /// user may read. On a shared server, a user is often limited to some of the queues on purpose. A gap that a crash has left
    /// in the add log is permanent, so it only gets a warning too, as does a busy queue.
    pub fn finish(&self) -> u8 {
        self.incomplete_note().inspect(|reasons| onceover_terminal::warn(reasons));
        if self.is_incomplete() { FAILURE } else { 0 }
    }

    /// Returns whether the list lacks rows for a reason that fails the command.
    pub fn is_incomplete(&self) -> bool {
        let is_expected = |omission: &_| {
            matches!(
                omission,
                Omission::ForbiddenQueues { .. }
                    | Omission::HiddenQueues(_)
                    | Omission::BusyQueue(_)
                    | Omission::LogGaps(_)
                    | Omission::Flushes(_)
            )
        };
        !self.omissions().iter().all(is_expected)
    }
}

/// Ignores a failed read, because the list of queues needs the same commands, and reports their errors.
pub async fn other_libraries_note(backend: &dyn Backend) -> Option<String> {
    other_libraries::note(&backend.other_libraries().await.ok()?)
}

/// Returns [`Backend::other_data`], unless the server has a queue.
async fn instead_of_queues(backend: &dyn Backend) -> Result<Option<String>, Error> {
    // A broker lists its names at once, whereas Redis usually has a queue on the first page.
    if backend.system() != System::BullMq && !backend.known_queues().await?.is_empty() {
        return Ok(None);
    }
    let mut pages = backend.queues();
    while let Some(page) = pages.next().await? {
        if !page.rows.is_empty() {
            return Ok(None);
        }
    }
    backend.other_data().await
}
