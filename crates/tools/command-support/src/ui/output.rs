//! Output formats.

use clap::ValueEnum;

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Output {
    /// Human-readable output
    Table,
    /// A table with every column
    Wide,
    /// One JSON object: ok, command, items, errors
    Json,
    /// The same object as YAML
    Yaml,
    Csv,
    /// Names only, one per line
    Name,
}
