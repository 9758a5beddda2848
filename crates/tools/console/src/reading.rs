//! Reads a topic's records without a consumer group. Decompressing, decoding and filtering take CPU time, so
//! callers run within [`crate::compute::drive`].
//!
//! ```text
//! fetch ──▶ Cursor ──▶ Message ──┬─▶ PageReader   one page, within a budget
//!                                └─▶ Walk         a whole topic, for a search or an export
//! ```

mod cursor;
mod decoding;
mod envelope;
mod export;
mod fetching;
mod filter;
mod page;
mod pattern;
pub(crate) mod positions;
mod scope;
mod shown;
mod walk;

pub(crate) use cursor::Cursor;
pub(crate) use decoding::{Message, TopicDecoder};
pub(crate) use envelope::connect_payload;
pub(crate) use export::{CSV_HEADER, check_exportable, write_csv, write_json};
pub(crate) use fetching::{FetchPosition, fetch, fetch_many};
pub(crate) use filter::{Filter, is_within_query_limit};
pub(crate) use page::{PageReader, Source};
pub(crate) use scope::{Direction, Range, Scope, ranges};
pub(crate) use shown::{digest, full, row, row_bytes};
pub(crate) use walk::{Progress, Step, Walk};
