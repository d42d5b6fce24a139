//! Builds the errors for frames without a readable command.
//!
//! Clients match responses only by `reqId`, so an error without it leaves them waiting until they time out. This module therefore looks for
//! `reqId` even if another field is unreadable, and names that field in the error.

use super::fields::Fields;
use crate::msgpack::read::Token;
use crate::msgpack::{Raw, Reader, Value};
use crate::request::{DecodeError, Decoded, ReqId};

/// Builds the result for a frame whose fields could not be read because of `error`.
pub fn invalid_fields(frame: &[u8], error: DecodeError) -> Decoded {
    let (mut req_id, mut cause) = (None, None);
    let mut reader = Reader::new(frame);
    let count = if let Ok(Token::Map(count)) = reader.token() { count } else { 0 };
    for _ in 0..count {
        let mut member = reader.clone();
        let (Ok(name), Ok(_)) = (reader.skip(), reader.skip()) else {
            cause = Some(DecodeError::bad_frame());
            break;
        };
        match member.pair() {
            Ok((Some(b"reqId"), value)) if !value.is_undefined() => req_id = Some(ReqId::new(value.bytes())),
            Ok(_) => {}
            Err(reason) => {
                let name =
                    if let Ok(Token::Str(name)) = Reader::new(name).token() { name } else { &b"the request"[..] };
                cause = Some(DecodeError::invalid(format!("{} {reason}", String::from_utf8_lossy(name))));
            }
        }
    }
    Decoded { req_id, ..without_command(cause.unwrap_or(error)) }
}

/// Builds the result for a value that is not a map: a bad frame if it is malformed or falsy in JavaScript, otherwise a bad command.
pub fn not_a_map(frame: &[u8]) -> Decoded {
    without_command(match Raw::parse(frame).map(Raw::value) {
        Err(_) | Ok(Value::Absent | Value::Nil | Value::Bool(false) | Value::Int(0) | Value::Str([])) => {
            DecodeError::bad_frame()
        }
        Ok(Value::Float(number)) if number == 0.0 || number.is_nan() => DecodeError::bad_frame(),
        Ok(Value::Bool(true) | Value::Int(_) | Value::Float(_) | Value::Str(_)) => DecodeError::bad_command(),
        Ok(Value::Bin(_) | Value::Ext(..) | Value::Array(_) | Value::Map(_)) => DecodeError::bad_command(),
    })
}

/// Builds the result for a map whose `cmd` is missing or falsy in JavaScript.
pub fn missing_command(fields: &Fields<'_>) -> Decoded {
    let req_id = fields.raw("reqId").filter(|raw| matches!(raw.value(), Value::Str(_)));
    Decoded { req_id: req_id.map(|raw| ReqId::new(raw.bytes())), ..without_command(DecodeError::bad_command()) }
}

fn without_command(error: DecodeError) -> Decoded {
    Decoded { req_id: None, cmd: None, result: Err(error), protocol2: false, unknown_options: Vec::new() }
}
