//! Builds the shell command that is equivalent to a page.

use model::shell;

/// A command line that is safe to paste into a shell, whatever names users have chosen.
#[derive(Debug)]
pub(crate) struct Command(String);

impl Command {
    /// Starts a call of Kafka's `tool` against this broker. With `needs_login`, it refers to a credentials
    /// file.
    pub(crate) fn new(tool: &str, bootstrap: &str, needs_login: bool) -> Self {
        let login = if needs_login { " --command-config client.properties" } else { "" };
        Self(format!("{tool} --bootstrap-server {}{login}", shell::quote(bootstrap)))
    }

    /// Starts an `ottla` command against this broker.
    pub(crate) fn ottla(verb: &str, bootstrap: &str, needs_login: bool) -> Self {
        let login = if needs_login { " --config client.properties" } else { "" };
        Self(format!("ottla {verb} --brokers {}{login}", shell::quote(bootstrap)))
    }

    /// Appends trusted text without quoting.
    pub(crate) fn with(mut self, words: &str) -> Self {
        self.0.push(' ');
        self.0.push_str(words);
        self
    }

    /// Appends an untrusted positional argument, which is never parsed as an option even if it starts with a
    /// dash.
    pub(crate) fn argument(self, value: &str) -> Self {
        Self(shell::with_operand(&self.0, value, ""))
    }

    /// Appends several untrusted positional arguments. No option may follow them.
    pub(crate) fn arguments(self, values: &[String]) -> Self {
        let command = if values.iter().any(|value| value.starts_with('-')) { self.with("--") } else { self };
        values.iter().fold(command, |command, value| command.with(&shell::quote(value)))
    }

    /// Appends an option with an untrusted value.
    pub(crate) fn option(self, name: &str, value: &str) -> Self {
        self.with(&shell::option(name, value))
    }
}

/// Joins commands so that each runs only if the one before has succeeded.
pub(crate) fn all_of(commands: impl IntoIterator<Item = Command>) -> String {
    commands.into_iter().map(String::from).collect::<Vec<_>>().join(" && ")
}

impl From<Command> for String {
    fn from(command: Command) -> Self {
        command.0
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_shell_quoted() {
        let command = Command::new("kafka-topics.sh", "localhost:9092", true)
            .with("--describe")
            .option("--topic", "a b");
        let expected = "kafka-topics.sh --bootstrap-server localhost:9092 --command-config client.properties --describe --topic 'a b'";
        assert_eq!(String::from(command), expected);
        let command = Command::ottla("x", "[::1]:9092", false).option("--group", "--all").argument("-a;b");
        assert_eq!(String::from(command), "ottla x --brokers '[::1]:9092' --group=--all -- '-a;b'");
    }
}
