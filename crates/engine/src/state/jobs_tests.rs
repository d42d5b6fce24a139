//! The indexes of jobs.

use super::*;
use crate::api::command::Command;
use crate::model::job_spec::Add;
use crate::testing::{Harness, new_job};

#[test]
fn ids_with_the_same_time_stay_apart() {
    let mut harness = Harness::new();
    harness.request(Command::Push { add: Add::new(new_job("q")), replay_of: None });
    let template = harness.engine.jobs.iter().next().unwrap();
    let id = |number| JobId::parse(&format!("01900000-0000-7000-8000-00000000000{number}"));
    let mut jobs = Jobs::new(&SeededHasher::new(1));
    for number in 1..=3 {
        jobs.insert(Job {
            generation: Generation(number),
            id: id(number),
            has_custom_id: number == 1,
            ..template.clone()
        });
    }
    for removed in 1..=3 {
        assert_eq!(jobs.remove(Generation(removed)).map(|job| job.id), Some(id(removed)));
        for number in 1..=4 {
            let is_stored = (removed + 1..=3).contains(&number);
            assert_eq!(jobs.generation_of(&id(number)), is_stored.then_some(Generation(number)));
        }
    }
}
