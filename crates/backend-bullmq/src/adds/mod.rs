//! Reconstructs adds from events, `MONITOR` and the add log.

pub mod add_log;
pub mod bull_adds;
pub mod bull_subscription;
pub mod capture;
pub mod decide;
pub mod describe;
pub mod job_end;
pub mod live_adds;
pub mod monitor;
pub mod numbering;
pub mod past_adds;
pub mod tracer;
