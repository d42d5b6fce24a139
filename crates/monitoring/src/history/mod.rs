//! The History screen: charts and hotspots.

pub mod charts;
pub mod hotspots;
