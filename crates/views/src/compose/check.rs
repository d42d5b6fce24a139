//! Checks the adds that a user has composed or pasted.

use super::draft;
use crate::api::new_add::NewAdd;
use crate::api::view::{Chip, DryRun, ParsedAdd};
use crate::payload;
use onceover_engine::api::command::Command;
use onceover_engine::model::key::DecisionCode;
use onceover_wire::decode;
use onceover_wire::long_integer::exact_payload;
use onceover_wire::msgpack::{Raw, Value};
use onceover_wire::request::{DecodeErrorKind, Request};

/// Parses the JSON text of a PUSH command into a draft, and lists the fields that the decoder ignores.
pub fn parse_command(text: &str, origin: Option<u64>) -> ParsedAdd {
    let base = ParsedAdd { revision: 0, add: None, error: None, ignored: Vec::new() };
    let command = match payload::parse_exact(text, None) {
        Ok(command) => command,
        Err(error) => return ParsedAdd { error: Some(format!("This is not valid JSON: {}", error.0)), ..base },
    };
    let Ok(Value::Map(fields)) = Raw::parse(&command).map(Raw::value) else {
        return ParsedAdd { error: Some("The command must be an object.".to_owned()), ..base };
    };
    let ignored = onceover_wire::schema::unknown_options("PUSH", fields);
    let decoded = match decode(&command).result {
        Ok(Request::Engine(Command::Push { add, .. })) => Ok(add),
        Ok(_) => Err("cmd must be \"PUSH\"".to_owned()),
        Err(error) if error.kind == DecodeErrorKind::Invalid => Err(error.text),
        Err(_) => Err("cmd must be \"PUSH\"".to_owned()),
    };
    match decoded {
        Ok(add) => {
            let data_text = add.data.as_deref().and_then(|data| payload::edit(&exact_payload(&add, data)));
            let data_text = Some(data_text.unwrap_or_default());
            ParsedAdd { add: Some(NewAdd { origin, data_text, ..draft::options(&add) }), ignored, ..base }
        }
        Err(error) => ParsedAdd { error: Some(error), ignored, ..base },
    }
}

/// Why an add cannot be sent.
#[derive(Debug, PartialEq, Eq)]
pub struct Invalid {
    /// The option's name in the protocol.
    pub field: Option<String>,
    pub message: String,
}

impl Invalid {
    pub fn new(field: &str, message: String) -> Invalid {
        Invalid { field: Some(field.to_owned()), message }
    }
}

/// Builds the result for an add that fails validation before it reaches the engine.
pub fn invalid(revision: u64, now: i64, Invalid { field, message: why }: Invalid) -> DryRun {
    DryRun {
        revision,
        now,
        decision: DecisionCode::RejectedInvalid,
        chip: Chip::Rejected,
        warn: true,
        field,
        reason: why.clone(),
        why,
        ..DryRun::default()
    }
}
