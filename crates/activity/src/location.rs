//! Decides where the log is stored.

use onceover_broker::common::config::{default_data_folder, parse_path};
use std::path::{Path, PathBuf};

/// The environment variable that names the log's file, or is `off`.
pub const VARIABLE: &str = "ONCEOVER_ACTIVITY_LOG";
const FILE_NAME: &str = "activity.jsonl";

/// Where the log is stored, as selected by the environment.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Location {
    Off,
    File(PathBuf),
    /// The user's default data folder, unless the user has no home folder.
    UserFolder(Option<PathBuf>),
}

impl Location {
    pub fn from_env(env: &dyn Fn(&str) -> Option<String>) -> Location {
        match env(VARIABLE).as_deref().map(str::trim) {
            None | Some("") => Location::UserFolder(default_data_folder(env)),
            Some(word) if is_off(word) => Location::Off,
            Some(text) => {
                let path = parse_path(VARIABLE, text, &env).unwrap_or_else(|_| text.into());
                Location::File(if path.is_dir() { path.join(FILE_NAME) } else { path })
            }
        }
    }

    /// Returns the files that can hold the log, in order of preference.
    pub(crate) fn files(&self, database: Option<&Path>) -> Vec<PathBuf> {
        match self {
            Location::Off => Vec::new(),
            Location::File(file) => vec![file.clone()],
            Location::UserFolder(folder) => {
                let folders = folder.as_deref().into_iter().chain(database.and_then(Path::parent));
                folders.map(|folder| folder.join(FILE_NAME)).collect()
            }
        }
    }
}

/// Recognizes the values of a variable that are not meant as a file name.
pub(crate) fn is_off(value: &str) -> bool {
    ["off", "false", "no", "0", "/dev/null"].contains(&&*value.to_lowercase())
}
