//! Finds the local broker, or starts a temporary one.

use super::Result;
use onceover_args::run::RunOptions;
use onceover_backend::{ErrorKind, System};
use onceover_connect::{AllQueues, ServerUrl, detect};
use onceover_terminal as terminal;
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use serde::Deserialize;
use std::io::{self, BufRead, BufReader};
use std::net::{Ipv4Addr, TcpStream};
use std::process::{Child, Command, Stdio};

const HOST: Ipv4Addr = Ipv4Addr::LOCALHOST;
/// The variables that a temporary broker inherits. Others, such as `HOST` and `HTTP_PORT`, are meant for the command.
const INHERITED: [&str; 6] = ["AUTH_TOKENS", "PATH", "TZ", "TZDIR", "LD_LIBRARY_PATH", "SystemRoot"];
const OTHER_PORT: &str = "Pass --port 0 to use a temporary broker.";

pub struct LocalBroker {
    pub port: u16,
    pub address: ServerUrl,
    /// Opened just before the command starts.
    pub server: AllQueues,
    pub temporary: Option<Temporary>,
}

/// An ephemeral broker. It stops when its stdin closes, so it cannot outlive this process.
pub struct Temporary(Child);

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct ReadyLine {
    port: u16,
    ui_url: String,
}

impl LocalBroker {
    pub async fn open(options: &RunOptions) -> Result<LocalBroker> {
        let mut port = options.port;
        let mut temporary = None;
        if !is_listening(port) {
            match Temporary::start(port) {
                Ok((broker, ready)) => {
                    port = ready.port;
                    temporary = Some(broker);
                    terminal::note(format!(
                        "Onceover: Started a temporary broker on port {port}. Web UI: {}",
                        ready.ui_url
                    ));
                }
                // Another `onceoverd run` was faster.
                Err(_) if is_listening(port) => {}
                Err(error) => return Err(format!("Cannot start a temporary broker: {error}").into()),
            }
        }
        let address = ServerUrl::broker((HOST, port).into());
        let is_broker = detect(address.clone(), true)
            .await
            .is_ok_and(|found| found.url.is_broker() && matches!(found.system, None | Some(System::Onceover)));
        if !is_broker {
            return Err(format!("The program on port {port} is not an Onceover broker. {OTHER_PORT}").into());
        }
        let address = address.or_password(options.token.clone());
        let server = AllQueues::open(&address).await.map_err(|error| match error.kind {
            ErrorKind::Unauthenticated => {
                format!("The broker on port {port} needs its token. Set AUTH_TOKENS, or pass --port 0.")
            }
            _ => format!("{error} {OTHER_PORT}"),
        })?;
        let Some(summary) = server.broker_summary().filter(|summary| summary.newest_add.is_some()) else {
            return Err(format!("The broker on port {port} is bunqueue or an older Onceover. {OTHER_PORT}").into());
        };
        if !summary.is_port_shared {
            super::warn(&format!("The broker does not serve BullMQ or Bull on port {port}. {OTHER_PORT}"));
        }
        Ok(LocalBroker { port, address, server, temporary })
    }

    /// Returns whether the hook may send a call site after its add. No test sets faults on a temporary broker.
    pub fn accepts_late_call_sites(&self) -> bool {
        self.temporary.is_some() || self.server.broker_summary().is_some_and(|summary| summary.accepts_late_call_sites)
    }

    /// Returns the environment variables that lead a program to the broker.
    pub fn variables(&self) -> Vec<(&'static str, String)> {
        let port = self.port;
        let mut variables = vec![
            ("REDIS_HOST", HOST.to_string()),
            ("REDIS_PORT", port.to_string()),
            ("ONCEOVER_PORT", port.to_string()),
        ];
        let mut login = String::new();
        if let Some(token) = self.address.password() {
            login = format!(":{}@", utf8_percent_encode(token, NON_ALPHANUMERIC));
            variables.extend(["REDIS_PASSWORD", "BUNQUEUE_TOKEN"].map(|name| (name, token.to_owned())));
        }
        variables.push(("REDIS_URL", format!("redis://{login}{HOST}:{port}")));
        variables
    }
}

fn is_listening(port: u16) -> bool {
    port != 0 && TcpStream::connect((HOST, port)).is_ok()
}

impl Temporary {
    fn start(port: u16) -> Result<(Temporary, ReadyLine)> {
        let mut command = Command::new(std::env::current_exe()?);
        command.args(["--ephemeral", "--json", "--exit-on-stdin-close", "--port", &port.to_string()]);
        command.env_clear().env("RUST_LOG", "off");
        command.envs(INHERITED.into_iter().filter_map(|name| Some((name, std::env::var_os(name)?))));
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
        // In its own process group, the broker survives Ctrl-C, so that the command can shut down and be summarized.
        #[cfg(unix)]
        std::os::unix::process::CommandExt::process_group(&mut command, 0);
        #[cfg(windows)]
        {
            const CREATE_NEW_PROCESS_GROUP: u32 = 0x200;
            std::os::windows::process::CommandExt::creation_flags(&mut command, CREATE_NEW_PROCESS_GROUP);
        }
        let mut broker = Temporary(command.spawn()?);
        let mut line = String::new();
        if let Some(output) = &mut broker.0.stdout {
            BufReader::new(output).read_line(&mut line)?;
        }
        if line.is_empty()
            && let Some(errors) = &mut broker.0.stderr
        {
            return Err(io::read_to_string(errors)?.trim().trim_start_matches("onceoverd: ").into());
        }
        Ok((broker, serde_json::from_str(&line)?))
    }
}

impl Drop for Temporary {
    fn drop(&mut self) {
        // This closes stdin first. Afterward, the port is free for the next command.
        let _ = self.0.wait();
    }
}
