//! Finds the process at the other end of a local connection, for display in the UI.
//!
//! On Linux, `/proc` maps the two addresses to a socket inode, and the inode to a process. The process stays unknown on other platforms,
//! for remote clients, and for other users' processes.

#![cfg_attr(not(target_os = "linux"), expect(dead_code, unused_imports, reason = "only Linux has the lookup"))]

use crate::common::client::{Client, Process};
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};
use tokio::time::{Instant, sleep};

/// A client that connects after this much quiet time is looked up immediately, because a script may exit right away.
const QUIET: Duration = Duration::from_millis(100);
/// Other clients are looked up only if they are still connected after this time.
const LOOKUP_DELAY: Duration = Duration::from_millis(50);

/// A request to look up a client's process.
#[derive(Debug)]
pub struct LookupRequest {
    pub client: Arc<Client>,
    /// The broker's end of the connection.
    pub local: SocketAddr,
}

/// Creates the channel for lookup requests. See [`find_all`].
#[must_use]
pub fn channel() -> (UnboundedSender<LookupRequest>, UnboundedReceiver<LookupRequest>) {
    unbounded_channel()
}

/// Looks up the processes of new clients, off the hot path and one scan at a time. Calls `found` after each scan.
///
/// A scan reads much of `/proc`, and gets slower with connection churn. So scans take at most a tenth of the time, and when clients connect
/// in quick succession, only those that stay connected are looked up.
pub async fn find_all(mut request: UnboundedReceiver<LookupRequest>, found: impl Fn()) {
    let mut finder = Finder::default();
    loop {
        let idle_since = Instant::now();
        let Some(first) = request.recv().await else { return };
        let mut batch = vec![first];
        while let Ok(next) = request.try_recv() {
            batch.push(next);
        }
        if idle_since.elapsed() < QUIET {
            sleep(LOOKUP_DELAY).await;
            batch.retain(|request| request.client.is_connected());
            if batch.is_empty() {
                continue;
            }
        }
        let began = Instant::now();
        let lookup = tokio::task::spawn_blocking(move || {
            finder.find(&batch);
            finder
        });
        let Ok(back) = lookup.await else { return };
        finder = back;
        found();
        sleep(began.elapsed() * 9).await;
    }
}

/// Caches recently found processes, because one process often opens several connections.
#[derive(Debug, Default)]
struct Finder {
    recent: Vec<u32>,
}

/// The number of cached processes, which are checked first.
const RECENT_MAX: usize = 32;

#[cfg(not(target_os = "linux"))]
impl Finder {
    fn find(&mut self, _batch: &[LookupRequest]) {}
}

#[cfg(target_os = "linux")]
impl Finder {
    fn find(&mut self, batch: &[LookupRequest]) {
        let mut open: Vec<(u64, &LookupRequest)> = linux::inodes(batch);
        let recent = std::mem::take(&mut self.recent);
        let others = linux::processes().into_iter().filter(|pid| !recent.contains(pid));
        // The newest first: a client that just connected has often just started.
        let all: Vec<u32> = recent.iter().copied().chain(others.rev()).collect();
        self.recent = recent;
        for pid in all {
            if open.is_empty() {
                break;
            }
            let sockets = linux::sockets(pid);
            let mut name = None;
            open.retain(|(inode, request)| {
                if !sockets.contains(inode) {
                    return true;
                }
                let name = name.get_or_insert_with(|| linux::name(pid));
                request.client.set_process(Process { pid, name: name.clone() });
                false
            });
            if name.is_some() {
                self.recent.retain(|other| *other != pid);
                self.recent.insert(0, pid);
                self.recent.truncate(RECENT_MAX);
            }
        }
    }
}

#[cfg(target_os = "linux")]
mod linux {
    use super::LookupRequest;
    use std::collections::HashMap;
    use std::fs;
    use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
    use std::path::Path;

    /// Returns the socket inodes of the local clients in `batch`.
    pub fn inodes(batch: &[LookupRequest]) -> Vec<(u64, &LookupRequest)> {
        let mut by_addrs: HashMap<(SocketAddr, SocketAddr), u64> = HashMap::new();
        for table in ["/proc/net/tcp", "/proc/net/tcp6"] {
            // A table that cannot be read leaves its clients unnamed.
            let text = fs::read_to_string(table).unwrap_or_default();
            by_addrs.extend(text.lines().skip(1).filter_map(row));
        }
        let addrs = |request: &LookupRequest| (canonical(request.client.peer), canonical(request.local));
        batch.iter().filter_map(|request| Some((*by_addrs.get(&addrs(request))?, request))).collect()
    }

    /// Parses `sl local_address rem_address st tx:rx tr:when retrnsmt uid timeout inode …`.
    pub fn row(line: &str) -> Option<((SocketAddr, SocketAddr), u64)> {
        let mut fields = line.split_ascii_whitespace().skip(1);
        let local = address(fields.next()?)?;
        let remote = address(fields.next()?)?;
        let inode = fields.nth(6)?.parse().ok()?;
        Some(((local, remote), inode))
    }

    /// Parses `0100007F:1A85`: the address as native-endian 32-bit words, and the port as big-endian.
    fn address(text: &str) -> Option<SocketAddr> {
        let (ip, port) = text.split_once(':')?;
        let port = u16::from_str_radix(port, 16).ok()?;
        let word = |at: usize| Some(u32::from_str_radix(ip.get(at * 8..at * 8 + 8)?, 16).ok()?.to_ne_bytes());
        let ip: IpAddr = match ip.len() {
            8 => Ipv4Addr::from(word(0)?).into(),
            32 => {
                let mut bytes = [0; 16];
                for at in 0..4 {
                    bytes[at * 4..at * 4 + 4].copy_from_slice(&word(at)?);
                }
                Ipv6Addr::from(bytes).into()
            }
            _ => return None,
        };
        Some(canonical(SocketAddr::new(ip, port)))
    }

    fn canonical(addr: SocketAddr) -> SocketAddr {
        SocketAddr::new(addr.ip().to_canonical(), addr.port())
    }

    pub fn processes() -> Vec<u32> {
        let Ok(entries) = fs::read_dir("/proc") else { return Vec::new() };
        let mut pids: Vec<u32> = entries.filter_map(|entry| entry.ok()?.file_name().to_str()?.parse().ok()).collect();
        pids.sort_unstable();
        pids
    }

    /// Returns the inodes of a process's open sockets, or an empty list if access is denied.
    pub fn sockets(pid: u32) -> Vec<u64> {
        let Ok(entries) = fs::read_dir(format!("/proc/{pid}/fd")) else { return Vec::new() };
        let inode = |target: &str| target.strip_circumfix("socket:[", ']')?.parse().ok();
        entries.filter_map(|entry| inode(fs::read_link(entry.ok()?.path()).ok()?.to_str()?)).collect()
    }

    /// Returns the name of the script that a process runs, or else the process's own name.
    pub fn name(pid: u32) -> String {
        let Ok(name) = fs::read_to_string(format!("/proc/{pid}/comm")) else { return format!("process {pid}") };
        // Node.js 24 gives its main thread this name.
        let name = if name == "MainThread\n" { "node" } else { name.trim_end() };
        if !["node", "bun", "deno"].contains(&name) && !name.starts_with("python") {
            return name.to_owned();
        }
        let command = fs::read(format!("/proc/{pid}/cmdline")).unwrap_or_default();
        let is_file = |path: &str| Path::new(&format!("/proc/{pid}/cwd")).join(path).is_file();
        script(&String::from_utf8_lossy(&command), is_file).unwrap_or_else(|| name.to_owned())
    }

    /// Finds the script in an interpreter's command line. Other arguments can be secrets, so only the name of an existing file or of a
    /// Python module is returned.
    pub fn script(command: &str, is_file: impl Fn(&str) -> bool) -> Option<String> {
        const TAKE_A_FILE: [&str; 7] =
            ["-r", "--require", "--import", "--loader", "--env-file", "--preload", "--config"];
        let mut args = command.split('\0').skip(1);
        while let Some(arg) = args.next() {
            match arg {
                "-e" | "--eval" | "-p" | "--print" | "-c" | "-" => return None,
                "-m" => return args.next().map(str::to_owned),
                _ if TAKE_A_FILE.contains(&arg) => _ = args.next(),
                _ if is_file(arg) || is_file(&format!("{arg}.js")) => return arg.rsplit('/').next().map(str::to_owned),
                _ => {}
            }
        }
        None
    }
}

#[cfg(test)]
#[path = "peer_process_tests.rs"]
mod peer_process_tests;
