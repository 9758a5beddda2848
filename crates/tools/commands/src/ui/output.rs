//! Output formats.

use clap::ValueEnum;

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum Output {
    /// For people
    Table,
    /// A table with every column
    Wide,
    /// One object: ok, command, items, errors
    Json,
    /// The same as YAML
    Yaml,
    Csv,
    /// Names alone, one a line
    Name,
}
