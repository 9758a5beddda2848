//! AlterReplicaLogDirs, versions 0 to 2 (KIP-113): moves replicas between this broker's log directories.
//!
//! The answer says that a move has begun; DescribeLogDirs shows how far it is. A cordoned directory is refused as a target.
//!
//! With private tagged fields, the request also gives up damaged records that have no intact copy, or deletes stray logs.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::path::Path;
use std::sync::Arc;

use model::ErrorCode;
use node::responses::entries::truncate_topic_name;
use protocol::Str;
use protocol::damaged_records::RANGES_MAX;
use protocol::messages::alter_replica_log_dirs::{
    AlterReplicaLogDirPartitionResult, AlterReplicaLogDirTopicResult, AlterReplicaLogDirsRequest,
    AlterReplicaLogDirsResponse,
};
use protocol::stray_logs::LOGS_MAX;
use protocol::tags;
use storage::log_manager::LogDir;

use crate::Context;

pub(super) const VERSIONS: RangeInclusive<i16> = 0..=2;

pub(super) fn handle(context: &Context, request: AlterReplicaLogDirsRequest) -> AlterReplicaLogDirsResponse {
    let mut results: BTreeMap<Str, Vec<AlterReplicaLogDirPartitionResult>> = BTreeMap::new();
    for dir in &request.dirs {
        let target = find(context, &dir.path);
        for topic in dir.topics.iter().filter(|topic| !topic.partitions.is_empty()) {
            let name = truncate_topic_name(&topic.name);
            let results = results.entry(topic.name.clone()).or_default();
            for index in &topic.partitions {
                let error = target.and_then(|target| move_to_dir(context, name, *index, target)).err();
                results.push(AlterReplicaLogDirPartitionResult {
                    partition_index: *index,
                    error_code: error.map_or(0, ErrorCode::code),
                    ..AlterReplicaLogDirPartitionResult::default()
                });
            }
        }
    }
    let results = results.into_iter().map(|(topic_name, partitions)| AlterReplicaLogDirTopicResult {
        topic_name,
        partitions,
        ..AlterReplicaLogDirTopicResult::default()
    });
    let mut response = AlterReplicaLogDirsResponse { results: results.collect(), ..Default::default() };
    let named = request.unknown_tags.read(tags::SKIP_DAMAGED);
    if let Some(mut named) = named.filter(|it| it.ranges.len() <= RANGES_MAX) {
        context.service.scrubbing.skip(&mut named.ranges);
        response.unknown_tags.set(tags::SKIP_DAMAGED, &named);
    } else if request.unknown_tags.has(tags::SKIP_DAMAGED) {
        // An empty field tells the client that its list was invalid.
        response.unknown_tags.mark(tags::SKIP_DAMAGED);
    }
    if let Some(mut named) =
        request.unknown_tags.read(tags::DELETE_STRAYS).filter(|it| it.logs.len() <= LOGS_MAX)
    {
        for log in &mut named.logs {
            log.obstacle = context.service.strays.delete(log).err().unwrap_or_default().into();
        }
        response.unknown_tags.set(tags::DELETE_STRAYS, &named);
    } else if request.unknown_tags.has(tags::DELETE_STRAYS) {
        response.unknown_tags.mark(tags::DELETE_STRAYS);
    }
    response
}

fn find<'a>(context: &'a Context, path: &str) -> Result<&'a Arc<LogDir>, ErrorCode> {
    let is_meant = |dir: &&Arc<LogDir>| {
        let absolute = std::path::absolute(dir.path());
        absolute.is_ok_and(|absolute| absolute.as_os_str() == Path::new(path).as_os_str())
    };
    let dir = context.node.log_manager.dirs().iter().find(is_meant).ok_or(ErrorCode::LogDirNotFound)?;
    if dir.is_offline() {
        return Err(ErrorCode::KafkaStorageError);
    }
    if dir.is_cordoned() { Err(ErrorCode::InvalidReplicaAssignment) } else { Ok(dir) }
}

fn move_to_dir(context: &Context, topic: &str, index: i32, target: &Arc<LogDir>) -> Result<(), ErrorCode> {
    let topic = context.node.replicas.topic(topic).ok_or(ErrorCode::UnknownTopicOrPartition)?;
    let partition = topic.partition(index).ok_or(ErrorCode::UnknownTopicOrPartition)?;
    context.service.mover.move_replica(&partition, target)
}
