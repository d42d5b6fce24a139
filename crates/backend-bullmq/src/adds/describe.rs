//! Completes reconstructed adds with details from the jobs they created and the keys that deduplicated them.

use crate::adds::decide::DecidedAdd;
use crate::jobs::job_list::label;
use crate::keys::owners::{KeyRef, key_batches, read};
use crate::layout::fields::{self, Selection};
use crate::layout::waiting::WaitingJobs;
use crate::transport::budget::BATCH_SIZE;
use crate::transport::connection::Connection;
use crate::transport::keyspace::Keyspace;
use crate::transport::value::{list, text};
pub use onceover_backend::scripted::schedule;
use onceover_backend::trace::{AddOptions, AddTrace, Feature, Library};
use onceover_backend::{Add, Content, Decision, Error, Key, System, job_options};
use redis::{Pipeline, cmd};
use std::collections::{BTreeSet, HashMap};

/// An expiry that moves by more than this was extended. Smaller differences come from reading the TTL and the clock
/// separately.
const EXPIRY_TOLERANCE_MS: i64 = 20;

/// Maximum number of keys to track. Above it, tracking starts over.
const KEYS_MAX: usize = 20_000;
/// Payload bytes loaded for one batch of adds. Further adds report only their payload size.
const DATA_BYTES_MAX: usize = 32 * 1024 * 1024;

/// Tracks a queue's keys between calls, because changes to a key show what an add did.
#[derive(Default)]
pub struct Describer {
    waiting: WaitingJobs,
    /// The last known expiry of each key.
    expiries: HashMap<String, i64>,
    /// For each key with a deferred add, the owner that the add waits for.
    deferred_owners: HashMap<String, String>,
    /// The entry at which the last gap was reported, and the number of adds reported there.
    last_gap: ((u64, u64), u64),
}

/// Fields of a job that an add created.
#[derive(Default)]
pub struct NewJob {
    name: Option<String>,
    data: Option<Content>,
    key: Option<String>,
    ttl_ms: Option<i64>,
    has_ignored_key: bool,
}

impl Describer {
    /// Completes the adds. `live` means that they just happened, so the keys still show their effect.
    pub async fn describe(
        &mut self,
        conn: &Connection,
        keyspace: &Keyspace,
        decided: &[DecidedAdd],
        live: bool,
    ) -> Result<Vec<Add>, Error> {
        let new_jobs = read_new_jobs(conn, &[(keyspace, decided)]).await?.pop().unwrap_or_default();
        self.describe_with(conn, keyspace, decided, new_jobs, live).await
    }

    /// Like [`Describer::describe`], with the result of [`read_new_jobs`].
    pub async fn describe_with(
        &mut self,
        conn: &Connection,
        keyspace: &Keyspace,
        decided: &[DecidedAdd],
        mut new_jobs: HashMap<String, NewJob>,
        live: bool,
    ) -> Result<Vec<Add>, Error> {
        if self.expiries.len().max(self.deferred_owners.len()) > KEYS_MAX {
            *self = Describer::default();
        }
        let duplicate_keys = decided.iter().filter(|add| add.removed.is_none()).filter_map(|add| add.key.as_ref());
        let keys: BTreeSet<&String> = duplicate_keys.collect();
        let refs: Vec<KeyRef> =
            keys.iter().map(|key| KeyRef { keyspace: keyspace.clone(), key: (*key).clone() }).collect();
        let held = read(conn, &mut self.waiting, &refs).await?;
        let held: HashMap<String, Key> = held.into_iter().map(|key| (key.key.clone(), key)).collect();
        let deferred = read_deferred_ids(conn, keyspace, &refs).await?;
        let newest: HashMap<&str, usize> =
            decided.iter().enumerate().filter_map(|(index, add)| Some((add.key.as_deref()?, index))).collect();
        let mut adds = Vec::with_capacity(decided.len());
        for (index, add) in decided.iter().enumerate() {
            if was_deferred(conn, keyspace, add, &new_jobs).await? {
                continue;
            }
            let is_new = matches!(add.decision, Decision::Created | Decision::Replaced);
            let job = add.job.as_ref().filter(|_| is_new).and_then(|job| new_jobs.remove(job)).unwrap_or_default();
            let request = add.request.clone().unwrap_or_default();
            let key = add.key.clone().or(job.key).or(request.key);
            let held = key
                .as_ref()
                .and_then(|key| held.get(key))
                .filter(|held| held.owner.as_ref().map(|owner| &owner.id) == add.job.as_ref());
            let is_newest = key.as_deref().is_some_and(|key| newest.get(key) == Some(&index));
            let mut decision = add.decision.clone();
            if decision == Decision::ExistingKey
                && let Some(key) = &key
            {
                let is_deferred = add.number.is_some() && deferred.get(key) == add.number.as_ref();
                decision = self.refine_duplicate(key, add, held, is_deferred, live && is_newest);
            }
            if let Some(key) = key.as_ref().filter(|_| live && is_new) {
                // A replacement may have inherited the remaining TTL, so its expiry is unknown.
                match job.ttl_ms.filter(|_| decision == Decision::Created) {
                    Some(ttl) => self.expiries.insert(key.clone(), add.id.0 as i64 + ttl),
                    None => self.expiries.remove(key),
                };
            }
            adds.push(Add {
                count: add.count,
                job: add.job.clone(),
                key,
                unused_id: add.number.clone().filter(|id| id.parse::<u64>().is_err()),
                replaced_job: add.removed.clone(),
                postponed_until: add.postponed_until,
                schedule: add.job.as_deref().and_then(schedule),
                name: add.name.clone().or(job.name).or(request.name),
                data: job.data.or(request.data),
                client: Some(request.client).filter(|client| !client.is_empty()),
                held_key: held.cloned(),
                trace: if job.has_ignored_key { ignored_key_trace() } else { AddTrace::default() },
                ..Add::new(keyspace.queue(), add.id.0 as i64, self.add_id(add), decision)
            });
        }
        crate::keys::lookup::attach_job_ids(conn, &mut self.waiting, keyspace, &mut adds).await?;
        Ok(adds)
    }

    fn add_id(&mut self, add: &DecidedAdd) -> String {
        let (timestamp, seq) = add.id;
        if add.job.is_some() {
            return format!("{timestamp}-{seq}");
        }
        if self.last_gap.0 != add.id {
            self.last_gap = (add.id, 0);
        }
        let offset = self.last_gap.1;
        self.last_gap.1 += add.count;
        format!("{timestamp}-{seq}/{offset}")
    }

    /// Refines the decision for a duplicate. A key's current state only reflects its newest add.
    fn refine_duplicate(
        &mut self,
        key: &str,
        add: &DecidedAdd,
        held: Option<&Key>,
        is_deferred: bool,
        is_live: bool,
    ) -> Decision {
        let owner = add.job.clone().unwrap_or_default();
        if is_deferred {
            let previous = self.deferred_owners.insert(key.to_owned(), owner.clone());
            return if previous.as_ref() == Some(&owner) { Decision::DeferredUpdated } else { Decision::Deferred };
        }
        let Some(expiry) = held.filter(|_| is_live).and_then(Key::expires_at) else { return Decision::ExistingKey };
        match self.expiries.insert(key.to_owned(), expiry) {
            Some(previous) if expiry > previous + EXPIRY_TOLERANCE_MS => Decision::Extended,
            _ => Decision::ExistingKey,
        }
    }
}

/// Describes an add from a version of BullMQ that does not have the `deduplication` option.
fn ignored_key_trace() -> AddTrace {
    AddTrace {
        library: Some(Library { system: System::BullMq, newest_feature: Some(Feature::JobId) }),
        options: Some(Box::new(AddOptions { unknown: vec!["deduplication".to_owned()], ..AddOptions::default() })),
        ..AddTrace::default()
    }
}

/// Reads the jobs that each queue's adds created, by ID. The fields of a removed job are empty.
pub async fn read_new_jobs(
    conn: &Connection,
    queues: &[(&Keyspace, &[DecidedAdd])],
) -> Result<Vec<HashMap<String, NewJob>>, Error> {
    let is_new = |add: &&DecidedAdd| matches!(add.decision, Decision::Created | Decision::Replaced);
    let (mut ids, mut found, mut loaded) = (Vec::new(), Vec::new(), 0);
    for (queue, (_, decided)) in queues.iter().enumerate() {
        ids.extend(decided.iter().filter(is_new).filter_map(|add| Some((queue, add.job.as_ref()?))));
        found.push(HashMap::new());
    }
    for batch in ids.chunks(BATCH_SIZE) {
        let fields = ["name", "deid", "opts", "data"];
        let (values, sizes) = fields.split_at(fields.len() - usize::from(loaded > DATA_BYTES_MAX));
        let hashes: Vec<String> = batch.iter().map(|(queue, id)| queues[*queue].0.key(id)).collect();
        let records = fields::read(conn, &hashes, Selection { values, sizes, ..Selection::default() }).await?;
        for ((queue, id), mut record) in batch.iter().zip(records) {
            let options =
                record.text("opts").and_then(|options| serde_json::from_str::<serde_json::Value>(options).ok());
            let has_ignored_key = options.as_ref().is_some_and(job_options::has_ignored_key);
            let ttl_ms = options.and_then(|options| options["de"]["ttl"].as_f64()).map(|ttl| ttl as i64);
            let (name, data) = (record.take("name").map(label), record.take("data"));
            loaded += data.as_ref().map_or(0, |data| data.known_text().len());
            found[*queue].insert(
                (*id).clone(),
                NewJob { name, data, key: record.text("deid").map(str::to_owned), ttl_ms, has_ignored_key },
            );
        }
    }
    Ok(found)
}

/// Returns whether this is a deferred add becoming a job, not a new add.
async fn was_deferred(
    conn: &Connection,
    keyspace: &Keyspace,
    add: &DecidedAdd,
    new_jobs: &HashMap<String, NewJob>,
) -> Result<bool, Error> {
    let job = add.job.as_ref().and_then(|job| new_jobs.get(job));
    let (Some(finished), Some(key)) = (&add.maybe_deferred_by, job.and_then(|job| job.key.as_ref())) else {
        return Ok(false);
    };
    let response = conn.query_one(cmd("HMGET").arg(keyspace.key(finished)).arg("deid")).await?;
    Ok(list(&response).first().and_then(text).as_ref() == Some(key))
}

/// Returns the job ID of the deferred add for each key that has one.
async fn read_deferred_ids(
    conn: &Connection,
    keyspace: &Keyspace,
    refs: &[KeyRef],
) -> Result<HashMap<String, String>, Error> {
    let mut found = HashMap::new();
    for batch in key_batches(conn, refs, |key_ref| &key_ref.key).await? {
        let mut commands = Pipeline::new();
        for key_ref in batch {
            commands.cmd("HMGET").arg(keyspace.deferred_key(&key_ref.key)).arg("jid");
        }
        for (key_ref, response) in batch.iter().zip(conn.query(&commands).await?) {
            if let Some(number) = list(&response).first().and_then(text) {
                found.insert(key_ref.key.clone(), number);
            }
        }
    }
    Ok(found)
}
