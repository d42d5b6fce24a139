//! Tests for finding the web UI's files.

use super::*;

const FILES: Files = |path| (path == "/index.html").then_some(b"the page");
const NO_FILES: Files = |_| None;

#[test]
fn index_or_its_fallback_always_exists() {
    for (files, content) in [(FILES, "the page"), (NO_FILES, FALLBACK)] {
        let index = find(files, "/").expect("the index exists");
        assert_eq!(Some(index), find(files, "/index.html"));
        assert_eq!((index.media_type, index.immutable), ("text/html; charset=utf-8", false));
        assert_eq!(index.content, content.as_bytes());
    }
}

#[test]
fn unknown_paths_are_not_found() {
    for path in ["", "/nothing", "/../Cargo.toml", "index.html", "//index.html"] {
        assert_eq!(find(FILES, path), None, "{path}");
    }
}

#[test]
fn media_type_follows_the_extension() {
    let cases = [
        ("/assets/a.b.js", "text/javascript; charset=utf-8"),
        ("/x", "application/octet-stream"),
        ("/i.svg", "image/svg+xml"),
    ];
    for (path, expected) in cases {
        assert_eq!(media_type(path), expected);
    }
}
