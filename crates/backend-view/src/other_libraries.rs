//! Keeps track of the job libraries whose data a database has, but the UI does not show.

use crate::connection::Connection;
use onceover_backend::other_libraries::{Libraries, library_of};
use onceover_backend::{Backend, Error};
use std::sync::Arc;

impl Connection {
    #[must_use]
    pub fn other_libraries(&self) -> Libraries {
        self.cache().other_libraries.clone()
    }

    pub(crate) async fn read_other_libraries(&self) -> Result<(), Error> {
        let libraries = self.backend.other_libraries().await?;
        self.cache().other_libraries = libraries;
        Ok(())
    }
}

/// Decides when a local database is sampled again.
#[derive(Default)]
pub struct Sampling {
    /// The size of the database at the last sample.
    key_count: usize,
    /// The libraries whose key names have already caused a sample.
    suspected: Libraries,
}

impl Sampling {
    /// A sample is due for the first key of a library, or if the size has changed fourfold. `changed` is `None` if any key may have changed.
    pub fn is_due(&mut self, changed: Option<&[Arc<[u8]>]>, key_count: usize, has_libraries: bool) -> bool {
        let is_resized = key_count > self.key_count * 4 || key_count * 4 < self.key_count;
        let mut is_due = is_resized && (has_libraries || changed.is_none());
        if is_due {
            self.suspected.clear();
        }
        for library in changed.into_iter().flatten().filter_map(|name| library_of(str::from_utf8(name).ok()?)) {
            is_due |= self.suspected.insert(library);
        }
        if is_due {
            self.key_count = key_count;
        }
        is_due
    }
}
