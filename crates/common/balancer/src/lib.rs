//! Plans replica moves for the controller and for the command line. Pure: no clock, no lock, no I/O.

mod input;
mod output;
mod planner;

pub use input::{Broker, BrokerState, Options, Partition};
pub use output::{Move, Obstacle, Plan, Reason, Stuck};
pub use planner::plan;
