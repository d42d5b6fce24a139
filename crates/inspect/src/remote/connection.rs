//! One place elsewhere that is open: it answers the window's requests with what is known, reads on when it is asked to, and
//! passes on what is to be changed.

use crate::admin::overview;
use crate::api::request::{ConnectionRequest, QueueAction, QueueQuery, Request};
use crate::api::view::{
    Action, ActionResult, ActionStatus, ApiError, ApiErrorCode, BrokerState, CaptureStatus, ConnectionList,
    ConnectionProblem, ConnectionView, KeyScan, NavCounts, Overview, PollResult, Reply, StuckKeys,
};
use crate::query::core_access::done;
use crate::query::limits::REMOTE_BATCH_SIZE;
use crate::remote::cache::{Cache, name_of};
use crate::remote::jobs::Search;
use crate::remote::poller::{Poller, is_away};
use crate::remote::{adds, changes, flow, history, job, jobs, keys, queues, release};
use crate::text::words::{count, duration, plural};
use onceover_backend::{Backend, Capability, ErrorKind, Guarded, Key, Verdict, WriteAccess};
use onceover_engine::time::Millis;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

/// When to ask again, in ms, while another window has the place read.
const OTHERS_MS: u32 = 500;
/// Nobody needs to watch closely for longer, in ms.
const CLOSELY_MAX_MS: u64 = 1_800_000;
/// Adds per second are counted over so long, in ms.
const RATE_MS: i64 = 10_000;

/// A place that is open.
pub struct Connection {
    address: String,
    pub backend: Guarded,
    cache: Mutex<Cache>,
    /// None while somebody reads.
    reading: Mutex<Option<Poller>>,
    /// Lists of jobs whose pages are asked for, newest first.
    pub searches: Mutex<Vec<Search>>,
    /// What the history was made of last.
    pub sample: Mutex<Option<Arc<history::Sample>>>,
}

impl Connection {
    /// Nothing is known yet, and nothing may be changed.
    pub fn new(address: String, place: Arc<dyn Backend>) -> Connection {
        Connection {
            address,
            backend: Guarded::new(place),
            cache: Mutex::default(),
            reading: Mutex::new(Some(Poller::default())),
            searches: Mutex::default(),
            sample: Mutex::default(),
        }
    }

    /// What is known. Never held while a question is under way.
    pub fn cache(&self) -> MutexGuard<'_, Cache> {
        locked(&self.cache)
    }

    /// Somebody comes back: what was allowed before does not count, and keys may have come meanwhile.
    pub fn begin_visit(&self) {
        self.backend.allow(WriteAccess::Denied);
        if let Some(reading) = locked(&self.reading).as_mut() {
            reading.renew_pass();
        }
    }

    /// Handles a request that targets this connection.
    pub async fn answer(&self, request: Request) -> Result<Reply, ApiError> {
        let mut result = match request {
            Request::QueueQuery(query) => return self.query_queues(query).await,
            Request::QueueAction(action) => self.change_queues(action).await?,
            Request::Connection(ConnectionRequest::Poll) => return Ok(Reply::Looked(self.look().await)),
            Request::Connection(ConnectionRequest::ReplayJob(job)) => changes::replay(self, job).await?,
            Request::Connection(ConnectionRequest::Capture { for_ms }) => self.watch_closely(for_ms),
            Request::Connection(ConnectionRequest::AllowChanges { allowed, for_ms }) => self.allow(allowed, for_ms),
            Request::BrokerQuery(_) | Request::BrokerAction(_) | Request::App(_) => {
                let message = format!("This action is not supported on {}.", self.backend.title());
                return Err(ApiError { code: ApiErrorCode::Refused, message });
            }
        };
        result.revision = self.cache().revision;
        Ok(result.into())
    }

    async fn query_queues(&self, query: QueueQuery) -> Result<Reply, ApiError> {
        Ok(match query {
            QueueQuery::Overview => Reply::Overview(Box::new(self.overview())),
            QueueQuery::Keys(query) => Reply::Keys(keys::page(self, &query).await?),
            QueueQuery::Key { queue, key } => Reply::Key(Box::new(keys::open(self, &queue, &key).await?)),
            QueueQuery::ReleasePreview { queue, key } => {
                Reply::ReleasePreview(keys::open(self, &queue, &key).await?.release)
            }
            QueueQuery::KeysPreview { keys } => Reply::KeysPreview(release::preview(self, keys).await?),
            QueueQuery::Adds(query) => Reply::Adds(adds::page(self, &query)?),
            QueueQuery::Add { seq } => Reply::Add(Box::new(adds::open(self, seq).await?)),
            QueueQuery::Jobs(query) => Reply::Jobs(jobs::page(self, &query).await?),
            QueueQuery::Job { id } => Reply::Job(Box::new(job::open(self, &id).await?)),
            QueueQuery::JobData { id, part, plain: _ } => Reply::Text(job::data(self, &id, part).await?),
            QueueQuery::JobsPreview { action, jobs } => Reply::JobsPreview(changes::preview(self, action, jobs).await?),
            QueueQuery::Flow { id } => Reply::Flow(flow::view(self, &id).await?),
            QueueQuery::History(query) => Reply::History(Box::new(history::curves(self, query).await?)),
            QueueQuery::Hotspots(query) => Reply::Hotspots(history::hotspots(self, query).await?),
            QueueQuery::Queues => Reply::Queues(queues::view(self)),
            QueueQuery::Schedules(query) => Reply::Schedules(queues::schedules(self, query).await?),
        })
    }

    async fn change_queues(&self, action: QueueAction) -> Result<ActionResult, ApiError> {
        Ok(match action {
            QueueAction::ReleaseKey(key) => release::one(self, key).await?,
            QueueAction::ReleaseKeys { keys, leave_out_active } => release::many(self, keys, leave_out_active).await?,
            QueueAction::RestoreKeys { keys } => release::restore(self, keys).await?,
            QueueAction::RetryJob { id } => changes::one(self, Action::Retry, id).await?,
            QueueAction::PromoteJob { id } => changes::one(self, Action::Promote, id).await?,
            QueueAction::RemoveJob { id } => changes::one(self, Action::Remove, id).await?,
            QueueAction::BulkJobs { action, jobs } => changes::many(self, action, jobs).await?,
            QueueAction::MuteAlert { cause, muted } => done(self.cache().watch.mute(cause, muted)),
        })
    }

    async fn look(&self) -> PollResult {
        let again_ms = match Turn::take(self) {
            Some(turn) => turn.read().await,
            None => OTHERS_MS,
        };
        let known = self.cache();
        PollResult { revision: known.revision, now: known.now(), again_ms }
    }

    /// Reads keys anew that were read before.
    pub async fn renew(&self, keys: Vec<Key>) -> Result<(), onceover_backend::Error> {
        for part in keys.chunks(REMOTE_BATCH_SIZE) {
            let fresh = self.backend.refresh_keys(part).await?;
            let mut known = self.cache();
            for (before, now) in part.iter().zip(fresh) {
                match now {
                    Some(key) => known.take_key(key),
                    None => known.lose(&name_of(before), "no longer held"),
                }
            }
        }
        Ok(())
    }

    fn allow(&self, allowed: bool, for_ms: Option<u64>) -> ActionResult {
        let (allowed, message) = match (allowed, for_ms) {
            (false, _) => (WriteAccess::Denied, "The connection is now read-only.".to_owned()),
            (true, None) => (WriteAccess::Always, "Changes are allowed.".to_owned()),
            (true, Some(ms)) => {
                let until = Instant::now() + Duration::from_millis(ms);
                let ms = i64::try_from(ms).unwrap_or(i64::MAX);
                (WriteAccess::Until(until), format!("Changes are allowed for {}.", duration(Millis(ms))))
            }
        };
        self.backend.allow(allowed);
        self.cache().revision += 1;
        done(message)
    }

    fn watch_closely(&self, for_ms: Option<u64>) -> ActionResult {
        let mut known = self.cache();
        known.closely_until = for_ms.map(|ms| Instant::now() + Duration::from_millis(ms.min(CLOSELY_MAX_MS)));
        known.closely_trouble = None;
        known.revision += 1;
        done(if for_ms.is_some() { "Live capture is on." } else { "Live capture is off." }.to_owned())
    }

    fn overview(&self) -> Overview {
        let known = self.cache();
        let now = known.now();
        let jobs = known.queues.values().flat_map(|queue| queue.counts.values()).sum();
        let lately: u64 = known.log.since(now - RATE_MS).map(|add| add.count).sum();
        let place = self.view(&known);
        Overview {
            revision: known.revision,
            now,
            // The rows on the screen are read anew, and silence is told in seconds.
            stale_at: Some(now + 1_000),
            broker: BrokerState::Listening,
            counts: NavCounts {
                adds: known.adds,
                logged: known.log.len() as u64,
                keys: known.keys.len() as u64,
                jobs,
                queues: known.names.len() as u64,
                attention: place.stuck.as_ref().map_or(0, |stuck| stuck.keys),
                ..NavCounts::default()
            },
            adds_per_s: lately as f64 * 1_000.0 / RATE_MS as f64,
            alarms: known.alarms(),
            ever_connected: true,
            place: Some(Box::new(place)),
            ..overview::blank()
        }
    }

    fn view(&self, known: &Cache) -> ConnectionView {
        let change_ms_left = match self.backend.allowed() {
            WriteAccess::Until(end) => {
                Some(u64::try_from(end.saturating_duration_since(Instant::now()).as_millis()).unwrap_or(u64::MAX))
            }
            WriteAccess::Denied | WriteAccess::Always => None,
        };
        ConnectionView {
            address: self.address.clone(),
            title: self.backend.title().to_owned(),
            may_change: self.backend.allowed() != WriteAccess::Denied,
            change_ms_left,
            can: self.can(),
            lists: self.lists(),
            unknown: self.unknown(),
            closely: self.backend.capabilities().supports(Capability::LiveCapture).then(|| CaptureStatus {
                ms_left: known.closely_left().map(|left| u64::try_from(left.as_millis()).unwrap_or(u64::MAX)),
                trouble: known.closely_trouble.clone(),
            }),
            warnings: self.backend.warnings(),
            trouble: known.trouble().map(|trouble| ConnectionProblem {
                since: trouble.since,
                away: is_away(&trouble.failure),
                password: trouble.failure.kind == ErrorKind::Unauthenticated,
                text: trouble.failure.message,
            }),
            stuck: stuck(known),
            pass: pass(known),
        }
    }

    /// Actions that there are in other places too, and why one is not possible in this one.
    pub fn can(&self) -> Vec<ActionStatus> {
        let can = |action, feature| {
            let reason = self.backend.capabilities().reason(feature).map(str::to_owned);
            ActionStatus { action, allowed: reason.is_none(), reason }
        };
        vec![
            can(Action::Release, Capability::Release),
            can(Action::Retry, Capability::ChangeJobs),
            can(Action::Promote, Capability::ChangeJobs),
            can(Action::Remove, Capability::ChangeJobs),
        ]
    }

    fn lists(&self) -> Vec<ConnectionList> {
        let tells = |feature| self.backend.capabilities().supports(feature);
        let mut lists = vec![ConnectionList::Keys, ConnectionList::Jobs, ConnectionList::Queues];
        if tells(Capability::PastAdds) || tells(Capability::LiveAdds) {
            lists.push(ConnectionList::Adds);
        }
        if tells(Capability::Schedules) {
            lists.push(ConnectionList::Schedules);
        }
        lists
    }

    /// What the rows of adds lack, once for all of them.
    fn unknown(&self) -> Option<String> {
        let features = [Capability::AddClient, Capability::DuplicatePayloads, Capability::LiveAdds];
        let reasons: Vec<String> = features
            .into_iter()
            .filter_map(|feature| self.backend.capabilities().reason(feature).map(str::to_owned))
            .collect();
        (!reasons.is_empty()).then(|| reasons.join(" "))
    }
}

/// What the stuck keys come to.
fn stuck(known: &Cache) -> Option<StuckKeys> {
    let stuck = known.keys.iter().filter(|(_, held)| held.key.verdict() == Verdict::Stuck);
    let (mut keys, mut absorbed, mut since) = (0, 0, i64::MAX);
    for (name, _) in stuck {
        let stats = known.stats(name);
        (keys, absorbed) = (keys + 1, absorbed + stats.absorbed);
        if stats.absorbed > 0 {
            since = since.min(stats.since);
        }
    }
    let title = match keys {
        0 => return None,
        1 => "1 stuck key is blocking new jobs and will never expire.".to_owned(),
        _ => format!("{} stuck keys are blocking new jobs and will never expire.", count(keys)),
    };
    let text = match absorbed {
        0 => String::new(),
        _ => {
            let lately = duration(Millis(known.now().saturating_sub(since)));
            format!("Stuck keys blocked {} in the last {lately}.", plural(absorbed, "add"))
        }
    };
    Some(StuckKeys { keys, title, text })
}

fn pass(known: &Cache) -> KeyScan {
    let (pass, keys) = (&known.pass, known.keys.len() as u64);
    let percent = pass.of.filter(|of| *of > 0).map(|of| u8::try_from((pass.seen * 100 / of).min(100)).unwrap_or(100));
    let text = match (&pass.note, pass.is_done, pass.of) {
        (Some(note), _, _) => note.clone(),
        (None, true, _) => format!("All keys checked ({}).", count(keys)),
        (None, false, Some(of)) if pass.seen > 0 => {
            let seen = count(pass.seen.min(of));
            format!(
                "Scanning: {seen} of {} Redis keys checked. Keys with recent duplicates are already listed.",
                count(of)
            )
        }
        (None, false, _) => "Scanning for keys…".to_owned(),
    };
    KeyScan { done: pass.is_done, percent: percent.filter(|_| !pass.is_done), text }
}

/// The right to read on. When the window goes away in the middle of it, the next one begins anew.
struct Turn<'a> {
    at: &'a Connection,
    reading: Option<Poller>,
}

impl<'a> Turn<'a> {
    fn take(at: &'a Connection) -> Option<Turn<'a>> {
        let reading = locked(&at.reading).take()?;
        at.cache().asking = Some(Instant::now());
        Some(Turn { at, reading: Some(reading) })
    }

    async fn read(mut self) -> u32 {
        let mut reading = self.reading.take().unwrap_or_default();
        let again_ms = reading.go_on(self.at).await;
        self.reading = Some(reading);
        again_ms
    }
}

impl Drop for Turn<'_> {
    fn drop(&mut self) {
        self.at.cache().asking = None;
        *locked(&self.at.reading) = Some(self.reading.take().unwrap_or_default());
    }
}

/// What is guarded is changed in single steps, each of which leaves it whole.
pub fn locked<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// A place's failure for the window.
impl From<onceover_backend::Error> for ApiError {
    fn from(failure: onceover_backend::Error) -> ApiError {
        let code = match failure.kind {
            ErrorKind::Unreachable => ApiErrorCode::Away,
            ErrorKind::Unauthenticated => ApiErrorCode::Password,
            ErrorKind::ReadOnly => ApiErrorCode::LookingOnly,
            ErrorKind::InvalidInput => ApiErrorCode::NotFound,
            ErrorKind::Forbidden | ErrorKind::TooLarge | ErrorKind::Other => ApiErrorCode::Refused,
        };
        ApiError { code, message: failure.message }
    }
}

#[cfg(test)]
#[path = "connection_tests.rs"]
mod connection_tests;
