//! Moves schedules. Their names are server-wide, and saving a schedule replaces any other with its name.

use super::journal::Journal;
use super::report::Problem;
use super::{Mover, rejected_locally, survey};
use crate::Error;
use crate::import::forget_imported_schedules;
use onceover_engine::api::command::{Command, ScheduleCommand};
use onceover_engine::model::schedule::Schedule;
use onceover_wire::encode::command::cron;
use onceover_wire::json::to_tree;
use serde_json::{Value, json};
use std::sync::Arc;

/// Schedules per round trip.
const BATCH: usize = 100;

/// Schedules that can move, by whether the server already has them from an interrupted move.
#[derive(Default)]
struct Movable {
    new: Vec<Schedule>,
    already_stored: Vec<Schedule>,
}

impl Mover {
    pub(super) async fn preview_schedules(&mut self, queues: &[Arc<str>], sent: &[Arc<str>]) -> Result<(), Error> {
        let schedules = self.local_schedules(queues).await?;
        let movable = self.check_names(&schedules, sent).await?;
        self.report.schedules += (movable.new.len() + movable.already_stored.len()) as u64;
        Ok(())
    }

    pub(super) async fn move_schedules(&mut self, queues: &[Arc<str>], journal: &mut Journal) -> Result<(), Error> {
        for schedules in self.local_schedules(queues).await?.chunks(BATCH) {
            if self.progress.is_canceled() {
                break;
            }
            let Movable { new, already_stored: mut stored } = self.check_names(schedules, &journal.schedules).await?;
            journal.schedules.extend(new.iter().map(|schedule| Arc::clone(&schedule.rule.name)));
            journal.write(&self.broker.data_file())?;
            let responses = self.server.send_encoded(&new.iter().map(cron).collect::<Vec<_>>()).await?;
            let records = self.fetch_schedules(&new).await?;
            for ((schedule, response), record) in new.into_iter().zip(responses).zip(records) {
                match (response, record) {
                    (_, Some(record)) if matches(&schedule, &record) => stored.push(schedule),
                    (_, Some(record)) => self.report_taken_name(&schedule, &record),
                    (response, None) => {
                        let reason = response.err().unwrap_or_else(|| "not found after saving".to_owned());
                        self.report.skip(Problem::ScheduleRefused, &label(&schedule), &reason);
                    }
                }
            }
            self.delete_locally(stored).await?;
        }
        Ok(())
    }

    async fn local_schedules(&self, queues: &[Arc<str>]) -> Result<Vec<Schedule>, Error> {
        let queues = queues.iter().cloned().collect();
        Ok(self.broker.view(move |core| survey::schedules(core, &queues)).await?)
    }

    async fn fetch_schedules(&mut self, schedules: &[Schedule]) -> Result<Vec<Option<Value>>, Error> {
        let requests = schedules.iter().map(|schedule| json!({ "cmd": "CronGet", "name": schedule.rule.name }));
        self.server.look_up(requests.collect(), "cron").await
    }

    /// Reports the schedules whose names are taken. The server does not return a schedule's payload, so one that looks the same counts
    /// as ours only if an interrupted move has `sent` it.
    async fn check_names(&mut self, schedules: &[Schedule], sent: &[Arc<str>]) -> Result<Movable, Error> {
        let mut movable = Movable::default();
        for (schedule, record) in schedules.iter().zip(self.fetch_schedules(schedules).await?) {
            match record {
                None => movable.new.push(schedule.clone()),
                Some(record) if sent.contains(&schedule.rule.name) && matches(schedule, &record) => {
                    movable.already_stored.push(schedule.clone());
                }
                Some(record) => self.report_taken_name(schedule, &record),
            }
        }
        Ok(movable)
    }

    fn report_taken_name(&mut self, schedule: &Schedule, record: &Value) {
        let detail = format!("the server's schedule is in queue {}", record["queue"]);
        self.report.skip(Problem::ScheduleNameTaken, &label(schedule), &detail);
    }

    /// Deletes schedules that the server has stored. One that was edited or deleted in the meantime is removed from the server instead.
    async fn delete_locally(&mut self, schedules: Vec<Schedule>) -> Result<(), Error> {
        let sorted = self.broker.view(move |core| {
            schedules.into_iter().partition(|sent: &Schedule| {
                core.engine.schedule(&sent.rule.name).is_some_and(|now| now.rule == sent.rule && now.data == sent.data)
            })
        });
        let (unchanged, changed): (Vec<_>, Vec<_>) = sorted.await?;
        forget_imported_schedules(&self.broker, unchanged.iter().map(|schedule| Arc::clone(&schedule.rule.name)))
            .await?;
        let delete =
            |schedule: &Schedule| Command::Schedule(ScheduleCommand::Delete { name: Arc::clone(&schedule.rule.name) });
        let rejections = self.apply(unchanged.iter().map(delete).collect()).await?;
        self.report.schedules += rejections.iter().filter(|rejection| rejection.is_none()).count() as u64;
        let requests = changed.iter().map(|schedule| json!({ "cmd": "CronDelete", "name": schedule.rule.name }));
        self.server.require(requests.collect()).await?;
        for schedule in &changed {
            self.report.skip(Problem::ScheduleChanged, &label(schedule), "");
        }
        rejections.iter().flatten().next().map_or(Ok(()), |rejection| Err(rejected_locally(rejection)))
    }
}

/// Compares the fields that the server returns, except for the run limit, which counts down.
fn matches(schedule: &Schedule, record: &Value) -> bool {
    let sent = to_tree(&cron(schedule));
    ["queue", "jobName", "schedule", "repeatEvery", "timezone", "priority"]
        .iter()
        .all(|field| record[field] == sent[field])
}

fn label(schedule: &Schedule) -> String {
    format!("{:?} in queue {:?}", schedule.rule.name, schedule.rule.spec.queue)
}
