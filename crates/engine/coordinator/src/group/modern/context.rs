//! The context in which a group handles a request.

use timebase::Now;

use crate::group::GroupConfig;
use crate::group::cluster::Cluster;

#[derive(Clone, Copy, Debug)]
pub(in crate::group) struct Context<'a> {
    pub(in crate::group) now: Now,
    pub(in crate::group) config: &'a GroupConfig,
    pub(in crate::group) cluster: &'a Cluster,
    /// Whether the topics have changed since the group last checked them.
    pub(in crate::group) has_new_topics: bool,
}
