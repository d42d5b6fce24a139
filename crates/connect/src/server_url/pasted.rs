//! Finds the address in a line from a `.env`, YAML or JSON file, a shell command or a `redis-cli` command.

use super::{AddressError, Server, ServerUrl, options, parse};

/// Shell prompts, list markers and keywords that may precede an address. `onceoverd` prints its link after the last one.
const PREFIXES: [&str; 9] = ["$ ", "> ", "- ", "export ", "set ", "ENV ", "-e ", "$env:", "window at "];
const QUOTES: [(char, char); 6] = [('"', '"'), ('\'', '\''), ('`', '`'), ('“', '”'), ('‘', '’'), ('<', '>')];
/// Endings of setting names whose value is an address even without a scheme. Other values may be passwords.
const ADDRESS_NAMES: [&str; 7] = ["url", "uri", "host", "addr", "address", "endpoint", "connectionstring"];

pub(super) fn parse(text: &str) -> Result<ServerUrl, AddressError> {
    let text = text.replace(['\u{feff}', '\u{200b}'], "").replace("\\\r\n", " ").replace("\\\n", " ");
    let lines: Vec<&str> = text.lines().map(str::trim).filter(|line| !line.is_empty()).collect();
    let text = lines.into_iter().skip_while(|line| line.starts_with('#') && text.trim().contains('\n'));
    let text = text.collect::<Vec<_>>().join("\n");
    let mut rest = text.as_str();
    while let Some(inner) = strip_prefix(rest).or_else(|| strip_name(rest)).or_else(|| strip_quotes(rest)) {
        rest = inner.trim();
        if rest.is_empty() {
            return Err(AddressError::Host);
        }
    }
    let (program, arguments) = rest.split_once(char::is_whitespace).unwrap_or((rest, ""));
    if matches!(program.rsplit('/').next(), Some("redis-cli" | "valkey-cli")) && !program.contains(':') {
        return redis_cli(arguments);
    }
    if QUOTES.iter().any(|(open, _)| rest.starts_with(*open)) && !rest.contains(char::is_whitespace) {
        return Err(AddressError::Quote);
    }
    // Without this check, `REDIS_PASSWORD=p@ss` would be displayed as a user name and a host.
    let is_name =
        |name: &str| !name.is_empty() && name.trim_end().chars().all(|c| c.is_ascii_alphanumeric() || c == '_');
    if rest.split_once('=').or_else(|| rest.split_once(": ")).is_some_and(|(name, _)| is_name(name)) {
        return Err(AddressError::OtherSetting);
    }
    let is_comment = |(_, comment): &(&str, &str)| !comment.contains(['\n', '@']);
    parse::address(rest.split_once(" #").filter(is_comment).map_or(rest, |(address, _)| address.trim_end()))
}

fn strip_prefix(text: &str) -> Option<&str> {
    // Kubernetes writes a variable as `name: REDIS_URL` and `value: …`.
    let name = text.strip_prefix("name: ").and_then(|rest| rest.trim_start().split_once(char::is_whitespace));
    let value = name.map(|(_, rest)| rest.trim_start()).filter(|rest| rest.starts_with("value: "));
    value.or_else(|| PREFIXES.iter().find_map(|prefix| text.strip_prefix(prefix)))
}

/// Strips `NAME=`, `NAME: ` or `"NAME":`.
fn strip_name(text: &str) -> Option<&str> {
    let unquoted = text.strip_prefix('"');
    let start = unquoted.unwrap_or(text);
    let (name, rest) = start.split_at(start.find(|c: char| !c.is_ascii_alphanumeric() && !"_.-".contains(c))?);
    let value = match unquoted {
        Some(_) => rest.strip_prefix('"')?.trim_start().strip_prefix(':')?,
        None => rest.trim_start().strip_prefix('=').or_else(|| rest.strip_prefix(": "))?,
    };
    let name = name.to_ascii_lowercase().replace('_', "");
    (value.contains("://") || ADDRESS_NAMES.iter().any(|ending| name.ends_with(ending))).then_some(value)
}

/// Strips a pair of quotes, along with a comma, semicolon or comment after them.
fn strip_quotes(text: &str) -> Option<&str> {
    QUOTES.iter().find_map(|&(open, close)| {
        let (inner, after) = text.strip_prefix(open)?.rsplit_once(close)?;
        let after = after.trim_start_matches([',', ';']).trim_start();
        (after.is_empty() || (after.starts_with('#') && !after.contains('\n'))).then_some(inner)
    })
}

fn redis_cli(arguments: &str) -> Result<ServerUrl, AddressError> {
    let words = shlex::split(arguments).ok_or(AddressError::CliArgument)?;
    let mut words = words.into_iter();
    let mut url = parse::address("redis://localhost")?;
    let mut flags = Vec::new();
    let mut tls = false;
    while let Some(flag) = words.next() {
        match flag.as_str() {
            "--tls" => tls = true,
            // A single-line text field turns the line break after a backslash into a space.
            "-c" | "-2" | "-3" | "--raw" | "--no-raw" | "--no-auth-warning" | "ping" | "PING" | " " => {}
            "--insecure" => flags.push((flag, String::new())),
            "-u" => {
                url = cli_url(&words.next().ok_or(AddressError::CliArgument)?)?;
                tls |= url.tls.is_some();
            }
            _ => flags.push((flag, words.next().ok_or(AddressError::CliArgument)?)),
        }
    }
    for (flag, value) in flags {
        match (flag.as_str(), &mut url.server) {
            ("-h", Server::Redis(at)) if value.parse::<std::net::Ipv6Addr>().is_ok() => at.host = value,
            ("-h", Server::Redis(at)) if !value.contains(':') => at.host = parse::host_port(&value)?.host,
            ("-p", Server::Redis(at)) => at.port = Some(parse::port(&value)?),
            ("-s", server) if value.starts_with('/') => *server = Server::RedisSocket(value),
            ("-n", _) => url.database = Some(parse::database(&value)?),
            ("-a" | "--pass", _) => url.password = Some(value),
            ("--cacert" | "--cacertdir" | "--cert" | "--key" | "--sni" | "--insecure", _) => {
                options::apply(&mut url, [(flag.as_str(), value.as_str())].into_iter())?;
            }
            ("--user", _) => url.user = Some(value),
            _ => return Err(AddressError::CliArgument),
        }
    }
    if tls || url.tls.is_some() {
        url.require_tls()?;
    }
    Ok(url)
}

fn cli_url(text: &str) -> Result<ServerUrl, AddressError> {
    let mut url = parse::address(text)?;
    if !matches!(url.server, Server::Redis(_)) {
        return Err(AddressError::Scheme);
    }
    // redis-cli reads a login without a colon as the password.
    if url.password.is_none() && text.contains('@') && !text.contains(":@") {
        url.password = url.user.take();
    }
    Ok(url)
}
