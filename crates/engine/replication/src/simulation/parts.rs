//! The components of the simulation.

use model::{BrokerEpoch, BrokerId, LeaderEpoch, Offset};
use storage::epoch_cache::LeaderEpochCache;

use crate::follower::Epochs;
use crate::leader::Leader;

/// A xorshift random number generator.
pub(super) struct Xorshift(pub(super) u64);

impl Xorshift {
    pub(super) fn below(&mut self, n: usize) -> usize {
        self.0 ^= self.0 << 13;
        self.0 ^= self.0 >> 7;
        self.0 ^= self.0 << 17;
        (self.0 % n as u64) as usize
    }

    pub(super) fn one_in(&mut self, n: usize) -> bool {
        self.below(n) == 0
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Record {
    pub(super) epoch: LeaderEpoch,
    pub(super) value: u64,
}

#[derive(Default)]
pub(super) struct Log {
    pub(super) records: Vec<Record>,
    pub(super) epochs: LeaderEpochCache,
    pub(super) durable: usize,
}

impl Log {
    pub(super) fn cut(&mut self, end: usize) {
        self.records.truncate(end);
        self.durable = self.durable.min(end);
        self.epochs.truncate_from_end(offset(self.records.len()));
    }
}

impl Epochs for Log {
    fn log_end_offset(&self) -> Offset {
        offset(self.records.len())
    }

    fn end_offset_for_epoch(&self, epoch: LeaderEpoch) -> (LeaderEpoch, Offset) {
        self.epochs.end_offset_for(epoch, self.log_end_offset())
    }

    fn latest_epoch(&self) -> Option<LeaderEpoch> {
        self.epochs.latest()
    }
}

pub(super) fn offset(len: usize) -> Offset {
    Offset(len as i64)
}

pub(super) enum Role {
    Down,
    Leader(Leader),
    Follower,
}

pub(super) struct Broker {
    pub(super) log: Log,
    pub(super) role: Role,
    /// The leader epoch known to this broker.
    pub(super) epoch: LeaderEpoch,
    pub(super) leader: Option<usize>,
    pub(super) high_watermark: Offset,
    pub(super) incarnation: i64,
    /// Number of the broker's last fetch. Only the response to that fetch is accepted.
    pub(super) requested: u64,
}

pub(super) enum Message {
    Fetch {
        epoch: LeaderEpoch,
        offset: usize,
        last_epoch: LeaderEpoch,
        durable: usize,
        incarnation: i64,
        requested: u64,
    },
    Answer {
        requested: u64,
        epoch: LeaderEpoch,
        records: Vec<Record>,
        high_watermark: Offset,
    },
    Diverging {
        requested: u64,
        epoch: LeaderEpoch,
        shared: (LeaderEpoch, Offset),
    },
    AlterIsr {
        epoch: LeaderEpoch,
        partition_epoch: i32,
        isr: Vec<(BrokerId, BrokerEpoch)>,
    },
    Altered {
        epoch: LeaderEpoch,
        proposed_at: i32,
        agreed: Option<(Vec<BrokerId>, i32)>,
    },
    Image {
        epoch: LeaderEpoch,
        leader: Option<usize>,
        isr: Vec<BrokerId>,
        partition_epoch: i32,
    },
}

/// The controller's metadata for the partition.
pub(super) struct Metadata {
    pub(super) leader: Option<usize>,
    pub(super) leader_epoch: LeaderEpoch,
    pub(super) partition_epoch: i32,
    pub(super) isr: Vec<BrokerId>,
}
