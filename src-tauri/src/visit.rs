//! Windows on distant brokers. Each shows the page that its `onceoverd` serves, so that all is as at home, whatever its version. It is
//! a page like any other: it can ask this program for nothing.

use onceover_connect::{ServerUrl, open_web_ui};
use std::sync::Mutex;
use std::sync::atomic::{AtomicU64, Ordering};
use tauri::webview::WebviewWindowBuilder;
use tauri::{AppHandle, Runtime, Url, WebviewUrl, WindowEvent};

/// Windows that were opened so far.
static OPENED: AtomicU64 = AtomicU64::new(0);

/// Opens a window on the broker that a link leads to.
///
/// # Errors
/// The text says why there is none.
pub async fn open<R: Runtime>(app: &AppHandle<R>, link: &str) -> Result<(), String> {
    let link = ServerUrl::parse(link).map_err(|error| format!("Invalid address: {error}"))?;
    let title = format!("Onceover at {}", link.to_string().trim_end_matches('/'));
    let page = open_web_ui(&link).await.map_err(|failure| failure.message)?;
    let url = Url::parse(&page.url).map_err(|error| error.to_string())?;
    let origin = url.origin();
    let label = format!("visit-{}", OPENED.fetch_add(1, Ordering::Relaxed));
    let window = WebviewWindowBuilder::new(app, label, WebviewUrl::External(url))
        .title(title)
        .inner_size(1280.0, 800.0)
        .min_inner_size(960.0, 600.0)
        .on_navigation(move |url| url.origin() == origin || url.scheme() == "blob")
        .build()
        .map_err(|error| format!("Cannot open the window: {error}."))?;
    // The way there lasts as long as the window.
    let page = Mutex::new(Some(page));
    window.on_window_event(move |event| {
        if let (WindowEvent::Destroyed, Ok(mut page)) = (event, page.lock()) {
            *page = None;
        }
    });
    Ok(())
}
