//! Moves schedules. Their names are server-wide, and saving a schedule replaces any other with its name.

use super::journal::Journal;
use super::report::Problem;
use super::{Mover, rejected_locally, survey};
use crate::Error;
use crate::import::forget_imported_schedules;
use onceover_engine::api::command::{Command, ScheduleCommand};
use onceover_engine::api::rejection::Rejection;
use onceover_engine::model::moving::Obstacle;
use onceover_engine::model::schedule::Schedule;
use onceover_wire::encode::command::cron;
use onceover_wire::json::to_json_value;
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
    pub(super) async fn preview_schedules(&mut self, queues: &[Arc<str>], journal: &Journal) -> Result<(), Error> {
        let mut schedules = self.local_schedules(queues).await?;
        self.targets.schedules.extend(schedules.iter().map(|schedule| (Arc::clone(&schedule.rule.name), None)));
        schedules.retain(|schedule| {
            let option = unknown_option(schedule);
            option.inspect(|option| self.report.skip(Problem::ScheduleOption, &label(schedule), option)).is_none()
        });
        let movable = self.check_names(&schedules, journal).await?;
        for schedule in movable.new.into_iter().chain(movable.already_stored) {
            self.report.schedules += 1;
            self.targets.schedules.insert(Arc::clone(&schedule.rule.name), Some(schedule));
        }
        Ok(())
    }

    /// Reports the schedules that were created, changed or deleted after the preview.
    pub(super) async fn report_new_schedules(&mut self, queues: &[Arc<str>]) -> Result<(), Error> {
        for schedule in self.local_schedules(queues).await? {
            let seen = self.targets.schedules.remove(&schedule.rule.name);
            if seen.is_none_or(|planned| planned.is_some_and(|planned| !is_same(&planned, &schedule))) {
                self.report.skip(Problem::ScheduleNotPreviewed, &label(&schedule), "");
            }
        }
        for schedule in self.targets.schedules.values().flatten() {
            self.report.skip(Problem::ScheduleNotPreviewed, &label(schedule), "");
        }
        Ok(())
    }

    pub(super) async fn move_schedules(&mut self, queues: &[Arc<str>], journal: &mut Journal) -> Result<(), Error> {
        let mut planned = self.local_schedules(queues).await?;
        planned.retain(|now| {
            let seen = self.targets.schedules.get_mut(&now.rule.name);
            seen.and_then(|seen| seen.take_if(|seen| is_same(seen, now))).is_some()
        });
        for schedules in planned.chunks(BATCH) {
            if self.progress.is_canceled() {
                break;
            }
            let Movable { new, already_stored: mut stored } = self.check_names(schedules, journal).await?;
            journal.schedules.extend(new.iter().map(|schedule| Arc::clone(&schedule.rule.name)));
            journal.digests.extend(new.iter().map(|schedule| (Arc::clone(&schedule.rule.name), digest(schedule))));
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

    /// Reports the schedules whose names or keys are taken. The server does not return a schedule's payload, so one that looks the same counts
    /// as ours only if an interrupted move has sent this very definition.
    async fn check_names(&mut self, schedules: &[Schedule], journal: &Journal) -> Result<Movable, Error> {
        let mut movable = Movable::default();
        for (schedule, record) in schedules.iter().zip(self.fetch_schedules(schedules).await?) {
            match record {
                None => movable.new.push(schedule.clone()),
                Some(_) if journal.digests.get(&schedule.rule.name).is_some_and(|sent| *sent != digest(schedule)) => {
                    let detail =
                        "the interrupted move sent an earlier version; delete that on the server, then repeat the move";
                    self.report.skip(Problem::ScheduleNameTaken, &label(schedule), detail);
                }
                Some(record) if journal.schedules.contains(&schedule.rule.name) && matches(schedule, &record) => {
                    movable.already_stored.push(schedule.clone());
                }
                Some(record) => self.report_taken_name(schedule, &record),
            }
        }
        movable.new = self.check_overlap_keys(movable.new).await?;
        Ok(movable)
    }

    /// Returns the schedules that are safe to send. Saving one with `preventOverlap` makes bunqueue delete the queued owner of its key.
    async fn check_overlap_keys(&mut self, schedules: Vec<Schedule>) -> Result<Vec<Schedule>, Error> {
        let prevents_overlap =
            |schedule: &Schedule| schedule.rule.spec.rare.as_ref().is_some_and(|rare| rare.drop_if_lost);
        let (keyed, mut safe): (Vec<_>, Vec<_>) = schedules.into_iter().partition(prevents_overlap);
        let request = |Schedule { rule, .. }: &Schedule| {
            let key = rule.dedup_key.as_deref();
            json!({ "cmd": "GetDeduplicationJobId", "queue": rule.spec.queue, "deduplicationId": key })
        };
        let responses = self.server.require(keyed.iter().map(request).collect()).await?;
        for (schedule, response) in keyed.into_iter().zip(responses) {
            let Some(owner) = response["data"]["jobId"].as_str() else {
                safe.push(schedule);
                continue;
            };
            // On PostgreSQL, the server also names a job that has finished.
            let states = self.server.require(vec![json!({ "cmd": "GetState", "id": owner })]).await?;
            if states.iter().any(|found| matches!(found["state"].as_str(), Some("completed" | "failed" | "unknown"))) {
                safe.push(schedule);
                continue;
            }
            let detail = format!("job {owner} holds its key; let that job run or remove it, then repeat the move");
            self.report.skip(Problem::ScheduleDeletesJob, &label(&schedule), &detail);
        }
        Ok(safe)
    }

    fn report_taken_name(&mut self, schedule: &Schedule, record: &Value) {
        let detail = format!("the server's schedule is in queue {}", record["queue"]);
        self.report.skip(Problem::ScheduleNameTaken, &label(schedule), &detail);
    }

    /// Deletes schedules that the server has stored. One that was edited or deleted in the meantime is removed from the server instead.
    async fn delete_locally(&mut self, schedules: Vec<Schedule>) -> Result<(), Error> {
        forget_imported_schedules(&self.broker, schedules.iter().map(|schedule| Arc::clone(&schedule.rule.name)))
            .await?;
        let remove = |Schedule { rule, data, .. }: &Schedule| {
            Command::Schedule(ScheduleCommand::DeleteUnchanged { rule: Arc::clone(rule), data: data.clone() })
        };
        let rejections = self.apply(schedules.iter().map(remove).collect()).await?;
        let (mut changed, mut error) = (Vec::new(), None);
        for (schedule, rejection) in schedules.into_iter().zip(rejections) {
            match rejection {
                None => self.report.schedules += 1,
                Some(Rejection::Schedule(_)) => changed.push(schedule),
                Some(other) => error = Some(rejected_locally(&other)),
            }
        }
        let requests = changed.iter().map(|schedule| json!({ "cmd": "CronDelete", "name": schedule.rule.name }));
        self.server.require(requests.collect()).await?;
        for schedule in &changed {
            self.report.skip(Problem::ScheduleChanged, &label(schedule), "");
        }
        error.map_or(Ok(()), Err)
    }
}

/// Compares the definitions, which running a schedule does not change.
fn is_same(one: &Schedule, other: &Schedule) -> bool {
    one.rule == other.rule && one.data == other.data
}

fn digest(schedule: &Schedule) -> u64 {
    onceover_backend::hash_of(&cron(&Schedule { executions: 0, ..schedule.clone() }))
}

/// Returns the name of an option that a copy of the schedule would lack.
fn unknown_option(schedule: &Schedule) -> Option<&'static str> {
    let spec = &schedule.rule.spec;
    match Obstacle::in_options(spec) {
        Some(Obstacle::Option(name)) => Some(name),
        Some(_) => Some("repeat"),
        None if spec.dedup.keep_last => Some("keepLastIfActive"),
        None => None,
    }
}

/// Compares the fields that the server returns, except for the run limit, which counts down.
fn matches(schedule: &Schedule, record: &Value) -> bool {
    let sent = to_json_value(&cron(schedule));
    ["queue", "jobName", "schedule", "repeatEvery", "timezone", "priority"]
        .iter()
        .all(|field| record[field] == sent[field])
}

fn label(schedule: &Schedule) -> String {
    format!("{:?} in queue {:?}", schedule.rule.name, schedule.rule.spec.queue)
}
