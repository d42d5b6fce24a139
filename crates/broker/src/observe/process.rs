//! The memory and CPU usage of this process, where the operating system reports it.

/// Clock ticks per second in Linux's `/proc`, regardless of the kernel's internal tick rate.
pub(crate) const CPU_UNIT: f64 = 100.0;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct ProcessMetrics {
    pub(crate) resident_bytes: Option<u64>,
    pub(crate) cpu_ticks: Option<u64>,
}

impl ProcessMetrics {
    /// Reads the current usage. The fields are `None` on systems without `/proc`.
    pub(crate) fn now() -> ProcessMetrics {
        let read = |name: &str| std::fs::read_to_string(format!("/proc/self/{name}")).unwrap_or_default();
        ProcessMetrics { resident_bytes: resident(&read("status")), cpu_ticks: ticks(&read("stat")) }
    }
}

/// Parses `VmRSS` from `status`, and converts it to bytes. It is in KiB regardless of the page size.
fn resident(status: &str) -> Option<u64> {
    let line = status.lines().find_map(|line| line.strip_prefix("VmRSS:"))?;
    Some(line.split_ascii_whitespace().next()?.parse::<u64>().ok()? * 1_024)
}

/// Sums fields 14 and 15 of `stat`. The process name before them may contain any character, but ends with `)`.
fn ticks(stat: &str) -> Option<u64> {
    let mut fields = stat.rsplit_once(')')?.1.split_ascii_whitespace().skip(11);
    let user: u64 = fields.next()?.parse().ok()?;
    let system: u64 = fields.next()?.parse().ok()?;
    Some(user + system)
}

#[cfg(test)]
#[path = "process_tests.rs"]
mod process_tests;
