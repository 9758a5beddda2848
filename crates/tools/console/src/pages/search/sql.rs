//! The results of an SQL query.

mod export;
mod run;
mod table;

pub(super) use export::SqlExport;
pub(super) use table::SqlTable;
