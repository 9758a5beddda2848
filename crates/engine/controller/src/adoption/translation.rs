//! Translates the batches of Apache Kafka's metadata log into Ottla's entries.
//!
//! ```text
//! Kafka      offset  7        8            9         10        11
//!                    [Topic   Partition]   [NoOp]    [Begin    Config] … [End]
//! here               nothing  both         nothing   nothing   nothing   … Config and all else since Begin
//! ```
//!
//! Each Kafka offset becomes one entry. The records of a batch go into its last entry, so that they apply
//! atomically as in Kafka. The records of a metadata transaction (KIP-868) go into the last entry of the
//! batch that ends it. An entry depends only on the log up to that offset, so controllers whose Kafka logs
//! agree also agree after the translation.

use std::collections::BTreeMap;
use std::io;

use bytes::Bytes;
use metadata::{METADATA_VERSION, MetadataRecord, RecordError, cluster_defaults_record};
use model::control::ControlRecordType;
use model::{BATCH_HEADER_LEN, BatchHeader, Millis, Offset, Records, Uuid};
use protocol::Message as _;
use protocol::records::data::leader_change_message::LeaderChangeMessage;

use crate::kafka_entry::{EntryPayloadKind, KafkaEntry};
use crate::raft::read_voters;
use crate::voters::Voter;

/// The type of UnregisterControllerRecord, which is ignored like RegisterControllerRecord.
const UNREGISTER_CONTROLLER: u32 = 29;
/// Kafka's `ZkMigrationState`s MIGRATION and PRE_MIGRATION, in which brokers may still depend on ZooKeeper.
const ZK_MIGRATING: [i8; 2] = [1, 2];

/// Translates batches, which must be passed in log order.
#[derive(Debug, Default)]
pub(super) struct Translation {
    /// The records of the open transaction, if there is one.
    transaction: Option<Vec<MetadataRecord>>,
    /// Counts of the records that this version does not know.
    pub(super) unknown: BTreeMap<String, usize>,
    /// The voters at the last leader election.
    pub(super) electorate: Option<Vec<i32>>,
    pub(super) is_migrating_from_zookeeper: bool,
}

impl Translation {
    /// Translates a batch into one entry per offset.
    pub(super) fn batch(&mut self, header: &BatchHeader, batch: &[u8]) -> io::Result<Vec<KafkaEntry>> {
        let records = batch.get(BATCH_HEADER_LEN..).unwrap_or_default();
        if !matches!(header.attributes.compression(), Ok(model::Compression::None)) {
            return Err(invalid("unexpected compressed batch in the metadata log"));
        }
        if header.last_offset_delta.checked_add(1) != Some(header.records_count) {
            return Err(invalid(format!("batch of {} records has offset gaps", header.records_count)));
        }
        let mut ready = Vec::new();
        let mut voters = BTreeMap::new();
        for record in Records::new(records, header.records_count) {
            let record = record.map_err(invalid)?;
            let value = Bytes::copy_from_slice(record.value.unwrap_or_default());
            if !header.attributes.is_control() {
                self.record(value, &mut ready)?;
            } else if let Some(changed) = self.control(record.key, value)? {
                voters.insert(record.offset_delta, changed);
            }
        }
        let entry = |delta: i32| {
            let meaning = match voters.remove(&delta) {
                Some(voters) => EntryPayloadKind::Voters(voters),
                None if delta == header.last_offset_delta && !ready.is_empty() => {
                    EntryPayloadKind::Records(std::mem::take(&mut ready))
                }
                None => EntryPayloadKind::Nothing,
            };
            // The checksum does not cover the base offset, so it may have any value.
            let offset = Offset(header.base_offset.0.saturating_add(i64::from(delta)));
            let (epoch, time) = (header.partition_leader_epoch, Millis(header.max_timestamp));
            KafkaEntry { offset, epoch, time, meaning }
        };
        Ok((0..=header.last_offset_delta).map(entry).collect())
    }

    fn record(&mut self, value: Bytes, ready: &mut Vec<MetadataRecord>) -> io::Result<()> {
        let records = match MetadataRecord::decode_all(value) {
            Ok(records) => records,
            Err(RecordError::Type(UNREGISTER_CONTROLLER)) => return Ok(()),
            Err(error @ (RecordError::Type(_) | RecordError::Version { .. })) => {
                *self.unknown.entry(error.to_string()).or_default() += 1;
                return Ok(());
            }
            Err(error) => return Err(invalid(error)),
        };
        for record in records {
            use MetadataRecord as R;
            match record {
                R::BeginTransaction(_) => self.transaction = Some(Vec::new()),
                R::EndTransaction(_) => ready.extend(self.transaction.take().unwrap_or_default()),
                R::AbortTransaction(_) => self.transaction = None,
                R::ZkMigrationState(state) => {
                    self.is_migrating_from_zookeeper = ZK_MIGRATING.contains(&state.zk_migration_state);
                }
                // The quorum itself knows its controllers, and no-ops change nothing.
                R::RegisterController(_) | R::NoOp(_) => {}
                // Every cluster has this record, in its snapshot or in its log.
                R::FeatureLevel(feature) if feature.name == METADATA_VERSION => {
                    self.transaction
                        .as_mut()
                        .unwrap_or(ready)
                        .extend([R::FeatureLevel(feature), cluster_defaults_record()]);
                }
                other => self.transaction.as_mut().unwrap_or(ready).push(with_directories(other)),
            }
        }
        Ok(())
    }

    /// Processes a control record. Returns the voters if the record sets them.
    fn control(&mut self, key: Option<&[u8]>, value: Bytes) -> io::Result<Option<Vec<Voter>>> {
        match ControlRecordType::of_key(key).map_err(invalid)? {
            ControlRecordType::KRaftVoters => read_voters(value).map(Some),
            ControlRecordType::LeaderChange => {
                let version = value.first_chunk().map_or(0, |version| i16::from_be_bytes(*version));
                let version =
                    version.clamp(LeaderChangeMessage::VERSION_MIN, LeaderChangeMessage::VERSION_MAX);
                let change = LeaderChangeMessage::from_bytes(value, version).map_err(invalid)?;
                self.electorate = Some(change.voters.iter().map(|voter| voter.voter_id).collect());
                Ok(None)
            }
            _ => Ok(None),
        }
    }
}

/// Fills in placeholder directories. Before `metadata.version` 3.7-IV2, records did not name a replica's
/// directory; the brokers report it later.
fn with_directories(record: MetadataRecord) -> MetadataRecord {
    match record {
        MetadataRecord::Partition(mut partition) if partition.directories.is_empty() => {
            partition.directories = vec![Uuid::MIGRATING_DIR; partition.replicas.len()];
            partition.into()
        }
        MetadataRecord::PartitionChange(mut change) if change.directories.is_none() => {
            change.directories =
                change.replicas.as_ref().map(|replicas| vec![Uuid::MIGRATING_DIR; replicas.len()]);
            change.into()
        }
        other => other,
    }
}

fn invalid(error: impl Into<Box<dyn std::error::Error + Send + Sync>>) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, error)
}

#[cfg(test)]
mod tests;
