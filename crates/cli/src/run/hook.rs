//! Writes the hook to a private temporary folder, and passes on what the hook reports there.
//!
//! The hook appends its reports to a file, because a socket would either keep a program alive or lose them in `process.exit()`.

use super::Result;
use onceover_backend::trace::CallSite;
use onceover_connect::AllQueues;
use onceover_terminal as terminal;
use serde::Deserialize;
use serde_json::{Map, Value, json};
use std::collections::HashSet;
use std::fs::{self, DirBuilder, File};
use std::io::{self, BufRead, BufReader, Read};
use std::path::{Path, PathBuf};

const SOURCES: [(&str, &str); 5] = [
    ("callers.cjs", include_str!("../../../../packaging/npm/src/hook/callers.cjs")),
    ("calls.cjs", include_str!("../../../../packaging/npm/src/hook/calls.cjs")),
    ("index.cjs", include_str!("../../../../packaging/npm/src/hook/index.cjs")),
    ("libraries.cjs", include_str!("../../../../packaging/npm/src/hook/libraries.cjs")),
    ("shared.cjs", include_str!("../../../../packaging/npm/src/hook/shared.cjs")),
];
/// Compilers and coverage tools leave files in `node_modules` alone.
const PACKAGE: &str = "node_modules/onceover-hook";
const REPORT_BYTES_MAX: usize = 32 * 1024;

#[derive(Deserialize)]
#[serde(untagged)]
enum Report {
    Thrown { add: Map<String, Value>, site: CallSite },
    Warning { warning: String },
}

pub struct Hook {
    pub run: String,
    folder: PathBuf,
    reports: BufReader<File>,
    /// The part of a report that has been read.
    line: Vec<u8>,
    warnings: HashSet<String>,
}

impl Hook {
    pub fn install(port: u16) -> Result<Hook> {
        let run = format!("{:016x}", getrandom::u64()?);
        let folder = std::path::absolute(std::env::temp_dir().join(format!("onceover-run-{run}")))?;
        let root = std::env::current_dir().unwrap_or_default();
        let settings = json!({ "run": run, "port": port, "root": root.to_string_lossy() });
        let reports = write_files(&folder, &settings).map_err(|error| {
            format!("Cannot write the hook to {}: {error}. Set TMPDIR to a writable folder.", folder.display())
        })?;
        Ok(Hook { run, folder, reports: BufReader::new(reports), line: Vec::new(), warnings: HashSet::new() })
    }

    /// Returns the environment variables that load the hook.
    pub fn variables(&self) -> Vec<(&'static str, String)> {
        let path = self.folder.join(PACKAGE).join("index.cjs").display().to_string();
        let existing = std::env::var("NODE_OPTIONS").unwrap_or_default();
        // The hook comes first, because another preloaded file may load a library.
        let options = format!("--require \"{}\" {existing}", path.replace('\\', "\\\\").replace('"', "\\\""));
        vec![("NODE_OPTIONS", options.trim_end().to_owned()), ("ONCEOVER_HOOK", path)]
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
                Ok(Report::Warning { warning }) => self.warn(warning),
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
            terminal::warn(&text);
            self.warnings.insert(text);
        }
    }
}

/// Returns the empty file for reports. Fails if the folder exists, because another user may own it.
fn write_files(folder: &Path, settings: &Value) -> io::Result<File> {
    let builder = &mut DirBuilder::new();
    #[cfg(unix)]
    std::os::unix::fs::DirBuilderExt::mode(builder, 0o700);
    builder.create(folder)?;
    fs::create_dir_all(folder.join(PACKAGE))?;
    for (name, source) in SOURCES {
        fs::write(folder.join(PACKAGE).join(name), source)?;
    }
    fs::write(folder.join(PACKAGE).join("settings.json"), settings.to_string())?;
    File::create_new(folder.join(PACKAGE).join("reports.jsonl"))
}

impl Drop for Hook {
    fn drop(&mut self) {
        // The system cleans up whatever is left.
        let _ = fs::remove_dir_all(&self.folder);
    }
}
