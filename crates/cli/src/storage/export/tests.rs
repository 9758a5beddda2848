use std::fs;
use std::os::unix::fs::MetadataExt as _;

use super::*;
use crate::storage::{format, format_options};

/// Creates a formatted, stopped node with a log of two segments.
fn stopped(dir: &Path, more: &[(&str, &str)]) -> Config {
    let data = dir.join("data");
    let pairs = [
        ("log.dirs", data.to_str().unwrap()),
        ("node.id", "1"),
        ("listeners", "A://:9092,CONTROLLER://h:9093"),
    ];
    let pairs = [&pairs[..], &[("listener.security.protocol.map", "A:PLAINTEXT,CONTROLLER:PLAINTEXT")], more]
        .concat();
    let config = Config::from_pairs(&pairs).unwrap();
    format::format(
        &config,
        &format_options::FormatOptions { standalone: true, ..format_options::FormatOptions::default() },
    )
    .unwrap();
    let log = data.join("t-0");
    fs::create_dir(&log).unwrap();
    for name in ["00000000000000000000.log", "00000000000000000007.log", "00000000000000000007.index"] {
        fs::write(log.join(name), name).unwrap();
    }
    fs::write(data.join("replication-offset-checkpoint"), "0\n1\nt 0 7\n").unwrap();
    config
}

fn stop(dir: &Path) {
    fs::write(dir.join("data/.kafka_cleanshutdown"), r#"{"version":0,"brokerEpoch":5}"#).unwrap();
}

#[test]
fn running_or_killed_node_is_not_exported() {
    let dir = tempfile::tempdir().unwrap();
    let config = stopped(dir.path(), &[]);
    let killed = export(&config, &ExportOptions::default()).unwrap_err();
    assert!(killed.contains("not stopped cleanly"), "{killed}");
    stop(dir.path());
    let running = StoppedDir::lock(&RealFs::default(), &dir.path().join("data")).unwrap();
    // An fcntl lock is the process's own: the flock of another file is what is in the way here.
    let refused = export(&config, &ExportOptions::default()).unwrap_err();
    assert!(refused.contains("in use"), "{refused}");
    drop(running);
}

#[test]
fn copy_shares_closed_segments_and_keeps_the_original() {
    let dir = tempfile::tempdir().unwrap();
    let config = stopped(dir.path(), &[]);
    stop(dir.path());
    let copy = dir.path().join("copy");
    let lines =
        export(&config, &ExportOptions { to: Some(copy.clone()), ..ExportOptions::default() }).unwrap();
    assert!(lines.iter().any(|line| line.trim() == format!("log.dirs={}", copy.display())), "{lines:?}");
    let inode = |dir: &Path, name: &str| fs::metadata(dir.join("t-0").join(name)).unwrap().ino();
    let data = dir.path().join("data");
    for (name, is_shared) in [("00000000000000000000.log", true), ("00000000000000000007.log", false)] {
        assert_eq!(inode(&data, name) == inode(&copy, name), is_shared, "{name}");
    }
    let state = |dir: &Path| fs::read(dir.join("__cluster_metadata-0/quorum-state")).unwrap();
    assert!(state(&copy).starts_with(b"{") && !state(&data).starts_with(b"{"));
    for name in ["meta.properties", ".kafka_cleanshutdown", "replication-offset-checkpoint"] {
        assert_eq!(fs::read(copy.join(name)).unwrap(), fs::read(data.join(name)).unwrap());
    }
    let again = export(&config, &ExportOptions { to: Some(copy), ..ExportOptions::default() }).unwrap_err();
    assert!(again.ends_with("is not empty: specify a new directory"), "{again}");
}

#[test]
fn in_place_export_keeps_ottla_metadata_alongside() {
    let dir = tempfile::tempdir().unwrap();
    let config = stopped(dir.path(), &[]);
    stop(dir.path());
    let data = dir.path().join("data");
    fs::write(data.join(".boot_id"), "x").unwrap();
    let lines = export(&config, &ExportOptions::default()).unwrap();
    assert!(
        lines.iter().any(|line| line.trim() == "controller.quorum.bootstrap.servers=h:9093"),
        "{lines:?}"
    );
    assert!(fs::read(data.join("__cluster_metadata-0/quorum-state")).unwrap().starts_with(b"{"));
    assert!(!data.join(".boot_id").exists());
    let names: Vec<String> =
        fs::read_dir(&data).unwrap().map(|entry| entry.unwrap().file_name().into_string().unwrap()).collect();
    assert!(names.iter().any(|name| name.starts_with("__cluster_metadata-0.ottla-")), "{names:?}");
}

#[test]
fn kafka_gets_no_cleaner_checkpoint() {
    let dir = tempfile::tempdir().unwrap();
    let config = stopped(dir.path(), &[]);
    stop(dir.path());
    let checkpoint = |name| dir.path().join(name).join("cleaner-offset-checkpoint");
    fs::write(checkpoint("data"), "0\n1\nt 0 7\n").unwrap();
    export(&config, &ExportOptions { to: Some(dir.path().join("copy")), ..ExportOptions::default() })
        .unwrap();
    assert!(checkpoint("data").exists() && !checkpoint("copy").exists());
    export(&config, &ExportOptions::default()).unwrap();
    assert!(!checkpoint("data").exists());
}
