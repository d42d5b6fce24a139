//! The History screen: charts and hotspots.

pub(crate) mod charts;
pub(crate) mod hotspots;
