//! The HTTP interface, as the host of the window runs it.

use crate::admin::settings::Settings;
use crate::api::view::{ActionResult, RefusalCode};
use crate::query::core_access::{done, refused};
use std::net::SocketAddr;

/// Whoever serves it.
pub trait HttpHost: Send + Sync {
    /// Where; none while it is closed.
    fn addr(&self) -> Option<SocketAddr>;

    /// The address that opens the app in a browser. It holds a secret.
    fn page_link(&self) -> Option<String>;

    /// Opens or closes it.
    ///
    /// # Errors
    /// The text says why it cannot be opened.
    fn switch(&self, on: bool) -> Result<(), String>;
}

/// Opens or closes the interface now, and at the next start.
pub fn switch(settings: &Settings, on: bool) -> ActionResult {
    let Some(host) = settings.http_host().filter(|_| settings.keeps()) else {
        let text = "This setting can be changed only at startup. Use --no-ui.";
        return refused(RefusalCode::NotPossible, text.to_owned());
    };
    if let Err(why) = host.switch(on) {
        return refused(RefusalCode::NotPossible, why);
    }
    let message = match host.addr() {
        Some(addr) => format!("The HTTP API is listening on http://{addr}."),
        None => "The HTTP API is off.".to_owned(),
    };
    ActionResult { detail: settings.keep(|kept| kept.http = Some(on)), ..done(message) }
}
