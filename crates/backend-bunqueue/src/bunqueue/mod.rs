//! The parts of the backend that are specific to bunqueue. It has no key list and no add log, and its response to an add has only a
//! job ID, so keys and decisions are derived from jobs and events.

pub mod add;
pub mod background;
pub mod deferred;
pub mod deferred_ids;
pub mod excess;
pub mod failed_dependents;
pub mod failed_ids;
pub mod features;
mod former_owner;
pub mod held_id;
pub mod keep_last;
pub mod keys;
pub mod last_read;
pub mod limits;
pub mod live;
pub mod numbers;
pub mod owner_search;
pub mod postgres;
mod replace_by_id;
mod sent_add;
mod take_key;
