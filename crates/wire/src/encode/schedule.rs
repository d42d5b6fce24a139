//! Encodes schedules for clients. As in bunqueue, the payload, key and policies are omitted.

use super::job::{millis, time};
use crate::msgpack::write::{self, MapWriter};
use bytes::BytesMut;
use onceover_engine::api::reply::ScheduleReply;
use onceover_engine::model::schedule::{Schedule, Timing};

pub fn response(map: &mut MapWriter<'_>, response: &ScheduleReply) {
    match response {
        ScheduleReply::One(schedule) => write_schedule(map.key("cron"), schedule),
        ScheduleReply::All(schedules) => map.list("crons", schedules.iter(), write_schedule),
    }
}

fn write_schedule(out: &mut BytesMut, schedule: &Schedule) {
    let rule = &*schedule.rule;
    let (pattern, every) = match &rule.timing {
        Timing::Calendar(pattern) => (Some(&**pattern.text()), rule.also_every),
        Timing::Every(every) => (None, Some(*every)),
    };
    let mut map = MapWriter::begin(out);
    map.str("name", &rule.name);
    map.str("jobName", &rule.spec.name);
    map.str("queue", &rule.spec.queue);
    map.or_nil("schedule", pattern, write::str);
    map.or_nil("repeatEvery", every, millis);
    map.or_nil("nextRun", Some(schedule.next_run), time);
    map.int("executions", schedule.executions as i64);
    map.or_nil("maxLimit", rule.limit, |out, limit| write::int(out, limit as i64));
    map.or_nil("timezone", rule.timezone.as_deref(), write::str);
    map.int("priority", i64::from(rule.spec.priority));
}
