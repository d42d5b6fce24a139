//! Where processes that have the same file open see the same memory, which SQLite's log needs.
//!
//! SQLite does not find out: on a network folder or a folder of the host in a container it uses the log as ever, and the file is
//! damaged as soon as two connections disagree about what is in it. So the file system is asked for its kind.

use std::path::Path;

/// How a database is opened.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Access {
    /// Other programs can read it meanwhile.
    Shared,
    /// Nobody else can open it, not even to read: it works without shared memory.
    Exclusive,
}

/// By the numbers that statfs(2) gives. Those of FUSE may well be local, but nothing tells.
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

/// What to call a file system of this kind when connections to a file on it may not share memory.
pub(crate) fn without_shared_memory(kind: u32) -> Option<&'static str> {
    WITHOUT_SHARED_MEMORY.iter().find(|(number, _)| *number == kind).map(|(_, name)| *name)
}

/// How the database in this folder is to be opened.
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
    // The kernel's numbers have 32 bits, whatever the type's width is here.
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
    fn folders_of_other_machines_are_told_from_local_ones() {
        for kind in [0x6969, 0xfe53_4d42, 0x0102_1997, 0x6573_5546] {
            assert!(without_shared_memory(kind).is_some(), "{kind:x}");
        }
        for (kind, name) in [(0xef53, "ext4"), (0x9123_683e, "btrfs"), (0x0102_1994, "tmpfs"), (0x794c_7630, "overlay")]
        {
            assert_eq!(without_shared_memory(kind), None, "{name}");
        }
    }
}
