//! Time zones and their rules. The caller passes the rules in, because the engine reads no files and no clock.

use super::{InvalidPattern, truncated};
use jiff::tz::{TimeZone, TimeZoneDatabase};
use std::fmt;
use std::sync::Arc;

#[derive(Clone, PartialEq)]
pub struct Zone {
    name: Arc<str>,
    pub(super) rules: TimeZone,
}

impl Zone {
    pub fn new(name: &str, rules: TimeZone) -> Zone {
        Zone { name: Arc::from(name), rules }
    }

    pub fn utc() -> Zone {
        Zone::new("UTC", TimeZone::UTC)
    }

    pub fn name(&self) -> &Arc<str> {
        &self.name
    }
}

impl fmt::Debug for Zone {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(&self.name)
    }
}

/// The time zones that patterns can use.
#[derive(Clone, Debug)]
pub struct Zones {
    /// The zone for patterns that do not specify one.
    pub default_zone: Zone,
    /// A human-readable description of where the rules for named zones come from.
    pub rules: Arc<str>,
    /// The databases for looking up zone names. The first one that contains a name is used.
    pub named: Vec<TimeZoneDatabase>,
}

impl Zones {
    pub fn new(default_zone: Zone, rules: &str, named: Vec<TimeZoneDatabase>) -> Zones {
        Zones { default_zone, rules: Arc::from(rules), named }
    }

    /// Looks up a zone by name, ignoring case.
    pub fn find(&self, name: &str) -> Option<TimeZone> {
        self.named.iter().find_map(|rules| rules.get(name).ok()).filter(|rules| !rules.is_unknown())
    }

    /// Checks that a zone with this name exists.
    ///
    /// # Errors
    /// Returns an error if the zone is unknown.
    pub fn check(&self, name: &str) -> Result<(), InvalidPattern> {
        match self.find(name) {
            Some(_) => Ok(()),
            None => Err(InvalidPattern(format!("unknown time zone '{}'", truncated(name)))),
        }
    }
}

/// Uses UTC and the bundled time zone database, which are the same on every machine.
impl Default for Zones {
    fn default() -> Zones {
        Zones::new(Zone::utc(), "built in", vec![TimeZoneDatabase::bundled()])
    }
}
