//! Which users of the machine can read a node's files.

use std::fs::{self, Permissions};
use std::os::unix::fs::{PermissionsExt as _, chown};
use std::path::{Path, PathBuf};
use std::process::Command;

use tempfile::TempDir;
use tests::broker_process::{BrokerProcess, binary};
use tests::tool::Tool;
use tests::wait::until;

const RECORD: &str = r#"{"salary":"of-an-employee"}"#;
/// The name of a SCRAM user, which is stored only in the metadata.
const USER: &str = "user-in-the-metadata";

/// Options of `setpriv`.
const NODE: &str = "--reuid=4001 --regid=4001 --clear-groups";
const IN_GROUP: &str = "--reuid=4002 --regid=4002 --groups=4001";
const STRANGER: &str = "--reuid=4003 --regid=4003 --clear-groups";

/// Returns a command that runs the binary with the usual umask, as this user if `user` is empty.
fn ottla(user: &str) -> Command {
    let mut command = Command::new("sh");
    let setpriv = if user.is_empty() { "" } else { "setpriv" };
    command.arg("-c").arg(format!("umask 022; exec {setpriv} {user} \"$0\" \"$@\"")).arg(binary());
    command
}

fn volume(mode: u32) -> TempDir {
    let dir = tempfile::tempdir().unwrap();
    fs::set_permissions(&dir, Permissions::from_mode(mode)).unwrap();
    dir
}

fn volume_of(user: u32, group: u32, mode: u32) -> TempDir {
    let dir = volume(mode);
    chown(&dir, Some(user), Some(group)).unwrap();
    dir
}

fn shell(script: &str, dir: &Path) -> String {
    Tool::new("sh").args(["-c", script]).arg(dir).stdout()
}

/// Stores a user, a record and its row in a table.
fn fill(broker: &BrokerProcess) {
    broker.ottla(&["user", "create", USER]).stdin("word").succeeds();
    broker.ottla(&["produce", "t", "--create", "--value", RECORD]).succeeds();
    broker.ottla(&["table", "enable", "t"]).succeeds();
    broker.ottla(&["table", "flush", "t"]).succeeds();
}

/// Checks that a node on a filled directory changes its metadata, its log and its table, which then have `count` records.
fn check_works(broker: &BrokerProcess, count: usize) {
    broker.ottla(&["topic", "create", &format!("topic-{count}")]).succeeds();
    broker.ottla(&["produce", "t", "--value", RECORD]).succeeds();
    assert_eq!(broker.ottla(&["consume", "t"]).stdout().lines().count(), count);
    let flushed = broker.ottla(&["table", "flush", "t"]).stdout();
    assert!(flushed.contains(&format!("{count} rows")), "{flushed}");
}

fn start(user: &str, dir: &Path, overrides: &[&str]) -> BrokerProcess {
    BrokerProcess::start_by(ottla(user), dir, &[&["ottla.table.listener=none"], overrides].concat())
}

/// Returns whether the user can read the record or its row, and the metadata.
fn readable(user: &str, dir: &Path) -> (bool, bool) {
    let finds = |text| {
        let grep = Tool::new("setpriv").args(user.split(' ')).args(["grep", "-rqs", text]);
        grep.arg(dir).run().code == Some(0)
    };
    (finds("of-an-employee"), finds(USER))
}

/// Returns the files that the modes let any user read.
fn open_files(path: &Path) -> Vec<PathBuf> {
    // Files come and go while a node runs.
    let mode = fs::metadata(path).map_or(0, |it| it.permissions().mode());
    match fs::read_dir(path) {
        Ok(entries) if mode & 0o001 != 0 => entries.flatten().flat_map(|it| open_files(&it.path())).collect(),
        Err(_) if mode & 0o004 != 0 => vec![path.to_owned()],
        _ => Vec::new(),
    }
}

#[test]
fn the_journal_remote_storage_and_an_export_are_closed_to_others() {
    let root = volume(0o755);
    let path = |name: &str| root.path().join(name);
    // A sticky directory keeps its mode, like one of another user.
    shell(r#"mkdir -m 1777 "$0/log" "$0/remote"; mkdir -m 755 "$0/journal""#, root.path());
    let settings = [
        &*format!("ottla.flush.journal.dir={}", path("journal").display()),
        &*format!("ottla.remote.storage=file://{}", path("remote").display()),
        "remote.log.storage.system.enable=true",
        "remote.log.manager.task.interval.ms=100",
    ];
    let mut broker = start("", &path("log"), &settings);
    let tiered = "topic create t --set remote.storage.enable=true --set segment.ms=1";
    broker.ottla(&[]).args(tiered.split(' ')).succeeds();
    until("a segment is uploaded", || {
        broker.ottla(&["produce", "t", "--value", RECORD]).succeeds();
        !shell(r#"find "$0" -name '*.indexes'"#, &path("remote")).is_empty()
    });
    let marker = [path("remote/ottla-cluster-id")];
    assert_eq!(open_files(root.path()), marker);
    broker.stop();

    let mut export = ottla("");
    export.args(["storage", "export-to-kafka", "--abandon-remote-records", "--data-dir"]);
    let exported = export.arg(path("log")).arg(path("copy")).output().unwrap();
    assert!(exported.status.success(), "{exported:?}");
    assert_eq!(open_files(root.path()), marker);

    // The modes of an earlier release, in directories that the node can close.
    shell(r#"chmod -R go+rX "$0/log" "$0/remote"; chmod -t "$0/log" "$0/remote""#, root.path());
    let _broker = start("", &path("log"), &settings);
    assert_eq!(open_files(root.path()), [] as [PathBuf; 0]);
}

#[test]
#[ignore = "tier 2: needs root"]
fn the_group_reads_records_and_tables_but_no_metadata() {
    // The node owns the first directory, and cannot change the mode of the second.
    for dir in [volume_of(4001, 4001, 0o755), volume_of(0, 0, 0o777)] {
        let dir = dir.path();
        let check = || {
            assert_eq!(
                [NODE, IN_GROUP, STRANGER].map(|it| readable(it, dir)),
                [(true, true), (true, false), (false, false)]
            );
            assert!(readable(IN_GROUP, &dir.join("tables")).0);
        };
        let mut broker = start(NODE, dir, &[]);
        fill(&broker);
        check();
        broker.stop();
        shell(r#"chmod -R go+rX "$0""#, dir);
        assert_eq!(readable(STRANGER, dir), (true, true));
        let broker = start(NODE, dir, &[]);
        check();
        check_works(&broker, 2);
    }
}

#[test]
#[ignore = "tier 2: needs root"]
fn another_user_in_group_0_continues_as_on_openshift() {
    let dir = volume_of(1000, 0, 0o775);
    let user = |id: u32| format!("--reuid={id} --regid=0 --clear-groups");
    let mut first = start(&user(4010), dir.path(), &[]);
    fill(&first);
    first.kill();
    for (id, count) in [(4011, 2), (4012, 3)] {
        let mut next = start(&user(id), dir.path(), &[]);
        check_works(&next, count);
        next.stop();
    }
    assert_eq!(readable(STRANGER, dir.path()), (false, false));
}

#[test]
#[ignore = "tier 2: needs root"]
fn another_user_continues_after_kubernetes_has_applied_fs_group() {
    let dir = volume_of(0, 0, 0o755);
    let log = dir.path().join("log");
    let apply = || {
        shell(
            r#"chgrp -R 5000 "$0"; chmod -R ug+rw "$0"; find "$0" -type d -exec chmod ug+x,g+s {} +"#,
            dir.path(),
        )
    };
    let user = |id: u32| format!("--reuid={id} --regid={id} --groups=5000");
    apply();
    let mut first = start(&user(4020), &log, &[]);
    fill(&first);
    first.stop();
    // The kubelet skips a volume whose root still has these.
    assert_eq!(shell(r#"stat -c '%g %a' "$0""#, dir.path()), "5000 2775\n");
    for (id, count) in [(4020, 2), (4021, 3)] {
        apply();
        let mut next = start(&user(id), &log, &[]);
        check_works(&next, count);
        next.stop();
    }
    assert_eq!(readable(STRANGER, dir.path()), (false, false));
}

#[test]
#[ignore = "tier 2: needs root"]
fn what_a_command_of_root_writes_belongs_to_the_owner_of_the_directory() {
    let dir = volume_of(4001, 4001, 0o750);
    let as_root = |verb: &str| {
        let output = ottla("").args(["storage", verb, "--data-dir"]).arg(dir.path()).output().unwrap();
        assert!(output.status.success(), "{output:?}");
        assert_eq!(shell(r#"find "$0" ! -user 4001"#, dir.path()), "");
    };
    as_root("format");
    start(NODE, dir.path(), &[]).stop();
    as_root("export-to-kafka");
}
