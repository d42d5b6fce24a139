//! A file beside the data that names the queue on its way. By it a move that is repeated tells its own pauses from those of people.

use crate::common::error::DataError;
use onceover_store::{beside, remove};
use serde::{Deserialize, Serialize};
use std::fs::{self, File};
use std::io::{self, Write};
use std::path::Path;
use std::sync::Arc;

const SUFFIX: &str = ".moving";

/// A queue as it was before its move began.
#[derive(Serialize, Deserialize)]
pub(super) struct Journal {
    /// Host and port of the server.
    pub(super) to: String,
    pub(super) queue: Arc<str>,
    pub(super) paused_here: bool,
    pub(super) paused_there: bool,
}

impl Journal {
    /// That of a move which was interrupted. It must go on to the same server, which may have some of the jobs already.
    pub(super) fn read(data: &Path, to: &str) -> Result<Option<Journal>, DataError> {
        let file = beside(data, SUFFIX);
        let text = match fs::read(&file) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
            read => read.map_err(failed(&file))?,
        };
        match serde_json::from_slice::<Journal>(&text) {
            Ok(journal) if journal.to != to => Err(DataError::Move(format!(
                "The move of {} to {} was interrupted. Repeat it first. If that server is gone for good, delete {} and resume the queue.",
                journal.queue,
                journal.to,
                file.display()
            ))),
            // Half of one was written before anything was paused.
            read => Ok(read.ok()),
        }
    }

    pub(super) fn write(&self, data: &Path) -> Result<(), DataError> {
        let file = beside(data, SUFFIX);
        let written = File::create(&file).and_then(|mut out| {
            out.write_all(&serde_json::to_vec(self)?)?;
            out.sync_all()
        });
        written.map_err(failed(&file))
    }

    pub(super) fn remove(data: &Path) -> Result<(), DataError> {
        let file = beside(data, SUFFIX);
        remove(&file).map_err(failed(&file))
    }
}

fn failed(file: &Path) -> impl Fn(io::Error) -> DataError {
    move |error| DataError::Move(format!("{}: {error}", file.display()))
}
