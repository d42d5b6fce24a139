//! Files that the page gives to the user. In a browser they are downloads. The app's web view has no downloads, so they
//! are written here.

use std::fs::{File, OpenOptions, remove_file, rename};
use std::io::{Error, Write};
use std::path::{Path, PathBuf};
use tauri::{AppHandle, Manager, Runtime};

/// The folder for downloads, or the nearest there is.
pub fn folder<R: Runtime>(app: &AppHandle<R>) -> Result<PathBuf, String> {
    let paths = app.path();
    let home =
        || paths.home_dir().ok().map(|home| Some(home.join("Downloads")).filter(|it| it.is_dir()).unwrap_or(home));
    let known = paths.download_dir().ok().filter(|folder| folder.is_dir());
    known.or_else(home).ok_or_else(|| "Cannot find a downloads folder or a home folder on this system.".to_owned())
}

/// Writes a part of a file; `first` begins it, `last` completes it. Only then does the file get its name, or a free one
/// like it if another file has that, and its path is returned.
///
/// # Errors
/// It cannot be written; then nothing of it is left.
pub fn part(folder: &Path, name: &str, text: &str, first: bool, last: bool) -> Result<Option<PathBuf>, String> {
    if Path::new(name).file_name().is_none_or(|file| file != name) {
        return Err(format!("{name:?} is not a valid file name."));
    }
    let unfinished = folder.join(format!(".{name}.part"));
    let written = append(&unfinished, text, first)
        .and_then(|()| if last { take_name(folder, name, &unfinished).map(Some) } else { Ok(None) });
    written.map_err(|error| {
        // This may fail, too: perhaps the file could not even be created.
        let _ = remove_file(&unfinished);
        format!("Cannot write {}: {error}", folder.join(name).display())
    })
}

fn append(path: &Path, text: &str, first: bool) -> Result<(), Error> {
    let mut file = if first { File::create(path)? } else { OpenOptions::new().append(true).open(path)? };
    file.write_all(text.as_bytes())
}

/// Gives the finished file the first free name: `adds.csv`, `adds (2).csv`. An empty file reserves the name until the
/// rename replaces it.
fn take_name(folder: &Path, name: &str, unfinished: &Path) -> Result<PathBuf, Error> {
    let (stem, end) = name.rsplit_once('.').map_or((name, String::new()), |(stem, end)| (stem, format!(".{end}")));
    let names = std::iter::once(name.to_owned()).chain((2..1000).map(|number| format!("{stem} ({number}){end}")));
    for name in names {
        let path = folder.join(name);
        match OpenOptions::new().write(true).create_new(true).open(&path) {
            Ok(_) => return rename(unfinished, &path).map(|()| path),
            Err(error) if error.kind() == std::io::ErrorKind::AlreadyExists => {}
            Err(error) => return Err(error),
        }
    }
    Err(std::io::ErrorKind::AlreadyExists.into())
}

#[cfg(test)]
#[path = "save_tests.rs"]
mod save_tests;
