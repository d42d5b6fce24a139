//! Deletes a schedule that is still as its plan has read it.

use crate::core_backend::{read, write_error};
use onceover_backend::{ListedSchedule, Outcome, QueueName, Result};
use onceover_broker::BrokerHandle;
use onceover_engine::api::command::{Command, ScheduleCommand};
use onceover_engine::api::reply::Reply;
use onceover_engine::model::schedule::Schedule;
use std::hash::{DefaultHasher, Hash, Hasher};

async fn find(broker: &BrokerHandle, queue: &QueueName, id: &str) -> Result<Option<Schedule>> {
    let name = id.to_owned();
    let found = read(broker, move |core| core.engine.schedule(&name).cloned()).await?;
    Ok(found.filter(|schedule| *schedule.rule.spec.queue == *queue.name))
}

fn version(schedule: &Schedule) -> String {
    let mut hasher = DefaultHasher::new();
    (format!("{:?}", schedule.rule), schedule.data.as_deref()).hash(&mut hasher);
    hasher.finish().to_string()
}

pub async fn listed(broker: &BrokerHandle, queue: &QueueName, id: &str) -> Result<Option<ListedSchedule>> {
    let found = find(broker, queue, id).await?;
    Ok(found.map(|schedule| ListedSchedule { id: id.to_owned(), version: version(&schedule) }))
}

pub async fn delete(broker: &BrokerHandle, queue: &QueueName, listed: &ListedSchedule) -> Result<Outcome> {
    let found = find(broker, queue, &listed.id).await?;
    let Some(Schedule { rule, data, .. }) = found.filter(|schedule| version(schedule) == listed.version) else {
        return Ok(Outcome::Stale);
    };
    let command = Command::Schedule(ScheduleCommand::DeleteUnchanged { rule, data });
    Ok(match broker.execute(command).await.map_err(write_error)? {
        Reply::Rejected(_) => Outcome::Stale,
        _ => Outcome::Applied,
    })
}
