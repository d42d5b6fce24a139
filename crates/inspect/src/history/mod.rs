//! The past: curves, and what hurt most.

pub(crate) mod curves;
pub(crate) mod hotspots;
