//! Turns records into an Apache Iceberg table of format version 2. Pure: no clock, no randomness, no I/O.
//!
//! ```text
//! record ─▶ Converter ─▶ Batch ─▶ Sink ─▶ Parquet files ─▶ Draft ─▶ manifests, Commit ─▶ TableMetadata, or a REST request
//!              │           └─ upserts ─▶ KeyIndex ─▶ position deletes
//!              └─ source: a schema, Connect's envelope or inference ─▶ Shape ─▶ evolution ─▶ columns
//!
//! ParquetFile ─▶ rows, for the index and the values that Debezium leaves out
//!      └─▶ Copier ─▶ Sink, for compaction, and for a rewrite that gives each field one column again
//! ```
//!
//! An [`Attempt`] names the files of one commit, and a [`Checkpoint`] in each snapshot says where the table ends in its topic.
//! [`maintenance`] decides what is merged, expired and deleted. Errors are messages for the operator.

mod adapt;
mod assembly;
mod attempt;
mod avro;
mod batch;
mod bounds;
mod casts;
mod checkpoint;
mod convert;
mod debezium;
mod draft;
mod evolution;
mod extra;
mod index;
mod inference;
mod key_map;
pub mod maintenance;
mod manifest;
mod metadata;
mod misfit_search;
mod misfits;
mod partition;
mod reader;
mod retyping;
mod rewrite;
mod rows;
mod scalars;
mod schema;
mod shapes;
mod shred;
mod sink;
mod source;
mod stored_rows;
#[cfg(test)]
mod tests;
mod toast;
mod tree;

pub use attempt::Attempt;
pub use batch::Batch;
pub use checkpoint::{Checkpoint, Origin, Position};
pub use convert::Converter;
pub use draft::{Change, Draft, Prepared};
pub use index::KeyIndex;
pub use key_map::{NewScratch, Scratch};
pub use manifest::{Content, FileInfo, Manifest};
pub use metadata::{Commit, Snapshot, TableMetadata};
pub use misfit_search::MisfitSearch;
pub use reader::{FOOTER_TAIL_BYTES, ParquetFile, Span};
pub use retyping::{Flaw, Remedy};
pub use rewrite::Copier;
pub use sink::{Piece, Sink};
pub use source::Schemas;
pub use stored_rows::IncompleteBatch;
pub use toast::Unresolved;
