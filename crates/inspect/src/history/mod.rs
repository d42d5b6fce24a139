//! The History screen: charts and hotspots.

pub(crate) mod curves;
pub(crate) mod hotspots;
