//! Stores changes from the Settings screen in `settings.json`, next to the database that the app was started with. Flags and
//! environment variables override the saved settings.

use onceover_args::desktop::Launch;
use onceover_broker::common::config::DedupWindow;
use onceover_broker::{BrokerConfig, DataLocation};
use onceover_inspect::{SaveSettings, SavedSettings};
use onceover_views::api::view::DedupWindow as SavedWindow;
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::sync::Arc;

const FILE_NAME: &str = "settings.json";

pub fn path(config: &BrokerConfig) -> PathBuf {
    let file = config.data.file();
    file.parent().unwrap_or_else(|| Path::new(".")).join(FILE_NAME)
}

/// Reads the settings that apply to a broker. An ephemeral broker has none.
pub fn load_for(config: &BrokerConfig) -> Result<SavedSettings, String> {
    if config.data == DataLocation::Memory { Ok(SavedSettings::default()) } else { load(&path(config)) }
}

/// Reads the saved settings. A missing file counts as empty. The error is a message for the user.
fn load(path: &Path) -> Result<SavedSettings, String> {
    let text = match std::fs::read_to_string(path) {
        Ok(text) => text,
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(SavedSettings::default()),
        Err(error) => return Err(format!("Cannot read the settings in {}: {error}.", path.display())),
    };
    // Some editors save files with a byte order mark.
    serde_json::from_str(text.trim_start_matches('\u{feff}'))
        .map_err(|error| format!("The settings in {} are invalid: {error}. Fix or delete the file.", path.display()))
}

/// Returns a callback that writes the settings to `path`.
pub fn saver(path: PathBuf) -> SaveSettings {
    Arc::new(move |saved| save(&path, saved).map_err(|error| format!("{}: {error}.", path.display())))
}

/// Replaces the file atomically. Only the current user can read it, because it contains tokens.
fn save(path: &Path, saved: &SavedSettings) -> io::Result<()> {
    let temporary = path.with_extension("json.new");
    let mut file = onceover_broker::owner_only_options().write(true).create(true).truncate(true).open(&temporary)?;
    file.write_all(&serde_json::to_vec_pretty(saved)?)?;
    file.sync_all()?;
    std::fs::rename(&temporary, path)
}

/// Applies each saved setting that no flag or environment variable overrides.
pub fn merge(launch: &Launch, saved: &SavedSettings) -> BrokerConfig {
    let is_unpinned = |name: &str| !launch.pinned.contains(&name);
    let mut config = launch.config.clone();
    if let Some(host) = saved.host.filter(|_| is_unpinned("host")) {
        config.host = host;
    }
    if let Some(port) = saved.port.filter(|_| is_unpinned("port")) {
        config.port = port;
    }
    if let Some(tokens) = saved.auth_tokens.clone().filter(|_| is_unpinned("authTokens")) {
        config.auth_tokens = tokens;
    }
    if let Some(file) = saved.data_file.clone().filter(|_| is_unpinned("dataFile")) {
        config.data = DataLocation::File(file);
    }
    if let Some(window) = saved.dedup_window.filter(|_| is_unpinned("dedupWindow")) {
        config.dedup_window = match window {
            SavedWindow::Ttl => DedupWindow::Ttl,
            SavedWindow::UntilDone => DedupWindow::UntilDone,
        };
    }
    config
}

#[cfg(test)]
#[path = "settings_file_tests.rs"]
mod settings_file_tests;
