//! Turns the local broker's Redis port on and off.

use crate::admin::settings::Settings;
use onceover_broker::BrokerHandle;
use onceover_explain::api::result::{done, refused};
use onceover_explain::api::view::{ActionResult, RefusalCode};
use onceover_explain::text::words::capitalize;
use onceover_redis_server::RedisPort;

/// Opens or closes the port, and saves the choice for the next start.
pub fn switch(broker: &BrokerHandle, settings: &Settings, port: &RedisPort, on: bool) -> ActionResult {
    let (number, message) = if on {
        // A port from the command line stays in effect. The desktop app returns to the default port when that is free.
        match port.open_any(broker, !settings.is_persistent()) {
            Ok(address) => (Some(address.port()), format!("Listening for Redis clients on {address}.")),
            Err(error) => return refused(RefusalCode::NotPossible, capitalize(&error.to_string())),
        }
    } else {
        port.close();
        (None, "The Redis port is off. Its data is kept.".to_owned())
    };
    ActionResult { detail: settings.save(|saved| saved.redis_port = number), ..done(message) }
}
