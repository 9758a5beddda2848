//! Filters and SQL queries over the records of a topic. The commands and the console share it.
//!
//! ```text
//! Filter::parse ─┐            ┌─ bounds() ─▶ Scan (async) ─▶ Chunk ─▶ records ─▶ the caller decodes schemas
//!                ├─ one tree ─┤                                                             │
//! Query::parse ──┘            └─ Filter::is_true, or Execution (pure) ◀──────────────────────┘
//! ```
//!
//! Only [`Scan`] does I/O, and it does no heavy computation. Everything else is synchronous and `Send`.

mod bounds;
pub mod csv;
mod execution;
mod filter;
mod scan;
mod sql;
pub mod time;
pub mod units;
mod value;

pub use bounds::Bounds;
pub use execution::{Execution, ExecutionError, Row, Table};
pub use filter::Filter;
pub use scan::{Chunk, Progress, Scan, ScanOptions, Skipped};
pub use sql::Query;
pub use value::Value;
