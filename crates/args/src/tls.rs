//! The TLS flags of the client commands, named as in `redis-cli`.

use crate::{Env, Result};
use clap::{Args, Command};
use onceover_broker::common::config::parse_path;
use onceover_connect::{ServerUrl, TlsOptions};

const HEADING: &str = "TLS options (each implies --tls)";

#[derive(Args, Default)]
pub(crate) struct TlsArgs {
    /// Connect with TLS
    #[arg(long = "tls", display_order = 110, help_heading = HEADING)]
    use_tls: bool,
    /// Trust this CA or self-signed certificate instead of the system's CAs
    #[arg(long, alias = "cacertdir", value_name = "FILE", display_order = 111, help_heading = HEADING)]
    cacert: Option<String>,
    /// Client certificate, in PEM format
    #[arg(long = "cert", alias = "tls-cert", value_name = "FILE", display_order = 112, help_heading = HEADING)]
    client_cert: Option<String>,
    /// Private key of the client certificate
    #[arg(long = "tls-key", value_name = "FILE", display_order = 113, help_heading = HEADING)]
    client_key: Option<String>,
    /// Server name to send, and to expect in the certificate
    #[arg(long, value_name = "NAME", display_order = 114, help_heading = HEADING)]
    sni: Option<String>,
    /// Do not verify the server's certificate
    #[arg(long, display_order = 115, help_heading = HEADING)]
    insecure: bool,
}

impl TlsArgs {
    /// Adds the flags to an address. They replace its own TLS options.
    pub fn apply(&self, mut url: ServerUrl, env: Env) -> Result<ServerUrl> {
        // A flag without its value takes the address that follows it, and a later error would repeat the password.
        let values = [&self.cacert, &self.client_cert, &self.client_key, &self.sni];
        if values.into_iter().flatten().any(|value| value.contains("://")) {
            return Err(
                "--cacert, --cert and --key take a file, and --sni takes a host name, but a URL was given.".into()
            );
        }
        let path = |flag, value: &Option<String>| value.as_ref().map(|value| parse_path(flag, value, &env)).transpose();
        let options = TlsOptions {
            cacert: path("--cacert", &self.cacert)?,
            cert: path("--cert", &self.client_cert)?,
            key: path("--key", &self.client_key)?,
            sni: self.sni.clone(),
            insecure: self.insecure,
        };
        if self.use_tls || options != TlsOptions::default() {
            url.use_tls(options)?;
        }
        if url.tls().is_some_and(|tls| tls.key.is_some() && tls.cert.is_none()) {
            return Err(
                "--key and --tls-key name the private key of a TLS client certificate, so --cert is required.".into()
            );
        }
        Ok(url)
    }
}

/// Adapts the flags to `serve`, where they apply to ADDRESS, and where `--tls-cert` and `--tls-key` are the broker's own.
pub(crate) fn beside_broker_flags(command: Command) -> Command {
    command.mut_args(|arg| {
        if arg.get_help_heading() != Some(HEADING) {
            return arg;
        }
        let arg = arg.requires("address").help_heading("TLS options for ADDRESS (each implies --tls)");
        match arg.get_id().as_str() {
            "client_cert" => arg.alias(None),
            "client_key" => arg.long("key"),
            _ => arg,
        }
    })
}

/// Makes `--key` an alias of `--tls-key`, unless the command uses `--key` for a deduplication key.
pub(crate) fn with_key_alias(command: Command) -> Command {
    if command.get_arguments().any(|arg| arg.get_long() == Some("key")) {
        return command;
    }
    command.mut_args(|arg| if arg.get_id() == "client_key" { arg.visible_alias("key") } else { arg })
}
