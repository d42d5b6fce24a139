//! Writes the hook to a private temporary folder, and passes on what the hook reports there.
//!
//! The hook appends its reports to a file, because a socket would either keep a program alive or lose them in `process.exit()`.

use super::Result;
use super::broker::LocalBroker;
use onceover_backend::hash_of;
use onceover_backend::trace::CallSite;
use onceover_connect::AllQueues;
use serde::Deserialize;
use serde_json::{Map, Value, json};
use std::collections::HashSet;
use std::fs::{self, File};
use std::io::{self, BufRead, BufReader, Read};
use std::path::PathBuf;

const SOURCES: [(&str, &str); 6] = [
    ("callers.cjs", include_str!("../../../../packaging/npm/src/hook/callers.cjs")),
    ("calls.cjs", include_str!("../../../../packaging/npm/src/hook/calls.cjs")),
    ("index.cjs", include_str!("../../../../packaging/npm/src/hook/index.cjs")),
    ("libraries.cjs", include_str!("../../../../packaging/npm/src/hook/libraries.cjs")),
    ("run.cjs", include_str!("../../../../packaging/npm/src/hook/run.cjs")),
    ("shared.cjs", include_str!("../../../../packaging/npm/src/hook/shared.cjs")),
];
const REPORT_BYTES_MAX: usize = 32 * 1024;

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
enum Report {
    Thrown { add: Map<String, Value>, site: CallSite },
    UnknownLibrary(String),
    OtherServer(String),
}

pub struct Hook {
    pub run: String,
    /// Whether the program has sent an add to another address than the broker's.
    pub has_other_server: bool,
    main_file: PathBuf,
    reports_file: PathBuf,
    reports: BufReader<File>,
    /// The part of a report that has been read.
    line: Vec<u8>,
    warnings: HashSet<String>,
}

impl Hook {
    /// The hook's code is left in place, because a daemon such as pm2 keeps `NODE_OPTIONS` after the command has ended.
    pub fn install() -> Result<Hook> {
        let run = format!("{:016x}", getrandom::u64()?);
        let folder = private_folder()?;
        let version = hash_of(&SOURCES);
        // Compilers and coverage tools leave files in `node_modules` alone.
        let package = folder.join("node_modules").join(format!("onceover-hook-{version:016x}"));
        fs::create_dir_all(&package)?;
        for (name, source) in SOURCES {
            // Another command may be loading the file.
            fs::write(package.join(&run), source)?;
            fs::rename(package.join(&run), package.join(name))?;
        }
        let reports_file = folder.join(format!("{run}.jsonl"));
        Ok(Hook {
            run,
            has_other_server: false,
            main_file: package.join("index.cjs"),
            reports: BufReader::new(File::create_new(&reports_file)?),
            reports_file,
            line: Vec::new(),
            warnings: HashSet::new(),
        })
    }

    /// Returns the environment variables that load and configure the hook.
    pub fn variables(&self, broker: &LocalBroker) -> Vec<(&'static str, String)> {
        let root = std::env::current_dir().unwrap_or_default();
        let settings = json!({
            "run": self.run,
            "pid": std::process::id(),
            "port": broker.port,
            "sendsLateSites": broker.accepts_late_call_sites(),
            "splitsSites": broker.server.broker_summary().is_some_and(|summary| summary.accepts_split_call_sites),
            "root": root.to_string_lossy(),
            "reports": self.reports_file.to_string_lossy(),
        });
        let path = self.main_file.display().to_string();
        let existing = std::env::var("NODE_OPTIONS").unwrap_or_default();
        // The hook comes first, because another preloaded file may load a library.
        let options = format!("--require \"{}\" {existing}", path.replace('\\', "\\\\").replace('"', "\\\""));
        vec![
            ("NODE_OPTIONS", options.trim_end().to_owned()),
            ("ONCEOVER_HOOK", path),
            ("ONCEOVER_RUN", settings.to_string()),
        ]
    }

    /// Logs the adds that have thrown since the last call, and prints each warning once.
    pub async fn forward_reports(&mut self, server: &AllQueues) {
        while let Some(line) = self.next_line() {
            match serde_json::from_slice(&line) {
                Ok(Report::Thrown { add, site }) => {
                    if let Err(error) = server.log_thrown_add(add, &site).await {
                        return self.warn(format!("Cannot log an add that threw an error. {error}"));
                    }
                }
                Ok(Report::UnknownLibrary(name)) => {
                    self.warn(format!("The hook does not recognize {name}, so its adds have no source lines."));
                }
                Ok(Report::OtherServer(address)) => {
                    self.has_other_server = true;
                    self.warn(format!("The program adds jobs on {address}, not on the broker. They are not checked."));
                }
                Err(_) => self.warn("Skipped an unreadable report from the hook.".to_owned()),
            }
        }
    }

    fn next_line(&mut self) -> Option<Vec<u8>> {
        let room = REPORT_BYTES_MAX - self.line.len();
        (&mut self.reports).take(room as u64).read_until(b'\n', &mut self.line).ok()?;
        (self.line.ends_with(b"\n") || self.line.len() == REPORT_BYTES_MAX).then(|| std::mem::take(&mut self.line))
    }

    fn warn(&mut self, text: String) {
        if !self.warnings.contains(&text) {
            super::warn(&text);
            self.warnings.insert(text);
        }
    }
}

/// Creates a folder for the current user. Another user with write access could run code in this user's programs.
#[cfg(unix)]
fn private_folder() -> io::Result<PathBuf> {
    use std::os::unix::fs::{DirBuilderExt, MetadataExt};

    let user = rustix::process::geteuid().as_raw();
    let folder = std::path::absolute(std::env::temp_dir().join(format!("onceover-run-{user}")))?;
    fs::DirBuilder::new().recursive(true).mode(0o700).create(&folder)?;
    let found = fs::symlink_metadata(&folder)?;
    if !found.is_dir() || found.uid() != user || found.mode() & 0o077 != 0 {
        return Err(io::Error::other(format!("{} is not a private folder", folder.display())));
    }
    Ok(folder)
}

/// On Windows, each user has their own temporary folder.
#[cfg(windows)]
fn private_folder() -> io::Result<PathBuf> {
    std::path::absolute(std::env::temp_dir().join("onceover-run"))
}

impl Drop for Hook {
    fn drop(&mut self) {
        // The system cleans up whatever is left.
        let _ = fs::remove_file(&self.reports_file);
    }
}
