//! Shows a tray icon while the broker runs without a window. The app works the same if the desktop has no tray.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::OnceLock;
use tauri::menu::MenuBuilder;
use tauri::tray::{TrayIcon, TrayIconBuilder};
use tauri::{AppHandle, Runtime};
use tokio::sync::oneshot;

const SHOW: &str = "show";
const QUIT: &str = "quit";

/// Whether the icon could be created. It is created on first use, and only hidden afterward.
static IS_CREATED: OnceLock<bool> = OnceLock::new();

/// Returns whether the icon will be visible once the window is hidden.
pub async fn is_available<R: Runtime>(app: &AppHandle<R>) -> bool {
    #[cfg(target_os = "linux")]
    if !tauri::async_runtime::spawn_blocking(has_host).await.unwrap_or(false) {
        return false;
    }
    let (sender, receiver) = oneshot::channel();
    let handle = app.clone();
    let sent = app.run_on_main_thread(move || _ = sender.send(icon(&handle).is_some()));
    sent.is_ok() && receiver.await.unwrap_or(false)
}

pub fn set_visible<R: Runtime>(app: &AppHandle<R>, is_visible: bool) {
    if !is_visible && IS_CREATED.get().is_none() {
        return;
    }
    let handle = app.clone();
    let change = move || {
        if let Some(Err(error)) = icon(&handle).map(|icon| icon.set_visible(is_visible)) {
            tracing::warn!("cannot show or hide the tray icon: {error}");
        }
    };
    if let Err(error) = app.run_on_main_thread(change) {
        tracing::warn!("cannot reach the tray icon: {error}");
    }
}

/// Returns the icon, which starts out hidden. Must be called on the main thread, where a panic during its creation can be caught.
fn icon<R: Runtime>(app: &AppHandle<R>) -> Option<TrayIcon<R>> {
    // The ID names a temporary image file, which instances must not share.
    let id = format!("onceover-{}", std::process::id());
    IS_CREATED.get_or_init(|| {
        // On Linux, Tauri loads libappindicator at this point, and panics if it is not installed.
        let error = match catch_unwind(AssertUnwindSafe(|| create(app, &id))) {
            Ok(Ok(())) => return true,
            Ok(Err(error)) => error.to_string(),
            Err(_) => "libayatana-appindicator3 is not installed".to_owned(),
        };
        tracing::info!("continuing without a tray icon: {error}");
        false
    });
    app.tray_by_id(&id)
}

fn create<R: Runtime>(app: &AppHandle<R>, id: &str) -> tauri::Result<()> {
    let menu = MenuBuilder::new(app).text(SHOW, "Show Onceover").separator().text(QUIT, "Quit").build()?;
    let mut builder = TrayIconBuilder::with_id(id).menu(&menu).tooltip("Onceover: the broker is running");
    if let Some(image) = app.default_window_icon() {
        builder = builder.icon(image.clone());
    }
    let builder = builder.on_menu_event(|app, event| match event.id().as_ref() {
        SHOW => crate::show(app),
        // Stops the broker cleanly, like every other way to exit.
        QUIT => app.exit(0),
        _ => {}
    });
    builder.build(app)?.set_visible(false)
}

/// Returns whether a program on the desktop displays tray icons. GNOME has none without an extension.
#[cfg(target_os = "linux")]
fn has_host() -> bool {
    use gtk::glib::variant::ToVariant;

    let (bus, name) = ("org.freedesktop.DBus", ("org.kde.StatusNotifierWatcher",).to_variant());
    let has_owner = || crate::session_bus::call((bus, "/org/freedesktop/DBus"), (bus, "NameHasOwner"), &name);
    crate::shell::has_session_bus() && has_owner().is_ok_and(|reply| reply.get() == Some((true,)))
}
