//! Bull's repeatable jobs, whose settings are stored only in their key.

use onceover_backend::Schedule;

/// Fills in a schedule from its ID, which is `NAME:JOB_ID:END_DATE:EVERY` or `NAME:JOB_ID:END_DATE:TIME_ZONE:CRON`.
/// The name and the job ID can contain colons, so the key is parsed from the right.
pub fn parse_schedule(schedule: &mut Schedule) {
    let mut parts = schedule.id.rsplit(':');
    let Some(last) = parts.next() else { return };
    match last.parse::<f64>() {
        Ok(every) => schedule.every_ms = Some(every as u64),
        Err(_) => {
            schedule.pattern = Some(last.to_owned());
            schedule.time_zone = parts.next().filter(|zone| !zone.is_empty()).map(str::to_owned);
        }
    }
    let mut name_and_id: Vec<&str> = parts.skip(1).collect();
    name_and_id.reverse();
    schedule.name = match name_and_id[..] {
        [name, _] => Some(name.to_owned()),
        [ref name @ .., ""] => Some(name.join(":")),
        // Any of the colons could separate the name from the job ID.
        _ => None,
    };
}
