//! `ottla install-kafka-tools`: creates links named after Kafka's scripts. Invoked through one, `ottla` acts
//! as that script.

use std::path::PathBuf;
use std::process::ExitCode;

use clap::Args;
use logging::output::{answer, complain};

use super::EXIT_FAILED;

#[derive(Args, Debug)]
pub(super) struct InstallArgs {
    /// The directory for the links, preferably one in your PATH
    #[arg(value_name = "DIR")]
    dir: PathBuf,
    /// Replace files that are not links to ottla
    #[arg(long)]
    force: bool,
}

pub(super) fn run(args: &InstallArgs) -> ExitCode {
    let installed = match std::env::current_exe() {
        Ok(program) => kafka_tools::install::install(&args.dir, &program, args.force),
        Err(error) => {
            complain(&format!("error: failed to find the path of this executable: {error}"));
            return ExitCode::from(EXIT_FAILED);
        }
    };
    match installed {
        Ok(links) => {
            let lines: Vec<String> = links.iter().map(|link| format!("{}\n", link.display())).collect();
            answer(&lines.concat())
        }
        Err(error) => {
            complain(&format!("error: {error}"));
            ExitCode::from(EXIT_FAILED)
        }
    }
}
