//! Tests saving settings and merging them with the command line.

use super::*;

fn launch(pinned: Vec<&'static str>) -> Launch {
    Launch {
        config: BrokerConfig::new(DataLocation::Folder(PathBuf::from("/d"))),
        http_port: 0,
        http_enabled: None,
        pinned,
        address: None,
        json: false,
        activity: onceover_activity::Location::Off,
        saved_jobs: onceover_activity::saved::SavedJobs::default(),
    }
}

#[test]
fn saved_settings_override_defaults_but_not_flags() {
    let saved = SavedSettings {
        host: "::1".parse().ok(),
        port: Some(7001),
        auth_tokens: Some(vec!["t".to_owned()]),
        data_file: Some(PathBuf::from("/other.db")),
        redis_port: Some(6380),
        http: None,
        dedup_window: Some(SavedWindow::UntilDone),
        read_only: None,
    };
    let merged = merge(&launch(vec![]), &saved);
    assert_eq!(
        (merged.addr().to_string().as_str(), merged.auth_tokens.as_slice()),
        ("[::1]:7001", ["t".to_owned()].as_slice())
    );
    assert_eq!(
        (merged.data, merged.dedup_window),
        (DataLocation::File(PathBuf::from("/other.db")), DedupWindow::UntilDone)
    );
    let all_pinned = launch(vec!["host", "port", "authTokens", "dataFile", "dedupWindow"]);
    assert_eq!(merge(&all_pinned, &saved), all_pinned.config);
}

#[test]
fn settings_round_trip_and_errors_name_the_file() {
    let temporary = tempfile::tempdir().unwrap();
    let folder = temporary.path();
    let path = folder.join(FILE_NAME);
    assert_eq!(load(&path), Ok(SavedSettings::default()));
    let saved = SavedSettings { port: Some(7001), ..SavedSettings::default() };
    saver(path.clone())(&saved).unwrap();
    assert_eq!(load(&path), Ok(saved));
    #[cfg(unix)]
    {
        use std::os::unix::fs::PermissionsExt;
        assert_eq!(std::fs::metadata(&path).unwrap().permissions().mode() & 0o777, 0o600);
    }
    for (text, cause) in [("{\"port\": 70000}", "70000"), ("{\"prot\": 1}", "prot"), ("{", "EOF")] {
        std::fs::write(&path, text).unwrap();
        let error = load(&path).unwrap_err();
        assert!(error.contains(cause) && error.contains(FILE_NAME), "{error}");
    }
    temporary.close().unwrap();
    assert!(saver(path)(&SavedSettings::default()).unwrap_err().contains(FILE_NAME));
}
