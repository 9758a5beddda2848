//! Metadata records and their framing.
//!
//! ```text
//! record  = frame version (unsigned varint, 1) · type (unsigned varint) · version (unsigned varint) · body
//! value   = record+          the value of one Kafka record: all records of one command
//! ```
//!
//! The framing is that of Kafka's `MetadataRecordSerde`. A value that holds a single record is exactly what
//! Kafka writes.

use bytes::Bytes;
use protocol::records::metadata::{
    abort_transaction_record::AbortTransactionRecord, access_control_entry_record::AccessControlEntryRecord,
    begin_transaction_record::BeginTransactionRecord,
    broker_registration_change_record::BrokerRegistrationChangeRecord, clear_elr_record::ClearElrRecord,
    client_quota_record::ClientQuotaRecord, config_record::ConfigRecord,
    delegation_token_record::DelegationTokenRecord, end_transaction_record::EndTransactionRecord,
    feature_level_record::FeatureLevelRecord, fence_broker_record::FenceBrokerRecord,
    no_op_record::NoOpRecord, partition_change_record::PartitionChangeRecord,
    partition_record::PartitionRecord, producer_ids_record::ProducerIdsRecord,
    register_broker_record::RegisterBrokerRecord, register_controller_record::RegisterControllerRecord,
    remove_access_control_entry_record::RemoveAccessControlEntryRecord,
    remove_delegation_token_record::RemoveDelegationTokenRecord, remove_topic_record::RemoveTopicRecord,
    remove_user_scram_credential_record::RemoveUserScramCredentialRecord, topic_record::TopicRecord,
    unfence_broker_record::UnfenceBrokerRecord, unregister_broker_record::UnregisterBrokerRecord,
    user_scram_credential_record::UserScramCredentialRecord,
    zk_migration_state_record::ZkMigrationStateRecord,
};
use protocol::{Decoder, Encoder, Message};

use crate::metadata_version::MetadataVersion;

/// The only frame version that Kafka has ever written.
const FRAME_VERSION: u32 = 1;

/// An error in encoding or decoding a metadata record.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RecordError {
    #[error("unsupported frame version {0}, expected {FRAME_VERSION}")]
    FrameVersion(u32),
    #[error("metadata record type {0} is not supported by this version of Ottla")]
    Type(u32),
    #[error("{record} version {version} is not supported by this version of Ottla")]
    Version { record: &'static str, version: u32 },
    #[error(transparent)]
    Wire(#[from] protocol::Error),
}

macro_rules! metadata_records {
    ($($variant:ident($record:ident),)*) => {
        /// One change to the cluster metadata. The bodies are the schemas in [`protocol::records::metadata`].
        #[derive(Clone, Debug, PartialEq)]
        pub enum MetadataRecord { $($variant($record),)* }

        impl MetadataRecord {
            /// Kafka's name of the record.
            #[must_use]
            pub const fn name(&self) -> &'static str {
                match self { $(Self::$variant(_) => $record::NAME,)* }
            }

            /// Appends the framed record, in the newest version.
            ///
            /// # Errors
            /// When a string or array is too long for its length field.
            pub fn encode(&self, out: &mut Encoder) -> Result<(), RecordError> {
                match self { $(Self::$variant(body) => encode(body, $record::VERSION_MAX, out),)* }
            }

            fn decode_body(kind: u32, version: u32, input: &mut Decoder) -> Result<Self, RecordError> {
                $(if i64::from(kind) == i64::from($record::API_KEY) {
                    return decode(version, input).map(Self::$variant);
                })*
                Err(RecordError::Type(kind))
            }
        }

        $(impl From<$record> for MetadataRecord {
            fn from(record: $record) -> Self { Self::$variant(record) }
        })*
    };
}

metadata_records! {
    RegisterBroker(RegisterBrokerRecord),
    UnregisterBroker(UnregisterBrokerRecord),
    Topic(TopicRecord),
    Partition(PartitionRecord),
    Config(ConfigRecord),
    PartitionChange(PartitionChangeRecord),
    FenceBroker(FenceBrokerRecord),
    UnfenceBroker(UnfenceBrokerRecord),
    RemoveTopic(RemoveTopicRecord),
    DelegationToken(DelegationTokenRecord),
    UserScramCredential(UserScramCredentialRecord),
    FeatureLevel(FeatureLevelRecord),
    ClientQuota(ClientQuotaRecord),
    ProducerIds(ProducerIdsRecord),
    BrokerRegistrationChange(BrokerRegistrationChangeRecord),
    AccessControlEntry(AccessControlEntryRecord),
    RemoveAccessControlEntry(RemoveAccessControlEntryRecord),
    NoOp(NoOpRecord),
    ZkMigrationState(ZkMigrationStateRecord),
    RemoveUserScramCredential(RemoveUserScramCredentialRecord),
    BeginTransaction(BeginTransactionRecord),
    EndTransaction(EndTransactionRecord),
    AbortTransaction(AbortTransactionRecord),
    RemoveDelegationToken(RemoveDelegationTokenRecord),
    RegisterController(RegisterControllerRecord),
    ClearElr(ClearElrRecord),
}

impl MetadataRecord {
    /// Reads one framed record from the front of `input`.
    ///
    /// # Errors
    /// When the bytes are malformed, or the record's type or version is unknown to this release.
    pub fn decode(input: &mut Decoder) -> Result<Self, RecordError> {
        let frame_version = input.unsigned_varint()?;
        if frame_version != FRAME_VERSION {
            return Err(RecordError::FrameVersion(frame_version));
        }
        let kind = input.unsigned_varint()?;
        let version = input.unsigned_varint()?;
        Self::decode_body(kind, version, input)
    }

    /// Encodes all records of one controller command as the value of a single Kafka record.
    ///
    /// # Errors
    /// As [`MetadataRecord::encode`].
    pub fn encode_all(records: &[Self]) -> Result<Bytes, RecordError> {
        let mut out = Encoder::with_capacity(64 * records.len());
        records.iter().try_for_each(|record| record.encode(&mut out))?;
        Ok(out.into_bytes())
    }

    /// Encodes a record of a snapshot as Apache Kafka does at `metadata_version`, without the fields that later levels added.
    ///
    /// # Errors
    /// As [`MetadataRecord::encode`].
    pub fn encode_at(self, metadata_version: MetadataVersion) -> Result<Bytes, RecordError> {
        let mut out = Encoder::with_capacity(64);
        match self {
            Self::RegisterBroker(broker) => {
                encode(&broker, metadata_version.register_broker_record_version(), &mut out)?;
            }
            Self::Partition(mut partition) => {
                let version = metadata_version.partition_record_version();
                if version == 0 {
                    partition.directories.clear();
                }
                encode(&partition, version, &mut out)?;
            }
            // The other records that occur in snapshots have only one version.
            other => other.encode(&mut out)?,
        }
        Ok(out.into_bytes())
    }

    /// Decodes the output of [`MetadataRecord::encode_all`].
    ///
    /// # Errors
    /// When the bytes are malformed, or a record's type or version is unknown to this release.
    pub fn decode_all(value: Bytes) -> Result<Vec<Self>, RecordError> {
        let mut input = Decoder::new(value);
        let mut records = Vec::new();
        while input.remaining() > 0 {
            records.push(Self::decode(&mut input)?);
        }
        Ok(records)
    }
}

fn encode<R: Message>(body: &R, version: i16, out: &mut Encoder) -> Result<(), RecordError> {
    out.unsigned_varint(FRAME_VERSION as usize);
    // Types and versions of the schemas are small and not negative.
    out.unsigned_varint(R::API_KEY.unsigned_abs().into());
    out.unsigned_varint(version.unsigned_abs().into());
    Ok(body.write(out, version)?)
}

fn decode<R: Message>(version: u32, input: &mut Decoder) -> Result<R, RecordError> {
    let known = i16::try_from(version).ok().filter(|v| (R::VERSION_MIN..=R::VERSION_MAX).contains(v));
    let known = known.ok_or(RecordError::Version { record: R::NAME, version })?;
    Ok(R::read(input, known)?)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn topic(name: &str) -> MetadataRecord {
        TopicRecord { name: name.into(), topic_id: model::Uuid([7; 16]), ..Default::default() }.into()
    }

    #[test]
    fn records_of_one_command_round_trip() {
        let records = vec![topic("a"), MetadataRecord::NoOp(NoOpRecord::default()), topic("b")];
        let value = MetadataRecord::encode_all(&records).unwrap();
        assert_eq!(MetadataRecord::decode_all(value).unwrap(), records);
    }

    #[test]
    fn frame_format_matches_kafka() {
        let record = FeatureLevelRecord { name: "x".into(), feature_level: 30, ..Default::default() };
        let value = MetadataRecord::encode_all(&[record.into()]).unwrap();
        assert_eq!(&value[..], [1, 12, 0, 2, b'x', 0, 30, 0]);
    }

    #[test]
    fn snapshot_records_have_the_version_of_the_metadata_version() {
        let dirs = vec![model::Uuid([7; 16])];
        let broker = RegisterBrokerRecord {
            log_dirs: dirs.clone(),
            cordoned_log_dirs: Some(dirs.clone()),
            ..Default::default()
        };
        let partition = PartitionRecord { replicas: vec![1], directories: dirs, ..Default::default() };
        for (name, versions) in [
            ("3.3", [1, 0]),
            ("3.7-IV1", [2, 0]),
            ("3.7-IV2", [3, 1]),
            ("3.9", [3, 1]),
            ("4.0-IV0", [3, 1]),
            ("4.0-IV1", [3, 2]),
            ("4.2", [3, 2]),
            ("4.3", [4, 2]),
        ] {
            let records = [MetadataRecord::from(broker.clone()), partition.clone().into()];
            let values =
                records.map(|record| record.encode_at(MetadataVersion::named(name).unwrap()).unwrap());
            assert_eq!(values.each_ref().map(|value| value[2]), versions, "{name}");
            assert!(values.into_iter().all(|value| MetadataRecord::decode_all(value).is_ok()), "{name}");
        }
    }

    #[test]
    fn unknown_types_and_versions_are_rejected() {
        let decode =
            |bytes: &'static [u8]| MetadataRecord::decode_all(Bytes::from_static(bytes)).unwrap_err();
        assert_eq!(decode(&[0, 2, 0]), RecordError::FrameVersion(0));
        assert_eq!(decode(&[1, 99, 0]), RecordError::Type(99));
        assert_eq!(decode(&[1, 20, 1, 0]), RecordError::Version { record: "NoOpRecord", version: 1 });
        assert_eq!(decode(&[1, 20, 0]), RecordError::Wire(protocol::Error::Truncated));
    }
}
