//! Deduplication rules, which only Onceover has. Rules are passed as the JSON objects of the protocol.

use crate::Client;
use crate::onceover::keys::KeyPages;
use onceover_backend::{AddKey, AddSource, Dedup, Error, ErrorKind, Pages, ReplaySource};
use onceover_engine::model::deduplication_rule::{DeduplicationRule, is_rule_key};
use onceover_wire::assign_rule_keys;
use onceover_wire::request::Request;
use serde_json::{Value, json};

/// Reads and changes the rules of one broker.
pub struct RuleClient {
    client: Client,
}

impl RuleClient {
    pub fn new(client: Client) -> RuleClient {
        RuleClient { client }
    }

    /// Returns the broker's name and endpoint.
    pub fn title(&self) -> &str {
        self.client.title()
    }

    /// Returns the rules of all queues.
    pub async fn rules(&self) -> Result<Vec<Value>, Error> {
        let mut response = self.client.connection().query(json!({ "cmd": "ListDeduplicationRules" })).await?;
        Ok(response["data"]["rules"].as_array_mut().map(std::mem::take).unwrap_or_default())
    }

    /// Returns one queue's rule, if it has one.
    pub async fn rule(&self, queue: &str) -> Result<Option<DeduplicationRule>, Error> {
        let request = json!({ "cmd": "GetDeduplicationRule", "queue": queue });
        let rule = self.client.connection().query(request).await?["data"]["rule"].take();
        let unreadable = |cause| Error::new(ErrorKind::Other, format!("Cannot read the queue's rule: {cause}."));
        serde_json::from_value(rule).map_err(unreadable)
    }

    /// Counts the keys that a queue's rule holds.
    pub async fn count_keys(&self, queue: &str) -> Result<u64, Error> {
        let (mut pages, mut keys, mut first_total) = (KeyPages::new(&self.client, Some(queue)), 0, None);
        while let Some(page) = pages.next().await? {
            keys += page.rows.iter().filter(|key| is_rule_key(&key.key)).count() as u64;
            first_total = first_total.or(page.total);
            // Producers can add keys faster than they are listed.
            if first_total.is_some_and(|total| page.scanned >= total) {
                break;
            }
        }
        Ok(keys)
    }

    /// Applies the queue's rule to the add's command, with the broker's own code. Returns `None` if rules do not affect the add.
    pub(crate) async fn key_of(&self, source: AddSource<'_>) -> Result<Option<AddKey>, Error> {
        let (queue, key) = match source {
            AddSource::New { queue, job } => (queue, job.key.as_deref()),
            AddSource::Replay { source, edits } => {
                (source.queue(), edits.options.as_ref().map_or(source.key(), |edited| edited.key.as_deref()))
            }
        };
        // The key of a logged add can be the hash of its payload, which only the decoder computes.
        let is_logged = matches!(source, AddSource::Replay { source: ReplaySource::Add(_), .. });
        if !is_logged && key.is_some_and(|key| !is_rule_key(key)) {
            return Ok(None);
        }
        let rule = match self.rule(&queue.name).await? {
            None if key.is_none() => return Ok(None),
            Some(_) if key.is_some_and(|key| !is_rule_key(key)) => None,
            Some(rule) if rule.dry_run => return Ok(Some(AddKey::default())),
            rule => rule,
        };
        let push = match source {
            AddSource::New { queue, job } => self.client.add_command(queue, job)?,
            AddSource::Replay { source, edits } => self.client.replay_command(source, edits).await?,
        };
        let Request::Engine(mut command) = push.decode()? else { return Ok(None) };
        let [add] = command.adds_mut() else { return Ok(None) };
        if let Some(rule) = &rule {
            assign_rule_keys(rule, std::slice::from_mut(add));
            rule.apply_options(add);
        }
        let ttl_ms = add.spec.dedup.ttl.map(|ttl| ttl.0.unsigned_abs());
        let dedup = Dedup {
            ttl_ms,
            extend: add.spec.dedup.extend,
            replace: add.spec.dedup.replace,
            keep_last: add.spec.dedup.keep_last,
            ..Dedup::default()
        };
        Ok(Some(AddKey { key: add.dedup_key.as_deref().map(str::to_owned), dedup, is_from_rule: rule.is_some() }))
    }

    /// Sets or replaces a queue's rule, and returns the rule as stored.
    pub async fn set_rule(&self, mut rule: Value) -> Result<Value, Error> {
        rule["cmd"] = json!("SetDeduplicationRule");
        Ok(self.client.connection().execute(rule).await??["data"]["rule"].take())
    }

    /// Removes a queue's rule. Returns false if the queue had none.
    pub async fn remove_rule(&self, queue: &str) -> Result<bool, Error> {
        let command = json!({ "cmd": "RemoveDeduplicationRule", "queue": queue });
        Ok(self.client.connection().execute(command).await??["data"]["removed"] == true)
    }
}
