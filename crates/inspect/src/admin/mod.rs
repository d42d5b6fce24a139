//! Administration of the local broker: queues, clients, rules, schedules, webhooks and settings.

mod backup;
pub(crate) mod clients;
pub(crate) mod ephemeral;
pub(crate) mod http;
pub(crate) mod listen;
pub(crate) mod overview;
pub(crate) mod queue_actions;
pub(crate) mod queue_limits;
pub(crate) mod queues;
mod redis_port;
pub(crate) mod rules;
pub(crate) mod schedules;
pub(crate) mod settings;
mod transfer;
pub(crate) mod webhooks;
