//! Everything that writes to Redis.

pub mod add;
pub mod bull;
pub mod change;
pub mod control;
pub mod copies;
pub mod flow_removal;
pub mod flow_replay;
pub mod intent;
pub mod purge;
pub mod release;
pub mod replay;
pub mod schedule_template;
pub mod script;
pub mod versions;
