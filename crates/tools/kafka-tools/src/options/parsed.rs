//! Parsed command-line options.

use super::{Argument, HELP, Kind, Opt, VERSION};
use crate::throwable::Throwable;

/// The options given, in command-line order.
#[derive(Debug)]
pub(crate) struct Options {
    given: Vec<ParsedOption>,
    is_empty: bool,
}

#[derive(Debug)]
struct ParsedOption {
    option: Opt,
    value: Option<String>,
}

impl Options {
    /// # Errors
    /// An option is unknown, lacks its argument, or requires another option.
    pub(crate) fn parse(declared: &[Opt], arguments: &[String]) -> Result<Self, Throwable> {
        let mut options = Self { given: Vec::new(), is_empty: arguments.is_empty() };
        let mut rest = arguments.iter().map(String::as_str).peekable();
        while let Some(word) = rest.next() {
            let Some(written) = word.strip_prefix("--").or_else(|| word.strip_prefix('-')) else { continue };
            match written {
                // Only positional arguments follow, and no tool here takes any.
                "" if word == "--" => break,
                "" => continue,
                _ => {}
            }
            let (name, value) = match written.split_once('=') {
                Some((name, value)) => (name, Some(value)),
                None => (written, None),
            };
            let option = find(declared, name).ok_or_else(|| {
                // After a single dash, each letter counts as an option.
                let letter = name.chars().next().filter(|_| !word.starts_with("--"));
                unrecognized(&letter.map_or_else(|| name.to_owned(), String::from))
            })?;
            let value = match option.argument {
                Argument::None => None,
                _ if value.is_some() => value,
                Argument::Required => Some(rest.next().ok_or_else(|| lacks_argument(&option))?),
                Argument::Optional => rest.next_if(|next| next.len() < 2 || !next.starts_with('-')),
            };
            options.add(option, value);
        }
        options.check_combinations()?;
        Ok(options)
    }

    fn add(&mut self, option: Opt, value: Option<&str>) {
        let values: Vec<&str> = match value {
            Some(list) if option.is_list && list.contains(|character| character != ',') => {
                list.split(',').filter(|value| !value.is_empty()).collect()
            }
            Some(value) => vec![value],
            None => Vec::new(),
        };
        if values.is_empty() {
            self.given.push(ParsedOption { option, value: None });
        }
        let values = values.into_iter().map(|value| ParsedOption { option, value: Some(value.to_owned()) });
        self.given.extend(values);
    }

    fn check_combinations(&self) -> Result<(), Throwable> {
        let is_alone = |option: &Opt| {
            let others = option.only_with;
            !others.is_empty() && !self.given.iter().any(|given| others.contains(&given.option.name))
        };
        let mut alone: Vec<&str> =
            self.names().filter(|option| is_alone(option)).map(|one| one.name).collect();
        if alone.is_empty() || self.has(&HELP) || self.has(&VERSION) {
            return Ok(());
        }
        alone.dedup();
        let message = format!(
            "Option(s) [{}] are unavailable given other options on the command line",
            alone.join(", ")
        );
        Err(Throwable::new("joptsimple.UnavailableOptionException", message))
    }

    /// Returns whether the command line had no arguments.
    pub(crate) fn is_empty(&self) -> bool {
        self.is_empty
    }

    pub(crate) fn has(&self, option: &Opt) -> bool {
        self.names().any(|given| given.name == option.name)
    }

    /// Yields each option once per occurrence.
    pub(crate) fn names(&self) -> impl Iterator<Item = &Opt> {
        self.given.iter().map(|given| &given.option)
    }

    /// Returns all values of `option`, or its default.
    ///
    /// # Errors
    /// A value is invalid for the option.
    pub(crate) fn all(&self, option: &Opt) -> Result<Vec<&str>, Throwable> {
        let of_option = self.given.iter().filter(|given| given.option.name == option.name);
        let values: Vec<&str> = of_option.filter_map(|given| given.value.as_deref()).collect();
        for value in &values {
            check(option, value)?;
        }
        Ok(if values.is_empty() { option.default.into_iter().collect() } else { values })
    }

    /// Returns the option's value or its default, or `None` if it has neither.
    ///
    /// # Errors
    /// The option has several values or an invalid one.
    pub(crate) fn text(&self, option: &Opt) -> Result<Option<&str>, Throwable> {
        match self.all(option)?[..] {
            [] => Ok(None),
            [value] => Ok(Some(value)),
            _ => {
                let message = format!(
                    "Found multiple arguments for option {}, but you asked for only one",
                    option.name
                );
                Err(Throwable::new("joptsimple.MultipleArgumentsForOptionException", message))
            }
        }
    }

    /// Like [`Self::text`], but returns an empty string if there is no value.
    ///
    /// # Errors
    /// See [`Self::text`].
    pub(crate) fn text_or_empty(&self, option: &Opt) -> Result<&str, Throwable> {
        Ok(self.text(option)?.unwrap_or_default())
    }

    /// # Errors
    /// See [`Self::text`].
    pub(crate) fn integer(&self, option: &Opt) -> Result<Option<i32>, Throwable> {
        Ok(self.text(option)?.and_then(|value| value.parse().ok()))
    }

    /// # Errors
    /// See [`Self::text`].
    pub(crate) fn long(&self, option: &Opt) -> Result<Option<i64>, Throwable> {
        Ok(self.text(option)?.and_then(|value| value.parse().ok()))
    }
}

fn find(declared: &[Opt], name: &str) -> Option<Opt> {
    declared.iter().chain(&[HELP, VERSION]).find(|option| option.name == name).copied()
}

fn unrecognized(name: &str) -> Throwable {
    Throwable::new("joptsimple.UnrecognizedOptionException", format!("{name} is not a recognized option"))
}

fn lacks_argument(option: &Opt) -> Throwable {
    let message = format!("Option {} requires an argument", option.name);
    Throwable::new("joptsimple.OptionMissingRequiredArgumentException", message)
}

/// Checks that `value` is valid for the option's type.
fn check(option: &Opt, value: &str) -> Result<(), Throwable> {
    let cause = match option.kind {
        Kind::Text => return Ok(()),
        Kind::Integer if value.parse::<i32>().is_ok() => return Ok(()),
        Kind::Long if value.parse::<i64>().is_ok() => return Ok(()),
        Kind::OneOf(words, _) if words.iter().any(|word| word.eq_ignore_ascii_case(value)) => return Ok(()),
        Kind::Integer | Kind::Long => {
            Throwable::caused_by("joptsimple.internal.ReflectionException", Throwable::number_format(value))
        }
        Kind::OneOf(_, pattern) => {
            let message = format!("Value [{value}] is not one of [{pattern}]");
            Throwable::new("joptsimple.ValueConversionException", message)
        }
    };
    let message = format!("Cannot parse argument '{value}' of option {}", option.name);
    Err(Throwable::new("joptsimple.OptionArgumentConversionException", message).because(cause))
}

#[cfg(test)]
mod tests {
    use super::*;

    const TOPIC: Opt = Opt::with_argument("topic", "topic", "");
    const COUNT: Opt = Opt::with_argument("count", "", "").integer().or("3");
    const STATE: Opt = Opt::with_argument("state", "", "").optional();
    const KEYS: Opt = Opt::with_argument("keys", "", "").split_at_commas();
    const LIST: Opt = Opt::flag("list", "");
    const WIDE: Opt = Opt::flag("wide", "").only_with(&["list"]);

    fn parse(line: &str) -> Result<Options, Throwable> {
        let words: Vec<String> = line.split(' ').map(ToOwned::to_owned).collect();
        Options::parse(&[TOPIC, COUNT, STATE, KEYS, LIST, WIDE], &words)
    }

    fn refused(line: &str) -> String {
        parse(line).unwrap_err().to_string().replace("joptsimple.", "")
    }

    #[test]
    fn an_option_is_written_in_three_ways() {
        for line in ["--topic orders --list", "--topic=orders --list=x", "-topic orders -- --topic no"] {
            assert_eq!(parse(line).unwrap().text(&TOPIC).unwrap(), Some("orders"), "{line}");
        }
        assert!(parse("-list").unwrap().has(&LIST));
    }

    #[test]
    fn an_optional_argument_is_not_an_option() {
        assert_eq!(parse("--state --list").unwrap().text(&STATE).unwrap(), None);
        assert_eq!(parse("--state empty --list").unwrap().text(&STATE).unwrap(), Some("empty"));
    }

    #[test]
    fn repeatable_options_accept_multiple_values() {
        let many = parse("--topic a --topic b --keys c,,d --keys e").unwrap();
        assert_eq!(
            (many.all(&TOPIC).unwrap(), many.all(&KEYS).unwrap()),
            (vec!["a", "b"], vec!["c", "d", "e"])
        );
        let message = "Found multiple arguments for option topic, but you asked for only one";
        assert_eq!(many.text(&TOPIC).unwrap_err().message(), message);
    }

    #[test]
    fn errors_match_joptsimple() {
        assert_eq!(refused("--top x"), "UnrecognizedOptionException: top is not a recognized option");
        assert_eq!(refused("-x"), "UnrecognizedOptionException: x is not a recognized option");
        assert_eq!(
            refused("--topic"),
            "OptionMissingRequiredArgumentException: Option topic requires an argument"
        );
        assert_eq!(
            refused("--wide"),
            "UnavailableOptionException: Option(s) [wide] are unavailable given other options on the command line"
        );
        let parsed = parse("--count x").unwrap();
        assert_eq!(
            parsed.integer(&COUNT).unwrap_err().trace(),
            "joptsimple.OptionArgumentConversionException: Cannot parse argument 'x' of option count\n\
             Caused by: joptsimple.internal.ReflectionException: java.lang.NumberFormatException: For input string: \"x\"\n\
             Caused by: java.lang.NumberFormatException: For input string: \"x\"\n"
        );
        assert_eq!(parse("--list").unwrap().integer(&COUNT).unwrap(), Some(3));
    }
}
