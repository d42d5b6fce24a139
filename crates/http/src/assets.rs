//! Finds the web UI's files, which the programs embed.

/// Returns the content of the file with an absolute URL path.
pub type Files = fn(&str) -> Option<&'static [u8]>;

/// Served if the program was built without the web UI.
const FALLBACK: &str = "<!doctype html><html lang=\"en\"><meta charset=\"utf-8\"><title>Onceover</title>\
    <h1>The broker is running, but this build does not include the web UI.</h1>\
    <p>Reinstall Onceover on a machine with Node.js, without setting <code>ONCEOVER_PAGE=none</code>.</p></html>";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Asset {
    /// The value of the `Content-Type` header.
    pub media_type: &'static str,
    pub content: &'static [u8],
    /// Whether the file name contains a content hash, so that browsers can cache the file permanently.
    pub immutable: bool,
}

/// Returns the file at a URL path. `/` means `/index.html`.
#[must_use]
pub fn find(files: Files, path: &str) -> Option<Asset> {
    let path = if path == "/" { "/index.html" } else { path };
    let content = files(path).or_else(|| (path == "/index.html").then_some(FALLBACK.as_bytes()))?;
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
