//! Builds the shell command that is equivalent to a page.

/// A command line that is safe to paste into a shell, whatever names users have chosen.
#[derive(Debug)]
pub(crate) struct Command(String);

impl Command {
    /// Starts a call of Kafka's `tool` against this broker. With `needs_login`, it refers to a credentials
    /// file.
    pub(crate) fn new(tool: &str, bootstrap: &str, needs_login: bool) -> Self {
        let login = if needs_login { " --command-config client.properties" } else { "" };
        Self(format!("{tool} --bootstrap-server {}{login}", quoted(bootstrap)))
    }

    /// Starts an `ottla` command, for tasks that Kafka's tools handle less well.
    pub(crate) fn of_ottla(verb: &str, bootstrap: &str, needs_login: bool) -> Self {
        let login = if needs_login { " --config client.properties" } else { "" };
        Self(format!("ottla {verb} --brokers {}{login}", quoted(bootstrap)))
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
        let separator = if value.starts_with('-') { "-- " } else { "" };
        self.with(&format!("{separator}{}", quoted(value)))
    }

    /// Appends an option with an untrusted value.
    pub(crate) fn option(mut self, name: &str, value: &str) -> Self {
        self.0.push_str(&format!(" {name} {}", quoted(value)));
        self
    }
}

impl From<Command> for String {
    fn from(command: Command) -> Self {
        command.0
    }
}

/// Quotes one shell word. Control characters are escaped, because a pasted line feed would run the command.
pub(crate) fn quoted(word: &str) -> String {
    let is_plain = |sign: char| sign.is_ascii_alphanumeric() || "._-:/,=@%+".contains(sign);
    if !word.is_empty() && word.chars().all(is_plain) {
        return word.to_owned();
    }
    if !word.chars().any(char::is_control) {
        return format!("'{}'", word.replace('\'', r"'\''"));
    }
    let mut text = String::from("$'");
    for sign in word.chars() {
        match sign {
            '\'' | '\\' => text.extend(['\\', sign]),
            sign if sign.is_control() => {
                let mut buffer = [0; 4];
                sign.encode_utf8(&mut buffer)
                    .bytes()
                    .for_each(|byte| text.push_str(&format!("\\x{byte:02x}")));
            }
            sign => text.push(sign),
        }
    }
    text + "'"
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pasted_name_is_one_word_and_runs_nothing() {
        for (word, expected) in [
            ("orders", "orders"),
            ("", "''"),
            ("a b;$(id)", "'a b;$(id)'"),
            ("it's", r"'it'\''s'"),
            ("x\nrm -rf ~\n'", r"$'x\x0arm -rf ~\x0a\''"),
            ("\u{9b}1m", r"$'\xc2\x9b1m'"),
        ] {
            assert_eq!(quoted(word), expected);
        }
        let command = Command::new("kafka-topics.sh", "localhost:9092", true)
            .with("--describe")
            .option("--topic", "a b");
        let expected = "kafka-topics.sh --bootstrap-server localhost:9092 --command-config client.properties --describe --topic 'a b'";
        assert_eq!(String::from(command), expected);
    }
}
