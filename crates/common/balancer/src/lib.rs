//! Places and moves replicas, for the controller and for the command line. Pure: no clock, no lock, no I/O.
//!
//! A good placement uses as many racks as possible, then has even replicas and leaders, and then spreads each leader's second replicas.
//! [`Placer`] creates such placements, and [`plan`] restores them.
//!
//! [`plan`] applies five steps to a working copy of the cluster (`cluster`), and returns the difference:
//!
//! 1. Empty the gone and decommissioning brokers (`required`).
//! 2. Spread partitions that have several replicas in one rack (`required`).
//! 3. Even out bytes and replica counts together, in proportion to disk capacity (`replicas`).
//! 4. Even out preferred leadership, which copies nothing (`leaders`).
//! 5. Spread the leaderships of a broker that fails (`successors`).
//!
//! | Guarantee | Why it holds |
//! |---|---|
//! | Redundancy never drops | A replica is only ever replaced. Steps 2 to 5 skip partitions that are not fully in sync. |
//! | No partition loses a rack | Each replacement is checked. A replica on a gone broker is in no rack. |
//! | Any subset of a plan is safe | A partition has one move, and no move uses disk space that another one frees. |
//! | A restart moves no data | Brokers are compared in pairs, so an absent broker does not affect the others. |
//! | Balancing ends | Each move of step 3 lowers the sum of the brokers' squared loads (`replicas::rule`), so every prefix of a plan does (`replicas::sequence`). No exchange of step 5 raises that sum. |
//! | Balancing does not oscillate | It starts only for a move that is worthwhile by a margin, and continues without the margin. |
//!
//! `docs/development/decisions/0013-one-planner.md` has the alternatives and the limits.

mod cluster;
mod counts;
mod input;
mod leaders;
mod output;
mod placer;
mod planner;
mod replicas;
mod required;
mod successors;

pub use counts::ReplicaCounts;
pub use input::{Broker, BrokerState, Options, Partition};
pub use output::{Move, Obstacle, Plan, Reason, Stuck};
pub use placer::Placer;
pub use planner::plan;
