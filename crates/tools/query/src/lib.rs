//! Filters and SQL queries over the records of a topic. The commands and the console share it.
//!
//! ```text
//! Filter::parse ─┐            ┌─ bounds() ─▶ Scan ─▶ records ─▶ the caller decodes schemas
//!                ├─ one tree ─┤                                            │
//! Query::parse ──┘            └─ Filter::is_true, or Execution ◀───────────┘
//! ```
//!
//! Only [`Scan`] does I/O. Everything else is synchronous and `Send`.

mod bounds;
pub mod csv;
mod execution;
mod expr;
mod filter;
mod plan;
pub mod regex_limits;
mod scan;
mod sql;
mod table;
pub mod time;
pub mod units;
mod value;

pub use bounds::Bounds;
pub use execution::{Execution, ExecutionError, Row};
pub use expr::Decoded;
pub use filter::Filter;
pub use scan::{Progress, Scan, ScanOptions};
pub use sql::Query;
pub use table::Table;
pub use value::Value;
