//! The IDs by which clients recognize this broker. Saved jobs store them, so an upgrade must not change them.

use super::core_view::CoreView;
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher, RandomState};
use std::path::Path;
use std::sync::LazyLock;
use std::time::SystemTime;

impl CoreView<'_> {
    /// Identifies the database file by its creation time, so that the ID survives a restart. Without one, identifies the process.
    #[must_use]
    pub fn server_id(&self) -> String {
        static PROCESS: LazyLock<u64> = LazyLock::new(|| RandomState::new().hash_one(std::process::id()));
        self.file_id().unwrap_or_else(|| format!("{:016x}", *PROCESS))
    }

    fn file_id(&self) -> Option<String> {
        let file = self.storage.file()?.canonicalize().ok()?;
        let created = file.metadata().ok()?.created().ok()?;
        Some(id_of(&file, created))
    }

    /// Identifies the database's path by its folder's creation time, so that the ID survives a restore or a reset.
    #[must_use]
    pub fn location_id(&self) -> Option<String> {
        let file = self.storage.file()?.canonicalize().ok()?;
        let created = file.parent()?.metadata().ok()?.created().ok()?;
        Some(id_of(&file, created))
    }
}

fn id_of(file: &Path, created: SystemTime) -> String {
    format!("{:016x}", BuildHasherDefault::<DefaultHasher>::new().hash_one((file, created)))
}

#[cfg(all(test, target_os = "linux", target_pointer_width = "64", target_endian = "little"))]
#[path = "identity_tests.rs"]
mod identity_tests;
