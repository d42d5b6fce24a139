//! Applies the options of an address, such as `?db=2` and `?cacert=ca.pem`.

use super::parse::{database, host_port, non_empty};
use super::{AddressError, ServerUrl};
use percent_encoding::percent_decode_str;
use url::form_urlencoded;

/// Parts of option names that only tune a client library and affect neither the server nor encryption.
const TUNING: &str = "family protocol timeout retr keepalive pool connect clientname nodelay enable auto lazy max \
                      health decode encoding idle admin";

#[derive(Clone, Copy, PartialEq)]
enum Kind {
    Tls,
    CaCert,
    Cert,
    Key,
    Sni,
    Insecure,
    Database,
    User,
    Password,
    SentinelUser,
    SentinelPassword,
    Nat,
    Tuning,
    Unknown,
}

/// Applies the options of a query string. As in ioredis, `+` stands for a space, but not in a file name.
pub(super) fn apply_query(url: &mut ServerUrl, query: &str) -> Result<(), AddressError> {
    let decode = |option: &str| {
        let (name, value) = form_urlencoded::parse(option.as_bytes()).next()?;
        let is_file = matches!(kind_of(&name), Kind::CaCert | Kind::Cert | Kind::Key);
        let file =
            option.split_once('=').filter(|_| is_file).map(|(_, file)| percent_decode_str(file).decode_utf8_lossy());
        Some((name.into_owned(), file.unwrap_or(value).into_owned()))
    };
    let pairs: Vec<_> = query.split('&').filter_map(decode).collect();
    apply(url, pairs.iter().map(|(name, value)| (name.as_str(), value.as_str())))
}

/// Applies options. As in ioredis, a value in the URL itself wins over an option. No option turns TLS off.
pub(super) fn apply<'a>(
    url: &mut ServerUrl,
    pairs: impl Iterator<Item = (&'a str, &'a str)>,
) -> Result<(), AddressError> {
    let mut has_unknown = false;
    for (name, value) in pairs {
        // Options that were joined with the wrong separator end up inside a value. Displaying that value could show a password.
        let has_nested = value.split(['?', ';', ',']).skip(1).any(has_known_option);
        let required = || {
            if has_nested {
                Err(AddressError::UnknownOption)
            } else {
                non_empty(value).ok_or(AddressError::EmptyTlsOption)
            }
        };
        has_unknown |= has_nested;
        match kind_of(name) {
            Kind::Tls if is_on(value)? => _ = url.require_tls()?,
            Kind::Insecure if is_on(value)? => url.require_tls()?.insecure = true,
            Kind::CaCert => url.require_tls()?.cacert = Some(required()?.into()),
            Kind::Cert => url.require_tls()?.cert = Some(required()?.into()),
            Kind::Key => url.require_tls()?.key = Some(required()?.into()),
            Kind::Sni => url.require_tls()?.sni = Some(required()?),
            Kind::Database => url.database = url.database.or(Some(database(value)?)),
            Kind::User | Kind::SentinelUser if has_nested => return Err(AddressError::UnknownOption),
            Kind::User => url.user = url.user.take().or_else(|| non_empty(value)),
            Kind::Password => url.password = url.password.take().or_else(|| non_empty(value)),
            Kind::SentinelUser => url.sentinel_user = non_empty(value),
            Kind::SentinelPassword => url.sentinel_password = non_empty(value),
            Kind::Nat => {
                let (announced, reachable) = value.split_once('=').ok_or(AddressError::Nat)?;
                url.nat.push(host_port(announced).ok().zip(host_port(reachable).ok()).ok_or(AddressError::Nat)?);
            }
            Kind::Tls | Kind::Insecure | Kind::Tuning => {}
            Kind::Unknown => has_unknown = true,
        }
    }
    // An unknown option may be another library's way to ask for TLS.
    if has_unknown && url.tls.is_none() {
        return Err(AddressError::UnknownOption);
    }
    Ok(())
}

/// Returns whether an option, written as `NAME=VALUE`, concerns TLS.
pub(super) fn is_about_tls(option: &str) -> bool {
    let name = option.split_once('=').map_or(option, |(name, _)| name);
    matches!(kind_of(name), Kind::Tls | Kind::CaCert | Kind::Cert | Kind::Key | Kind::Sni | Kind::Insecure)
}

pub(super) fn has_known_option(text: &str) -> bool {
    let mut names = text.split(['&', ',']).filter_map(|option| Some(option.split_once('=')?.0));
    names.any(|name| !matches!(kind_of(name), Kind::Unknown | Kind::Tuning))
}

fn kind_of(name: &str) -> Kind {
    let name = name.trim().to_ascii_lowercase().replace(['_', '-'], "");
    match name.as_str() {
        "tls" | "ssl" | "usetls" | "usessl" | "secure" | "sslmode" => Kind::Tls,
        "cacert" | "cacertdir" => Kind::CaCert,
        "cert" => Kind::Cert,
        "key" | "tlskey" => Kind::Key,
        "sni" | "servername" => Kind::Sni,
        "insecure" => Kind::Insecure,
        "db" | "database" | "defaultdatabase" => Kind::Database,
        "user" | "username" => Kind::User,
        "pass" | "password" | "token" => Kind::Password,
        "sentinelusername" => Kind::SentinelUser,
        "sentinelpassword" => Kind::SentinelPassword,
        "nat" => Kind::Nat,
        "" | "name" => Kind::Tuning,
        _ if ["tls", "ssl", "cert", "secur", "crypt"].iter().any(|part| name.contains(part)) => Kind::Unknown,
        _ if TUNING.split_whitespace().any(|part| name.contains(part)) => Kind::Tuning,
        _ => Kind::Unknown,
    }
}

fn is_on(value: &str) -> Result<bool, AddressError> {
    match value.to_ascii_lowercase().as_str() {
        "" | "true" | "1" | "yes" | "on" | "require" | "required" | "{}" => Ok(true),
        "false" | "0" | "no" | "off" | "disable" => Ok(false),
        _ => Err(AddressError::UnknownOption),
    }
}
