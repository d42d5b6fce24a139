//! Converts between an address and the fields of the connection form.

use onceover_backend::{Error, System};
use onceover_connect::{AddressError, Field, Problem, Protocol, ServerUrl, TlsOptions};
use onceover_views::api::view::{ApiError, FormField, FormProblem, ParsedAddress, ServerFields, ServerType};
use std::path::PathBuf;

/// Parses pasted text for the connection form, without connecting.
///
/// # Errors
/// The text is not a valid address.
pub fn parse_address(text: &str) -> Result<ParsedAddress, ApiError> {
    let url = ServerUrl::parse(text).map_err(Error::from)?;
    Ok(parsed(&url, to_fields(&url, None)))
}

/// Rewrites the URL to match the type and the TLS switch, after the user has changed one of them.
///
/// # Errors
/// The URL is not a valid address, or cannot have this type or TLS.
pub fn build_address(fields: &ServerFields) -> Result<ParsedAddress, ApiError> {
    let typed = ServerUrl::parse(&fields.url).map_err(Error::from)?;
    let protocol = match (fields.server_type, typed.protocol()) {
        (Some(ServerType::Bullmq), _) => Some(Protocol::Redis),
        (Some(ServerType::Bunqueue), _) => Some(Protocol::Broker),
        // Only a probe can tell which of Onceover's two ports this is.
        (Some(ServerType::Onceover) | None, _) if typed.is_bare() => None,
        (Some(ServerType::Onceover), Protocol::Redis) => Some(Protocol::Broker),
        (Some(ServerType::Onceover) | None, protocol) => Some(protocol),
    };
    let tls = fields.tls.then(|| tls_options(fields, typed.tls()));
    let url = typed.clone().with_protocol(protocol.unwrap_or(Protocol::Redis)).and_then(|url| url.with_tls(tls));
    let url = url.map_err(Error::from)?.or_fingerprint(fields.fingerprint.as_deref());
    let shown = if protocol.is_some() { &url } else { &typed };
    // The certificate files stay in the form while TLS is off.
    let server = if fields.tls { to_fields(&url, None) } else { fields.clone() };
    let server_type = fields.server_type.or(server.server_type.filter(|_| protocol.is_some()));
    Ok(parsed(&url, ServerFields { url: shown.without_tls_options(), server_type, ..server }))
}

/// An address from the form.
pub struct FormAddress {
    pub url: ServerUrl,
    /// Whether only a probe can tell the protocol.
    pub needs_detection: bool,
}

/// Reads the form. The URL's own scheme and options win, so that a field that is out of date can never turn TLS off.
pub fn read_form(fields: &ServerFields) -> Result<FormAddress, FormProblem> {
    if fields.url.trim().is_empty() {
        return Err(problem(FormField::Url, "Enter a Redis URL, a bunqueue URL, an Onceover link, or host:port."));
    }
    let invalid = |field| move |error: AddressError| problem(field, Error::from(error).message);
    let url = ServerUrl::parse(&fields.url).map_err(invalid(FormField::Url))?;
    let (protocol, needs_detection) = match fields.server_type {
        Some(ServerType::Bunqueue) if url.is_bare() => (Protocol::Broker, false),
        Some(ServerType::Onceover) | None => (url.protocol(), url.is_bare()),
        Some(ServerType::Bullmq | ServerType::Bunqueue) => (url.protocol(), false),
    };
    let tls = (fields.tls || url.tls().is_some()).then(|| tls_options(fields, url.tls()));
    let url = url.with_protocol(protocol).and_then(|url| url.with_tls(tls)).map_err(invalid(FormField::Tls))?;
    Ok(FormAddress { url: url.or_fingerprint(fields.fingerprint.as_deref()), needs_detection })
}

/// Splits an address into fields. `system` is what is known about the server.
pub fn to_fields(url: &ServerUrl, system: Option<System>) -> ServerFields {
    let TlsOptions { cacert, cert, key, sni, insecure } = url.tls().cloned().unwrap_or_default();
    let text = |path: Option<PathBuf>| path.map(|path| path.display().to_string());
    ServerFields {
        url: url.without_tls_options(),
        server_type: (system.is_some() || !url.is_bare()).then(|| match system_of(url, system) {
            System::BullMq | System::Bull => ServerType::Bullmq,
            System::Bunqueue => ServerType::Bunqueue,
            System::Onceover => ServerType::Onceover,
        }),
        tls: url.tls().is_some(),
        ca_file: text(cacert),
        cert_file: text(cert),
        key_file: text(key),
        server_name: sni,
        insecure,
        fingerprint: url.fingerprint().map(str::to_owned),
    }
}

/// Returns `hint` if the address can lead to that system, and otherwise the system that its scheme names.
pub fn system_of(url: &ServerUrl, hint: Option<System>) -> System {
    match (url.protocol(), hint) {
        (Protocol::Redis, Some(System::Bull)) => System::Bull,
        (Protocol::Redis, _) => System::BullMq,
        (Protocol::Http, _) | (Protocol::Broker, Some(System::Onceover)) => System::Onceover,
        (Protocol::Broker, _) => System::Bunqueue,
    }
}

pub fn problem(field: FormField, message: impl Into<String>) -> FormProblem {
    FormProblem { field, message: message.into() }
}

fn parsed(url: &ServerUrl, server: ServerFields) -> ParsedAddress {
    let link = url.link().map(str::to_owned);
    ParsedAddress { address: url.to_string(), has_secret: url.has_secret(), link, server }
}

fn tls_options(fields: &ServerFields, from_url: Option<&TlsOptions>) -> TlsOptions {
    let own = from_url.cloned().unwrap_or_default();
    TlsOptions {
        cacert: own.cacert.or_else(|| path(&fields.ca_file)),
        cert: own.cert.or_else(|| path(&fields.cert_file)),
        key: own.key.or_else(|| path(&fields.key_file)),
        sni: own.sni.or_else(|| unquoted(&fields.server_name).map(str::to_owned)),
        insecure: own.insecure || fields.insecure,
    }
}

fn unquoted(text: &Option<String>) -> Option<&str> {
    text.as_deref().map(|text| text.trim().trim_matches(['"', '\''])).filter(|text| !text.is_empty())
}

/// Accepts a path as it is copied from a shell or a file manager.
fn path(text: &Option<String>) -> Option<PathBuf> {
    let text = unquoted(text)?;
    let in_home = text.strip_prefix("~/").and_then(|rest| Some(std::env::home_dir()?.join(rest)));
    Some(in_home.unwrap_or_else(|| text.into()))
}

pub fn form_problem(Problem { field, message }: Problem) -> FormProblem {
    let field = match field {
        Field::Url => FormField::Url,
        Field::ServerType => FormField::ServerType,
        Field::Password => FormField::Password,
        Field::SentinelPassword => FormField::SentinelPassword,
        Field::Tls => FormField::Tls,
        Field::CaFile => FormField::CaFile,
        Field::CertFile => FormField::CertFile,
        Field::KeyFile => FormField::KeyFile,
        Field::ServerName => FormField::ServerName,
    };
    FormProblem { field, message }
}
