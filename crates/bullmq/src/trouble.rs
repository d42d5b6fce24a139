//! What went wrong between Redis and us, in words that say what helps.

use crate::address::Address;
use onceover_place::{Cause, Failure};
use redis::{ErrorKind, RedisError, ServerError, Value};

/// Of a connection, or of the answer to a single command.
pub fn told(error: &RedisError, address: &Address) -> Failure {
    let text = error.to_string();
    if error.kind() == ErrorKind::AuthenticationFailed {
        return login(&text, address);
    }
    if let Some(code) = error.code() {
        return refused(code, error.detail().unwrap_or_default(), address);
    }
    let unreachable = |text: String| Failure::new(Cause::Unreachable, text);
    if text.contains("UnknownIssuer") {
        let text = format!(
            "Nobody this system trusts vouches for the certificate of {address}. Name the file of its certificate in SSL_CERT_FILE."
        );
        return Failure::new(Cause::Other, text);
    }
    if text.contains("certificate") {
        return Failure::new(Cause::Other, format!("The certificate of {address} cannot be used: {text}."));
    }
    if error.is_connection_refusal() {
        return unreachable(format!("Nothing listens at {address}. Is Redis running there, or a tunnel missing?"));
    }
    if text.contains("lookup address") || text.contains("resolve") {
        return unreachable(format!("There is no machine called {}.", address.host()));
    }
    let is_silent = error.is_timeout();
    if is_silent && address.is_tls() {
        return unreachable(format!("{address} does not answer to TLS. If it speaks without it, write redis://."));
    }
    if is_silent {
        return unreachable(format!("{address} does not answer."));
    }
    if matches!(error.kind(), ErrorKind::Parse | ErrorKind::UnexpectedReturnType) {
        return Failure::new(Cause::Other, format!("What answers at {address} is no Redis."));
    }
    if address.is_tls() && text.contains("InvalidContentType") {
        return Failure::new(Cause::Other, format!("{address} does not speak TLS. Write redis://."));
    }
    let hint = if address.is_tls() { "" } else { " If it wants TLS, write rediss://." };
    unreachable(format!("The connection to {address} was closed.{hint}"))
}

/// Of one answer among many.
pub fn of_answer(error: &ServerError, address: &Address) -> Failure {
    refused(error.code(), error.details().unwrap_or_default(), address)
}

/// Whether an answer says that this user may not use a command at all, with any key.
pub fn lacks_command(answer: &Value) -> bool {
    match answer {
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

fn login(text: &str, address: &Address) -> Failure {
    let text = match text {
        text if text.contains("without any password configured") => {
            format!("{address} has no password, but one was given.")
        }
        _ => format!("User name or password is wrong at {address}."),
    };
    Failure::new(Cause::Password, text)
}

fn refused(code: &str, detail: &str, address: &Address) -> Failure {
    let (cause, text) = match code {
        "NOAUTH" => (Cause::Password, format!("{address} wants a password: redis://:PASSWORD@HOST, or REDISCLI_AUTH.")),
        "WRONGPASS" => return login(detail, address),
        "NOPERM" => (Cause::Forbidden, rights(detail)),
        "READONLY" => {
            (Cause::Forbidden, format!("{address} is a replica. To change something, connect to its primary."))
        }
        "MOVED" | "ASK" | "CLUSTERDOWN" => {
            (Cause::Unreachable, format!("The cluster of {address} is rearranging its queues: {detail}"))
        }
        "LOADING" | "MASTERDOWN" | "BUSY" | "TRYAGAIN" => {
            (Cause::Unreachable, format!("{address} cannot answer yet: {detail}"))
        }
        _ => (Cause::Other, format!("{address} answered: {code} {detail}")),
    };
    Failure::new(cause, text)
}

/// `… has no permissions to run the 'scan' command`, or about keys.
fn rights(detail: &str) -> String {
    let command = detail.split('\'').nth(1).unwrap_or_default();
    match command {
        "scan" => "This user may not list keys (`+scan`).".to_owned(),
        "eval" | "del" | "watch" => "This user may only look.".to_owned(),
        "" => format!("This user may not read these queues: {detail}"),
        other => format!("This user lacks the right to `{other}`. docs/attach.md lists the rights that are needed."),
    }
}
