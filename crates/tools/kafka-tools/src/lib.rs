//! Kafka's command-line tools. When invoked under the name of one of Kafka's scripts, `ottla` accepts the
//! same options, prints the same output and returns the same exit code. Only the help text is our own.
//!
//! ```text
//! kafka-topics.sh ──link──▶ ottla ── find(name) ──▶ Tool ── options/ ──▶ topics/<action>.rs ── admin/<noun>.rs ──▶ cluster
//!                                                                              │
//!                                                           throwable.rs, console.rs: Java-compatible output
//! ```
//!
//! Each tool has its own file or folder. The output of Java's tools is recorded in `tests/subjects/tools/kafka_tools/expected`,
//! and tests compare against it.

mod acls;
mod admin;
mod broker_api_versions;
mod cluster;
mod configs;
mod connect;
mod console;
mod console_consumer;
mod console_producer;
mod consumer_groups;
mod delete_records;
mod end;
mod files;
mod get_offsets;
pub mod install;
mod interrupt;
mod json;
mod jvm_options;
mod leader_election;
mod log_dirs;
mod metadata_quorum;
mod options;
mod reassign_partitions;
mod subcommands;
mod text;
mod throwable;
mod time;
mod topics;

use std::ffi::OsStr;
use std::path::Path;

use console::Console;
use end::{Outcome, Stop};
use options::{Opt, page};

/// The Apache Kafka version whose tools these emulate.
const KAFKA_VERSION: &str = "4.4.0";

/// One of Kafka's command-line tools.
#[derive(Debug)]
pub struct Tool {
    /// The script's name, without `.sh`.
    name: &'static str,
    options: &'static [Opt],
    main: fn(&[String], &mut Console) -> Outcome,
}

const TOOLS: [&Tool; 14] = [
    &acls::TOOL,
    &broker_api_versions::TOOL,
    &cluster::TOOL,
    &configs::TOOL,
    &console_consumer::TOOL,
    &console_producer::TOOL,
    &consumer_groups::TOOL,
    &delete_records::TOOL,
    &get_offsets::TOOL,
    &leader_election::TOOL,
    &log_dirs::TOOL,
    &metadata_quorum::TOOL,
    &reassign_partitions::TOOL,
    &topics::TOOL,
];

/// Returns the tool for a program name, with or without `.sh`.
#[must_use]
pub fn find(program: &OsStr) -> Option<&'static Tool> {
    let name = Path::new(program).file_name()?.to_str()?;
    let name = name.strip_suffix(".sh").unwrap_or(name);
    TOOLS.into_iter().find(|tool| tool.name == name)
}

impl Tool {
    /// Runs the tool and returns its exit code.
    #[must_use]
    pub fn run(&self, arguments: &[String]) -> u8 {
        let mut console = Console::new();
        let outcome = (self.main)(arguments, &mut console);
        let code = match outcome {
            Ok(()) => 0,
            Err(Stop::Exit(code)) => code,
            Err(Stop::Version) => {
                console.print_line(KAFKA_VERSION);
                0
            }
            Err(Stop::Usage(line)) => {
                console.eprint_line(line);
                console.eprint_text(page(self.options));
                1
            }
            Err(Stop::Thrown(error)) => {
                console.eprint_text(format!("Exception in thread \"main\" {}", error.trace()));
                1
            }
        };
        console.flush();
        code
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_tool_is_found_by_the_name_of_its_script() {
        for name in ["kafka-topics.sh", "kafka-topics", "/opt/kafka/bin/kafka-topics.sh"] {
            assert_eq!(find(name.as_ref()).map(|tool| tool.name), Some("kafka-topics"), "{name}");
        }
        for name in ["ottla", "kafka-topic", "kafka-server-start.sh", ""] {
            assert!(find(name.as_ref()).is_none(), "{name}");
        }
    }
}
