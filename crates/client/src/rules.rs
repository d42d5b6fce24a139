//! The rules by which queues find repeats. They are objects as the commands have them.

use crate::Broker;
use onceover_backend::Error;
use serde_json::{Value, json};

impl Broker {
    /// The rules of all queues.
    ///
    /// # Errors
    /// The broker does not answer.
    pub async fn rules(&self) -> Result<Vec<Value>, Error> {
        let mut answer = self.connection.query(json!({ "cmd": "ListDeduplicationRules" })).await?;
        Ok(answer["data"]["rules"].as_array_mut().map(std::mem::take).unwrap_or_default())
    }

    /// Gives a queue this rule instead of the one before. The rule as it stands then.
    ///
    /// # Errors
    /// The broker does not answer, or the rule cannot be meant; the text names the field.
    pub async fn set_rule(&self, mut rule: Value) -> Result<Value, Error> {
        rule["cmd"] = json!("SetDeduplicationRule");
        Ok(self.connection.execute(rule).await?["data"]["rule"].take())
    }

    /// Whether the queue had a rule.
    ///
    /// # Errors
    /// The broker does not answer.
    pub async fn remove_rule(&self, queue: &str) -> Result<bool, Error> {
        let answer = self.connection.execute(json!({ "cmd": "RemoveDeduplicationRule", "queue": queue })).await?;
        Ok(answer["data"]["removed"] == true)
    }
}
