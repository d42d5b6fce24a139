//! Reads environment variables. Each is read only when its value is needed, so an unused variable cannot cause an error.
//!
//! The names are bunqueue's, so that a script that starts a bunqueue server can start this broker instead.

use crate::{Env, Result};
use onceover_broker::common::config::{
    ConfigError, ConnSettings, NamedFile, RateLimit, WebhookSettings, parse_flag, parse_host, parse_number, parse_path,
    parse_port,
};
use std::net::IpAddr;
use std::time::Duration;

const RATE_WINDOW_DEFAULT: Duration = Duration::from_secs(60);
/// How a compiler's target name, such as `x86_64-conda-linux-gnu`, can start.
const ARCHITECTURES: [&str; 9] = ["x86_64", "i386", "i686", "aarch64", "arm", "powerpc", "ppc64", "riscv", "s390x"];

/// Returns a variable without surrounding whitespace. An empty variable counts as unset.
pub fn text(env: Env, name: &str) -> Option<String> {
    env(name).map(|value| value.trim().to_owned()).filter(|value| !value.is_empty())
}

/// Returns the flag's value if it was given. Otherwise parses the variable.
pub fn flag_or<T>(
    flag: Option<T>,
    env: Env,
    name: &'static str,
    parse: impl FnOnce(&'static str, &str) -> Result<T, ConfigError>,
) -> Result<Option<T>> {
    match flag {
        Some(value) => Ok(Some(value)),
        None => Ok(text(env, name).map(|value| parse(name, &value)).transpose()?),
    }
}

/// Returns `--host`, or else `HOST`. conda sets `HOST` to its compiler's target, which is ignored.
pub fn host(flag: Option<IpAddr>, env: Env) -> Result<Option<IpAddr>> {
    let is_target =
        |value: &str| value.matches('-').count() >= 2 && ARCHITECTURES.iter().any(|name| value.starts_with(name));
    let env = |name: &str| text(env, name).filter(|value| !is_target(value));
    flag_or(flag, &env, "HOST", parse_host).map_err(|error| format!("{error} Unset it, or pass --host.").into())
}

/// Returns `--port`, or else `TCP_PORT`.
pub fn client_port(flag: Option<u16>, env: Env) -> Result<Option<u16>> {
    flag_or(flag, env, "TCP_PORT", parse_port)
}

/// Returns `--ui-port`, or else `HTTP_PORT`.
pub fn http_port(flag: Option<u16>, env: Env) -> Result<Option<u16>> {
    flag_or(flag, env, "HTTP_PORT", parse_port)
}

pub fn auth_tokens(env: Env) -> Vec<String> {
    let tokens = env("AUTH_TOKENS").unwrap_or_default();
    tokens.split(',').map(str::trim).filter(|token| !token.is_empty()).map(str::to_owned).collect()
}

/// Returns `REDISCLI_AUTH`. Only a line ending is trimmed, because spaces can be part of a password.
pub fn redis_password(env: Env) -> Option<String> {
    env("REDISCLI_AUTH").map(|value| value.trim_end_matches(['\r', '\n']).to_owned()).filter(|value| !value.is_empty())
}

/// Returns the file that a flag names, or else a variable.
pub fn file((flag, value): (&'static str, Option<&str>), env: Env, name: &'static str) -> Result<Option<NamedFile>> {
    let named = |setting, text: &str| parse_path(setting, text, &env).map(|path| NamedFile { setting, path });
    flag_or(value.map(|value| named(flag, value)).transpose()?, env, name, named)
}

fn number(env: Env, name: &'static str, bounds: (u32, u32)) -> Result<Option<u32>> {
    flag_or(None, env, name, |name, value| parse_number(name, value, bounds))
}

fn millis(env: Env, name: &'static str, bounds: (u32, u32)) -> Result<Option<Duration>> {
    Ok(number(env, name, bounds)?.map(|millis| Duration::from_millis(millis.into())))
}

/// Unlike in bunqueue, there is no rate limit by default.
pub fn connection_settings(env: Env) -> Result<ConnSettings> {
    let rate_limit = match number(env, "RATE_LIMIT_MAX_REQUESTS", (0, u32::MAX))? {
        None | Some(0) => None,
        Some(frames_max) => {
            let window = millis(env, "RATE_LIMIT_WINDOW_MS", (1, u32::MAX))?.unwrap_or(RATE_WINDOW_DEFAULT);
            Some(RateLimit { frames_max, window })
        }
    };
    let timeout = millis(env, "TCP_IDLE_TIMEOUT_MS", (0, u32::MAX))?.or(ConnSettings::default().partial_frame_timeout);
    Ok(ConnSettings { partial_frame_timeout: timeout.filter(|timeout| !timeout.is_zero()), rate_limit })
}

/// As in bunqueue, `WEBHOOK_MAX_RETRIES` includes the first attempt.
pub fn webhook_settings(env: Env) -> Result<WebhookSettings> {
    let default = WebhookSettings::default();
    Ok(WebhookSettings {
        strict: flag_or(None, env, "WEBHOOK_STRICT", parse_flag)?.unwrap_or(default.strict),
        max_attempts: number(env, "WEBHOOK_MAX_RETRIES", (1, 20))?.unwrap_or(default.max_attempts),
        retry_delay: millis(env, "WEBHOOK_RETRY_DELAY_MS", (0, 3_600_000))?.unwrap_or(default.retry_delay),
    })
}
