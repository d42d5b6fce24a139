//! Tests of the value parsers and the data folder. `crates/args/tests/args/environment.rs` covers the environment variables.

use super::*;

#[test]
fn tls_requires_both_files_or_none() {
    let named = |setting| Some(NamedFile { setting, path: "x.pem".into() });
    let text =
        |cert, key| tls_files(cert, key).map_or_else(|error| error.to_string(), |files| files.is_some().to_string());
    assert_eq!(text(None, None), "false");
    assert_eq!(text(named("--tls-cert"), named("TLS_KEY_FILE")), "true");
    for (cert, key, start) in [
        (named("--tls-cert"), None, "--tls-cert is set, but --tls-key is not."),
        (named("TLS_CERT_FILE"), None, "TLS_CERT_FILE is set, but TLS_KEY_FILE is not."),
        (None, named("--tls-key"), "--tls-key is set, but --tls-cert is not."),
        (None, named("TLS_KEY_FILE"), "TLS_KEY_FILE is set, but TLS_CERT_FILE is not."),
    ] {
        assert!(text(cert.clone(), key.clone()).starts_with(start), "{}", text(cert, key));
    }
}

#[test]
fn hosts_and_deduplication_windows() {
    assert_eq!(parse_host("HOST", "localhost"), Ok("127.0.0.1".parse().unwrap()));
    assert_eq!(parse_host("HOST", "::1"), Ok("::1".parse().unwrap()));
}

#[cfg(target_os = "linux")]
#[test]
fn the_data_folder_follows_the_system() {
    let folder = |names: &'static [(&str, &str)]| {
        default_data_folder(|name| names.iter().find(|(key, _)| *key == name).map(|(_, value)| (*value).to_owned()))
    };
    assert_eq!(folder(&[("XDG_DATA_HOME", "/d"), ("HOME", "/h")]), Some("/d/onceover".into()));
    assert_eq!(folder(&[("XDG_DATA_HOME", "relative"), ("HOME", "/h")]), Some("/h/.local/share/onceover".into()));
    assert_eq!(folder(&[]), None);
}

#[test]
fn a_folder_holds_the_file() {
    assert_eq!(DataLocation::Folder("/d".into()).file(), Path::new("/d/onceover.db"));
    assert_eq!(DataLocation::File("/d/x".into()).file(), Path::new("/d/x"));
    assert_ne!(DataLocation::temporary(), DataLocation::temporary());
}
