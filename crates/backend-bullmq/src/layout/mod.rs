//! How BullMQ and Bull store a queue and its jobs.

pub mod bull_detect;
pub mod children;
pub mod fields;
pub mod flavor;
pub mod forbidden;
pub mod job_hash;
pub mod job_id;
pub mod job_key;
pub mod listed_options;
pub mod locks;
pub mod logs;
pub mod recent_events;
pub mod scan;
pub mod slices;
pub mod snapshot;
pub mod state;
pub mod ties;
pub mod unreadable;
pub mod waiting;
