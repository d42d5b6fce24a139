//! Tells the desktop of an alarm, which shows it also while the window is closed.

/// Returns at once: a desktop may take its time, or have nobody who shows notifications.
pub fn show(title: &str, text: &str) {
    tracing::warn!("{title}. {text}");
    let (title, text) = (title.to_owned(), text.to_owned());
    std::thread::spawn(move || {
        if let Err(error) = notify(&title, &text) {
            tracing::info!("cannot show a desktop notification: {error}");
        }
    });
}

/// By the call that all desktops know: GNOME drops a `gio::Notification` of a program that has no menu entry.
#[cfg(target_os = "linux")]
fn notify(title: &str, text: &str) -> Result<(), gtk::glib::Error> {
    use gtk::gio::{self, BusType, Cancellable, DBusCallFlags};
    use gtk::glib::{ToVariant, VariantDict};

    const SERVICE: &str = "org.freedesktop.Notifications";
    const PATH: &str = "/org/freedesktop/Notifications";
    const DEFAULT_EXPIRY: i32 = -1;
    const DEFAULT_TIMEOUT: i32 = -1;

    let (replaces, icon, actions, hints) = (0_u32, "onceover", Vec::<String>::new(), VariantDict::default());
    let args = ("Onceover", replaces, icon, title, text, actions, hints, DEFAULT_EXPIRY).to_variant();
    let (bus, flags) = (gio::bus_get_sync(BusType::Session, Cancellable::NONE)?, DBusCallFlags::NONE);
    bus.call_sync(
        Some(SERVICE),
        PATH,
        SERVICE,
        "Notify",
        Some(&args),
        None,
        flags,
        DEFAULT_TIMEOUT,
        Cancellable::NONE,
    )?;
    Ok(())
}

#[cfg(windows)]
fn notify(title: &str, text: &str) -> Result<(), notify_rust::error::Error> {
    notify_rust::Notification::new().appname("Onceover").icon("onceover").summary(title).body(text).show().map(drop)
}

/// By a script, which needs neither a bundle around the program nor Apple's headers to compile it.
#[cfg(target_os = "macos")]
fn notify(title: &str, text: &str) -> std::io::Result<()> {
    let script = "on run told\ndisplay notification (item 2 of told) with title (item 1 of told)\nend run";
    std::process::Command::new("osascript").args(["-e", script, title, text]).status().map(drop)
}
