//! The list of commands in `ottla --help`, grouped by task.

use std::fmt::Write as _;

use clap::Command;

/// The daily ones come first. A command that is not named here is listed in the last group.
const GROUPS: [(&str, &[&str]); 7] = [
    ("Run a broker", &["serve", "dev"]),
    (
        "Use topics and records",
        &["topic", "produce", "consume", "sql", "group", "schema", "table", "share", "streams", "txn"],
    ),
    (
        "Check and troubleshoot",
        &["doctor", "client", "health", "debug", "generate", "client-metrics", "bench"],
    ),
    ("Operate a cluster", &["cluster", "config", "broker", "partition", "feature", "storage", "remote"]),
    (
        "Control access",
        &["login", "logout", "whoami", "user", "acl", "role", "tenant", "quota", "token", "tls"],
    ),
    ("Copy a cluster", &["mirror", "import"]),
    ("Set up this tool", &[]),
];

pub(crate) fn with_grouped_commands(command: Command) -> Command {
    let visible: Vec<&Command> = command.get_subcommands().filter(|it| !it.is_hide_set()).collect();
    let width = visible.iter().map(|it| it.get_name().len()).max().unwrap_or(0);
    let is_named = |it: &&&Command| GROUPS.iter().any(|(_, names)| names.contains(&it.get_name()));
    let mut list = String::new();
    for (heading, names) in GROUPS {
        let named = names.iter().filter_map(|name| visible.iter().find(|it| it.get_name() == *name));
        let _ = writeln!(list, "{heading}:");
        for it in named.chain(visible.iter().filter(|it| names.is_empty() && !is_named(it))) {
            let about = it.get_about().map_or_default(ToString::to_string);
            let aliases = it
                .get_visible_aliases()
                .map(|alias| format!(" [alias: {alias}]"))
                .collect::<Vec<_>>()
                .concat();
            let _ = writeln!(list, "  {:width$}  {about}{aliases}", it.get_name());
        }
        list.push('\n');
    }
    let template = format!(
        "{{about-with-newline}}\n{{usage-heading}} {{usage}}\n\n{list}Options:\n{{options}}{{after-help}}"
    );
    command.help_template(template)
}

#[test]
fn every_visible_command_is_listed_once_and_fits_on_a_line() {
    use clap::CommandFactory as _;

    let command = crate::Cli::command();
    let help = with_grouped_commands(command.clone()).render_help().to_string();
    let list = help.split("Options:").next().unwrap();
    for it in command.get_subcommands() {
        let lines: Vec<_> =
            list.lines().filter(|line| line.starts_with(&format!("  {} ", it.get_name()))).collect();
        assert!(
            lines.len() == usize::from(!it.is_hide_set()) && lines.iter().all(|it| it.len() <= 100),
            "{lines:?}"
        );
    }
    assert!(GROUPS.iter().flat_map(|(_, names)| *names).all(|name| command.find_subcommand(name).is_some()));
}
