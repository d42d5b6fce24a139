//! Turns the local broker's extra Redis port on and off.

use crate::admin::settings::Settings;
use onceover_redis_server::RedisService;
use onceover_views::api::result::{done, refused};
use onceover_views::api::view::{ActionResult, RefusalCode};
use onceover_views::text::words::capitalize;

/// Opens or closes the port, and saves the choice for the next start.
pub async fn switch(settings: &Settings, port: &RedisService, on: bool) -> ActionResult {
    let (number, message) = if on {
        // A port from the command line stays in effect. The desktop app returns to the default port when that is free.
        match port.open_any_port(!settings.is_persistent()) {
            Ok(address) => (Some(address.port()), format!("Listening for Redis clients on {address}.")),
            Err(error) => return refused(RefusalCode::NotPossible, capitalize(&error.to_string())),
        }
    } else {
        port.close_port().await;
        (None, "The extra Redis port is off. The queues are kept.".to_owned())
    };
    ActionResult { detail: settings.save(|saved| saved.redis_port = number), ..done(message) }
}
