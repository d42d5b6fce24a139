//! A file next to the database that records the queues being moved. A repeated move uses it to tell its own pauses and schedules from
//! those of users.

use crate::Error;
use crate::plural::counted;
use onceover_store::{remove, with_suffix};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, Write};
use std::path::Path;
use std::sync::Arc;

const SUFFIX: &str = ".moving";
const TEMPORARY_SUFFIX: &str = ".moving.tmp";

#[derive(Serialize, Deserialize)]
pub(super) struct Journal {
    /// Host and port of the server.
    to: String,
    #[serde(default)]
    pub(super) queues: Vec<PauseState>,
    /// Schedules whose names were free on the server, and that may have been sent since.
    #[serde(default)]
    pub(super) schedules: Vec<Arc<str>>,
    /// The digest of each of those schedules as it was sent. Older versions did not record it.
    #[serde(default)]
    pub(super) digests: BTreeMap<Arc<str>, u64>,
    /// The queues have been paused on both sides, and both may have some of the jobs.
    #[serde(default)]
    pub(super) is_copying: bool,
}

/// A queue's state before its move started.
#[derive(Serialize, Deserialize)]
pub(super) struct PauseState {
    pub(super) queue: Arc<str>,
    pub(super) paused_here: bool,
    pub(super) paused_there: bool,
    /// The server's queue had jobs, so a local pause is not copied to it.
    #[serde(default)]
    pub(super) in_use_there: bool,
}

impl PauseState {
    pub(super) fn stays_paused_on_server(&self) -> bool {
        self.paused_there || (self.paused_here && !self.in_use_there)
    }
}

impl Journal {
    pub(super) fn new(to: &str, queues: Vec<PauseState>) -> Journal {
        Journal { to: to.to_owned(), queues, schedules: Vec::new(), digests: BTreeMap::new(), is_copying: false }
    }

    /// Reads the journal of an interrupted move. That move must continue to the same server, which may already have some of the jobs.
    pub(super) fn read(data: &Path, to: &str) -> Result<Option<Journal>, Error> {
        let file = with_suffix(data, SUFFIX);
        let text = match fs::read(&file) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
            read => read.map_err(failed(&file))?,
        };
        // A journal is complete before anything is paused, so a partial one can be ignored.
        let Ok(mut journal) = serde_json::from_slice::<Journal>(&text) else { return Ok(None) };
        // A journal can also have the fields of a single queue at its top level.
        journal.queues.extend(serde_json::from_slice::<PauseState>(&text).ok());
        if journal.to != to {
            return Err(Error::Move(format!(
                "The move of {} to {} was interrupted. Repeat it first. If that server is permanently gone, resume the queues that {} lists and delete that file.",
                journal.describe_queues(),
                journal.to,
                file.display()
            )));
        }
        Ok(Some(journal))
    }

    /// Replaces the file atomically.
    pub(super) fn write(&self, data: &Path) -> Result<(), Error> {
        let (file, temporary) = (with_suffix(data, SUFFIX), with_suffix(data, TEMPORARY_SUFFIX));
        let written = File::create(&temporary).and_then(|mut out| {
            out.write_all(&serde_json::to_vec(self)?)?;
            out.sync_all()
        });
        if let Err(error) = written.and_then(|()| fs::rename(&temporary, &file)) {
            // The first error is the one to report.
            let _ = remove(&temporary);
            return Err(failed(&file)(error));
        }
        // Makes the rename durable. Not every system can open a directory.
        if let Some(directory) = file.parent().and_then(|directory| File::open(directory).ok()) {
            let _ = directory.sync_all();
        }
        Ok(())
    }

    pub(super) fn remove(data: &Path) -> Result<(), Error> {
        let file = with_suffix(data, SUFFIX);
        remove(&file).map_err(failed(&file))
    }

    pub(super) fn queue_names(&self) -> Vec<Arc<str>> {
        self.queues.iter().map(|state| Arc::clone(&state.queue)).collect()
    }

    /// Returns `queue "mail"`, or `3 queues ("books" to "mail")`.
    pub(super) fn describe_queues(&self) -> String {
        match &self.queues[..] {
            [] => "the queues".to_owned(),
            [only] => format!("queue {:?}", only.queue),
            [first, .., last] => {
                let count = counted(&[(self.queues.len() as u64, "queue")]).unwrap_or_default();
                format!("{count} ({:?} to {:?})", first.queue, last.queue)
            }
        }
    }
}

fn failed(file: &Path) -> impl Fn(io::Error) -> Error {
    move |error| Error::Move(format!("Cannot access {}: {error}.", file.display()))
}
