//! The arguments of `ottla topic copy`.

use std::path::PathBuf;

use clap::Args;
use client::partitioning::Partitioner;
use query::Filter;

use super::rest::Rest;
use crate::common::Common;
use crate::words::Position;

#[derive(Args, Debug)]
pub(crate) struct CopyArgs {
    /// The source topic, or some of its partitions, as in orders:0,2
    pub(super) from_topic: String,
    /// The target topic; created like the source topic if it does not exist
    pub(super) to_topic: String,
    /// Where to start: start, -100, an offset, or a time such as '1h ago'
    #[arg(long, value_name = "POSITION", default_value = "start", value_parser = Position::parse, allow_hyphen_values = true)]
    pub(super) from: Position,
    /// Where to stop; records written during the copy are not copied
    #[arg(long, value_name = "POSITION", default_value = "end", value_parser = Position::parse, allow_hyphen_values = true)]
    pub(super) to: Position,
    /// Only records that match this expression, and the tombstones that may belong to them: see ottla consume --help
    #[arg(long, value_name = "EXPRESSION", value_parser = Filter::parse)]
    pub(super) filter: Option<Filter>,
    /// Succeed without the records for which the filter cannot be evaluated
    #[arg(long, requires = "filter")]
    pub(super) skip_unreadable: bool,
    /// Place keys with murmur2, crc32, fnv1a or fnv1a-reference [default: keep the partitions, or else the one that explains the keys]
    #[arg(long, value_name = "NAME")]
    pub(super) partitioner: Option<Partitioner>,
    /// Copy only these source offsets, which a failed or interrupted copy has listed
    #[arg(long, value_name = "PARTITION:START-END,…", value_parser = Rest::parse)]
    pub(super) resume: Option<Rest>,
    /// Bootstrap brokers of another cluster to copy to
    #[arg(long, value_name = "HOST:PORT,…")]
    pub(super) to_brokers: Option<String>,
    /// A client.properties file for the target cluster
    #[arg(long, value_name = "FILE")]
    pub(super) to_config: Option<PathBuf>,
    /// The connection profile of the target cluster
    #[arg(long, value_name = "NAME", conflicts_with = "to_config", value_parser = crate::saved_profiles::parse_file)]
    pub(super) to_profile: Option<PathBuf>,
    #[command(flatten)]
    pub(crate) common: Common,
}
