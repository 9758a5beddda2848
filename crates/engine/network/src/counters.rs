//! Connection and request counters. An update is one relaxed addition, with no lock and no lookup.

pub mod histogram;
pub mod requests;
pub mod shards;
pub mod traffic;

pub mod peers {
    pub use transport::peer::PeerTraffic;
}
