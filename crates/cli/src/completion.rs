//! `ottla completion SHELL`.

use std::process::ExitCode;

use clap::{Command, CommandFactory};

use logging::output::answer;

use super::{acl, remote};

pub(super) fn run(shell: clap_complete::Shell) -> ExitCode {
    let mut script = Vec::new();
    clap_complete::generate(shell, &mut command_tree(), "ottla", &mut script);
    answer(&String::from_utf8_lossy(&script))
}

/// Returns the full command tree, including the commands that parse their own arguments.
fn command_tree() -> Command {
    let mut command_tree = super::Cli::command();
    let nouns: Vec<String> = command_tree.get_subcommands().map(|noun| noun.get_name().to_owned()).collect();
    for noun in nouns {
        let full = if noun == remote::NOUN { Some(remote::command()) } else { commands::command(&noun) };
        let Some(full) = full else { continue };
        let full = if noun == acl::NOUN { acl::with_check(full) } else { full };
        command_tree = command_tree.mut_subcommand(&noun, |light| {
            let about = light.get_about().cloned().unwrap_or_default();
            if light.has_subcommands() {
                // Keep the node-local subcommands that share this noun.
                full.get_subcommands()
                    .fold(light, |light, verb| light.mut_subcommand(verb.get_name(), |_| verb.clone()))
            } else {
                full.about(about)
            }
        });
    }
    command_tree
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The commands that connect to no cluster. A new command must be listed here or take the connection options.
    const LOCAL: [&str; 18] = [
        "serve",
        "dev",
        "storage",
        "docker",
        "kubernetes",
        "tls",
        "install-kafka-tools",
        "generate",
        "version",
        "completion",
        "config check",
        "config defaults",
        "config explain",
        "profile list",
        "profile create",
        "profile use",
        "profile clear",
        "profile delete",
    ];

    fn check_connection_options(command: &Command, name: &str) {
        if LOCAL.contains(&name) {
            return;
        }
        for verb in command.get_subcommands() {
            check_connection_options(verb, format!("{name} {}", verb.get_name()).trim_start());
        }
        if command.has_subcommands() {
            return;
        }
        // To `health`, --config is the node's file.
        let file = if name == "health" { "command-config" } else { "config" };
        let expected = [
            (Some('b'), Some("brokers")),
            (Some('X'), None),
            (None, Some(file)),
            (Some('p'), Some("profile")),
            (None, Some("timeout")),
        ];
        for option in expected {
            let is_taken = command.get_arguments().any(|arg| (arg.get_short(), arg.get_long()) == option);
            assert!(is_taken, "ottla {name} lacks {option:?}");
        }
    }

    #[test]
    fn every_command_that_connects_takes_the_connection_options() {
        check_connection_options(&command_tree(), "");
        command_tree().debug_assert();
    }
}
