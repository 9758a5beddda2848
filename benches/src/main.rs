//! `benches`: see `--help` and `benches/README.md`.

use clap::Parser as _;

fn main() -> anyhow::Result<()> {
    benches::cli::Cli::parse().run()
}
