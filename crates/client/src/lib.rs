//! A client for any Kafka cluster, used by the `ottla` commands, the Kafka tools, the console, tests and
//! benchmarks.
//!
//! ```text
//! admin, Producer, Reader, RangeReader, GroupConsumer, ShareConsumer
//!         │ requests
//! Cluster: leaders, coordinators, version negotiation ──▶ transport's PeerClient, two or more per broker
//! ```
//!
//! Connections open on demand and nothing runs at startup, so linking this crate costs nothing until it is
//! used. A single-threaded runtime is enough.

pub mod admin;
mod bearer;
mod certificate;
mod clock;
mod cluster;
mod consumer_protocol;
pub mod copy;
mod diagnostics;
mod error;
pub mod group;
pub mod lag;
mod login;
mod metadata;
pub mod oidc;
mod options;
pub mod partitioning;
pub mod producer;
mod properties;
mod reader;
mod record;
pub mod schema_registry;
pub mod share;
pub mod text;
mod tls;

pub use bearer::bearer_token;
pub use certificate::certificate;
pub use clock::now_ms;
pub use cluster::{Cluster, CoordinatorKind, Target};
pub use error::ClientError;
pub use group::{ConsumerGroupMember, GroupConsumer, GroupOptions, Subscription};
pub use login::{LOGIN_FILE, login_file};
pub use metadata::{Broker, Metadata, Partition, Topic, Topics};
pub use options::ClientOptions;
pub use producer::{Delivered, Delivery, DeliveryStatus, NewRecord, Producer, ProducerOptions};
pub use properties::{Properties, PropertyError};
pub use reader::{
    AbortedTransactions, FetchedEpochs, RangeReader, RawBatches, Reader, ReaderOptions, Seek, SingleFetch,
    Truncation, Unavailable,
};
pub use record::Record;
pub use schema_registry::{RegisteredSchema, SchemaId, SchemaRegistry};
pub use share::ShareConsumer;
