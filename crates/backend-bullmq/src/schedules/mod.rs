//! Reads job schedulers and repeatable jobs.

pub mod bull_schedules;
pub mod schedule_list;
pub mod schedule_state;
pub mod schedule_successor;
