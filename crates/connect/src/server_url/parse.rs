//! Parses one bare address. Unlike a standard URL parser, this accepts passwords with an unencoded `/`, `#`, `?` or `@`.

use super::{AddressError, HostPort, Server, ServerUrl};
use percent_encoding::percent_decode_str;
use std::net::Ipv6Addr;
use url::{Url, form_urlencoded};

/// Parts of option names that only tune a client library and affect neither the server nor encryption.
const TUNING: &str = "family protocol timeout retr keepalive pool connect clientname nodelay enable auto lazy max \
                      health decode encoding idle admin";
/// Words that indicate a mistyped scheme when they appear where the user name belongs.
const TLS_SCHEMES: [&str; 6] = ["rediss", "valkeys", "https", "tls", "ssl", "bunqueue"];

#[derive(Clone, Copy, PartialEq)]
enum OptionKind {
    Tls,
    Database,
    User,
    Password,
    Tuning,
    Unknown,
}

pub(super) fn address(text: &str) -> Result<ServerUrl, AddressError> {
    let Some((scheme, rest)) = text.split_once("://") else { return without_scheme(text) };
    match scheme.to_ascii_lowercase().as_str() {
        "http" | "https" => link(text),
        "redis" | "valkey" => with_location(rest, |at| redis(at, false)),
        "rediss" | "valkeys" => with_location(rest, |at| redis(at, true)),
        "unix" | "redis+unix" | "valkey+unix" => with_location(rest, socket),
        "bunqueue" => {
            with_location(rest, |at| Ok(ServerUrl::new(Server::Bunqueue(host_port(at.trim_end_matches('/'))?))))
        }
        "bunqueues" | "bunqueue+tls" | "bunqueue+ssl" => Err(AddressError::TlsUnsupported),
        _ => Err(AddressError::Scheme),
    }
}

fn without_scheme(text: &str) -> Result<ServerUrl, AddressError> {
    if let Some(rest) = text.strip_prefix("//") {
        return with_location(rest, |at| redis(at, false));
    }
    if text.starts_with('/') {
        return with_location(text, socket);
    }
    if let Some((login, _)) = text.rsplit_once('@') {
        let (user, password) = login.split_once(':').unwrap_or((login, ""));
        let is_scheme = TLS_SCHEMES.contains(&user.to_ascii_lowercase().as_str());
        if is_scheme || user.contains(['/', '\\', ';']) || (!user.is_empty() && password.starts_with('/')) {
            return Err(AddressError::Scheme);
        }
    }
    // The connection string of Azure and StackExchange.Redis: `HOST:PORT,password=…,ssl=True`.
    if let Some((at, rest)) = text.split_once(',').filter(|(at, rest)| !at.contains('@') && has_known_option(rest)) {
        let mut url = redis(at, false)?;
        options(&mut url, rest.split(',').map(|option| option.split_once('=').unwrap_or((option, ""))))?;
        return Ok(url);
    }
    let mut url = match text.strip_prefix(':').unwrap_or(text) {
        "" => redis("localhost", false)?,
        port if port.bytes().all(|byte| byte.is_ascii_digit()) => redis(&format!("localhost:{port}"), false)?,
        _ => with_location(text, |at| redis(at, false))?,
    };
    url.has_scheme = matches!(url.server, Server::Redis { tls: true, .. });
    Ok(url)
}

/// Parses `LOGIN@LOCATION?OPTIONS#MASTER`.
fn with_location(
    text: &str,
    location: impl Fn(&str) -> Result<ServerUrl, AddressError>,
) -> Result<ServerUrl, AddressError> {
    let (login, rest) = split_login(text)?;
    if rest.contains(char::is_whitespace) || text.contains("://") || text.contains(['\n', '\r']) {
        return Err(AddressError::ExtraText);
    }
    let (rest, master) = rest.split_once('#').unwrap_or((rest, ""));
    let (at, query) = rest.split_once('?').unwrap_or((rest, ""));
    let mut url = location(at)?;
    if master.contains(['?', '&', '=', '@', '#']) {
        return Err(AddressError::Master);
    }
    url.master = non_empty(master);
    let (user, password) = login.split_once(':').unwrap_or((login, ""));
    (url.user, url.password) = (non_empty(&decode(user)?), non_empty(&decode(password)?));
    if matches!(url.server, Server::Bunqueue(_)) {
        // bunqueue has no users, so the token may be in either position.
        let user = url.user.take();
        url.password = url.password.take().or(user);
    }
    let pairs: Vec<_> = form_urlencoded::parse(query.as_bytes()).collect();
    options(&mut url, pairs.iter().map(|(name, value)| (name.as_ref(), value.as_ref())))?;
    Ok(url)
}

/// Splits at the last `@`, unless that is part of an option's value or of a socket path.
fn split_login(text: &str) -> Result<(&str, &str), AddressError> {
    let Some((login, rest)) = text.rsplit_once('@') else { return Ok(("", text)) };
    if text.starts_with('/') && text.contains(".sock") {
        return Ok(("", text));
    }
    if let Some((before, query)) = login.split_once('?') {
        if has_known_option(query) {
            return Ok(before.rfind('@').map_or(("", text), |at| (&text[..at], &text[at + 1..])));
        }
        if before.contains('@') {
            return Err(AddressError::Credentials);
        }
    }
    // A password may contain spaces, but a complete address followed by more words is not a login.
    if let Some((first, _)) = login.split_once(char::is_whitespace)
        && (first.contains('@') || redis(first, false).is_ok())
    {
        return Err(AddressError::ExtraText);
    }
    Ok((login, rest))
}

fn redis(location: &str, tls: bool) -> Result<ServerUrl, AddressError> {
    let (at, path) = location.split_once('/').unwrap_or((location, ""));
    let mut url = ServerUrl::new(Server::Redis { at: host_port(at)?, tls });
    url.database = non_empty(path.trim_end_matches('/')).as_deref().map(database).transpose()?;
    Ok(url)
}

fn socket(location: &str) -> Result<ServerUrl, AddressError> {
    let path = location.strip_prefix("localhost").unwrap_or(location);
    if !path.starts_with('/') {
        return Err(AddressError::Host);
    }
    Ok(ServerUrl::new(Server::RedisSocket(decode(path)?)))
}

fn link(text: &str) -> Result<ServerUrl, AddressError> {
    if text.contains(char::is_whitespace) {
        return Err(AddressError::ExtraText);
    }
    let url = Url::parse(text).map_err(|error| match error {
        url::ParseError::InvalidPort => AddressError::Port,
        _ => AddressError::Host,
    })?;
    let fragment = url.fragment().unwrap_or_default();
    let mut options = url.query().unwrap_or_default().split('&').chain(fragment.split([',', '&', '?']));
    let asks_for_tls = |option: &str| {
        let (name, value) = option.split_once('=').unwrap_or((option, ""));
        name == "cert" || (kind_of(name) == OptionKind::Tls && is_on(value) != Ok(false))
    };
    if url.scheme() == "http" && options.any(asks_for_tls) {
        return Err(AddressError::PlainLink);
    }
    Ok(ServerUrl::new(Server::Link(url)))
}

pub(super) fn host_port(text: &str) -> Result<HostPort, AddressError> {
    let (host, port) = match text.rsplit_once(':').filter(|_| !text.ends_with(']')) {
        Some((host, port)) => (host, non_empty(port).as_deref().map(self::port).transpose()?),
        None => (text, None),
    };
    let is_name = !host.is_empty() && host.chars().all(|c| c.is_alphanumeric() || matches!(c, '.' | '-' | '_'));
    let ipv6 = host.strip_prefix('[').and_then(|host| host.strip_suffix(']'));
    let host = ipv6.filter(|ip| ip.parse::<Ipv6Addr>().is_ok()).or(is_name.then_some(host));
    Ok(HostPort { host: host.ok_or(AddressError::Host)?.to_owned(), port })
}

pub(super) fn port(text: &str) -> Result<u16, AddressError> {
    text.parse().ok().filter(|port| *port != 0).ok_or(AddressError::Port)
}

pub(super) fn database(text: &str) -> Result<u32, AddressError> {
    text.parse().map_err(|_| AddressError::Database)
}

/// Applies options. As in ioredis, a value in the URL itself wins over an option. No option turns TLS off.
fn options<'a>(url: &mut ServerUrl, pairs: impl Iterator<Item = (&'a str, &'a str)>) -> Result<(), AddressError> {
    let mut has_unknown = false;
    for (name, value) in pairs {
        // Options that were joined with the wrong separator end up inside a value.
        has_unknown |= value.split(['?', ';', ',']).skip(1).any(has_known_option);
        match kind_of(name) {
            OptionKind::Tls if is_on(value)? => url.require_tls()?,
            OptionKind::Database => url.database = url.database.or(Some(database(value)?)),
            OptionKind::User => url.user = url.user.take().or_else(|| non_empty(value)),
            OptionKind::Password => url.password = url.password.take().or_else(|| non_empty(value)),
            OptionKind::Tls | OptionKind::Tuning => {}
            OptionKind::Unknown => has_unknown = true,
        }
    }
    // An unknown option may be another library's way to ask for TLS.
    if has_unknown && !matches!(url.server, Server::Redis { tls: true, .. }) {
        return Err(AddressError::UnknownOption);
    }
    Ok(())
}

fn kind_of(name: &str) -> OptionKind {
    let name = name.trim().to_ascii_lowercase().replace(['_', '-'], "");
    match name.as_str() {
        "tls" | "ssl" | "usetls" | "usessl" | "secure" | "sslmode" => OptionKind::Tls,
        "db" | "database" | "defaultdatabase" => OptionKind::Database,
        "user" | "username" => OptionKind::User,
        "pass" | "password" | "token" => OptionKind::Password,
        "" | "name" => OptionKind::Tuning,
        _ if ["tls", "ssl", "cert", "secur", "crypt"].iter().any(|part| name.contains(part)) => OptionKind::Unknown,
        _ if TUNING.split_whitespace().any(|part| name.contains(part)) => OptionKind::Tuning,
        _ => OptionKind::Unknown,
    }
}

fn has_known_option(text: &str) -> bool {
    let mut names = text.split(['&', ',']).filter_map(|option| Some(option.split_once('=')?.0));
    names.any(|name| !matches!(kind_of(name), OptionKind::Unknown | OptionKind::Tuning))
}

fn is_on(value: &str) -> Result<bool, AddressError> {
    match value.to_ascii_lowercase().as_str() {
        "" | "true" | "1" | "yes" | "on" | "require" | "required" | "{}" => Ok(true),
        "false" | "0" | "no" | "off" | "disable" => Ok(false),
        _ => Err(AddressError::UnknownOption),
    }
}

fn decode(text: &str) -> Result<String, AddressError> {
    percent_decode_str(text).decode_utf8().map(String::from).map_err(|_| AddressError::Credentials)
}

fn non_empty(text: &str) -> Option<String> {
    (!text.is_empty()).then(|| text.to_owned())
}
