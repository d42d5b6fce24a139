//! Dashboard notifications other than job events. Names and fields match bunqueue's (docs/http.md, "Event streams").
//!
//! Only dashboards read these notices, so they are created only while one is subscribed ([`Effects::notices_enabled`]). Notices that follow
//! from a command alone are created in `rules/notify.rs`. Other rules call `Effects::notify`.

use crate::api::effects::Effects;
use crate::model::ids::JobId;
use crate::time::{Millis, Timestamp};
use std::sync::Arc;

#[derive(Clone, Debug, PartialEq)]
pub struct DashboardEvent {
    pub at: Timestamp,
    /// For example, `queue:drained`.
    pub name: &'static str,
    pub fields: Vec<(&'static str, Field)>,
}

/// The value of a field in a notice.
#[derive(Clone, Debug, PartialEq)]
pub enum Field {
    Text(Arc<str>),
    Number(f64),
    Flag(bool),
    Texts(Vec<Arc<str>>),
    /// Settings by name. Includes only those that the command set.
    Settings(Vec<(&'static str, Option<Field>)>),
}

impl From<&str> for Field {
    fn from(text: &str) -> Field {
        Field::Text(Arc::from(text))
    }
}

impl From<&Arc<str>> for Field {
    fn from(text: &Arc<str>) -> Field {
        Field::Text(Arc::clone(text))
    }
}

impl From<&JobId> for Field {
    fn from(id: &JobId) -> Field {
        Field::Text(id.to_string().into())
    }
}

impl From<Millis> for Field {
    fn from(time: Millis) -> Field {
        Field::Number(time.0 as f64)
    }
}

impl From<u64> for Field {
    fn from(number: u64) -> Field {
        Field::Number(number as f64)
    }
}

impl From<bool> for Field {
    fn from(flag: bool) -> Field {
        Field::Flag(flag)
    }
}

impl Effects {
    /// Records a notice if a dashboard is subscribed.
    pub(crate) fn notify<const N: usize>(
        &mut self,
        at: Timestamp,
        name: &'static str,
        fields: [(&'static str, Field); N],
    ) {
        if self.notices_enabled {
            self.notices.push(DashboardEvent { at, name, fields: fields.into() });
        }
    }
}

#[cfg(test)]
#[path = "notice_tests.rs"]
mod notice_tests;
