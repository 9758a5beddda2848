//! Builds directories as Apache Kafka leaves them, for tests.

use std::io::IoSlice;
use std::path::{Path, PathBuf};

use metadata::{METADATA_VERSION, MetadataRecord};
use model::control::ControlRecordType;
use model::{BatchBuilder, BrokerId, LeaderEpoch, Offset, Uuid};
use protocol::Message as _;
use protocol::records::data::leader_change_message::{LeaderChangeMessage, Voter};
use protocol::records::data::voters_record::{self, KRaftVersionFeature, VotersRecord};
use protocol::records::metadata::feature_level_record::FeatureLevelRecord;
use protocol::records::metadata::partition_record::PartitionRecord;
use protocol::records::metadata::register_broker_record::RegisterBrokerRecord;
use protocol::records::metadata::topic_record::TopicRecord;
use storage::fs::{Fs, Open};
use storage::meta_properties::{META_PROPERTIES, MetaProperties};
use storage::sim_fs::SimFs;

pub(crate) const CLUSTER: &str = "c";

/// The metadata log of one node.
pub(crate) struct KafkaDirectory<'a> {
    fs: &'a SimFs,
    dir: PathBuf,
    pub(crate) next: Offset,
    pub(crate) epoch: LeaderEpoch,
    segment: Vec<u8>,
}

impl<'a> KafkaDirectory<'a> {
    /// Creates a directory with an empty log.
    pub(crate) fn new(fs: &'a SimFs, dir: &Path, (node_id, directory_id): (i32, Uuid)) -> Self {
        fs.create_dir_all(&dir.join("__cluster_metadata-0")).unwrap();
        let (node_id, directory_id) = (BrokerId(node_id), Some(directory_id));
        let identity = MetaProperties { cluster_id: CLUSTER.to_owned(), node_id, directory_id };
        identity.store(fs, &dir.join(META_PROPERTIES)).unwrap();
        Self { fs, dir: dir.to_owned(), next: Offset(0), epoch: LeaderEpoch(0), segment: Vec::new() }
    }

    /// Starts the next epoch with a leader change.
    pub(crate) fn elect(&mut self, voters: &[i32]) {
        self.epoch.0 += 1;
        let voter = |id: &i32| Voter { voter_id: *id, ..Voter::default() };
        let change = LeaderChangeMessage {
            leader_id: voters[0],
            voters: voters.iter().map(voter).collect(),
            ..LeaderChangeMessage::default()
        };
        let value = change.to_bytes(0).unwrap();
        let mut batch = self.batch().control();
        batch.push(7, Some(&ControlRecordType::LeaderChange.key()), Some(&value), &[]);
        self.append(&batch);
    }

    /// Writes a voters record with the given ids and directory ids.
    pub(crate) fn write_voters(&mut self, voters: &[(i32, Uuid)]) {
        let k_raft_version_feature =
            KRaftVersionFeature { max_supported_version: 1, ..KRaftVersionFeature::default() };
        let voter = |(voter_id, voter_directory_id): &(i32, Uuid)| voters_record::Voter {
            voter_id: *voter_id,
            voter_directory_id: *voter_directory_id,
            k_raft_version_feature: k_raft_version_feature.clone(),
            ..voters_record::Voter::default()
        };
        let voters = VotersRecord { voters: voters.iter().map(voter).collect(), ..VotersRecord::default() };
        let mut batch = self.batch().control();
        batch.push(7, Some(&ControlRecordType::KRaftVoters.key()), Some(&voters.to_bytes(0).unwrap()), &[]);
        self.append(&batch);
    }

    /// Writes the records as one batch.
    pub(crate) fn write(&mut self, records: &[MetadataRecord]) {
        let mut batch = self.batch();
        for record in records {
            let value = MetadataRecord::encode_all(std::slice::from_ref(record)).unwrap();
            batch.push(7, None, Some(&value), &[]);
        }
        self.append(&batch);
    }

    /// Writes a record of an unknown type.
    pub(crate) fn write_unknown(&mut self) {
        let mut batch = self.batch();
        batch.push(7, None, Some(&[1, 99, 0]), &[]);
        self.append(&batch);
    }

    fn batch(&self) -> BatchBuilder {
        BatchBuilder::new().with_base_offset(self.next).with_leader_epoch(self.epoch)
    }

    fn append(&mut self, batch: &BatchBuilder) {
        self.next.0 += i64::from(batch.records_count());
        self.segment.extend_from_slice(&batch.clone().build());
    }

    /// Writes the files, omitting the last `torn_bytes` of the log.
    pub(crate) fn stop(self, torn_bytes: usize) {
        let log = &self.segment[..self.segment.len() - torn_bytes];
        let epoch = self.epoch.0;
        let state = format!(r#"{{"leaderId":1,"leaderEpoch":{epoch},"votedId":-1,"data_version":0}}"#);
        for (name, bytes) in [("00000000000000000000.log", log), ("quorum-state", state.as_bytes())] {
            let path = self.dir.join("__cluster_metadata-0").join(name);
            let file = self.fs.open(&path, Open::CreateNew).unwrap();
            file.write_at(&[IoSlice::new(bytes)], 0).unwrap();
        }
        self.fs.sync_all();
    }
}

pub(crate) fn feature(name: &str, feature_level: i16) -> MetadataRecord {
    FeatureLevelRecord { name: name.into(), feature_level, ..Default::default() }.into()
}

pub(crate) fn metadata_version() -> MetadataRecord {
    feature(METADATA_VERSION, 30)
}

pub(crate) fn broker(broker_epoch: i64) -> MetadataRecord {
    RegisterBrokerRecord { broker_id: 1, broker_epoch, fenced: false, ..Default::default() }.into()
}

/// A topic with one partition, led by broker 1 in epoch 5.
pub(crate) fn topic(name: &str) -> [MetadataRecord; 2] {
    let mut topic_id = Uuid([9; 16]);
    topic_id.0[..name.len()].copy_from_slice(name.as_bytes());
    let partition = PartitionRecord {
        partition_id: 0,
        topic_id,
        replicas: vec![1],
        isr: vec![1],
        leader: 1,
        leader_epoch: 5,
        partition_epoch: 8,
        ..PartitionRecord::default()
    };
    [TopicRecord { name: name.into(), topic_id, ..Default::default() }.into(), partition.into()]
}
