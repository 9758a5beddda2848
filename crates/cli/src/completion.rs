//! `ottla completion SHELL`.

use std::process::ExitCode;

use clap::{Command, CommandFactory};

use logging::output::answer;

use super::remote;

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
