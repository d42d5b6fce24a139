//! What an operator's dashboard is notified of besides the events of jobs: names and fields as in bunqueue (docs/http.md,
//! "Event streams").
//!
//! Nobody but such a dashboard reads them, so none is made unless somebody watches ([`Effects::watched`]). What follows from a
//! command alone is reported in `rules/notify.rs`; other rules call `Effects::notify`.

use crate::api::effects::Effects;
use crate::model::ids::JobId;
use crate::time::{Millis, Timestamp};
use std::sync::Arc;

/// One happening.
#[derive(Clone, Debug, PartialEq)]
pub struct DashboardEvent {
    pub at: Timestamp,
    /// Such as `queue:drained`.
    pub name: &'static str,
    /// Names and values, in order.
    pub fields: Vec<(&'static str, Field)>,
}

/// A value of a notice.
#[derive(Clone, Debug, PartialEq)]
pub enum Field {
    Text(Arc<str>),
    Number(f64),
    /// Yes or no.
    Flag(bool),
    /// Several texts.
    Texts(Vec<Arc<str>>),
    /// Settings, by name; only what was given.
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
    /// Notifies whoever watches; nobody may.
    pub(crate) fn notify<const N: usize>(
        &mut self,
        at: Timestamp,
        name: &'static str,
        fields: [(&'static str, Field); N],
    ) {
        if self.watched {
            self.notices.push(DashboardEvent { at, name, fields: fields.into() });
        }
    }
}

#[cfg(test)]
#[path = "notice_tests.rs"]
mod notice_tests;
