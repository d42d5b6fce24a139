//! Desktop features for the UI: showing and closing the window, opening a folder, choosing and saving files, restarting the broker
//! and reading the log. They share one Tauri command to keep the UI's permission list short.

use crate::app_state::AppState;
use crate::file_dialog::{self, DialogOptions};
use crate::{save, tray};
use serde::{Deserialize, Serialize};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Once;
use std::time::Duration;
use tauri::webview::Color;
use tauri::{AppHandle, Manager, Runtime, State, WebviewWindow, Window, WindowEvent};

const DARK: Color = Color(0x0E, 0x12, 0x16, 0xFF);
const LIGHT: Color = Color(0xF5, 0xF7, 0xF9, 0xFF);
/// The window is shown after this time even if the UI has not reported its theme.
const SHOW_AFTER: Duration = Duration::from_secs(3);
/// Notifies the UI that the user wants to close the window.
const CLOSING_EVENT: &str = "dispatchEvent(new Event('onceover-closing'))";

#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(tag = "type", rename_all = "camelCase", rename_all_fields = "camelCase")]
pub enum ShellRequest {
    /// The UI has applied its theme, so the window can be shown. Also sent when the theme changes.
    Painted {
        light: bool,
    },
    /// The UI is asking the user to confirm closing.
    Closing,
    /// Hides the window, or exits the app.
    Leave {
        /// Whether the broker keeps running without a window.
        keep: bool,
    },
    OpenDataFolder,
    /// Restarts a stopped broker with the same database.
    Restart,
    /// Only returns the log.
    Log,
    /// Asks the user for an existing file.
    ChooseFile(DialogOptions),
    /// Asks the user where to write a file.
    ChooseSavePath {
        /// The suggested file name.
        name: String,
        #[serde(flatten)]
        options: DialogOptions,
    },
    /// Writes a chunk of a file to the downloads folder, or to `path`.
    Save {
        /// A file name without a folder.
        name: String,
        text: String,
        first: bool,
        last: bool,
        /// Must be the result of the last `ChooseSavePath`, so that the UI cannot overwrite other files.
        path: Option<PathBuf>,
    },
}

/// The response to every [`ShellRequest`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct ShellReply {
    /// Whether starting the app again can restore a hidden window.
    pub can_keep: bool,
    /// The most recent log lines, oldest first.
    pub log: Vec<String>,
    /// The path of the file that this request completed.
    pub saved: Option<PathBuf>,
    /// The file that the user chose in a dialog. `None` if the dialog was canceled.
    pub path: Option<PathBuf>,
    /// Whether a tray icon will appear if the window is hidden. Checked only for `Closing`.
    pub has_tray: bool,
}

/// Implements `Host.shell` in the UI.
#[tauri::command]
pub async fn shell<R: Runtime>(
    app: AppHandle<R>,
    window: WebviewWindow<R>,
    state: State<'_, AppState>,
    request: ShellRequest,
) -> Result<ShellReply, String> {
    let (mut saved, mut path, mut has_tray) = (None, None, false);
    let can_keep = (!cfg!(target_os = "linux") || has_session_bus()) && !state.is_ephemeral();
    match request {
        ShellRequest::Painted { light } => apply_theme(&window, light),
        ShellRequest::Closing => {
            state.acknowledge_close();
            has_tray = can_keep && tray::is_available(&app).await;
        }
        ShellRequest::Leave { keep: true } => {
            window.hide().map_err(|error| error.to_string())?;
            tray::set_visible(&app, true);
        }
        ShellRequest::Leave { keep: false } => app.exit(0),
        ShellRequest::OpenDataFolder => open_folder(&state.data_folder())?,
        ShellRequest::Restart => state.restart()?,
        ShellRequest::Log => {}
        ShellRequest::ChooseFile(options) => path = file_dialog::choose(&window, options, None).await?,
        ShellRequest::ChooseSavePath { name, options } => {
            path = file_dialog::choose(&window, options, Some(name)).await?;
            path.iter().for_each(|path| state.allow_saving_to(path));
            state.inspector().confirm_save_path(path.as_deref());
        }
        ShellRequest::Save { text, first, last, path: Some(path), .. } => {
            if !state.may_save_to(&path) {
                return Err(format!("Cannot write {}: it was not chosen in the Save dialog.", path.display()));
            }
            saved = save::replace_with_chunk(&path, &text, first, last)?;
        }
        ShellRequest::Save { name, text, first, last, path: None } => {
            saved = save::write_chunk(&save::downloads_folder(&app)?, &name, &text, first, last)?;
        }
    }
    Ok(ShellReply { can_keep, log: state.log_lines(), saved, path, has_tray })
}

fn apply_theme<R: Runtime>(window: &WebviewWindow<R>, light: bool) {
    let color = if light { LIGHT } else { DARK };
    if let Err(error) = window.set_background_color(Some(color)) {
        tracing::warn!("cannot set the window's background: {error}");
    }
    show_once(window);
}

/// Shows the window after startup. Later calls do nothing, so that a change of theme does not bring back a closed window.
fn show_once<R: Runtime>(window: &WebviewWindow<R>) {
    static SHOWN: Once = Once::new();
    SHOWN.call_once(|| {
        if let Err(error) = window.show() {
            tracing::warn!("cannot show the window: {error}");
        }
    });
}

/// Shows the window after [`SHOW_AFTER`], in case the UI fails to load.
pub fn show_after_timeout<R: Runtime>(window: WebviewWindow<R>) {
    std::thread::spawn(move || {
        std::thread::sleep(SHOW_AFTER);
        show_once(&window);
    });
}

/// Lets the UI confirm closing the main window while the broker runs.
pub fn on_window_event<R: Runtime>(window: &Window<R>, event: &WindowEvent) {
    let WindowEvent::CloseRequested { api, .. } = event else { return };
    let state = window.state::<AppState>();
    if !state.should_confirm_close() {
        return;
    }
    let Some(webview) = window.app_handle().get_webview_window(window.label()) else { return };
    if webview.eval(CLOSING_EVENT).is_ok() {
        api.prevent_close();
    }
}

/// Returns whether a D-Bus session bus is configured. On Linux, a second instance needs it to find this one and show its window.
pub fn has_session_bus() -> bool {
    let has_runtime_bus =
        || std::env::var_os("XDG_RUNTIME_DIR").is_some_and(|folder| Path::new(&folder).join("bus").exists());
    std::env::var_os("DBUS_SESSION_BUS_ADDRESS").is_some() || has_runtime_bus()
}

/// Opens a folder in the file manager. Tauri's plugin for this would add thirty crates.
fn open_folder(folder: &Path) -> Result<(), String> {
    let program = if cfg!(windows) {
        "explorer"
    } else if cfg!(target_os = "macos") {
        "open"
    } else {
        "xdg-open"
    };
    let failed = |error| format!("Cannot show {}: {program} failed to start ({error}).", folder.display());
    let mut child = Command::new(program).arg(folder).spawn().map_err(failed)?;
    // Reaps the child so that it does not remain as a zombie.
    std::thread::spawn(move || child.wait());
    Ok(())
}
