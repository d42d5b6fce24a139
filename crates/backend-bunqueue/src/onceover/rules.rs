//! Deduplication rules, which only Onceover has. Rules are passed as the JSON objects of the protocol.

use crate::Client;
use crate::onceover::keys::KeyPages;
use onceover_backend::{AddKey, Dedup, Error, ErrorKind, Pages};
use onceover_engine::model::deduplication_rule::{DeduplicationRule, is_rule_key};
use onceover_engine::model::job_spec::{Add, DedupRequest};
use onceover_wire::assign_rule_keys;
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

    /// Applies the queue's rule to an add, with the broker's own code.
    pub(crate) async fn key_of(&self, mut add: Add) -> Result<AddKey, Error> {
        if add.dedup_key.as_deref().is_none_or(is_rule_key)
            && let Some(rule) = self.rule(&add.spec.queue).await?.filter(|rule| !rule.dry_run)
        {
            assign_rule_keys(&rule, std::slice::from_mut(&mut add));
            rule.apply_options(&mut add);
        }
        Ok(add_key(&add))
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

/// Returns the key of an add to which the queue's rule has been applied.
pub fn add_key(add: &Add) -> AddKey {
    let DedupRequest { ttl, extend, replace, keep_last, from_hash: _ } = add.spec.dedup;
    AddKey {
        key: add.dedup_key.as_deref().map(str::to_owned),
        dedup: Dedup { ttl_ms: ttl.map(|ttl| ttl.0.unsigned_abs()), extend, replace, keep_last, ..Dedup::default() },
        is_from_rule: add.rule_skipped().is_some() || add.dedup_key.as_deref().is_some_and(is_rule_key),
    }
}
