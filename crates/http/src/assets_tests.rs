//! Tests for finding the web UI's files.

use super::*;

const FILES: Files = &[("/index.html", b"the page")];

#[test]
fn index_or_its_fallback_always_exists() {
    for (files, content) in [(FILES, "the page"), (Files::default(), FALLBACK)] {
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
