//! Tests for the embedded web UI files.

use super::*;

#[test]
fn index_or_its_fallback_always_exists() {
    let index = find("/").expect("the index exists");
    assert_eq!(Some(index), find("/index.html"));
    assert_eq!((index.media_type, index.immutable), ("text/html; charset=utf-8", false));
    assert!(!index.content.is_empty());
}

#[test]
fn unknown_paths_are_not_found() {
    for path in ["", "/nothing", "/../Cargo.toml", "index.html", "//index.html"] {
        assert_eq!(find(path), None, "{path}");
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
