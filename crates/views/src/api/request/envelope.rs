//! A request with its target, and how both are parsed from JSON.

use super::{
    ActivityRequest, AppRequest, BrokerAction, BrokerQuery, ConnectionRequest, QueueAction, QueueQuery, SavedRequest,
};
use serde::de::{DeserializeOwned, Error};
use serde::{Deserialize, Deserializer, Serialize};
use serde_json::{Value, json};

/// A request and the server that it is for.
#[derive(Debug, Clone, PartialEq)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub struct Envelope {
    /// The address of an open connection. Absent for the local broker.
    #[cfg_attr(test, ts(optional))]
    pub at: Option<String>,
    /// The `plan` of the preview that the user confirmed. Without it, a change is planned and applied in one step.
    #[cfg_attr(test, ts(optional))]
    pub plan: Option<String>,
    /// The connection's `epoch` as the user saw it. The request is refused if the server has changed since.
    #[cfg_attr(test, ts(optional))]
    pub epoch: Option<u32>,
    #[cfg_attr(test, ts(flatten))]
    pub request: Request,
}

/// Any request. Its `type` is unique across the groups.
#[derive(Debug, Clone, PartialEq, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(untagged)]
pub enum Request {
    QueueQuery(QueueQuery),
    QueueAction(QueueAction),
    BrokerQuery(BrokerQuery),
    BrokerAction(BrokerAction),
    Connection(ConnectionRequest),
    App(AppRequest),
    Activity(ActivityRequest),
    Saved(SavedRequest),
}

impl Envelope {
    /// Parses a request. The error names the invalid field.
    pub fn parse(value: &Value) -> Result<Envelope, String> {
        let at = match &value["at"] {
            Value::Null => None,
            Value::String(address) => Some(address.clone()).filter(|address| !address.is_empty()),
            _ => return Err("at: must be a server address".to_owned()),
        };
        let plan = Option::deserialize(&value["plan"]).map_err(|_| "plan: must be the ID that a preview returned")?;
        let epoch =
            Option::deserialize(&value["epoch"]).map_err(|_| "epoch: must be the number that the overview returned")?;
        Ok(Envelope { at, plan, epoch, request: Request::parse(value)? })
    }
}

impl Request {
    /// Selects the group by `type` first, because serde's errors for an untagged enum do not say what is wrong.
    fn parse(value: &Value) -> Result<Request, String> {
        let fields = value.as_object().ok_or("the request must be an object")?;
        let name = fields.get("type").and_then(Value::as_str).ok_or("type: must be a string that names the request")?;
        parse_group(name, value, Request::QueueQuery)
            .or_else(|| parse_group(name, value, Request::QueueAction))
            .or_else(|| parse_group(name, value, Request::Connection))
            .or_else(|| parse_group(name, value, Request::App))
            .or_else(|| parse_group(name, value, Request::Activity))
            .or_else(|| parse_group(name, value, Request::Saved))
            .or_else(|| parse_group(name, value, Request::BrokerQuery))
            .or_else(|| parse_group(name, value, Request::BrokerAction))
            .unwrap_or_else(|| Err(format!("type: unknown variant `{name}`")))
    }
}

impl<'de> Deserialize<'de> for Request {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Request, D::Error> {
        Request::parse(&Value::deserialize(deserializer)?).map_err(D::Error::custom)
    }
}

/// Parses a request of the group `T`. Returns `None` if the group has no request with this name.
fn parse_group<T: DeserializeOwned>(
    name: &str,
    value: &Value,
    wrap: fn(T) -> Request,
) -> Option<Result<Request, String>> {
    let error_of = |value: &Value| T::deserialize(value).err().map(|error| error.to_string());
    if error_of(&json!({ "type": name })).is_some_and(|error| error.starts_with("unknown variant")) {
        return None;
    }
    Some(T::deserialize(value).map(wrap).map_err(|error| {
        // serde does not report which field of a tagged enum is invalid. It is the one whose removal changes the error.
        let message = error.to_string();
        let is_invalid = |field: &&String| {
            let mut without = value.clone();
            without.as_object_mut().and_then(|fields| fields.remove(*field));
            *field != "type" && error_of(&without).as_ref() != Some(&message)
        };
        match value.as_object().and_then(|fields| fields.keys().find(is_invalid)) {
            Some(field) => format!("{field}: {message}"),
            None => message,
        }
    }))
}
