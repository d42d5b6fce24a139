//! Finds queues, and reads their counts, workers and progress.

pub mod bull_memory;
pub mod bull_queues;
pub mod counts;
pub mod discovery;
pub mod metrics;
pub mod namesakes;
pub mod other_data;
pub mod queue_list;
pub mod rediscovery;
pub mod runs;
pub mod timing;
pub mod watch;
pub mod workers;
