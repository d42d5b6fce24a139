//! Adds what is known about Bull queues to the add list: nothing of the past, and the duplicates that Bull 4 announces live.

use crate::BullMq;
use crate::adds::bull_subscription::{Message, Subscription};
use crate::layout::fields::{self, Selection};
use crate::queues::bull_memory::known_queues;
use crate::transport::connection::Connection;
use crate::transport::keyspace::{Keyspace, is_scheduled};
use crate::transport::value::text;
use onceover_backend::{
    Add, AddsMode, Backend, Decision, Error, ErrorKind, JobState, Key, KeyKind, Omission, Owner, Page, Pages, Verdict,
    async_trait,
};
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::time::{Duration, Instant};

const UNRECORDED: &str = "Bull does not record adds. For Bull queues, Onceover sees only the duplicates that Bull 4 announces \
                          while adds are being followed.";
/// Pauses before subscribing again, after a refusal and after a connection error.
const RETRY_INTERVAL: Duration = Duration::from_secs(60);
const RECONNECT_INTERVAL: Duration = Duration::from_secs(2);

/// What made an add a duplicate, and the ID of the existing job.
type Cause = (KeyKind, String);

/// An add list of BullMQ queues, completed for the Bull queues that its discovery finds.
pub struct AddsWithBull {
    backend: BullMq,
    queue: Option<String>,
    mode: AddsMode,
    adds: Box<dyn Pages<Add>>,
    queues: BTreeSet<Keyspace>,
    subscription: Option<Subscription>,
    refusal: Option<(Error, Instant)>,
    /// Messages that remain to be described. They survive an error, as do the finished `rows`.
    messages: BTreeMap<Keyspace, Vec<Message>>,
    rows: Vec<Add>,
    missed: BTreeMap<Keyspace, u64>,
    /// The keys and job IDs of the last poll, which make reading them again cheaper.
    previous: HashMap<Keyspace, HashMap<Cause, Key>>,
    /// The number of rows so far.
    count: u64,
}

impl AddsWithBull {
    pub fn new(backend: BullMq, queue: Option<&str>, mode: AddsMode, adds: Box<dyn Pages<Add>>) -> AddsWithBull {
        AddsWithBull {
            backend,
            queue: queue.map(str::to_owned),
            mode,
            adds,
            queues: BTreeSet::new(),
            subscription: None,
            refusal: None,
            messages: BTreeMap::new(),
            rows: Vec::new(),
            missed: BTreeMap::new(),
            previous: HashMap::new(),
            count: 0,
        }
    }

    /// Subscribes if necessary, and describes the messages that have arrived.
    async fn read_duplicates(&mut self) -> Result<(), Error> {
        let Some(first) = self.queues.first() else { return Ok(()) };
        let is_due = |(error, at): &(Error, Instant)| {
            at.elapsed() >= if error.kind == ErrorKind::Unreachable { RECONNECT_INTERVAL } else { RETRY_INTERVAL }
        };
        if self.subscription.is_none() && self.refusal.as_ref().is_none_or(is_due) {
            match Subscription::open(self.backend.servers.for_queue(first).await?.address).await {
                Ok(subscription) => (self.subscription, self.refusal) = (Some(subscription), None),
                Err(error) => self.refusal = Some((error, Instant::now())),
            }
        }
        let inbox = self.subscription.as_ref().map(Subscription::take).unwrap_or_default();
        self.subscription.take_if(|_| inbox.is_closed);
        // Bull adds the next job of a repeatable job again whenever a program starts.
        for message in inbox.messages.into_iter().filter(|message| !is_scheduled(&message.job)) {
            // Only the detected queue knows whether a colon is part of its name.
            if let Some(keyspace) = self.queues.get(&message.keyspace) {
                self.messages.entry(keyspace.clone()).or_default().push(message);
            }
        }
        for (keyspace, count) in inbox.dropped.into_iter().filter(|(keyspace, _)| self.queues.contains(keyspace)) {
            *self.missed.entry(keyspace).or_default() += count;
        }
        let mut previous = std::mem::take(&mut self.previous);
        while let Some((keyspace, messages)) = self.messages.pop_first() {
            match self.describe(&keyspace, &messages, previous.remove(&keyspace).unwrap_or_default()).await {
                Ok(()) => {}
                Err(error) if error.kind == ErrorKind::Unreachable => {
                    self.messages.insert(keyspace, messages);
                    return Err(error);
                }
                Err(_) => *self.missed.entry(keyspace).or_default() += messages.len() as u64,
            }
        }
        Ok(())
    }

    async fn describe(
        &mut self,
        keyspace: &Keyspace,
        messages: &[Message],
        previous: HashMap<Cause, Key>,
    ) -> Result<(), Error> {
        let conn = self.backend.servers.for_queue(keyspace).await?;
        let causes = messages.iter().map(|message| (message.kind, message.job.clone())).collect();
        let held = read_held(&self.backend, &conn, keyspace, causes, previous).await?;
        let key_of = |message: &Message| held.get(&(message.kind, message.job.clone()));
        // Channels span databases, so a message that matches nothing here can be about a queue of the same name in another one.
        let trusts_all = messages.iter().all(|message| key_of(message).is_some()) || is_only_database(&conn).await?;
        let now = crate::now(&conn).await?;
        for message in messages.iter().filter(|message| trusts_all || key_of(message).is_some()) {
            self.count += 1;
            let at = now - message.received_at.elapsed().as_millis() as i64;
            let decision = match message.kind {
                KeyKind::Key => Decision::ExistingKey,
                KeyKind::JobId => Decision::ExistingJobId,
            };
            let held_key = key_of(message).map(|key| key.clone().with_blocked_add(now));
            let key = held_key.as_ref().filter(|key| key.kind == KeyKind::Key).map(|key| key.key.clone());
            let add = Add::new(keyspace.queue(), at, format!("{at}-{}", self.count), decision);
            let held_key = held_key.filter(|held| held.kind == KeyKind::Key || held.verdict() == Verdict::Retained);
            self.rows.push(Add { job: Some(message.job.clone()), key, held_key, ..add });
        }
        let mut memory = self.backend.bull.lock();
        held.keys()
            .filter(|(kind, _)| *kind == KeyKind::JobId)
            .for_each(|(_, id)| memory.record_blocking_id(keyspace, id));
        self.previous.insert(keyspace.clone(), held);
        Ok(())
    }
}

/// Reads the keys and job IDs that the existing jobs still hold.
async fn read_held(
    backend: &BullMq,
    conn: &Connection,
    keyspace: &Keyspace,
    causes: BTreeSet<Cause>,
    mut previous: HashMap<Cause, Key>,
) -> Result<HashMap<Cause, Key>, Error> {
    let (owners, ids): (Vec<Cause>, Vec<Cause>) = causes.into_iter().partition(|(kind, _)| *kind == KeyKind::Key);
    let hashes: Vec<String> = owners.iter().map(|(_, id)| keyspace.key(id)).collect();
    let records = fields::read(conn, &hashes, Selection { values: &["deid"], ..Selection::default() }).await?;
    let mut candidates: Vec<(Cause, Key)> = Vec::new();
    for (cause, record) in owners.into_iter().zip(records) {
        let key = record.text("deid").map(str::to_owned);
        let key = key.or_else(|| backend.bull.lock().orphaned_key(keyspace, &cause.1));
        let key = previous.remove(&cause).or_else(|| Some(Key::new(keyspace.queue(), key?, None, 0)));
        candidates.extend(key.map(|key| (cause, key)));
    }
    for cause in ids {
        let unread = || Key::job_id(keyspace.queue(), Owner::new(cause.1.clone(), JobState::Gone), 0);
        candidates.push((cause.clone(), previous.remove(&cause).unwrap_or_else(unread)));
    }
    let (causes, keys): (Vec<Cause>, Vec<Key>) = candidates.into_iter().unzip();
    let found = causes.into_iter().zip(backend.refresh_keys(&keys).await?);
    let found = found.filter_map(|(cause, key)| Some((cause, key?)));
    Ok(found.filter(|((_, id), key)| key.owner.as_ref().is_some_and(|owner| owner.id == *id)).collect())
}

/// Returns whether the server reports that no other database has keys.
async fn is_only_database(conn: &Connection) -> Result<bool, Error> {
    if conn.is_denied("INFO") {
        return Ok(false);
    }
    let info = text(&conn.command(&["INFO", "keyspace"]).await?).unwrap_or_default();
    Ok(info.lines().filter(|line| line.starts_with("db")).count() == 1)
}

#[async_trait]
impl Pages<Add> for AddsWithBull {
    async fn next(&mut self) -> Result<Option<Page<Add>>, Error> {
        let page = self.adds.next().await?;
        self.queues.append(&mut known_queues(&self.backend.servers, self.queue.as_deref()));
        let Some(mut page) = page else { return Ok(None) };
        if self.mode == AddsMode::Past || self.queues.is_empty() {
            return Ok(Some(page));
        }
        self.rows.append(&mut page.rows);
        self.read_duplicates().await?;
        self.rows.sort_by_key(|add| add.at);
        Ok(Some(Page { rows: std::mem::take(&mut self.rows), ..page }))
    }

    fn omissions(&self) -> Vec<Omission> {
        let mut omissions = self.adds.omissions();
        omissions.extend(self.queues.first().map(|_| Omission::Unrecorded(UNRECORDED.to_owned())));
        if let Some((error, _)) = &self.refusal {
            omissions.push(Omission::Unreadable { part: "Bull's duplicates".to_owned(), error: error.clone() });
        }
        let cause = "Onceover could not read the duplicates as fast as Bull announced them.";
        let missed = |(queue, adds): (&Keyspace, &u64)| Omission::MissedAdds {
            queue: queue.queue(),
            adds: *adds,
            cause: cause.to_owned(),
        };
        omissions.extend(self.missed.iter().map(missed));
        omissions
    }
}
