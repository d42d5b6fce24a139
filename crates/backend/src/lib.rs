//! What is asked of a place where queues are: a broker of Onceover, or a queue system that belongs to somebody else.
//!
//! Whoever asks does not know what kind of place it is. A place answers with facts and has no sentences but those about itself,
//! such as why it cannot be reached; what a fact means for people is said by `onceover-inspect`. Every question is bounded:
//! what can be long comes in parts, so that neither side ever waits for the whole.
//!
//! # How a screen asks
//!
//! 1. Open the place (`BullMq::open`, `Broker::open`), put it into a [`Guarded`], which refuses changes until somebody allows
//!    them, and share that as `Arc<dyn Backend>`. A place connects anew by itself: after a [`Error`] whose cause is
//!    [`ErrorKind::Unreachable`] show its text and what was last seen, and ask again a second later.
//! 2. A list ([`Backend::keys`], [`Backend::jobs`], [`Backend::adds`], [`Backend::queues`], [`Backend::schedules`]) is a [`Pages`] that
//!    belongs to the screen. Call `next` until there are rows enough, keep it for the next page, drop it to stop. After a failure
//!    `next` goes on where it was. Keys that absorbed adds lately come first, so a stuck key that hurts is in the first parts; sort
//!    by [`Key::verdict`].
//! 3. `adds(queue, AddsMode::Live)` never ends: call its `next` once a second while somebody looks, and not at all while nobody
//!    does. A row on the screen is read anew by [`Backend::key`] or [`Backend::job`].
//!    `AddsMode::Closely` is for those who ask for it and know its price.
//! 4. A change names what was on the screen: hand in the [`Key`] or [`Job`] as it was read. It is made only if all is still so,
//!    and each has its own [`Outcome`]. Take up to a hundred at a time. [`Backend::restore`] undoes a release with the same [`Key`].
//! 5. [`Backend::lacks`] says whether something cannot be done or known here, and why: leave it out, or show the reason.
//!
//! ```
//! # use onceover_backend::{Failure, Key, Place, Verdict};
//! async fn stuck(place: &dyn Place) -> Result<Vec<Key>, Failure> {
//!     let (mut found, mut keys) = (Vec::new(), place.keys(None));
//!     while let Some(part) = keys.next().await? {
//!         found.extend(part.rows.into_iter().filter(|key| key.verdict() == Verdict::Stray));
//!     }
//!     Ok(found)
//! }
//! ```

mod add;
mod content;
mod error;
mod guarded;
mod job;
mod key;
mod queue;
mod server_url;

pub use add::{Add, AddsMode, Decision, Replayed};
pub use content::{Content, LARGE_BYTES, format_bytes};
pub use error::{Error, ErrorKind};
pub use guarded::{Guarded, WriteAccess};
pub use job::{Job, JobChange, JobDetail, JobField, JobState, JobsQuery};
pub use key::{Dedup, Key, Owner, Verdict};
pub use queue::{MinuteCount, Queue, QueueName, Schedule};
pub use server_url::{AddressError, HostPort, Server, ServerUrl};

use std::pin::Pin;

/// An answer that is on its way.
pub type Answer<'a, T> = Pin<Box<dyn Future<Output = Result<T, Error>> + Send + 'a>>;

/// A place where queues are. `queue` is what somebody typed: [`QueueName`] as text, or the name alone where that is enough.
/// Moments are in ms of the place's own clock.
pub trait Backend: Send + Sync {
    /// What it is and where, such as `Redis 7.0.15 at localhost:6379`. Never with a password.
    fn title(&self) -> &str;

    /// What is wrong with the place itself, such as memory that runs over.
    fn warnings(&self) -> Vec<String>;

    /// Why something cannot be done or known here; none when it can.
    fn lacks(&self, feature: Capability) -> Option<String>;

    /// The clock. The cheapest question, to see whether the place answers.
    fn now(&self) -> Answer<'_, i64>;

    /// All queues, in the order in which they are found.
    fn queues(&self) -> Box<dyn Pages<Queue>>;

    /// One queue as it is now.
    fn queue<'a>(&'a self, queue: &'a str) -> Answer<'a, Queue>;

    /// All held keys, or those of one queue. Those that absorbed adds lately come first. A key is told once.
    fn keys(&self, queue: Option<&str>) -> Box<dyn Pages<Key>>;

    /// One key as it is now; none when nobody holds it and nothing is kept for it.
    fn key<'a>(&'a self, queue: &'a str, key: &'a str) -> Answer<'a, Option<Key>>;

    /// Each of these keys as it is now; none when nobody holds it and nothing is kept for it any more. It asks less of the place
    /// than to read them for the first time.
    fn refresh_keys<'a>(&'a self, keys: &'a [Key]) -> Answer<'a, Vec<Option<Key>>> {
        Box::pin(async move {
            let mut fresh = Vec::with_capacity(keys.len());
            for key in keys {
                fresh.push(match self.key(&key.queue.to_string(), &key.key).await {
                    // The whole queue is gone.
                    Err(failure) if failure.kind == ErrorKind::InvalidInput => None,
                    found => found?,
                });
            }
            Ok(fresh)
        })
    }

    /// The jobs that are wanted: queue by queue, in each by state, in a state the next or newest first.
    fn jobs(&self, query: JobsQuery) -> Box<dyn Pages<Job>>;

    /// One job with all that is known of it; none when it does not exist. Large values may be [`Content::NotLoaded`].
    fn job<'a>(&'a self, queue: &'a str, id: &'a str) -> Answer<'a, Option<JobDetail>>;

    /// Reads a job like [`Backend::job`], and fetches these fields even if they are large. Call it only at a user's request. Fails
    /// with [`ErrorKind::TooLarge`] if the server cannot send one of them safely.
    fn load_job<'a>(&'a self, queue: &'a str, id: &'a str, _fields: &'a [JobField]) -> Answer<'a, Option<JobDetail>> {
        self.job(queue, id)
    }

    /// Reads a job that another one names as its parent or child. Its data, result and logs may be left out.
    fn related_job<'a>(&'a self, name: &'a str) -> Answer<'a, Option<JobDetail>>;

    /// How many jobs of a queue ended in each minute since then; none when the place does not count that.
    fn counts_per_minute<'a>(&'a self, _queue: &'a str, _since: i64) -> Answer<'a, Option<Vec<MinuteCount>>> {
        Box::pin(std::future::ready(Ok(None)))
    }

    /// What became of the adds of one queue, or of all.
    fn adds(&self, queue: Option<&str>, way: AddsMode) -> Box<dyn Pages<Add>>;

    /// What adds jobs by the clock.
    fn schedules(&self, queue: Option<&str>) -> Box<dyn Pages<Schedule>>;

    /// Takes keys from their owners. `kept`: adds that are kept for the owners' ends are removed as well.
    fn release<'a>(&'a self, keys: &'a [Key], kept: bool) -> Answer<'a, Vec<Outcome>>;

    /// Gives released keys back to their owners, for the time that was left. Refuses what would then never end. Kept adds that
    /// were removed do not come back.
    fn restore<'a>(&'a self, keys: &'a [Key]) -> Answer<'a, Vec<Outcome>>;

    /// Does the same with each of these jobs.
    fn change_jobs<'a>(&'a self, jobs: &'a [Job], change: JobChange) -> Answer<'a, Vec<Outcome>>;

    /// Sends the add of a job again, with other data if there are some. It is decided upon like any other.
    fn replay<'a>(&'a self, job: &'a Job, data: Option<&'a str>) -> Answer<'a, Replayed>;

    /// Why there may be nothing to see, once a look at all keys, or at those of one queue, has found none.
    fn explain_empty<'a>(&'a self, queue: Option<&'a str>) -> Answer<'a, String>;
}

/// What some places cannot do or know.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Capability {
    /// Adds from before somebody looked.
    PastAdds,
    /// Adds as they come.
    LiveAdds,
    /// Client and data of every add as it comes, at a price.
    LiveCapture,
    /// The program that sent an add.
    AddClient,
    /// Name and data of an add that made no job.
    DuplicatePayloads,
    /// Schedules.
    Schedules,
    /// Taking a key from its owner.
    Release,
    /// Undoing that.
    Restore,
    /// Retrying, promoting and removing jobs.
    ChangeJobs,
    /// Sending an add again.
    Replay,
}

/// What became of a change.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// It was made.
    Applied,
    /// Nothing was changed: something is not as it was read.
    Stale,
    /// Nothing was changed, for this reason.
    Refused(String),
}

/// Something long, read part by part.
pub trait Pages<T>: Send {
    /// The next part, which may be empty; none at the end.
    fn next(&mut self) -> Answer<'_, Option<Page<T>>>;

    /// Returns how many rows a search has left out so far because a value that could match was not loaded.
    fn unsearched(&self) -> u64 {
        0
    }
}

/// A part of something long.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Page<T> {
    /// What was found.
    pub rows: Vec<T>,
    /// How much has been looked at so far, in whatever the place counts.
    pub scanned: u64,
    /// Out of how much, as far as that is known.
    pub total: Option<u64>,
}
