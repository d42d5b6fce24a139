//! Detects file systems without the shared memory that SQLite's WAL needs.
//!
//! SQLite does not detect them. On a network share, or a host folder mounted in a container, it uses the WAL as usual, and the file is
//! corrupted once two connections disagree about its contents. So this module checks the file system type.

use std::path::Path;

/// How a database is opened.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Access {
    /// Other programs can read the database while it is open.
    Shared,
    /// No other program can open the database, even to read. This mode needs no shared memory.
    Exclusive,
}

/// File system types from `statfs(2)`. A FUSE file system may be local, but there is no way to tell.
const WITHOUT_SHARED_MEMORY: [(u32, &str); 13] = [
    (0x6969, "NFS"),
    (0x517b, "SMB"),
    (0xff53_4d42, "SMB"),
    (0xfe53_4d42, "SMB"),
    (0x0102_1997, "9p"),
    (0x6573_5546, "FUSE or virtiofs"),
    (0x786f_4256, "a VirtualBox shared folder"),
    (0xbacb_acbc, "a VMware shared folder"),
    (0x5346_414f, "AFS"),
    (0x6b41_4653, "AFS"),
    (0x7375_7245, "Coda"),
    (0x00c3_6400, "Ceph"),
    (0x0bd0_0bd0, "Lustre"),
];

/// Returns the name of the file system type if it may not support shared memory.
pub(crate) fn without_shared_memory(kind: u32) -> Option<&'static str> {
    WITHOUT_SHARED_MEMORY.iter().find(|(number, _)| *number == kind).map(|(_, name)| *name)
}

/// Chooses the access mode from the file system of the database's folder.
pub(crate) fn access(file: &Path) -> Access {
    match file.parent().and_then(kind).and_then(without_shared_memory) {
        None => Access::Shared,
        Some(name) => {
            tracing::info!(file = %file.display(), "the database is on {name}, so other programs cannot read it while the broker is running");
            Access::Exclusive
        }
    }
}

#[cfg(target_os = "linux")]
fn kind(folder: &Path) -> Option<u32> {
    // The kernel's values have 32 bits, regardless of the width of this type.
    rustix::fs::statfs(folder).ok().map(|found| found.f_type as u32)
}

#[cfg(not(target_os = "linux"))]
fn kind(_: &Path) -> Option<u32> {
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn network_folders_are_distinguished_from_local_ones() {
        for kind in [0x6969, 0xfe53_4d42, 0x0102_1997, 0x6573_5546] {
            assert!(without_shared_memory(kind).is_some(), "{kind:x}");
        }
        for (kind, name) in [(0xef53, "ext4"), (0x9123_683e, "btrfs"), (0x0102_1994, "tmpfs"), (0x794c_7630, "overlay")]
        {
            assert_eq!(without_shared_memory(kind), None, "{name}");
        }
    }
}
