//! Who may use the app's HTTP server.
//!
//! Payloads can be secret, and every page in a browser can send requests to this machine. So a request must pass three
//! checks:
//!
//! - `Host` is a name of this machine, against other names that point here. Any port will do: a tunnel may
//!   end at another. Where others than this machine are let in, any name may lead here, and nobody gets in without a token.
//! - `Origin`, where there is one, is the same place as `Host`, against other pages. The interface for programs also lets in
//!   the origins that its CORS rules allow.
//! - Questions and actions carry a token or a session.
//!
//! There are two tokens: one allows everything, the other only to look. Each is printed in a link's fragment, which browsers
//! do not send. The page trades it for a session, which is valid until the program ends, and sends that in a header: a
//! cookie would go to every program that listens on this machine. None of them is ever logged.

use crate::outside::Outside;
use crate::page_token::secret;
use axum::http::header::{AUTHORIZATION, HOST, ORIGIN};
use axum::http::{HeaderMap, HeaderValue};
use onceover_broker::common::secret::same_secret;

/// What somebody may do; the later one includes the earlier.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Right {
    Look,
    Change,
}

/// The tokens, which outlive a run of the program.
pub struct Tokens {
    pub change: String,
    pub look: String,
}

/// The secrets of one run of the program, and whom it lets in.
pub struct Guard {
    tokens: Tokens,
    sessions: Tokens,
    outside: Outside,
}

impl Tokens {
    /// The one that allows just that.
    pub fn of(&self, right: Right) -> &str {
        match right {
            Right::Look => &self.look,
            Right::Change => &self.change,
        }
    }

    /// Compares with both in any case, so the time tells nothing.
    fn right_of(&self, guess: &str) -> Option<Right> {
        let is = |right| same_secret(self.of(right).as_bytes(), guess.as_bytes()).then_some(right);
        is(Right::Look).max(is(Right::Change))
    }
}

impl Guard {
    /// A guard with these tokens and new sessions.
    ///
    /// # Errors
    /// The operating system gives no random bytes.
    pub fn new(tokens: Tokens, outside: Outside) -> std::io::Result<Guard> {
        Ok(Guard { tokens, sessions: Tokens { change: secret()?, look: secret()? }, outside })
    }

    /// For the printed links.
    pub fn tokens(&self) -> &Tokens {
        &self.tokens
    }

    /// How others than this machine come in.
    pub fn outside(&self) -> Outside {
        self.outside
    }

    /// Whether a request is meant for us and does not come from another page.
    pub fn is_ours(&self, headers: &HeaderMap) -> bool {
        // Only the browser itself can say that. It helps where a proxy has changed `Host`.
        let is_said = headers.get("sec-fetch-site").is_some_and(|site| site == "same-origin");
        let is_same = |origin: &HeaderValue| {
            let origin = origin.to_str().ok().and_then(|origin| origin.split_once("://"));
            origin.is_some_and(|(scheme, origin)| is_same_place(scheme, origin, host_in(headers)))
        };
        self.is_our_host_in(headers) && (is_said || headers.get_all(ORIGIN).iter().all(is_same))
    }

    /// Whether a request is meant for us, wherever it comes from.
    pub fn is_our_host_in(&self, headers: &HeaderMap) -> bool {
        match host_in(headers) {
            Some(host) => self.outside != Outside::Closed || is_this_machine(split(host, "").0),
            // Some probes of load balancers speak HTTP/1.0, which has no `Host`.
            None => self.outside != Outside::Closed && !headers.contains_key(HOST),
        }
    }

    /// What the token or the session that a request carries allows.
    pub fn right_in(&self, headers: &HeaderMap) -> Option<Right> {
        let given = headers.get(AUTHORIZATION).and_then(bearer)?;
        self.right_of_token(given).max(self.right_of_session(given))
    }

    /// What a printed token allows.
    pub fn right_of_token(&self, guess: &str) -> Option<Right> {
        self.tokens.right_of(guess)
    }

    /// What the session that a page got for a token allows.
    pub fn right_of_session(&self, guess: &str) -> Option<Right> {
        self.sessions.right_of(guess)
    }

    /// The session for a page that knew the token for it.
    pub fn session(&self, right: Right) -> &str {
        self.sessions.of(right)
    }
}

/// The name that a request was sent to, if it has one.
fn host_in(headers: &HeaderMap) -> Option<&str> {
    let mut hosts = headers.get_all(HOST).iter();
    let host = hosts.next()?.to_str().ok()?;
    hosts.next().is_none().then_some(host)
}

/// Whether a page's origin is the place that its request was sent to. This machine has several names for itself.
fn is_same_place(scheme: &str, origin: &str, host: Option<&str>) -> bool {
    let usual_port = match scheme {
        "http" => "80",
        "https" => "443",
        _ => return false,
    };
    let (Some(host), origin) = (host.map(|host| split(host, usual_port)), split(origin, usual_port)) else {
        return false;
    };
    let is_same_name = host.0.eq_ignore_ascii_case(origin.0) || (is_this_machine(host.0) && is_this_machine(origin.0));
    is_same_name && host.1 == origin.1
}

/// The name and the port in `NAME:PORT`.
fn split<'a>(host: &'a str, usual_port: &'a str) -> (&'a str, &'a str) {
    match host.rsplit_once(':') {
        Some((name, port)) if port.bytes().all(|byte| byte.is_ascii_digit()) => (name, port),
        _ => (host, usual_port),
    }
}

fn is_this_machine(name: &str) -> bool {
    matches!(name, "127.0.0.1" | "[::1]") || name.eq_ignore_ascii_case("localhost")
}

/// The secret in `Authorization: Bearer SECRET`; the case of `Bearer` does not matter.
pub fn bearer(value: &HeaderValue) -> Option<&str> {
    let (scheme, secret) = value.to_str().ok()?.split_once(' ')?;
    scheme.eq_ignore_ascii_case("bearer").then(|| secret.trim_start())
}

#[cfg(test)]
#[path = "guard_tests.rs"]
mod guard_tests;
