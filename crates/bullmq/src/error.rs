//! Converts Redis errors into messages that give the cause and the fix.

use crate::address::Address;
use onceover_backend::{Error, ErrorKind};
use redis::{ErrorKind as RedisKind, RedisError, ServerError, Value};

/// Converts a connection error, or the error of a single command.
pub fn from_redis(error: &RedisError, address: &Address) -> Error {
    let text = error.to_string();
    if error.kind() == RedisKind::AuthenticationFailed {
        return auth_error(&text, address);
    }
    if let Some(code) = error.code() {
        return server_error(code, error.detail().unwrap_or_default(), address);
    }
    let unreachable = |text: String| Error::new(ErrorKind::Unreachable, text);
    if text.contains("UnknownIssuer") {
        let text = format!(
            "The TLS certificate of {address} is not signed by a trusted CA. Set SSL_CERT_FILE to the CA's certificate file."
        );
        return Error::new(ErrorKind::Other, text);
    }
    if text.contains("certificate") {
        return Error::new(ErrorKind::Other, format!("The TLS certificate of {address} was rejected: {text}."));
    }
    if error.is_connection_refusal() {
        return unreachable(format!(
            "Cannot connect to {address}: connection refused. Check that Redis is running and that any tunnel is open."
        ));
    }
    if text.contains("lookup address") || text.contains("resolve") {
        return unreachable(format!("Cannot resolve host {}. Check the host name.", address.host()));
    }
    let is_timeout = error.is_timeout();
    if is_timeout && address.is_tls() {
        return unreachable(format!(
            "The TLS connection to {address} timed out. If the server does not use TLS, use redis://."
        ));
    }
    if is_timeout {
        return unreachable(format!("The connection to {address} timed out."));
    }
    if matches!(error.kind(), RedisKind::Parse | RedisKind::UnexpectedReturnType) {
        return Error::new(ErrorKind::Other, format!("{address} is not a Redis server."));
    }
    if address.is_tls() && text.contains("InvalidContentType") {
        return Error::new(ErrorKind::Other, format!("{address} does not support TLS. Use redis://."));
    }
    let hint = if address.is_tls() { "" } else { " If the server requires TLS, use rediss://." };
    unreachable(format!("The connection to {address} was closed.{hint}"))
}

/// Converts an error response within a pipeline.
pub fn from_response(error: &ServerError, address: &Address) -> Error {
    server_error(error.code(), error.details().unwrap_or_default(), address)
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

fn auth_error(text: &str, address: &Address) -> Error {
    let text = match text {
        text if text.contains("without any password configured") => {
            format!("{address} does not require a password, but one was provided. Connect without it.")
        }
        _ => format!("Authentication failed for {address}: wrong username or password."),
    };
    Error::new(ErrorKind::Unauthenticated, text)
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
        "WRONGPASS" => return auth_error(detail, address),
        "NOPERM" => (ErrorKind::Forbidden, explain_noperm(detail)),
        "READONLY" => (
            ErrorKind::Forbidden,
            format!("{address} is a read-only replica. To make changes, connect to its primary."),
        ),
        "MOVED" | "ASK" | "CLUSTERDOWN" => {
            (ErrorKind::Unreachable, format!("The Redis cluster at {address} is resharding or unavailable: {detail}"))
        }
        "LOADING" | "MASTERDOWN" | "BUSY" | "TRYAGAIN" => {
            (ErrorKind::Unreachable, format!("{address} is temporarily unavailable: {detail}"))
        }
        _ => (ErrorKind::Other, format!("{address} returned an error: {code} {detail}")),
    };
    Error::new(kind, text)
}

/// Explains a `NOPERM` error about a command (`… has no permissions to run the 'scan' command`) or about keys.
fn explain_noperm(detail: &str) -> String {
    let command = detail.split('\'').nth(1).unwrap_or_default();
    match command {
        "scan" => "This Redis user does not have permission to list keys. Grant `+scan`.".to_owned(),
        "eval" | "del" | "watch" => "This Redis user is read-only.".to_owned(),
        "" => format!("This Redis user does not have permission to read these queues: {detail}"),
        other => format!(
            "This Redis user does not have permission to run `{other}`. See docs/bullmq.md for the required permissions."
        ),
    }
}
