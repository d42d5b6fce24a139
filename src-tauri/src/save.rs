//! Saves files that the UI exports. A browser downloads them, but the app's web view does not support downloads.

use std::fs::{File, OpenOptions, remove_file, rename};
use std::io::{Error, Write};
use std::path::{Path, PathBuf};
use tauri::{AppHandle, Manager, Runtime};

/// Returns the downloads folder, or the home folder if there is none.
pub fn downloads_folder<R: Runtime>(app: &AppHandle<R>) -> Result<PathBuf, String> {
    let paths = app.path();
    let home =
        || paths.home_dir().ok().map(|home| Some(home.join("Downloads")).filter(|path| path.is_dir()).unwrap_or(home));
    let downloads = paths.download_dir().ok().filter(|folder| folder.is_dir());
    downloads.or_else(home).ok_or_else(|| "Cannot find a downloads folder or a home folder on this system.".to_owned())
}

/// Appends a chunk to a temporary file, which the `first` chunk creates. The `last` chunk renames the file to `name`, or to a
/// numbered variant if that exists, and returns its path. After an error, the temporary file is deleted.
pub fn write_chunk(folder: &Path, name: &str, text: &str, first: bool, last: bool) -> Result<Option<PathBuf>, String> {
    if Path::new(name).file_name().is_none_or(|file| file != name) {
        return Err(format!("{name:?} is not a valid file name."));
    }
    write_temporary(&folder.join(name), text, first, last, |temporary| rename_to_free_name(folder, name, temporary))
}

/// Writes a chunk like [`write_chunk`], but the `last` chunk replaces any file at `path`.
pub fn replace_with_chunk(path: &Path, text: &str, first: bool, last: bool) -> Result<Option<PathBuf>, String> {
    write_temporary(path, text, first, last, |temporary| {
        OpenOptions::new().append(true).open(temporary)?.sync_all()?;
        // An export contains payloads, so a file that was private stays private.
        if let Ok(replaced) = path.metadata() {
            std::fs::set_permissions(temporary, replaced.permissions())?;
        }
        rename(temporary, path).map(|()| path.to_owned())
    })
}

fn write_temporary(
    path: &Path,
    text: &str,
    first: bool,
    last: bool,
    finish: impl FnOnce(&Path) -> Result<PathBuf, Error>,
) -> Result<Option<PathBuf>, String> {
    let temporary = path.with_file_name(format!(".{}.part", path.file_name().unwrap_or_default().display()));
    let written = append(&temporary, text, first).and_then(|()| last.then(|| finish(&temporary)).transpose());
    written.map_err(|error| {
        // The file may not have been created.
        let _ = remove_file(&temporary);
        format!("Cannot write {}: {error}", path.display())
    })
}

fn append(path: &Path, text: &str, first: bool) -> Result<(), Error> {
    let mut file = if first { File::create(path)? } else { OpenOptions::new().append(true).open(path)? };
    file.write_all(text.as_bytes())
}

/// Renames the finished file to the first free name: `adds.csv`, `adds (2).csv` and so on. An empty file reserves the name until
/// the rename replaces it.
fn rename_to_free_name(folder: &Path, name: &str, temporary: &Path) -> Result<PathBuf, Error> {
    let (stem, extension) =
        name.rsplit_once('.').map_or((name, String::new()), |(stem, extension)| (stem, format!(".{extension}")));
    let names = std::iter::once(name.to_owned()).chain((2..1000).map(|number| format!("{stem} ({number}){extension}")));
    for name in names {
        let path = folder.join(name);
        match OpenOptions::new().write(true).create_new(true).open(&path) {
            Ok(_) => return rename(temporary, &path).map(|()| path),
            Err(error) if error.kind() == std::io::ErrorKind::AlreadyExists => {}
            Err(error) => return Err(error),
        }
    }
    Err(std::io::ErrorKind::AlreadyExists.into())
}

#[cfg(test)]
#[path = "save_tests.rs"]
mod save_tests;
