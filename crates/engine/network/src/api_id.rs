//! Identifies the API of a request: one of Kafka's, or one of Ottla's private ones.

use protocol::balancing::BALANCING_API_KEY;
use protocol::diagnostics::DIAGNOSTICS_API_KEY;
use protocol::governance::GOVERNANCE_API_KEY;
use protocol::header::begin_response;
use protocol::lower_offsets::LOWER_OFFSETS_API_KEY;
use protocol::mirroring::MIRRORING_API_KEY;
use protocol::queues::QUEUES_API_KEY;
use protocol::schema_registry::SCHEMA_REGISTRY_API_KEY;
use protocol::tables::TABLES_API_KEY;
use protocol::wire::Result;
use protocol::{ApiKey, Decoder, Encoder, Message as _, RequestHeader, ResponseHeader};

/// The index of the first private API, which is above all of Kafka's keys.
const PRIVATE_INDEX: u8 = 112;
/// The header versions that have tagged fields. Private APIs always use them.
const REQUEST_HEADER_VERSION: i16 = 2;
const RESPONSE_HEADER_VERSION: i16 = 1;

/// An API that a node can serve. ApiVersions lists only Kafka's.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ApiId {
    Kafka(ApiKey),
    SchemaRegistry,
    Diagnostics,
    Balancing,
    Mirroring,
    Tables,
    Governance,
    LowerOffsets,
    Queues,
}

impl ApiId {
    pub fn all() -> impl Iterator<Item = Self> {
        let private = [
            Self::SchemaRegistry,
            Self::Diagnostics,
            Self::Balancing,
            Self::Mirroring,
            Self::Tables,
            Self::Governance,
            Self::LowerOffsets,
            Self::Queues,
        ];
        ApiKey::ALL.iter().copied().map(Self::Kafka).chain(private)
    }

    #[inline]
    #[must_use]
    pub fn from_code(code: i16) -> Option<Self> {
        match code {
            SCHEMA_REGISTRY_API_KEY => Some(Self::SchemaRegistry),
            DIAGNOSTICS_API_KEY => Some(Self::Diagnostics),
            BALANCING_API_KEY => Some(Self::Balancing),
            MIRRORING_API_KEY => Some(Self::Mirroring),
            TABLES_API_KEY => Some(Self::Tables),
            GOVERNANCE_API_KEY => Some(Self::Governance),
            LOWER_OFFSETS_API_KEY => Some(Self::LowerOffsets),
            QUEUES_API_KEY => Some(Self::Queues),
            _ => ApiKey::from_code(code).map(Self::Kafka),
        }
    }

    /// Returns `None` for a private API.
    #[inline]
    #[must_use]
    pub fn kafka(self) -> Option<ApiKey> {
        if let Self::Kafka(key) = self { Some(key) } else { None }
    }

    /// Returns a small, unique number for indexing tables.
    #[inline]
    #[must_use]
    pub fn index(self) -> u8 {
        match self {
            Self::Kafka(key) => key.code() as u8,
            Self::SchemaRegistry => PRIVATE_INDEX,
            Self::Diagnostics => PRIVATE_INDEX + 1,
            Self::Balancing => PRIVATE_INDEX + 2,
            Self::Mirroring => PRIVATE_INDEX + 3,
            Self::Tables => PRIVATE_INDEX + 4,
            Self::Governance => PRIVATE_INDEX + 5,
            Self::LowerOffsets => PRIVATE_INDEX + 6,
            Self::Queues => PRIVATE_INDEX + 7,
        }
    }

    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Kafka(key) => key.name(),
            Self::SchemaRegistry => "SchemaRegistry",
            Self::Diagnostics => "Diagnostics",
            Self::Balancing => "Balancing",
            Self::Mirroring => "Mirroring",
            Self::Tables => "Tables",
            Self::Governance => "Governance",
            Self::LowerOffsets => "LowerOffsets",
            Self::Queues => "Queues",
        }
    }

    /// Reads the header in front of a request.
    ///
    /// # Errors
    /// The bytes are not a header.
    #[inline]
    pub fn read_header(self, input: &mut Decoder, api_version: i16) -> Result<RequestHeader> {
        match self {
            Self::Kafka(key) => key.read_header(input, api_version),
            _ => RequestHeader::read(input, REQUEST_HEADER_VERSION),
        }
    }

    /// See [`begin_response`].
    ///
    /// # Errors
    /// None in practice: every header can be written.
    #[inline]
    pub fn begin_response(self, api_version: i16, correlation_id: i32) -> Result<Encoder> {
        if let Self::Kafka(key) = self {
            return begin_response(key, api_version, correlation_id);
        }
        let mut out = Encoder::with_capacity(128);
        out.put(&[0; 4]);
        ResponseHeader { correlation_id, ..ResponseHeader::default() }
            .write(&mut out, RESPONSE_HEADER_VERSION)?;
        Ok(out)
    }
}

impl From<ApiKey> for ApiId {
    #[inline]
    fn from(key: ApiKey) -> Self {
        Self::Kafka(key)
    }
}

impl PartialEq<ApiKey> for ApiId {
    #[inline]
    fn eq(&self, key: &ApiKey) -> bool {
        self.kafka() == Some(*key)
    }
}

#[test]
fn kafka_keys_are_below_the_private_indexes() {
    assert!(ApiKey::ALL.iter().all(|key| (0..i16::from(PRIVATE_INDEX)).contains(&key.code())));
}
