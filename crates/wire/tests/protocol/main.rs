//! Tests the core commands from a client's point of view, by protocol section: responses, events, and errors for invalid fields. Time is
//! virtual, so timing is tested to the millisecond.
//!
//! Tested elsewhere: add validation (`decode_add_tests`), keys (the deduplication vectors) and sockets (`onceover-broker`).

mod bad_fields;
mod changes;
mod clocks;
mod commands;
mod completion;
mod dead_letters;
mod delivery;
mod differences;
mod events;
mod flow_links;
mod flow_rejections;
mod flows;
mod groups;
mod limits;
mod locks;
mod newer_clients;
mod php;
mod queries;
mod queues;
mod record;
mod retry;
mod schedules;
mod series;
mod stuck_keys;
mod test_broker;
mod webhooks;
