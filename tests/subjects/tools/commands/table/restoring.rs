//! Tables after their node was restored, copied or moved.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use protocol::JsonRequest as _;
use protocol::tables::{TablesRequest, operation};

use super::*;

fn open(dir: &Path, overrides: &[&str]) -> (Lake, BrokerProcess) {
    let broker = BrokerProcess::start_on(dir, &[&["ottla.table.listener=none"], overrides].concat());
    (Lake(broker.address().to_string()), broker)
}

fn copy(from: &Path, to: &Path) {
    Tool::new("cp").arg("-r").args([from, to]).succeeds();
}

fn files(dir: &Path) -> BTreeSet<PathBuf> {
    files_below(dir).into_iter().collect()
}

/// Commits one record, and returns the table's rows.
fn commit(lake: &Lake) -> u64 {
    lake.write("t", 1);
    lake.totals("t")[0]
}

/// Returns a directory whose `backup` has a table with one row, which has made further commits since.
fn outdated_backup(store: &RemoteStore, later_commits: u64, retention_ms: u64) -> tempfile::TempDir {
    let dirs = tempfile::tempdir().unwrap();
    let live = dirs.path().join("live");
    let (lake, mut broker) = open(&live, &[&storage(store)]);
    lake.says("topic create t -n 1");
    lake.says(&format!("table enable t value=string snapshot.retention.ms={retention_ms}"));
    commit(&lake);
    broker.stop();
    copy(&live, &dirs.path().join("backup"));
    let (lake, mut broker) = open(&live, &[&storage(store)]);
    assert_eq!((0..later_commits).map(|_| commit(&lake)).max(), Some(1 + later_commits));
    broker.stop();
    dirs
}

#[test]
fn a_restored_backup_deletes_no_file_of_the_commits_that_it_lacks() {
    for later_commits in [1, 12] {
        let store = RemoteStore::new();
        let dirs = outdated_backup(&store, later_commits, 600_000);
        let (backup, before) = (dirs.path().join("backup"), files(store.path()));

        let (lake, mut broker) = open(&backup, &[&format!("{}?read_only=true", storage(&store))]);
        lake.write("t", 1);
        until("the table knows that it is read-only", || lake.report("t")["state"] == "read-only");
        broker.stop();
        // The directory no longer looks like a copy at this start.
        let (lake, broker) = open(&backup, &[&storage(&store), "ottla.audit=log"]);
        lake.refuses("table flush t", "restored backup");
        lake.refuses("table drop t --yes", "confirm-original");
        let drop = TablesRequest::new(operation::CHANGE, r#"{"table":"t","action":"Drop"}"#.into());
        assert_eq!(broker.connect().answer(&drop, 0).error_code, model::ErrorCode::PolicyViolation.code());
        until("the audit log has the refusal", || {
            broker.has_logged(r#""allowed":false,"rule":"rejected with POLICY_VIOLATION"#)
        });
        assert_eq!(lake.report("t")["state"], "waiting");
        assert!(lake.tool("cluster health").fails().stdout.contains("waiting to be confirmed"));
        assert_eq!(files(store.path()), before);

        lake.says("config set topic:t ottla.table.snapshot.retention.ms=0");
        assert_eq!(lake.says("table resume t"), "resumed table ottla.t: 2 rows\n");
        until("a sweep has counted the other files", || {
            commit(&lake) > 2 && lake.says("table describe t").contains("leaves alone")
        });
        assert!(files(store.path()).is_superset(&before));
    }
}

#[test]
fn a_backup_whose_snapshot_has_expired_continues_from_the_newest_commit() {
    let store = RemoteStore::new();
    let dirs = outdated_backup(&store, 12, 0);
    let (lake, _broker) = open(&dirs.path().join("backup"), &[&storage(&store)]);
    lake.write("t", 1);
    lake.says("cluster confirm-original --yes");
    lake.refuses("table flush t", "restored backup");
    lake.refuses("table resume t", "--from snapshot");
    assert_eq!(lake.says("table resume t --from snapshot"), "resumed table ottla.t: 14 rows\n");
}

#[test]
fn a_torn_copy_of_a_local_table_continues_from_its_last_complete_commit() {
    let dirs = tempfile::tempdir().unwrap();
    let [live, backup] = ["live", "backup"].map(|name| dirs.path().join(name));
    let (lake, mut broker) = open(&live, &[]);
    lake.says("topic create t -n 1");
    lake.says("table enable t value=string");
    assert_eq!([commit(&lake), commit(&lake)], [1, 2]);
    broker.stop();
    copy(&live, &backup);
    let before = files(&live.join("tables"));
    let newest = files(&backup.join("tables")).into_iter().rfind(|it| it.extension().unwrap() == "parquet");
    std::fs::remove_file(newest.unwrap()).unwrap();

    let (lake, _broker) = open(&backup, &[]);
    until("the table stops", || lake.report("t")["state"] == "stopped");
    assert_eq!(lake.says("table resume t"), "resumed table ottla.t: 2 rows\n");
    assert!(lake.report("t")["location"].as_str().unwrap().contains("/backup/tables/"));
    assert_eq!(files(&live.join("tables")), before);
}

#[test]
fn a_table_follows_its_files_to_another_store_and_is_dropped_without_them() {
    let (old, new, dir) = (RemoteStore::new(), RemoteStore::new(), tempfile::tempdir().unwrap());
    let (lake, mut broker) = open(dir.path(), &[&storage(&old)]);
    lake.says("topic create t left -n 1");
    lake.says("table enable t value=string");
    lake.says("table enable left value=string");
    commit(&lake);
    let location = lake.report("t")["location"].as_str().unwrap().replace("file://", "");
    broker.stop();
    let before = files(old.path());

    let (lake, mut broker) = open(dir.path(), &[&storage(&new)]);
    until("the table names the fix", || lake.says("table describe left").contains("copy them to file://"));
    lake.says("table drop left --yes");
    broker.stop();
    std::fs::create_dir_all(new.path().join("ottla")).unwrap();
    copy(Path::new(&location), &new.path().join("ottla"));
    let (lake, _broker) = open(dir.path(), &[&storage(&new)]);
    assert_eq!(commit(&lake), 2);
    lake.says("table drop t --yes");
    assert_eq!((files(old.path()), files(new.path())), (before, BTreeSet::new()));
}

#[test]
fn a_round_that_fails_before_its_commit_leaves_no_files() {
    let (broker, lake) = start(&[]);
    lake.says("topic create t -n 1");
    lake.says("table enable t value=string");
    let (tables, is_list) =
        (broker.data_dir().join("tables"), |it: &PathBuf| it.to_string_lossy().contains("/snap-"));
    // A commit checks for this file after its data files are written.
    std::fs::remove_file(files(&tables).into_iter().find(is_list).unwrap()).unwrap();
    let before = files(&tables);
    lake.write("t", 1);
    lake.refuses("table flush t --wait 100ms", "has not caught up");
    until("the round has failed", || lake.report("t")["state"] == "retrying");
    assert_eq!(files(&tables), before);
}
