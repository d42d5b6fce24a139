//! Shows alerts as desktop notifications, which appear even while the window is closed.

/// Logs an alert and sends the notification from another thread, because the desktop's service may be slow or missing.
pub fn show(title: &str, text: &str) {
    tracing::warn!("{title}. {text}");
    let (title, text) = (title.to_owned(), text.to_owned());
    std::thread::spawn(move || {
        if let Err(error) = notify(&title, &text) {
            tracing::info!("cannot show a desktop notification: {error}");
        }
    });
}

/// Calls the freedesktop.org service directly, because GNOME drops a `gio::Notification` from a program without a menu entry.
#[cfg(target_os = "linux")]
fn notify(title: &str, text: &str) -> Result<(), gtk::glib::Error> {
    use gtk::glib::VariantDict;
    use gtk::glib::variant::ToVariant;

    const SERVICE: &str = "org.freedesktop.Notifications";
    const PATH: &str = "/org/freedesktop/Notifications";
    const DEFAULT_EXPIRY: i32 = -1;

    let (replaces, icon, actions, hints) = (0_u32, "onceover", Vec::<String>::new(), VariantDict::default());
    let args = ("Onceover", replaces, icon, title, text, actions, hints, DEFAULT_EXPIRY).to_variant();
    crate::session_bus::call((SERVICE, PATH), (SERVICE, "Notify"), &args).map(drop)
}

#[cfg(windows)]
fn notify(title: &str, text: &str) -> Result<(), notify_rust::error::Error> {
    let mut notification = notify_rust::Notification::new();
    // The installer registers the identifier in `tauri.conf.json`. Windows drops notifications with an unregistered one, so any other
    // copy keeps the default, which is PowerShell's.
    let locations = std::env::current_exe().ok().zip(std::env::var_os("ProgramFiles"));
    if locations.is_some_and(|(program, program_files)| program.starts_with(program_files)) {
        notification.app_id("dev.onceover.desktop");
    }
    notification.appname("Onceover").icon("onceover").summary(title).body(text).show().map(drop)
}

/// Uses AppleScript, which needs neither an app bundle nor Apple's headers at compile time.
#[cfg(target_os = "macos")]
fn notify(title: &str, text: &str) -> std::io::Result<()> {
    let script = "on run argv\ndisplay notification (item 2 of argv) with title (item 1 of argv)\nend run";
    std::process::Command::new("osascript").args(["-e", script, title, text]).status().map(drop)
}
