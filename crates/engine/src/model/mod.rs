//! The data model: plain data types without the rules that change them.

pub mod add_notes;
pub mod call_site;
pub(crate) mod clock_error;
pub mod deduplication_rule;
pub mod fault;
pub mod histogram;
pub mod history;
pub mod ids;
pub mod import_log;
pub mod job;
pub mod job_spec;
pub mod job_state;
pub mod json_text;
pub mod key;
pub mod limits;
pub mod links;
pub mod moving;
pub mod rows;
pub mod rule_set;
pub mod schedule;
pub mod settings;
pub mod webhook;
