//! Decides which disks are probed, and which log directories hand over their partitions. The decisions are pure.

use storage::log_manager::LogDir;

/// The state of a log directory and its disk at one moment. See `storage::fs::Device` for the terms.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct DiskState {
    has_lengthy_operation: bool,
    is_slow: bool,
    is_stalled: bool,
    is_hung: bool,
    refuses_records: bool,
    is_offline: bool,
}

impl DiskState {
    pub(crate) fn of(dir: &LogDir) -> Self {
        let device = dir.device();
        Self {
            has_lengthy_operation: device.has_lengthy_operation(),
            is_slow: device.is_slow(),
            is_stalled: device.is_stalled(),
            is_hung: device.is_hung(),
            refuses_records: dir.refuses_records(),
            is_offline: dir.is_offline(),
        }
    }

    /// Returns whether other brokers should take over this directory's partitions. An offline directory is reported as such instead.
    pub(crate) fn hands_over(self, is_node_blocked: bool) -> bool {
        (is_node_blocked || self.refuses_records || self.is_stalled) && !self.is_offline
    }
}

/// Returns whether the metadata log's disk blocks the node, which then cannot learn which partitions it leads.
pub(crate) fn lacks_metadata(metadata_dir: Option<DiskState>) -> bool {
    metadata_dir.is_some_and(|dir| dir.is_hung)
}

/// Returns the indexes of the disks that need an operation to be judged by. Disks often hang together, and work that waits for
/// the first reaches the second only once the first counts as hung. Work can also wait for an operation that has no deadline.
pub(crate) fn disks_to_probe(disks: &[DiskState]) -> impl Iterator<Item = usize> {
    let is_work_waiting = disks.iter().any(|disk| disk.is_slow && !disk.is_hung);
    let needs_probe = move |disk: DiskState| {
        (is_work_waiting || disk.has_lengthy_operation) && !disk.is_slow && !disk.is_offline
    };
    (0..disks.len()).filter(move |index| needs_probe(disks[*index]))
}

#[cfg(test)]
mod tests {
    use super::*;

    const HEALTHY: DiskState = DiskState {
        has_lengthy_operation: false,
        is_slow: false,
        is_stalled: false,
        is_hung: false,
        refuses_records: false,
        is_offline: false,
    };
    const SLOW: DiskState = DiskState { is_slow: true, ..HEALTHY };
    const STALLED: DiskState = DiskState { is_stalled: true, ..HEALTHY };
    const HUNG: DiskState = DiskState { is_slow: true, is_hung: true, ..STALLED };
    const FULL: DiskState = DiskState { refuses_records: true, ..HEALTHY };
    const OFFLINE: DiskState = DiskState { is_offline: true, ..HEALTHY };

    #[test]
    fn every_online_directory_hands_over_while_the_metadata_log_hangs() {
        let handing_over = |metadata_dir| {
            [HEALTHY, SLOW, STALLED, HUNG, FULL, OFFLINE]
                .map(|dir| dir.hands_over(lacks_metadata(metadata_dir)))
        };
        assert_eq!(handing_over(Some(HUNG)), [true, true, true, true, true, false]);
        for metadata_dir in [None, Some(HEALTHY), Some(SLOW), Some(STALLED), Some(FULL)] {
            assert_eq!(
                handing_over(metadata_dir),
                [false, false, true, true, true, false],
                "{metadata_dir:?}"
            );
        }
    }

    #[test]
    fn idle_disks_are_probed_while_work_waits_for_a_slow_one() {
        let probed = |disks: &[DiskState]| disks_to_probe(disks).collect::<Vec<_>>();
        assert_eq!(probed(&[HEALTHY, SLOW, OFFLINE, STALLED, HUNG, FULL]), [0, 3, 5]);
        assert!(probed(&[HEALTHY, STALLED]).is_empty());
        assert!(probed(&[SLOW, SLOW]).is_empty(), "each has an operation");
        assert!(probed(&[HUNG, HEALTHY]).is_empty(), "nothing waits for a hung disk");
        assert_eq!(probed(&[HEALTHY, DiskState { has_lengthy_operation: true, ..HEALTHY }]), [1]);
    }
}
