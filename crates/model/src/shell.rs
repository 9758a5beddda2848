//! Quotes untrusted text for the shell commands that logs, errors and the console suggest.

use std::fmt::Write as _;

/// Names in log lines are truncated to this many characters.
const LOGGED_CHARS_MAX: usize = 256;

/// Quotes `word` as one word of a POSIX shell. The result is one line without control characters, because a
/// pasted line feed would run the command.
#[must_use]
pub fn quote(word: &str) -> String {
    // zsh expands a word that starts with `=`.
    if !word.is_empty() && !word.starts_with('=') && word.chars().all(is_plain) {
        word.to_owned()
    } else if word.chars().any(is_unprintable) {
        through_printf(word)
    } else {
        format!("'{}'", word.replace('\'', r"'\''"))
    }
}

/// Formats an option with its value, which is never parsed as another option.
#[must_use]
pub fn option(name: &str, value: &str) -> String {
    format!("{name}{}{}", separator(value), quote(value))
}

/// Like [`option`], for a log line. A long value is truncated, and the result stays one inert word even if it
/// is copied from a JSON log without being decoded.
#[must_use]
pub fn logged_option(name: &str, value: &str) -> String {
    let mut shown: String = value.chars().take(LOGGED_CHARS_MAX).collect();
    if shown.len() < value.len() {
        // The prefix alone could be the name of something else.
        shown.push('…');
    }
    // JSON doubles the backslash of `'\''`, which would leave the rest of the value unquoted.
    let word = if shown.contains('\'') { through_printf(&shown) } else { quote(&shown) };
    format!("{name}{}{word}", separator(value))
}

/// Formats `command operand options`. An operand that starts with a dash goes last, after `--`. The other two
/// parts are not quoted, and `options` is empty or starts with a space.
#[must_use]
pub fn with_operand(command: &str, operand: &str, options: &str) -> String {
    let word = quote(operand);
    if operand.starts_with('-') {
        format!("{command}{options} -- {word}")
    } else {
        format!("{command} {word}{options}")
    }
}

fn separator(value: &str) -> char {
    if value.starts_with('-') { '=' } else { ' ' }
}

fn is_plain(character: char) -> bool {
    character.is_ascii_alphanumeric() || "._-:/,=@%+".contains(character)
}

/// Returns whether `character` is a control character, breaks the line, or reorders the displayed text.
fn is_unprintable(character: char) -> bool {
    character.is_control()
        || matches!(character, '\u{61c}' | '\u{200e}' | '\u{200f}' | '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
}

/// Spells `word` with the octal escapes of `printf`. Unlike `$'…'`, these also work in dash.
fn through_printf(word: &str) -> String {
    let body = word.trim_end_matches('\n');
    let mut text = String::from("\"$(printf '");
    // No argument can contain NUL. A shell would drop it, and the rest could be the name of something else.
    for (index, byte) in body.replace('\0', "\u{fffd}").bytes().enumerate() {
        if byte.is_ascii_alphanumeric() || b"._:/,=@+".contains(&byte) || (byte == b'-' && index > 0) {
            text.push(char::from(byte));
        } else {
            // Writing to a `String` cannot fail.
            let _ = write!(text, "\\{byte:03o}");
        }
    }
    text.push_str("')\"");
    if body.len() < word.len() {
        // Command substitution strips trailing line feeds. A shell without `$'…'` reads this as plain text.
        let _ = write!(text, "$'{}'", r"\n".repeat(word.len() - body.len()));
    }
    text
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use super::*;

    const NAMES: [&str; 16] = [
        "orders",
        "",
        "a b;echo x",
        "$(echo x)`echo y`$HOME",
        "it's",
        "';echo x;'",
        "\";echo x;\"",
        "\n';echo x;#",
        "a\\",
        "a\\n%s\tb",
        "-n\r",
        "*",
        "~",
        "{a,b}!!",
        "\u{9b}1m\u{1b}[2J\u{1}\u{7f}7",
        "é\u{202e}x",
    ];

    /// Returns the arguments that `shell` makes of `words`.
    fn arguments(shell: &str, words: &str) -> Vec<String> {
        let output = Command::new(shell).arg("-c").arg(format!(r"printf '%s\0' {words}")).output().unwrap();
        assert!(output.status.success() && output.stderr.is_empty(), "{words}: {output:?}");
        String::from_utf8(output.stdout).unwrap().split_terminator('\0').map(str::to_owned).collect()
    }

    #[test]
    fn a_shell_reads_back_every_name() {
        let words = NAMES.map(quote).join(" ");
        assert!(!words.chars().any(is_unprintable), "{words}");
        assert_eq!(arguments("sh", &words), NAMES);
    }

    #[test]
    fn ordinary_names_stay_readable() {
        assert_eq!(
            ["User:a-b", "a b", "it's", "=ls"].map(quote),
            ["User:a-b", "'a b'", r"'it'\''s'", "'=ls'"]
        );
    }

    #[test]
    fn a_name_that_a_shell_cannot_spell_does_not_become_another_name() {
        for name in ["orders\0", "orders\n"] {
            let read = arguments("sh", &quote(name));
            assert!(read.len() == 1 && read[0].starts_with("orders") && read[0] != "orders", "{read:?}");
        }
        assert!(logged_option("--group", &"g".repeat(300)).ends_with("g…'"));
    }

    #[test]
    fn a_leading_dash_does_not_make_an_option() {
        assert_eq!([option("--group", "g"), option("--group", "--all")], ["--group g", "--group=--all"]);
        assert_eq!(with_operand("lag", "g", " --partitions"), "lag g --partitions");
        assert_eq!(with_operand("lag", "--all", " --partitions"), "lag --partitions -- --all");
    }

    #[test]
    fn a_logged_value_is_one_word_with_or_without_json_escapes() {
        for name in NAMES.into_iter().filter(|name| !name.starts_with('-')) {
            let logged = logged_option("--group", name);
            assert_eq!(arguments("sh", &logged), ["--group", name]);
            let in_json = logged.replace('\\', r"\\").replace('"', "\\\"");
            assert_eq!(arguments("sh", &in_json).len(), 2, "{in_json}");
        }
    }
}
