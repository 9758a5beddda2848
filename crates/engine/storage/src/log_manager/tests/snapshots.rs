//! Producer snapshots after a power loss.

use model::LeaderEpoch;

use super::*;
use crate::log::tests::batches::BatchOf;

/// Compaction relies on these snapshots: it removes markers that a replay from an older snapshot would need.
#[test]
fn snapshots_past_the_recovery_point_are_rebuilt() {
    let open_log = |fs: &SimFs| {
        fs.set_flushes_manually(true);
        let (logs, config) = (open(fs, &["/a"]), LogConfig { segment_bytes: 200, ..LogConfig::default() });
        (logs.get_or_create(&partition("t", 0), id(7), config, NOW).unwrap(), logs)
    };
    let snapshots = |fs: &SimFs| -> Vec<_> {
        let read = |name: String| {
            let (file, mut bytes) =
                (fs.open(&Path::new("/a/t-0").join(&name), Open::Read).unwrap(), [0; 200]);
            file.read_at(&mut bytes, 0).unwrap();
            (name, bytes)
        };
        names_like(fs, "/a/t-0", ".snapshot").into_iter().map(read).collect()
    };
    let fs = SimFs::new();
    let (log, logs) = open_log(&fs);
    logs.write_checkpoints();
    for sequence in 0..8 {
        let batch = BatchOf { producer: Some((1, 0, sequence)), ..BatchOf::default() };
        log.lock().unwrap().append_as_leader(&batch.valid(), LeaderEpoch(0), NOW).unwrap();
    }
    fs.sync_all();
    let (before, after) = (snapshots(&fs), fs.crash(1));
    assert!(before.len() >= 3, "{}", before.len());
    let (log, _logs) = open_log(&after);
    assert_eq!(log.lock().unwrap().log_end_offset(), Offset(8));
    assert_eq!(snapshots(&after), before);
}
