//! The web UI's tokens, stored beside the database so that a bookmarked link survives a restart.
//!
//! A token file is readable only by this account, like the database. One that others can read is replaced, and deleting one
//! generates a new token at the next start. Sessions are not stored.

use crate::guard::Tokens;
use onceover_broker::common::secret::random_hex;
use onceover_broker::owner_only_options;
use std::fs::{self, File};
use std::io::{self, Read, Write};
use std::path::Path;

/// Random bytes per secret. Its hexadecimal form is twice as long.
const SECRET_BYTES: usize = 32;

/// Loads or creates both tokens of a database. Fails only if the system's random number generator does.
pub fn load(data_file: &Path) -> io::Result<Tokens> {
    Ok(Tokens {
        read_write: load_or_create(data_file, "page-token")?,
        read_only: load_or_create(data_file, "look-token")?,
    })
}

/// Creates tokens that are valid until the process exits.
pub fn generate() -> io::Result<Tokens> {
    Ok(Tokens { read_write: secret()?, read_only: secret()? })
}

/// Loads or creates one token. If it cannot be saved, it is valid until the process exits.
fn load_or_create(data_file: &Path, extension: &str) -> io::Result<String> {
    let path = data_file.with_added_extension(extension);
    if let Some(token) = read(&path) {
        return Ok(token);
    }
    let token = secret()?;
    if let Err(error) = write(&path, &token) {
        tracing::warn!(%error, "the web UI link will change after a restart: cannot write {}", path.display());
    }
    Ok(token)
}

pub fn secret() -> io::Result<String> {
    random_hex::<SECRET_BYTES>()
}

/// Returns the stored token, unless it is malformed or others could have read it.
fn read(path: &Path) -> Option<String> {
    let file = File::open(path).ok()?;
    if !is_private(&file) {
        tracing::warn!("{} was readable by other users; generating a new web UI link", path.display());
        return None;
    }
    let mut text = String::new();
    file.take(2 * SECRET_BYTES as u64 + 2).read_to_string(&mut text).ok()?;
    let token = text.trim_end();
    let is_valid = token.len() == 2 * SECRET_BYTES && token.bytes().all(|byte| byte.is_ascii_hexdigit());
    is_valid.then(|| token.to_owned())
}

/// Creates a new file, so that a process that has the old one open cannot read the token.
fn write(path: &Path, token: &str) -> io::Result<()> {
    match fs::remove_file(path) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
        Ok(()) | Err(_) => {}
    }
    writeln!(owner_only_options().write(true).create_new(true).open(path)?, "{token}")
}

#[cfg(unix)]
fn is_private(file: &File) -> bool {
    use std::os::unix::fs::PermissionsExt;
    file.metadata().is_ok_and(|metadata| metadata.is_file() && metadata.permissions().mode() & 0o077 == 0)
}

/// On other systems the file inherits its folder's permissions, as the database does.
#[cfg(not(unix))]
fn is_private(_file: &File) -> bool {
    true
}

#[cfg(test)]
#[path = "tokens_tests.rs"]
mod tokens_tests;
