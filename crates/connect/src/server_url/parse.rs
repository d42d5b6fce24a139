//! Parses one bare address. Unlike a standard URL parser, this accepts passwords with an unencoded `/`, `#`, `?` or `@`.

use super::options::{self, has_known_option};
use super::{AddressError, HostPort, Server, ServerUrl};
use onceover_tls::TlsOptions;
use percent_encoding::percent_decode_str;
use std::net::Ipv6Addr;
use url::Url;

/// Words that indicate a mistyped scheme when they appear where the user name belongs.
const TLS_SCHEMES: [&str; 7] = ["rediss", "valkeys", "https", "tls", "ssl", "bunqueue", "bunqueues"];

pub(super) fn address(text: &str) -> Result<ServerUrl, AddressError> {
    let Some((scheme, rest)) = text.split_once("://") else { return without_scheme(text) };
    match scheme.to_ascii_lowercase().as_str() {
        "http" | "https" => link(text),
        "redis" | "valkey" => with_location(rest, |at| redis(at, false)),
        "rediss" | "valkeys" => with_location(rest, |at| redis(at, true)),
        "unix" | "redis+unix" | "valkey+unix" => with_location(rest, socket),
        "bunqueue" => with_location(rest, |at| bunqueue(at, false)),
        "bunqueues" | "bunqueue+tls" | "bunqueue+ssl" => with_location(rest, |at| bunqueue(at, true)),
        "redis+sentinel" | "rediss+sentinel" | "redis-sentinel" | "rediss-sentinel" | "sentinel" => {
            Err(AddressError::SentinelScheme)
        }
        // Drivers have their own variants, such as `jdbc:postgresql` and `postgresql+asyncpg`.
        scheme if scheme.split([':', '+']).any(|part| matches!(part, "postgres" | "postgresql")) => {
            Err(AddressError::Postgres)
        }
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
        options::apply(&mut url, rest.split(',').map(|option| option.split_once('=').unwrap_or((option, ""))))?;
        return Ok(url);
    }
    let mut url = match text.strip_prefix(':').unwrap_or(text) {
        "" => return Err(AddressError::Empty),
        port if port.bytes().all(|byte| byte.is_ascii_digit()) => redis(&format!("localhost:{port}"), false)?,
        _ => with_location(text, |at| redis(at, false))?,
    };
    url.has_scheme = url.tls.is_some();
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
    // A password with `?` and the name of an option makes the login look like the location.
    let unclear = |error| if login.is_empty() && query.contains('@') { AddressError::Credentials } else { error };
    let mut url = location(at).map_err(unclear)?;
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
    options::apply_query(&mut url, query).map_err(unclear)?;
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
    let mut url = ServerUrl::new(Server::Redis(host_port(at)?));
    url.tls = tls.then(TlsOptions::default);
    url.database = non_empty(path.trim_end_matches('/')).as_deref().map(database).transpose()?;
    Ok(url)
}

fn bunqueue(location: &str, tls: bool) -> Result<ServerUrl, AddressError> {
    let url = ServerUrl::new(Server::Bunqueue(host_port(location.trim_end_matches('/'))?));
    Ok(ServerUrl { tls: tls.then(TlsOptions::default), ..url })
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
    let query: Vec<&str> =
        url.query().unwrap_or_default().split('&').filter(|option| options::is_about_tls(option)).collect();
    let mut link = ServerUrl::new(Server::Link(url.clone()));
    options::apply_query(&mut link, &query.join("&"))?;
    // In the fragment, `cert` pins the server's certificate. Any other TLS option is misplaced there.
    let mut fields =
        url.fragment().unwrap_or_default().split([',', '&', '?']).filter(|field| options::is_about_tls(field));
    match (link.tls.is_some(), fields.clone().next()) {
        (false, Some(_)) => Err(AddressError::PlainLink),
        (true, _) if fields.any(|field| !field.starts_with("cert=")) => Err(AddressError::LinkOption),
        _ => Ok(link),
    }
}

pub(super) fn host_port(text: &str) -> Result<HostPort, AddressError> {
    if text.contains([',', ';']) {
        return Err(AddressError::SeveralHosts);
    }
    if text.contains(['$', '{']) {
        return Err(AddressError::Variable);
    }
    if text.contains(['"', '\'']) {
        return Err(AddressError::Quote);
    }
    if text.contains("::") && !text.starts_with('[') {
        return Err(AddressError::Ipv6);
    }
    let (host, port) = match text.rsplit_once(':').filter(|_| !text.ends_with(']')) {
        Some((host, port)) => (host, non_empty(port).as_deref().map(self::port).transpose()?),
        None => (text, None),
    };
    let is_name = !host.is_empty() && host.chars().all(|c| c.is_alphanumeric() || matches!(c, '.' | '-' | '_'));
    let ipv6 = host.strip_circumfix('[', ']');
    let host = ipv6.filter(|ip| ip.parse::<Ipv6Addr>().is_ok()).or(is_name.then_some(host));
    Ok(HostPort { host: host.ok_or(AddressError::Host)?.to_owned(), port })
}

pub(super) fn port(text: &str) -> Result<u16, AddressError> {
    text.parse().ok().filter(|port| *port != 0).ok_or(AddressError::Port)
}

pub(super) fn database(text: &str) -> Result<u32, AddressError> {
    text.parse().map_err(|_| AddressError::Database)
}

fn decode(text: &str) -> Result<String, AddressError> {
    percent_decode_str(text).decode_utf8().map(String::from).map_err(|_| AddressError::Credentials)
}

pub(super) fn non_empty(text: &str) -> Option<String> {
    (!text.is_empty()).then(|| text.to_owned())
}
