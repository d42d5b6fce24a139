//! Shows the system's dialogs for choosing a file to open or to write.

use rfd::AsyncFileDialog;
use serde::Deserialize;
use std::path::{Path, PathBuf};
use tauri::{Manager, Runtime, WebviewWindow};
use tokio::sync::{Mutex, oneshot};

/// Held while a dialog is open, because GTK's dialogs do not block the window.
static OPEN_DIALOG: Mutex<()> = Mutex::const_new(());

#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
pub struct DialogOptions {
    title: String,
    /// "All files" is offered as well.
    filter: Option<Filter>,
    /// A folder to start in, or a file in that folder.
    start: Option<PathBuf>,
}

#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
struct Filter {
    name: String,
    /// Without the dot.
    extensions: Vec<String>,
}

/// Asks for an existing file, or for a path to write to if there is a `suggested_name`. Returns `None` if the user cancels, or if
/// another dialog is already open.
pub async fn choose<R: Runtime>(
    window: &WebviewWindow<R>,
    options: DialogOptions,
    suggested_name: Option<String>,
) -> Result<Option<PathBuf>, String> {
    let Ok(_open) = OPEN_DIALOG.try_lock() else { return Ok(None) };
    let DialogOptions { title, filter, start } = options;
    let mut dialog = AsyncFileDialog::new().set_title(title).set_parent(window);
    // macOS has no filter menu, so a filter would hide all other files.
    if let Some(filter) = filter.filter(|_| !cfg!(target_os = "macos")) {
        dialog = dialog.add_filter(filter.name, &filter.extensions).add_filter("All files", &["*"]);
    }
    let folder =
        start.as_deref().filter(|path| path.is_absolute()).and_then(|path| path.ancestors().find(|path| path.is_dir()));
    let downloads = || crate::save::downloads_folder(window.app_handle()).ok();
    if let Some(folder) = folder.map(Path::to_path_buf).or_else(downloads) {
        dialog = dialog.set_directory(folder);
    }
    let (sender, receiver) = oneshot::channel();
    // A dialog must be created on the main thread, and awaited elsewhere so that the window keeps drawing.
    let open = move || match suggested_name {
        Some(name) => forward(dialog.set_file_name(name).save_file(), sender),
        None => forward(dialog.pick_file(), sender),
    };
    window.run_on_main_thread(open).map_err(|error| format!("Cannot open the file dialog: {error}."))?;
    match receiver.await.ok().flatten() {
        Some(path) if path.to_str().is_none() => {
            Err(format!("Cannot use {}: its name is not valid Unicode. Rename it.", path.display()))
        }
        path => Ok(path),
    }
}

fn forward(
    choice: impl Future<Output = Option<rfd::FileHandle>> + Send + 'static,
    sender: oneshot::Sender<Option<PathBuf>>,
) {
    tauri::async_runtime::spawn(async move { sender.send(choice.await.map(PathBuf::from)) });
}
