//! Filters and SQL queries over the records of a topic. The commands and the console share it.

mod filter;
pub mod time;

pub use filter::Filter;
