//! The output of `--version`, with the details that a bug report needs.

use onceover_broker::common::time_zone;

/// `None` if the program was not built from a git clone.
const COMMIT: Option<&str> = option_env!("ONCEOVER_COMMIT");

/// Returns the version, the commit, the newest supported data format and the source of the time zone rules.
#[must_use]
pub fn text(program: &str) -> String {
    let version = env!("CARGO_PKG_VERSION");
    let commit = COMMIT.unwrap_or("unknown");
    let (format, zones) = (onceover_broker::DATA_FORMAT, time_zone::zones().rules);
    format!("{program} {version}\ncommit {commit}\ndata format {format}\ntime zones {zones}")
}
