//! Asks a broker about its BullMQ and Bull queues.

use crate::{Client, ServerKind, parse};
use onceover_backend::{Duplicates, Error, JobState, Key, Owner};
use serde_json::{Value, json};

const NAMED_QUEUES_MAX: usize = 3;

#[derive(Clone, Debug, Default)]
pub struct RedisSummary {
    /// Local IDs, such as `mail@bullmq-3`.
    pub queues: Vec<String>,
    /// The job IDs that have duplicates in the add log, without details of their jobs.
    pub job_ids: Vec<Key>,
    /// The hash of each bunqueue schedule's payload, by its name. Read together with `job_ids`.
    pub schedule_hashes: Value,
    /// Whether the broker's own port serves Redis clients.
    pub is_port_shared: bool,
    /// Whether Redis clients have stored anything.
    pub has_data: bool,
    /// Only for messages. Behind a tunnel or a container's port mapping, this port belongs to another server.
    extra_port: Option<u64>,
    /// Why the lists are incomplete.
    pub error: Option<String>,
    /// The number of the newest add. `None` for a broker that does not record callers.
    pub newest_add: Option<u64>,
    /// The number of the newest connection. Redis clients use up numbers too.
    pub newest_connection: u64,
    /// Whether the broker supports `ONCEOVER CALLSITE`, and no injected fault can close a connection before it arrives.
    pub accepts_late_call_sites: bool,
    /// Whether an add's `callSite` can be a list of strings.
    pub accepts_split_call_sites: bool,
}

impl RedisSummary {
    /// Says that a connection cannot read these queues, and what can. Returns `None` if there are none.
    pub fn hidden_note(&self, queues: &[&String]) -> Option<String> {
        let mut names = queues.iter().take(NAMED_QUEUES_MAX).map(|id| format!("`{id}`")).collect::<Vec<_>>().join(", ");
        if queues.len() > NAMED_QUEUES_MAX {
            names += &format!(" and {} more", queues.len() - NAMED_QUEUES_MAX);
        }
        let fix = match (self.is_port_shared, self.extra_port) {
            (true, _) => "connect to its client port with a redis:// address".to_owned(),
            (false, Some(port)) => format!("connect to its Redis port ({port}) with a redis:// address"),
            (false, None) => "start it with --redis-port".to_owned(),
        };
        (!queues.is_empty()).then(|| format!("This connection cannot read the broker's BullMQ and Bull queues: {names}. Use the broker's web UI, or {fix}."))
    }
}

impl Client {
    /// Returns `None` for bunqueue, and for a version of Onceover that does not report these queues.
    pub async fn redis_summary(&self, with_job_ids: bool) -> Result<Option<RedisSummary>, Error> {
        if self.kind() != ServerKind::Onceover {
            return Ok(None);
        }
        let request =
            json!({ "cmd": "ListAdds", "limit": 0, "summary": if with_job_ids { "jobIds" } else { "queues" } });
        let response = self.connection().try_query(request).await?.unwrap_or_default();
        let Some(summary) = response["data"].get("redis") else { return Ok(None) };
        Ok(Some(RedisSummary {
            queues: parse::rows(&summary["queues"], parse::string)?,
            job_ids: parse::rows(&summary["jobIds"], parse_job_id)?,
            schedule_hashes: summary["scheduleHashes"].clone(),
            is_port_shared: summary["shared"] == true,
            has_data: summary["hasData"] == true,
            extra_port: summary["port"].as_u64(),
            error: parse::string(&summary["error"]),
            newest_add: summary["newestAdd"].as_u64(),
            newest_connection: summary["newestConnection"].as_u64().unwrap_or(0),
            accepts_late_call_sites: summary["lateCallSites"] == true,
            accepts_split_call_sites: summary["splitCallSites"] == true,
        }))
    }
}

fn parse_job_id(row: &Value) -> Option<Key> {
    let duplicates = Duplicates { count: row[2].as_u64()?, is_minimum: false, last_at: parse::timestamp(&row[3]) };
    let key = Key::job_id(parse::queue(row[0].as_str()?), Owner::new(row[1].as_str()?, JobState::Gone), 0);
    Some(Key { duplicates: Some(duplicates), ..key })
}
