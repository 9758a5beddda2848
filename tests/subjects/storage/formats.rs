//! Data directories of earlier releases open without loss. For each format, `formats/` has one directory from
//! a stopped broker and one from a killed broker. They were written by `directory.py write` against that
//! release's binary, starting empty, and packed with `tar -czS`. The broker was killed after it had
//! checkpointed the log start offsets.

use tests::broker_process::BrokerProcess;
use tests::tool::Tool;

/// Expected output of `directory.py read` for each directory.
const HELD: &str = "\
plain-0: 3 key-3 value-3, 4 key-4 value-4, 5 key-5 value-5, 6 key-6 value-6, 7 key-7 value-7, 8 key-8 value-8, 9 key-9 value-9
plain-1: 0 key-0 value-0, 1 key-1 value-1, 2 key-2 value-2, 3 key-3 value-3, 4 key-4 value-4, 5 key-5 value-5, 6 key-6 value-6, \
7 key-7 value-7, 8 key-8 value-8, 9 key-9 value-9
compacted-0: 4 key-0 value-4, 5 key-1 value-5
transacted-0: 0 - committed
readers: 7 so far
compacted: compact 100
";

#[test]
#[ignore = "tier 2: needs python"]
fn every_released_format_opens_with_all_its_data() {
    for name in (1..=9).flat_map(|format| ["stopped", "killed"].map(|end| format!("{format}-{end}"))) {
        let dir = tempfile::tempdir().unwrap();
        let packed = tests::dir().join(format!("subjects/storage/formats/{name}.tar.gz"));
        Tool::new("tar").arg("-xzf").arg(packed).arg("-C").arg(dir.path()).succeeds();
        // Keep the offsets of idle groups from expiring.
        let broker = BrokerProcess::start_on(dir.path(), &["offsets.retention.minutes=2147483647"]);
        let read = |broker: &BrokerProcess| {
            Tool::python("directory.py").args(["read", &broker.address().to_string()]).stdout()
        };
        assert_eq!(read(&broker), HELD, "{name}");
        assert_eq!(read(&broker.stop_and_restart()), HELD, "{name}, and again");
    }
}
