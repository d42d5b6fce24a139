//! What else can be said of adds: from the jobs that they made, and from the keys that held them off.

use crate::decide::Told;
use crate::fields::{self, Selection};
use crate::jobs::label;
use crate::link::Link;
use crate::lists::Lists;
use crate::names::Names;
use crate::owners::{AT_ONCE, Wanted, key_batches, read};
use crate::value::{list, text};
use onceover_backend::{Add, Content, Decision, Error, Key};
use redis::Pipeline;
use std::collections::{BTreeSet, HashMap};

/// A window whose end has moved by more than this was set anew; less can lie between two looks at the clock.
const SAME_MS: i64 = 20;

/// Keys that are remembered.
const KEYS_MAX: usize = 20_000;
/// Bytes of data that are loaded for one batch of adds. Further adds have only the size of theirs.
const DATA_BYTES_MAX: usize = 32 * 1024 * 1024;

/// Remembers what it saw of a queue's keys, so that changes tell what an add did.
#[derive(Default)]
pub struct Describer {
    lists: Lists,
    /// The ends of keys.
    ends: HashMap<String, i64>,
    /// Adds that were kept for the end of an owner, and that owner.
    kept: HashMap<String, String>,
    /// The entry beside which adds without one were told last, and how many.
    beside: ((u64, u64), u64),
}

/// What is read of a job that an add made.
#[derive(Default)]
struct Made {
    name: Option<String>,
    data: Option<Content>,
    key: Option<String>,
    ttl_ms: Option<i64>,
}

impl Describer {
    /// `live`: what is told has only just happened, so that the keys still show it.
    pub async fn describe(&mut self, link: &Link, names: &Names, told: &[Told], live: bool) -> Result<Vec<Add>, Error> {
        if self.ends.len().max(self.kept.len()) > KEYS_MAX {
            *self = Describer::default();
        }
        let mut made = jobs(link, names, told).await?;
        let absorbed = told.iter().filter(|told| told.removed.is_none()).filter_map(|told| told.key.as_ref());
        let keys: BTreeSet<&String> = absorbed.collect();
        let wanted: Vec<Wanted> = keys.iter().map(|key| Wanted { names: names.clone(), key: (*key).clone() }).collect();
        let held = read(link, &mut self.lists, &wanted).await?;
        let held: HashMap<String, Key> = held.into_iter().map(|key| (key.key.clone(), key)).collect();
        let next = kept(link, names, &wanted).await?;
        let newest: HashMap<&str, usize> =
            told.iter().enumerate().filter_map(|(at, told)| Some((told.key.as_deref()?, at))).collect();
        let mut adds = Vec::with_capacity(told.len());
        for (at, told) in told.iter().enumerate() {
            if was_kept(link, names, told, &made).await? {
                continue;
            }
            let is_new = matches!(told.decision, Decision::Created | Decision::Replaced);
            let job = told.job.as_ref().filter(|_| is_new).and_then(|job| made.remove(job)).unwrap_or_default();
            let sent = told.sent.clone().unwrap_or_default();
            let key = told.key.clone().or(job.key).or(sent.key);
            let held = key
                .as_ref()
                .and_then(|key| held.get(key))
                .filter(|held| held.owner.as_ref().map(|owner| &owner.id) == told.job.as_ref());
            let is_newest = key.as_deref().is_some_and(|key| newest.get(key) == Some(&at));
            let mut decision = told.decision.clone();
            if decision == Decision::ExistingKey
                && let Some(key) = &key
            {
                let is_kept = told.number.is_some() && next.get(key) == told.number.as_ref();
                decision = self.absorbed(key, told, held, is_kept, live && is_newest);
            }
            if let Some(key) = key.as_ref().filter(|_| live && is_new) {
                // A new job in place of another one may have inherited the time that was left.
                match job.ttl_ms.filter(|_| decision == Decision::Created) {
                    Some(ttl) => self.ends.insert(key.clone(), told.id.0 as i64 + ttl),
                    None => self.ends.remove(key),
                };
            }
            adds.push(Add {
                queue: names.queue(),
                at: told.id.0 as i64,
                id: self.mark(told),
                decision,
                count: told.count,
                job: told.job.clone(),
                key,
                removed: told.removed.clone(),
                postponed_until: told.put_off_until,
                schedule: told.job.as_deref().and_then(schedule),
                name: told.name.clone().or(job.name).or(sent.name),
                data: job.data.or(sent.data),
                client: Some(sent.client).filter(|client| !client.is_empty()),
                held: held.cloned(),
                explanation: None,
                missing_rule_field: None,
                rounded_field: None,
            });
        }
        Ok(adds)
    }

    fn mark(&mut self, told: &Told) -> String {
        let (at, seq) = told.id;
        if told.job.is_some() {
            return format!("{at}-{seq}");
        }
        if self.beside.0 != told.id {
            self.beside = (told.id, 0);
        }
        let before = self.beside.1;
        self.beside.1 += told.count;
        format!("{at}-{seq}/{before}")
    }

    /// What became of an add whose key was held. Only the newest of a key can be told from what is there now.
    fn absorbed(&mut self, key: &str, told: &Told, held: Option<&Key>, is_kept: bool, is_live: bool) -> Decision {
        let owner = told.job.clone().unwrap_or_default();
        if is_kept {
            let before = self.kept.insert(key.to_owned(), owner.clone());
            return if before.as_ref() == Some(&owner) { Decision::DeferredUpdated } else { Decision::Deferred };
        }
        let Some(end) = held.filter(|_| is_live).and_then(Key::expires_at) else { return Decision::ExistingKey };
        match self.ends.insert(key.to_owned(), end) {
            Some(before) if end > before + SAME_MS => Decision::Extended,
            _ => Decision::ExistingKey,
        }
    }
}

/// The jobs that adds made, as far as they still exist.
async fn jobs(link: &Link, names: &Names, told: &[Told]) -> Result<HashMap<String, Made>, Error> {
    let is_new = |told: &&Told| matches!(told.decision, Decision::Created | Decision::Replaced);
    let ids: Vec<&String> = told.iter().filter(is_new).filter_map(|told| told.job.as_ref()).collect();
    let (mut found, mut loaded) = (HashMap::new(), 0);
    for part in ids.chunks(AT_ONCE) {
        let fields = ["name", "deid", "opts", "data"];
        let (values, sizes) = fields.split_at(fields.len() - usize::from(loaded > DATA_BYTES_MAX));
        let hashes: Vec<String> = part.iter().map(|id| names.at(id)).collect();
        let records = fields::read(link, &hashes, Selection { values, sizes, ..Selection::default() }).await?;
        for (id, mut record) in part.iter().zip(records) {
            let options =
                record.text("opts").and_then(|options| serde_json::from_str::<serde_json::Value>(options).ok());
            let ttl_ms = options.and_then(|options| options["de"]["ttl"].as_f64()).map(|ttl| ttl as i64);
            let (name, data) = (record.take("name").map(label), record.take("data"));
            loaded += data.as_ref().map_or(0, |data| data.known_text().len());
            found.insert((*id).clone(), Made { name, data, key: record.text("deid").map(str::to_owned), ttl_ms });
        }
    }
    Ok(found)
}

/// Whether it was no add, but one that had been kept for the end of another job with its key.
async fn was_kept(link: &Link, names: &Names, told: &Told, made: &HashMap<String, Made>) -> Result<bool, Error> {
    let made = told.job.as_ref().and_then(|job| made.get(job));
    let (Some(ended), Some(key)) = (&told.kept_for, made.and_then(|made| made.key.as_ref())) else { return Ok(false) };
    let mut question = Pipeline::new();
    question.cmd("HMGET").arg(names.at(ended)).arg("deid");
    let answers = link.all(&question).await?;
    Ok(answers.first().and_then(|answer| list(answer).first()).and_then(text).as_ref() == Some(key))
}

/// The numbers of the adds that are kept for these keys.
async fn kept(link: &Link, names: &Names, wanted: &[Wanted]) -> Result<HashMap<String, String>, Error> {
    let mut found = HashMap::new();
    for part in key_batches(link, wanted, |one| &one.key).await? {
        let mut commands = Pipeline::new();
        for one in part {
            commands.cmd("HMGET").arg(names.next(&one.key)).arg("jid");
        }
        for (one, answer) in part.iter().zip(link.all(&commands).await?) {
            if let Some(number) = list(&answer).first().and_then(text) {
                found.insert(one.key.clone(), number);
            }
        }
    }
    Ok(found)
}

/// The schedule whose job this is: `repeat:SCHEDULE:MOMENT`.
fn schedule(job: &str) -> Option<String> {
    let (schedule, _) = job.strip_prefix("repeat:")?.rsplit_once(':')?;
    Some(schedule.to_owned())
}
