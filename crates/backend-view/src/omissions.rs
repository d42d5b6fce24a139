//! Remembers what the poller could not read, so that the UI does not show an incomplete list as complete.

use crate::cache::Cache;
use crate::key_limits::Tally;
use onceover_backend::{Error, JobState, Omission};
use onceover_views::api::view::{ConnectionList, IncompleteList};
use onceover_views::text::content::incomplete_note;

/// A list that the poller reads into the cache.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Source {
    Keys,
    Queues,
    PastAdds,
    LiveAdds,
}

impl Source {
    /// Returns the omission for a list that ended with an error.
    pub fn failure(self, error: Error) -> Omission {
        let part = match self {
            Source::Keys => "the remaining keys",
            Source::Queues => "the remaining queues",
            Source::PastAdds => "older adds",
            Source::LiveAdds => "new adds",
        };
        Omission::Unreadable { part: part.to_owned(), error }
    }
}

impl Cache {
    /// Replaces what is known to be missing from a list.
    pub fn record_omissions(&mut self, source: Source, mut omissions: Vec<Omission>) {
        // The IDs that have blocked an add are found through the adds, however many jobs have failed.
        let limits: Vec<_> = omissions
            .extract_if(.., |omission| matches!(omission, Omission::JobIdLimit { state: JobState::Failed, .. }))
            .collect();
        if source == Source::Keys {
            self.failed_ids_note = incomplete_note(&limits, "key");
        }
        let known = self.omissions.entry(source).or_default();
        if *known != omissions {
            *known = omissions;
            self.revision += 1;
        }
    }

    /// Explains why the cached keys are not all keys, apart from a scan that is still running.
    pub fn missing_keys_note(&self) -> Option<String> {
        let notes = self.note(&[Source::Keys], "key").into_iter().chain(self.limits.note());
        notes.reduce(|first, second| format!("{first} {second}"))
    }

    /// Returns whether a scan has ended, and nothing has been left out.
    pub fn has_all_keys(&self) -> bool {
        self.omissions.get(&Source::Keys).is_some_and(Vec::is_empty) && self.limits.excess == Tally::default()
    }

    /// Returns whether a key can be held although it is not cached. Unlike [`Cache::has_all_keys`], this ignores omitted job IDs.
    pub fn may_lack_keys(&self) -> bool {
        let Some(omissions) = self.omissions.get(&Source::Keys) else { return true };
        self.limits.excess != Tally::default()
            || omissions.iter().any(|omission| matches!(omission, Omission::Unreadable { .. }))
    }

    /// Returns whether every queue and stuck key that the user may read has been read.
    pub fn has_whole_lists(&self) -> bool {
        let mut omissions =
            [Source::Keys, Source::Queues].into_iter().filter_map(|source| self.omissions.get(&source)).flatten();
        !self.has_failed()
            && self.limits.excess.stuck == 0
            && omissions.all(|omission| matches!(omission, Omission::ForbiddenQueues { .. } | Omission::BusyQueue(_)))
    }

    /// Warns that selecting all matching keys may not select all of those on the server.
    pub fn unlisted_keys_warning(&self) -> Option<String> {
        let reason = self
            .missing_keys_note()
            .or_else(|| (!self.scan.is_done).then(|| "The key scan has not finished.".to_owned()))?;
        Some(format!("Only listed keys are selected, and more may match. {reason}"))
    }

    pub fn missing_queues_note(&self) -> Option<String> {
        self.note(&[Source::Queues], "queue")
    }

    pub fn incomplete_lists(&self) -> Vec<IncompleteList> {
        let notes = [
            (ConnectionList::Keys, self.missing_keys_note()),
            (ConnectionList::Adds, self.note(&[Source::LiveAdds, Source::PastAdds], "add")),
            (ConnectionList::Queues, self.missing_queues_note()),
        ];
        notes.into_iter().filter_map(|(list, text)| Some(IncompleteList { list, text: text? })).collect()
    }

    fn note(&self, sources: &[Source], noun: &str) -> Option<String> {
        let omissions = sources.iter().filter_map(|source| self.omissions.get(source)).flatten();
        incomplete_note(&omissions.cloned().collect::<Vec<_>>(), noun)
    }
}
