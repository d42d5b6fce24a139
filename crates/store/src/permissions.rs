//! Keeps the database files private, because they contain payloads and webhook secrets. New files are created private, but a restored copy
//! may have other permissions.

use std::path::Path;

/// Removes group and other permissions. Returns a warning if any were removed.
#[cfg(unix)]
pub(crate) fn restrict(file: &Path) -> Option<String> {
    use crate::lock_file::with_suffix;
    use std::fs::{Permissions, set_permissions};
    use std::os::unix::fs::PermissionsExt;
    let mut were_open = false;
    for suffix in ["", "-wal", "-shm"] {
        let path = with_suffix(file, suffix);
        let Ok(mode) = path.metadata().map(|found| found.permissions().mode()) else { continue };
        if mode & 0o077 == 0 {
            continue;
        }
        if let Err(error) = set_permissions(&path, Permissions::from_mode(mode & 0o700)) {
            tracing::warn!(%error, "cannot restrict permissions; other users on this machine can read {}", path.display());
            continue;
        }
        were_open = true;
    }
    were_open.then(|| {
        "The database was readable by other users on this machine. Access is now restricted to the current user."
            .to_owned()
    })
}

/// Does nothing: on other platforms, a file inherits the permissions of its folder.
#[cfg(not(unix))]
pub(crate) fn restrict(_: &Path) -> Option<String> {
    None
}

/// Returns the owner of the database, or of its folder if it is missing. An administrator may restore it for the broker's account.
#[cfg(unix)]
pub(crate) fn owner(file: &Path) -> Option<(u32, u32)> {
    use std::os::unix::fs::MetadataExt;
    let found = file.metadata().or_else(|_| file.parent().unwrap_or(file).metadata()).ok()?;
    Some((found.uid(), found.gid()))
}

/// Changes the owner of the files. Only an administrator can do this, and no other user needs to.
#[cfg(unix)]
pub(crate) fn set_owner(owner: Option<(u32, u32)>, files: &[&Path]) {
    let Some((user, group)) = owner else { return };
    for file in files {
        if let Err(error) = std::os::unix::fs::chown(file, Some(user), Some(group)) {
            tracing::debug!(%error, "cannot change the owner of {}", file.display());
        }
    }
}

#[cfg(not(unix))]
pub(crate) fn owner(_: &Path) {}

#[cfg(not(unix))]
pub(crate) fn set_owner((): (), _: &[&Path]) {}
