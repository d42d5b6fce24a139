//! The app's files, embedded at build time, with their media types.

/// Path from `/`, and content.
static FILES: &[(&str, &[u8])] = include!(concat!(env!("OUT_DIR"), "/page_files.rs"));

/// Shown instead of the app when the program was built without it.
const FALLBACK: &str = "<!doctype html><html lang=\"en\"><meta charset=\"utf-8\"><title>Onceover</title>\
    <h1>The broker is running, but this build does not include the web UI.</h1>\
    <p>Reinstall Onceover on a machine with Node.js, without setting <code>ONCEOVER_PAGE=none</code>.</p></html>";

/// A file to send.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Asset {
    /// As the header `Content-Type` has it.
    pub media_type: &'static str,
    /// Its bytes.
    pub content: &'static [u8],
    /// Whether its name changes with its content, so that it may be kept for ever.
    pub immutable: bool,
}

/// Every file: its path from `/`, and its content.
pub fn all() -> impl Iterator<Item = (&'static str, &'static [u8])> {
    FILES.iter().copied()
}

/// The file at a path; `/` is the app itself.
#[must_use]
pub fn find(path: &str) -> Option<Asset> {
    let path = if path == "/" { "/index.html" } else { path };
    let found = FILES.iter().find(|(name, _)| *name == path).map(|(_, content)| *content);
    let content = found.or_else(|| (path == "/index.html").then_some(FALLBACK.as_bytes()))?;
    Some(Asset { media_type: media_type(path), content, immutable: path.starts_with("/assets/") })
}

fn media_type(path: &str) -> &'static str {
    match path.rsplit_once('.').map_or("", |(_, extension)| extension) {
        "html" => "text/html; charset=utf-8",
        "js" => "text/javascript; charset=utf-8",
        "css" => "text/css; charset=utf-8",
        "svg" => "image/svg+xml",
        "png" => "image/png",
        "ico" => "image/x-icon",
        "woff2" => "font/woff2",
        "json" | "map" => "application/json",
        "txt" => "text/plain; charset=utf-8",
        _ => "application/octet-stream",
    }
}

#[cfg(test)]
#[path = "assets_tests.rs"]
mod assets_tests;
