//! The broker flags that both programs accept, and how they combine with the environment.

use crate::choice::parse_choice;
use crate::{Env, Result, environment};
use clap::{Arg, Args, ValueHint};
use onceover_broker::Explainer;
use onceover_broker::common::config::{
    BrokerConfig, DataLocation, DedupWindow, data_file, default_data_folder, parse_completed_max,
    parse_connections_max, parse_host, parse_path, parse_port, tls_files,
};
use onceover_maintenance::TargetFlags;
use onceover_views::text::decision::logged_sentence;
use std::net::IpAddr;

/// The environment variables that both programs read, for their help pages.
pub const ENVIRONMENT_HELP: &str = "\
Environment variables (flags take precedence):
  HOST                     Same as --host
  TCP_PORT                 Same as --port
  HTTP_PORT                Same as --ui-port
  TLS_CERT_FILE            Same as --tls-cert
  TLS_KEY_FILE             Same as --tls-key
  MAX_CONNECTIONS          Same as --max-connections
  MAX_COMPLETED_JOBS       Same as --max-completed-jobs
  BUNQUEUE_DATA_PATH       Path of the database file, or :memory: (same as --ephemeral)
  DATA_PATH                Used if BUNQUEUE_DATA_PATH is not set
  AUTH_TOKENS              Comma-separated tokens. Clients must authenticate with one of them
  TCP_IDLE_TIMEOUT_MS      Timeout for a partly received request; 0 disables it [default: 60000]
  RATE_LIMIT_MAX_REQUESTS  Maximum requests per connection in each window [default: unlimited]
  RATE_LIMIT_WINDOW_MS     Length of the rate limit window [default: 60000]
  WEBHOOK_MAX_RETRIES      Maximum number of webhook delivery attempts [default: 3]
  WEBHOOK_RETRY_DELAY_MS   Delay before the first webhook retry [default: 1000]
  WEBHOOK_STRICT           If true, reject webhooks that point to localhost or a private network
  CORS_ALLOW_ORIGIN        Comma-separated origins that can use the HTTP API, or * for all
  ONCEOVER_ACTIVITY_LOG    Path of the activity log, or off
  ONCEOVER_SAVED_JOBS      Path of the file with copies of removed jobs, or off
  RUST_LOG                 Log level: error, warn, info or debug. Logs go to stderr [default: info]";

pub trait ArgExt {
    /// Defines a broker setting. Its value can be any text, even another flag, and the last occurrence wins.
    fn setting(self, value_name: &'static str) -> Arg;
}

impl ArgExt for Arg {
    fn setting(self, value_name: &'static str) -> Arg {
        let id = self.get_id().clone();
        self.value_name(value_name).allow_hyphen_values(true).overrides_with(id)
    }
}

/// The flags that identify a broker.
#[derive(Args)]
pub struct Location {
    /// IP address to listen on. A non-loopback address requires
    /// AUTH_TOKENS [default: 127.0.0.1]
    #[arg(long, setting("ADDR"), verbatim_doc_comment, value_parser = |text: &str| parse_host("--host", text))]
    pub host: Option<IpAddr>,
    /// Port for clients, or 0 for any free port [default: 6789]
    #[arg(long, setting("PORT"), value_parser = |text: &str| parse_port("--port", text))]
    pub port: Option<u16>,
    /// Folder that contains onceover.db
    /// [default on Linux: ~/.local/share/onceover]
    #[arg(long, setting("FOLDER"), verbatim_doc_comment, value_hint = ValueHint::DirPath)]
    pub data: Option<String>,
}

impl Location {
    pub fn data_place(&self, env: Env) -> Result<DataLocation> {
        const NO_HOME: &str =
            "cannot choose a data folder because the current user has no home folder. Specify one with --data FOLDER.";
        if let Some(folder) = &self.data {
            return Ok(DataLocation::from_path(parse_path("--data", folder, &env)?, DataLocation::Folder));
        }
        Ok(match data_file(&env)? {
            Some(file) => DataLocation::from_path(file, DataLocation::File),
            None => DataLocation::Folder(default_data_folder(env).ok_or(NO_HOME)?),
        })
    }

    pub fn target(&self, has_ui_address: bool) -> TargetFlags {
        TargetFlags { has_data: self.data.is_some(), host: self.host, port: self.port, has_ui_address }
    }
}

/// The flags that configure a broker.
#[derive(Args)]
pub struct BrokerFlags {
    #[command(flatten)]
    pub location: Location,
    /// Keep all data in memory and enable the /testing routes. Uses
    /// random ports unless you set --port or --ui-port
    #[arg(long, verbatim_doc_comment, overrides_with = "ephemeral")]
    pub ephemeral: bool,
    /// The server's certificate chain, in PEM format. Turns on TLS
    #[arg(long, setting("FILE"), value_hint = ValueHint::FilePath)]
    tls_cert: Option<String>,
    /// Private key for the certificate, in PEM format
    #[arg(long, setting("FILE"), value_hint = ValueHint::FilePath)]
    tls_key: Option<String>,
    /// Maximum number of client connections. Capped by the
    /// open-file limit [default: 10000]
    #[arg(long, setting("N"), verbatim_doc_comment)]
    #[arg(value_parser = |text: &str| parse_connections_max("--max-connections", text))]
    max_connections: Option<usize>,
    /// Number of completed jobs to keep across all queues. The oldest
    /// are removed first [default: 100000]
    #[arg(long, setting("N"), verbatim_doc_comment)]
    #[arg(value_parser = |text: &str| parse_completed_max("--max-completed-jobs", text))]
    max_completed_jobs: Option<usize>,
    /// How long to hold a key that has a TTL:
    ///   'ttl'         for the full TTL (default)
    ///   'until-done'  until the job finishes or the TTL expires,
    ///                 whichever comes first
    #[arg(long, setting("WHEN"), verbatim_doc_comment, value_parser = parse_dedup_window)]
    pub dedup_window: Option<DedupWindow>,
    /// Port for the web UI and the HTTP API, or 0 for any free port
    /// [default: 6790, or a free port if 6790 is in use]
    #[arg(long, setting("PORT"), verbatim_doc_comment, value_parser = |text: &str| parse_port("--ui-port", text))]
    pub ui_port: Option<u16>,
    /// Do not serve the web UI or the HTTP API
    #[arg(long)]
    pub no_ui: bool,
    /// Do not serve Redis clients such as BullMQ on the broker's port
    #[arg(long)]
    no_redis: bool,
    /// With --ephemeral, print the listening addresses as one line of JSON
    #[arg(long, overrides_with = "json")]
    pub json: bool,
}

impl BrokerFlags {
    /// Returns where the data is kept. `--ephemeral` takes precedence over the environment.
    pub fn data_place(&self, env: Env) -> Result<DataLocation> {
        let is_implied = self.ephemeral && self.location.data.is_none();
        match if is_implied { DataLocation::Memory } else { self.location.data_place(env)? } {
            DataLocation::Memory => Ok(DataLocation::Memory),
            _ if self.ephemeral => {
                Err("--ephemeral cannot be used with --data, because an ephemeral broker has no data folder.".into())
            }
            // `onceoverd --json` is more likely a forgotten command than a request to start the user's own broker.
            _ if self.json => Err("--json can be used here only to start a broker with --ephemeral.".into()),
            place => Ok(place),
        }
    }

    /// Returns whether a flag, rather than the environment or a default, says where the data is kept.
    pub fn has_data(&self) -> bool {
        self.ephemeral || self.location.data.is_some()
    }

    pub fn target(&self, has_ui_host: bool) -> TargetFlags {
        TargetFlags { has_data: self.has_data(), ..self.location.target(has_ui_host || self.ui_port.is_some()) }
    }

    /// Combines the flags, the environment and the defaults, in that order of precedence.
    pub fn config(&self, data: DataLocation, env: Env) -> Result<BrokerConfig> {
        let cert = environment::file(("--tls-cert", self.tls_cert.as_deref()), env, "TLS_CERT_FILE")?;
        let key = environment::file(("--tls-key", self.tls_key.as_deref()), env, "TLS_KEY_FILE")?;
        let connections_max =
            environment::flag_or(self.max_connections, env, "MAX_CONNECTIONS", parse_connections_max)?;
        let completed_max =
            environment::flag_or(self.max_completed_jobs, env, "MAX_COMPLETED_JOBS", parse_completed_max)?;
        let defaults = BrokerConfig::new(data);
        let default_port = if defaults.data == DataLocation::Memory { 0 } else { defaults.port };
        Ok(BrokerConfig {
            host: environment::host(self.location.host, env)?.unwrap_or(defaults.host),
            port: environment::client_port(self.location.port, env)?.unwrap_or(default_port),
            auth_tokens: environment::auth_tokens(env),
            tls: tls_files(cert, key)?,
            connections_max: connections_max.unwrap_or(defaults.connections_max),
            completed_max: completed_max.unwrap_or(defaults.completed_max),
            connection: environment::connection_settings(env)?,
            webhooks: environment::webhook_settings(env)?,
            dedup_window: self.dedup_window.unwrap_or(defaults.dedup_window),
            explainer: Some(Explainer { why: logged_sentence, command: onceover_views::compose::send::command }),
            serves_redis: !self.no_redis,
            ..defaults
        })
    }
}

/// Returns the HTTP port to try if none is specified. An ephemeral broker leaves the usual one to the user's own broker.
pub fn default_http_port(data: &DataLocation) -> u16 {
    if *data == DataLocation::Memory { 0 } else { onceover_broker::http_config::PORT_DEFAULT }
}

fn parse_dedup_window(text: &str) -> Result<DedupWindow, String> {
    parse_choice("--dedup-window", text, &[("ttl", DedupWindow::Ttl), ("until-done", DedupWindow::UntilDone)])
}
