//! Selects the server for a client command, from ADDRESS, `--host`, `--port` and the environment.

use crate::client::{KeysOptions, Operation, Request};
use crate::jobs::JobsOptions;
use crate::queue::QueuesOptions;
use crate::saved::SavedOptions;
use crate::tls::TlsArgs;
use crate::{Env, Result, environment};
use clap::Args;
use onceover_broker::common::config::{PORT_DEFAULT, parse_host, parse_port};
use onceover_connect::{AddressError, ServerUrl, TlsOptions, broker_address};
use std::net::{IpAddr, Ipv4Addr, SocketAddr};

/// Returns whether a word is a server address that contains a password or token.
fn has_secret(word: &str) -> bool {
    match ServerUrl::parse(word) {
        _ if !word.contains("://") => false,
        Ok(url) => url.has_secret(),
        Err(AddressError::Scheme | AddressError::Postgres) => false,
        Err(_) => ["@", "pass", "token="].iter().any(|part| word.contains(part)),
    }
}

/// Parses `--queue`. Without its value, the flag takes the address that follows it, and a later error would repeat the password.
pub(crate) fn parse_queue(text: &str) -> Result<String, &'static str> {
    if has_secret(text) {
        Err("--queue takes the name of a queue, but an address was given.")
    } else {
        Ok(text.to_owned())
    }
}

/// Returns whether a word that was given as ADDRESS could be the name of a queue or the ID of a job instead.
fn could_be_name(word: &str) -> bool {
    let has_port = word.rsplit_once(':').is_some_and(|(_, port)| port.bytes().all(|byte| byte.is_ascii_digit()));
    let is_host = word == "localhost" || word.matches('.').count() > 1;
    !word.is_empty()
        && !has_port
        && !is_host
        && word.chars().all(|character| character.is_alphanumeric() || "-_.:{}".contains(character))
}

/// Says what to write instead of a name that was taken for ADDRESS.
fn address_hint(operation: &Operation) -> &'static str {
    match operation {
        Operation::Keys(KeysOptions { queue: None, .. })
        | Operation::Adds { queue: None, .. }
        | Operation::Queues(QueuesOptions { queue: None, .. })
        | Operation::Jobs(JobsOptions { queue: None, .. }) => "If you meant a queue, pass its name with --queue.",
        Operation::Jobs(_) => "If you meant a job, pass its ID with --id.",
        Operation::BringBack(SavedOptions { id: None, .. }) => "If you meant a job, pass its ID with --removed.",
        _ => "The first argument is the server's address. Omit it to use the local broker.",
    }
}

/// The arguments that every client command has.
#[derive(Args)]
pub(crate) struct ServerArgs {
    /// Server to connect to [default: the local broker]
    address: Option<String>,
    /// Print one JSON object per line
    #[arg(long, display_order = 100)]
    pub json: bool,
    /// IP address of the local broker [default: 127.0.0.1]
    #[arg(long, value_name = "ADDR", display_order = 101)]
    host: Option<String>,
    /// Port of the local broker [default: 6789]
    #[arg(long, display_order = 102)]
    port: Option<String>,
    /// Do not save copies of deleted jobs on this computer
    #[arg(long, hide = true, display_order = 99)]
    no_save: bool,
    #[command(flatten)]
    tls: TlsArgs,
    #[arg(skip)]
    has_address_as_operand: bool,
}

impl ServerArgs {
    /// Returns the operand of `[ADDRESS] OPERAND`. A single positional argument is the operand, unless it is a URL with a password,
    /// because messages repeat keys, IDs and queue names.
    pub fn take_operand(&mut self, second: Option<String>) -> Option<String> {
        if second.is_some() {
            return second;
        }
        let word = self.address.take_if(|word| !has_secret(word))?;
        // The URL of a web page is a common key.
        self.has_address_as_operand =
            word.contains("://") && !word.starts_with("http") && ServerUrl::parse(&word).is_ok();
        Some(word)
    }

    pub fn request(&self, operation: Operation, env: Env) -> Result<Request> {
        let address_hint = self.address.as_deref().is_some_and(could_be_name).then(|| address_hint(&operation));
        let address = self.tls.apply(self.select(address_hint, env)?, env)?;
        Ok(Request {
            address,
            no_save: self.no_save,
            address_hint,
            is_default_address: self.address.is_none(),
            has_address_as_operand: self.has_address_as_operand,
            operation,
        })
    }

    fn select(&self, hint: Option<&str>, env: Env) -> Result<ServerUrl> {
        let port = self.port.as_ref().map(|port| parse_port("--port", port)).transpose()?;
        let Some(typed) = &self.address else {
            let host = self.host.as_ref().map(|host| parse_host("--host", host)).transpose()?;
            let host = environment::host(host, env)?.unwrap_or(IpAddr::V4(Ipv4Addr::LOCALHOST));
            let address = SocketAddr::new(host, environment::client_port(port, env)?.unwrap_or(PORT_DEFAULT));
            let mut url = with_default_password(ServerUrl::broker(address), env)?;
            // On loopback, TLS is detected. Elsewhere, the token must not be sent before the certificate is verified.
            if !host.is_loopback()
                && !host.is_unspecified()
                && let Some(file) = environment::file(("--cacert", None), env, "TLS_CERT_FILE")?
            {
                url.use_tls(TlsOptions { cacert: Some(file.path), ..TlsOptions::default() })?;
            }
            return Ok(url);
        };
        let mut url = match (ServerUrl::parse(typed), hint) {
            (Err(error), Some(hint)) => return Err(format!("invalid ADDRESS: {error} {hint}").into()),
            (parsed, _) => parsed?,
        };
        let conflict = |flag| format!("{flag} and ADDRESS refer to different servers. Pass only one of them.").into();
        if self.host.as_ref().is_some_and(|host| !url.has_host(host)) {
            return Err(conflict("--host"));
        }
        if port.is_some_and(|port| !url.default_port(port)) {
            return Err(conflict("--port"));
        }
        with_default_password(url, env)
    }
}

/// Completes an address that has no password or token with the one from the environment.
pub(crate) fn with_default_password(url: ServerUrl, env: Env) -> Result<ServerUrl> {
    if !url.is_broker() {
        let url = url.or_password(environment::redis_password(env));
        return Ok(url.or_sentinel_password(environment::text(env, "REDIS_SENTINEL_PASSWORD")));
    }
    let url = url.or_password(environment::auth_tokens(env).into_iter().next());
    // An incomplete link is a usage error.
    broker_address(&url)?;
    Ok(url)
}
