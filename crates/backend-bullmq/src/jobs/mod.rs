//! Reads jobs and their links.

pub mod bull_links;
pub mod detail;
pub mod flow_nodes;
pub mod job_list;
pub mod links;
pub mod old_jobs;
pub mod parents;
pub mod sorted_jobs;
pub mod superseded;
