//! Calls the desktop's services on the D-Bus session bus.

use gtk::gio::{self, BusType, Cancellable, DBusCallFlags};
use gtk::glib::{Error, Variant};

const TIMEOUT_MS: i32 = 5_000;

/// Calls a method of an object, and blocks until it returns.
pub fn call(
    (service, path): (&str, &str),
    (interface, method): (&str, &str),
    args: &Variant,
) -> Result<Variant, Error> {
    let (bus, flags) = (gio::bus_get_sync(BusType::Session, Cancellable::NONE)?, DBusCallFlags::NONE);
    bus.call_sync(Some(service), path, interface, method, Some(args), None, flags, TIMEOUT_MS, Cancellable::NONE)
}
