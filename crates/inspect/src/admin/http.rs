//! Turns the host program's HTTP API on and off.

use crate::admin::settings::Settings;
use onceover_views::api::result::{done, refused};
use onceover_views::api::view::{ActionResult, RefusalCode};
use std::net::SocketAddr;

/// Controls the HTTP server, which the host program runs.
pub trait HttpHost: Send + Sync {
    /// Returns the listening address, or `None` if the server is off.
    fn addr(&self) -> Option<SocketAddr>;

    /// Returns the web UI's link, which contains a secret.
    fn web_ui_link(&self) -> Option<String>;

    /// Starts or stops the server. The error is a message for the user.
    fn set_enabled(&self, on: bool) -> Result<(), String>;
}

/// Starts or stops the HTTP API and saves the choice for the next start.
pub fn switch(settings: &Settings, on: bool) -> ActionResult {
    let Some(host) = settings.http_host().filter(|_| settings.is_persistent()) else {
        let text = "This setting can be changed only at startup. Use --no-ui.";
        return refused(RefusalCode::NotPossible, text.to_owned());
    };
    if let Err(error) = host.set_enabled(on) {
        return refused(RefusalCode::NotPossible, error);
    }
    let message = match host.addr() {
        Some(addr) => format!("The HTTP API is listening on http://{addr}."),
        None => "The HTTP API is off.".to_owned(),
    };
    ActionResult { detail: settings.save(|saved| saved.http = Some(on)), ..done(message) }
}
