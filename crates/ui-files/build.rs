//! Embeds the web UI by generating a table of its deflated files for `lib.rs`.
//!
//! Uses `ui/dist` if it is newer than the sources. Otherwise the UI is built in `OUT_DIR`, so that `cargo install` needs no
//! earlier step and does not modify the source tree. `ONCEOVER_PAGE=none` omits the UI, for machines without Node.

use std::fmt::Write as _;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode, Output};
use std::time::SystemTime;
use std::{env, fs, io};

/// The inputs of the UI build, relative to `ui`.
const SOURCES: [&str; 8] = [
    "src",
    "public",
    "index.html",
    "package.json",
    "package-lock.json",
    "svelte.config.js",
    "tsconfig.json",
    "vite.config.ts",
];
const DEFLATE_LEVEL: u8 = 6;
/// On Windows npm is a script, which `Command` finds only with its extension.
const NPM: &str = if cfg!(windows) { "npm.cmd" } else { "npm" };

fn main() -> ExitCode {
    match embed() {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            for line in error.to_string().lines() {
                println!("cargo::error={line}");
            }
            ExitCode::FAILURE
        }
    }
}

fn embed() -> io::Result<()> {
    let ui = fs::canonicalize(env_path("CARGO_MANIFEST_DIR").join("../../ui"))?;
    let out = env_path("OUT_DIR");
    println!("cargo::rerun-if-env-changed=ONCEOVER_PAGE");
    for source in SOURCES {
        println!("cargo::rerun-if-changed={}", ui.join(source).display());
    }
    let mut files = Vec::new();
    let mut dist = ui.join("dist");
    if env::var("ONCEOVER_PAGE").is_ok_and(|value| value == "none") {
        println!("cargo::warning=The page is left out, as ONCEOVER_PAGE says.");
    } else {
        if is_current(&dist, &ui)? {
            println!("cargo::rerun-if-changed={}", dist.display());
        } else {
            dist = build(&ui, &out)?;
        }
        collect(&dist, &mut files)?;
    }
    files.sort();
    let mut table = String::from("&[\n");
    for (index, file) in files.iter().enumerate() {
        let name = file
            .strip_prefix(&dist)
            .expect("the file was collected from this folder")
            .to_string_lossy()
            .replace('\\', "/");
        let deflated = out.join(format!("{index}.deflate"));
        fs::write(&deflated, miniz_oxide::deflate::compress_to_vec(&fs::read(file)?, DEFLATE_LEVEL))?;
        writeln!(table, "    (\"/{name}\", include_bytes!({deflated:?})),").expect("writing to a String cannot fail");
    }
    table.push_str("]\n");
    fs::write(out.join("page_files.rs"), table)
}

fn env_path(name: &str) -> PathBuf {
    PathBuf::from(env::var_os(name).expect("cargo sets it"))
}

/// Returns whether the built UI exists and is at least as new as its sources.
fn is_current(dist: &Path, ui: &Path) -> io::Result<bool> {
    let Ok(built) = fs::metadata(dist.join("index.html")) else { return Ok(false) };
    let mut sources = Vec::new();
    for source in SOURCES {
        collect(&ui.join(source), &mut sources)?;
    }
    let changed = sources.iter().map(|file| fs::metadata(file)?.modified()).collect::<io::Result<Vec<SystemTime>>>()?;
    Ok(changed.into_iter().max() <= Some(built.modified()?))
}

/// Builds the UI under `out` and returns its folder. If `ui` has no `node_modules`, the packages are installed in a copy of the
/// sources.
fn build(ui: &Path, out: &Path) -> io::Result<PathBuf> {
    let (dist, source_copy) = (out.join("page"), out.join("ui"));
    let folder = if ui.join("node_modules").is_dir() {
        ui
    } else {
        fs::create_dir_all(&source_copy)?;
        for source in SOURCES {
            copy(&ui.join(source), &source_copy.join(source))?;
        }
        npm(&source_copy, &["ci", "--omit=dev", "--engine-strict", "--no-audit", "--no-fund"])?;
        &source_copy
    };
    let target = dist.to_str().ok_or_else(|| io::Error::other("the target folder's path is not UTF-8"))?;
    npm(folder, &["run", "build", "--", "--outDir", target, "--emptyOutDir"])?;
    Ok(dist)
}

fn npm(folder: &Path, args: &[&str]) -> io::Result<()> {
    let result = Command::new(NPM).args(args).current_dir(folder).output();
    let Output { status, stdout, stderr } = result.map_err(|error| {
        io::Error::other(format!(
            "The page of Onceover is built with Node 26 or newer (https://nodejs.org), but npm cannot be started: {error}.\n\
             Install Node, or set ONCEOVER_PAGE=none for a broker without a page."
        ))
    })?;
    if status.success() {
        return Ok(());
    }
    let output = [stdout, stderr].map(String::from_utf8_lossy_owned).concat();
    Err(io::Error::other(format!("`npm {}` failed, which builds the page of Onceover:\n{output}", args.join(" "))))
}

/// Appends `path` if it is a file, or else all files below it.
fn collect(path: &Path, files: &mut Vec<PathBuf>) -> io::Result<()> {
    if !path.is_dir() {
        files.push(path.to_owned());
        return Ok(());
    }
    fs::read_dir(path)?.try_for_each(|entry| collect(&entry?.path(), files))
}

fn copy(from: &Path, to: &Path) -> io::Result<()> {
    if !from.is_dir() {
        return fs::copy(from, to).map(drop);
    }
    fs::create_dir_all(to)?;
    fs::read_dir(from)?.try_for_each(|entry| {
        let entry = entry?;
        copy(&entry.path(), &to.join(entry.file_name()))
    })
}
