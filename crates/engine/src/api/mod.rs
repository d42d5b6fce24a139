//! The engine's inputs and outputs: commands, replies, rejections and events.

pub mod command;
pub mod effects;
pub mod event;
pub mod notice;
mod read_only;
pub mod rejection;
pub mod reply;
pub mod view;
pub mod worker_command;
