//! Turns records into an Apache Iceberg table of format version 2. Pure: no clock, no randomness, no I/O.
//!
//! ```text
//! record ─▶ Converter ─▶ Batch ─▶ Sink ─▶ Parquet files ─▶ Draft ─▶ manifests, Commit ─▶ TableMetadata, or a REST request
//!              │           └─ upserts ─▶ KeyIndex ─▶ position deletes
//!              └─ evolution: a schema's Shape ─▶ columns        ParquetFile ─▶ rows, for compaction and the index
//! ```
//!
//! An [`Attempt`] names the files of one commit, and a [`Checkpoint`] in each snapshot says where the table ends in its topic.
//! [`maintenance`] decides what is merged, expired and deleted. Errors are messages for the operator.

mod attempt;
mod avro;
mod bounds;
mod checkpoint;
mod convert;
mod debezium;
mod draft;
mod evolution;
mod index;
pub mod maintenance;
mod manifest;
mod metadata;
mod partition;
mod reader;
mod rows;
mod scalars;
mod schema;
mod shred;
mod sink;
#[cfg(test)]
mod tests;
mod tree;

pub use attempt::Attempt;
pub use checkpoint::{Checkpoint, Position};
pub use convert::{Batch, Converter, Origin, Schemas};
pub use draft::{Change, Draft, Prepared};
pub use index::KeyIndex;
pub use manifest::{Content, FileInfo, Manifest};
pub use metadata::{Commit, Snapshot, TableMetadata};
pub use reader::{FOOTER_TAIL_BYTES, ParquetFile, Span};
pub use sink::{Piece, Sink};
