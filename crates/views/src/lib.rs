//! What every front end shows: the API types, explanations, payloads, filters and list rows.
//!
//! Decisions are explained here, from what was recorded when they were made. Payloads are displayed without loss. This crate reads no
//! server: the local broker and the connections supply the facts.

pub mod api;
pub mod changes;
pub mod compose;
pub mod payload;
pub mod query;
pub mod rows;
pub mod text;

#[cfg(test)]
mod testing;
#[cfg(test)]
mod typescript_tests;
