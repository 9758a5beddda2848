//! The cluster as the planner sees it, and the goals of a plan.

use model::BrokerId;

/// A broker. One that has replicas but is not listed counts as [`BrokerState::Down`], without a rack.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Broker {
    pub id: BrokerId,
    /// A broker without a rack could be in any: it adds no rack to a partition, and violates none.
    pub rack: Option<String>,
    /// Bytes that its replicas may occupy in total: their present size plus the free disk space. A broker's
    /// share of the replicas is proportional to this; if it is unknown, the median of the others is used.
    pub capacity_bytes: Option<u64>,
    pub state: BrokerState,
}

/// The fitness of a broker. A plan gives replicas and preferred leadership only to an active one.
///
/// If several states apply, pass the last one in this list.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BrokerState {
    Active,
    /// Has a full disk: receives no replicas, and gives some away if it has more than its share.
    Full,
    /// Keeps its replicas and receives no more.
    Cordoned,
    /// Keeps its replicas, and is expected to become active again.
    Maintenance,
    /// Not running. Keeps its replicas, and is expected to return.
    Down,
    /// Down for so long that its replicas are rebuilt on other brokers.
    Gone,
    /// Being drained or decommissioned, running or not: its replicas move to other brokers.
    Decommissioning,
}

/// A partition. The plan refers to it by its position in the input.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Partition {
    /// Any number that the partitions of one topic share, and no others.
    pub topic: u32,
    /// The replicas, the preferred leader first.
    pub replicas: Vec<BrokerId>,
    /// The in-sync replicas. Empty if the partition has no leader.
    pub in_sync: Vec<BrokerId>,
    /// Size of one replica on disk. If it is unknown, the mean of the others is used. If no partition has a size,
    /// brokers are balanced by replica count alone, whatever their capacity.
    pub size_bytes: Option<u64>,
    /// The target replicas of a running reassignment, whoever started it. The planner leaves such a partition
    /// alone, and counts it where it is going.
    pub moving_to: Option<Vec<BrokerId>>,
}

/// The goals and limits of a plan. Gone and decommissioning brokers are always emptied.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Options {
    /// Whether to spread a partition over more racks if it could be in more.
    pub repair_racks: bool,
    /// Whether to even out bytes and replica counts, which also fills new brokers.
    pub balance_replicas: bool,
    /// Whether to even out preferred leadership, also for the failure of a broker. That copies replicas only with `balance_replicas`.
    pub balance_leaders: bool,
    /// How far two brokers' loads may differ before balancing starts. Balancing then continues to half of this.
    /// With 0, counts end within one of each other where possible.
    pub tolerance_percent: u8,
    /// [`Plan::is_balancing`](crate::Plan::is_balancing) of the previous plan, or false if there was none. It makes
    /// balancing that is carried out in batches finish, instead of stopping at the edge of the tolerance.
    pub was_balancing: bool,
    /// No move fills a broker beyond this share of its capacity.
    pub disk_percent_max: u8,
    /// Whether the leaving brokers are drained. They then keep their leaderships until the replicas move, and a replica that no other
    /// broker can take leaves even if that costs the partition a rack. In a decommission, that replica is stuck.
    pub is_drain: bool,
}

impl Options {
    /// Only empties the gone and decommissioning brokers.
    pub const EVACUATE: Self =
        Self { repair_racks: false, balance_replicas: false, balance_leaders: false, ..Self::BALANCE };

    /// Pursues every goal.
    pub const BALANCE: Self = Self {
        repair_racks: true,
        balance_replicas: true,
        balance_leaders: true,
        tolerance_percent: 10,
        was_balancing: false,
        disk_percent_max: 85,
        is_drain: false,
    };
}
