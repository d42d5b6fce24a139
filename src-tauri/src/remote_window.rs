//! Opens windows for remote brokers. Each shows the web UI that its `onceoverd` serves, so it works with any version. Like any
//! external page, it cannot call this app's commands.

use crate::configure_storage;
use onceover_connect::{ServerUrl, open_web_ui};
use std::sync::Mutex;
use std::sync::atomic::{AtomicU64, Ordering};
use tauri::webview::WebviewWindowBuilder;
use tauri::{AppHandle, Runtime, Url, WebviewUrl, WindowEvent};

/// Makes each window's label unique.
static NEXT_ID: AtomicU64 = AtomicU64::new(0);

/// Opens a window for the broker at `link`. The error is a message for the user.
pub async fn open<R: Runtime>(app: &AppHandle<R>, link: &str) -> Result<(), String> {
    let link = ServerUrl::parse(link).map_err(|error| format!("Invalid address: {error}"))?;
    let title = format!("Onceover at {}", link.to_string().trim_end_matches('/'));
    let web_ui = open_web_ui(&link).await.map_err(|error| error.message)?;
    let url = Url::parse(&web_ui.url).map_err(|error| error.to_string())?;
    let origin = url.origin();
    let label = format!("visit-{}", NEXT_ID.fetch_add(1, Ordering::Relaxed));
    let window = configure_storage(app, WebviewWindowBuilder::new(app, label, WebviewUrl::External(url)))
        .title(title)
        .inner_size(1280.0, 800.0)
        .min_inner_size(960.0, 600.0)
        .on_navigation(move |url| url.origin() == origin || url.scheme() == "blob")
        .build()
        .map_err(|error| format!("Cannot open the window: {error}."))?;
    // The connection stays open until the window is destroyed.
    let web_ui = Mutex::new(Some(web_ui));
    window.on_window_event(move |event| {
        if let (WindowEvent::Destroyed, Ok(mut web_ui)) = (event, web_ui.lock()) {
            *web_ui = None;
        }
    });
    Ok(())
}
