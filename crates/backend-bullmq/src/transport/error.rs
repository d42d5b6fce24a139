//! Converts Redis errors into messages that give the cause and the fix.

use crate::transport::address::Address;
use onceover_backend::{Error, ErrorKind};
use redis::{ErrorKind as RedisKind, RedisError, ServerError, Value};
use std::io;

/// The first version with `LPOS`.
pub const REDIS_MIN: &str = "6.0.6";
/// Ends the error for a server that closes a plain connection at the first request.
pub const TLS_HINT: &str = " If the server requires TLS, use rediss://.";

/// Converts an error while opening a socket.
pub fn from_connect(error: &io::Error, address: &Address) -> Error {
    let (cause, hint) = match error.kind() {
        io::ErrorKind::ConnectionRefused => {
            ("connection refused".to_owned(), " Check that Redis is running and that any tunnel is open.")
        }
        io::ErrorKind::TimedOut | io::ErrorKind::WouldBlock => ("the connection timed out".to_owned(), ""),
        _ => (error.to_string(), ""),
    };
    unreachable(format!("Cannot connect to {address}: {cause}.{}", announced_hint(address).as_deref().unwrap_or(hint)))
}

pub fn unresolved(address: &Address) -> Error {
    let hint = announced_hint(address).unwrap_or_else(|| " Check the host name.".to_owned());
    unreachable(format!("Cannot resolve host {}.{hint}", address.host()))
}

/// Converts an error on an open socket, or the error of a single command.
pub fn from_redis(error: &RedisError, address: &Address) -> Error {
    if let Some(code) = error.code() {
        return server_error(code, error.detail().unwrap_or_default(), address);
    }
    if error.is_timeout() {
        return unreachable(format!("The connection to {address} timed out."));
    }
    if matches!(error.kind(), RedisKind::Parse | RedisKind::UnexpectedReturnType) {
        return Error::new(
            ErrorKind::Other,
            format!(
                "{address} is not a Redis server. For a bunqueue or Onceover broker, put bunqueue:// before the address."
            ),
        );
    }
    unreachable(format!("The connection to {address} was closed."))
}

/// Converts an error on the first round trip of a connection without TLS.
pub fn from_first_request(error: &RedisError, address: &Address) -> Error {
    let mut converted = from_redis(error, address);
    if error.is_connection_dropped() {
        if address.is_announced {
            converted.message.push_str(" If a failover is in progress, try again after it.");
        }
        converted.message.push_str(TLS_HINT);
    }
    converted
}

/// Converts the response to `AUTH`. Its text is never shown, because the response to an unknown command repeats the arguments.
pub fn from_auth(error: &ServerError, address: &Address) -> Error {
    let detail = error.details().unwrap_or_default();
    let message = if detail.contains("without any password configured") || detail.contains("no password is set") {
        format!("{address} does not require a password, but one was provided. Connect without it.")
    } else if detail.starts_with("unknown command") {
        format!("{address} has disabled or renamed the AUTH command. Connect without a password.")
    } else if detail.starts_with("max number of clients") {
        return unreachable(format!("{address} has reached its maximum number of clients."));
    } else if error.code() == "DENIED" {
        return Error::new(
            ErrorKind::Forbidden,
            format!("{address} is in protected mode and accepts only local clients."),
        );
    } else if address.login.password.is_none() {
        format!(
            "{address} requires a password for this user, or has no such user. Add the password, or set REDISCLI_AUTH."
        )
    } else {
        format!("Authentication failed for {address}: wrong username or password.")
    };
    Error::new(ErrorKind::Unauthenticated, message)
}

/// Converts the response to `SELECT`.
pub fn from_select(error: &ServerError, address: &Address) -> Error {
    let (detail, server) = (error.details().unwrap_or_default(), &address.endpoint);
    let message = if detail.contains("out of range") {
        format!("{server} has no database {}. Check the number at the end of the address.", address.database())
    } else if detail.contains("cluster mode") {
        format!("{server} is a cluster node, which has only database 0. Remove the database from the address.")
    } else {
        return from_response(error, address);
    };
    Error::new(ErrorKind::InvalidInput, message)
}

/// Converts an error response within a pipeline.
pub fn from_response(error: &ServerError, address: &Address) -> Error {
    server_error(error.code(), error.details().unwrap_or_default(), address)
}

/// Returns the text of an error response after its code, or an empty string for any other response.
pub fn details(response: &Value) -> &str {
    if let Value::ServerError(error) = response { error.details().unwrap_or_default() } else { "" }
}

/// Returns whether a response says that the server cannot serve requests now, which says nothing about the data.
pub fn is_outage(response: &Value) -> bool {
    let codes = ["MOVED", "ASK", "TRYAGAIN", "CLUSTERDOWN", "LOADING", "MASTERDOWN", "BUSY", "NOAUTH"];
    matches!(response, Value::ServerError(error) if codes.contains(&error.code()))
}

/// Returns whether a response says that this user may not run the command on any key.
pub fn is_command_denied(response: &Value) -> bool {
    match response {
        Value::ServerError(error) => {
            error.code() == "NOPERM" && error.details().unwrap_or_default().contains("command")
        }
        _ => false,
    }
}

/// Returns whether a response says that a command is denied to this user, or that the server does not offer it.
pub fn is_unavailable(response: &Value) -> bool {
    let Value::ServerError(error) = response else { return false };
    let details = error.details().unwrap_or_default().to_lowercase();
    error.code() == "NOPERM"
        || ["unknown command", "unknown subcommand", "not allowed"].iter().any(|text| details.contains(text))
}

/// Returns whether a response says that this user may not run `EXEC`. Redis has then discarded the transaction.
pub fn is_exec_denied(response: &Value) -> bool {
    matches!(response, Value::ServerError(error) if error.code() == "EXECABORT" && details(response).contains("NOPERM"))
}

fn unreachable(message: String) -> Error {
    Error::new(ErrorKind::Unreachable, message)
}

fn announced_hint(address: &Address) -> Option<String> {
    address.is_announced.then(|| {
        format!(
            " The cluster or Sentinel announces this address. If the server is down, try again after the failover. \
             If it is behind a tunnel or NAT, add ?nat={}=HOST:PORT to your address.",
            address.endpoint
        )
    })
}

fn server_error(code: &str, detail: &str, address: &Address) -> Error {
    let (kind, text) = match code {
        "NOAUTH" => (
            ErrorKind::Unauthenticated,
            format!(
                "{address} requires a password. Use {}://:PASSWORD@HOST or set REDISCLI_AUTH.",
                if address.is_tls() { "rediss" } else { "redis" }
            ),
        ),
        "NOPERM" => (ErrorKind::Forbidden, explain_noperm(detail)),
        "ERR" if detail.starts_with("ACL failure in script") => (ErrorKind::Forbidden, explain_noperm(detail)),
        "ERR" if detail.contains("The user executing the script can't run this command") => (
            ErrorKind::Forbidden,
            "This Redis user may not run a command that the change needs. docs/bullmq.md lists the required permissions."
                .to_owned(),
        ),
        "EXECABORT" if detail.contains("NOPERM") => (ErrorKind::Forbidden, explain_noperm(detail)),
        "READONLY" => (
            ErrorKind::Forbidden,
            format!("{address} is a read-only replica. To make changes, connect to its primary."),
        ),
        "ASK" | "TRYAGAIN" => (
            ErrorKind::Unreachable,
            format!("The Redis cluster at {address} is resharding or unavailable. Try again once the queue's slot has moved."),
        ),
        "MOVED" | "CLUSTERDOWN" => {
            (ErrorKind::Unreachable, format!("The Redis cluster at {address} is resharding or unavailable: {detail}"))
        }
        "LOADING" | "MASTERDOWN" | "BUSY" => {
            (ErrorKind::Unreachable, format!("{address} is temporarily unavailable: {detail}"))
        }
        "ERR" if detail.starts_with("unknown command") && unknown_command(detail) == "LPOS" => (
            ErrorKind::Forbidden,
            format!("{address} has no LPOS command. This request needs Redis {REDIS_MIN} or later, with LPOS enabled."),
        ),
        "ERR" if detail.starts_with("unknown command") => {
            let command = unknown_command(detail);
            (
                ErrorKind::Forbidden,
                format!("{address} has disabled or renamed the {command} command, which this request needs."),
            )
        }
        "ERR" if detail.starts_with("max number of clients") => {
            (ErrorKind::Unreachable, format!("{address} has reached its maximum number of clients."))
        }
        _ => (ErrorKind::Other, format!("{address} returned an error: {code} {}.", detail.trim_end_matches('.'))),
    };
    Error::new(kind, text)
}

fn unknown_command(detail: &str) -> String {
    detail.split(['\'', '`']).nth(1).unwrap_or_default().to_uppercase()
}

/// Explains a `NOPERM` error about a command (`… has no permissions to run the 'scan' command`) or about keys.
pub fn explain_noperm(detail: &str) -> String {
    let command = detail.split('\'').nth(1).unwrap_or_default();
    match command {
        "scan" => "This Redis user does not have permission to list keys. Grant `+scan`.".to_owned(),
        "eval" | "del" | "watch" => {
            "This Redis user is read-only. docs/bullmq.md lists the permissions that changes need.".to_owned()
        }
        _ if !detail.contains("command") => {
            format!("This Redis user does not have permission to read these queues: {detail}")
        }
        other => format!(
            "This Redis user does not have permission to run `{other}`. Grant `+{other}`, and see docs/bullmq.md for the required permissions."
        ),
    }
}
