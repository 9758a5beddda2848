//! A tool's options. One declaration drives parsing ([`Options`]), the checks on combinations ([`checks`])
//! and the usage page ([`page`]).
//!
//! The syntax is that of joptsimple, the parser that Java's tools use:
//!
//! | written | means |
//! |---|---|
//! | `--topic orders`, `--topic=orders`, `-topic orders` | the same |
//! | `--list=x` | `--list`: a flag ignores its argument |
//! | `--topic a --topic b` | both values if the option is repeatable, otherwise an error |
//! | `--state --list` | `--state` alone, because its argument is optional and another option follows |
//! | `--` | no options after it |
//!
//! Names cannot be abbreviated: `--boot` is not `--bootstrap-server`.

mod checks;
mod line;
mod page;
mod parsed;

pub(crate) use checks::listed;
pub(crate) use page::page;
pub(crate) use parsed::Options;

/// One option.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Opt {
    pub(crate) name: &'static str,
    help: &'static str,
    argument: Argument,
    kind: Kind,
    argument_name: &'static str,
    default: Option<&'static str>,
    /// Whether the argument is a comma-separated list.
    is_list: bool,
    /// Names of other options, one of which must also be present.
    only_with: &'static [&'static str],
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Argument {
    None,
    Optional,
    Required,
}

/// The type of an argument.
#[derive(Clone, Copy, Debug)]
enum Kind {
    Text,
    Integer,
    Long,
    /// The allowed words, and their notation on the usage page.
    OneOf(&'static [&'static str], &'static str),
}

impl Opt {
    pub(crate) const fn flag(name: &'static str, help: &'static str) -> Self {
        Self {
            name,
            help,
            argument: Argument::None,
            kind: Kind::Text,
            argument_name: "",
            default: None,
            is_list: false,
            only_with: &[],
        }
    }

    pub(crate) const fn with_argument(
        name: &'static str,
        argument_name: &'static str,
        help: &'static str,
    ) -> Self {
        Self { argument: Argument::Required, argument_name, ..Self::flag(name, help) }
    }

    /// Makes the argument optional.
    pub(crate) const fn optional(self) -> Self {
        Self { argument: Argument::Optional, ..self }
    }

    pub(crate) const fn integer(self) -> Self {
        Self { kind: Kind::Integer, ..self }
    }

    pub(crate) const fn long(self) -> Self {
        Self { kind: Kind::Long, ..self }
    }

    pub(crate) const fn one_of(self, words: &'static [&'static str], pattern: &'static str) -> Self {
        Self { kind: Kind::OneOf(words, pattern), ..self }
    }

    /// Sets the default value.
    pub(crate) const fn or(self, default: &'static str) -> Self {
        Self { default: Some(default), ..self }
    }

    pub(crate) const fn split_at_commas(self) -> Self {
        Self { is_list: true, ..self }
    }

    pub(crate) const fn only_with(self, names: &'static [&'static str]) -> Self {
        Self { only_with: names, ..self }
    }
}

/// Formats the option as Java's tools do in messages.
impl std::fmt::Display for Opt {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "[{}]", self.name)
    }
}

/// Every tool accepts `--help` and `--version`.
pub(crate) const HELP: Opt = Opt::flag("help", "Print this help.");
pub(crate) const VERSION: Opt = Opt::flag("version", "Print the emulated Kafka version.");

/// Declares a tool's options as constants, and a list `ALL` of them.
#[macro_export]
#[doc(hidden)]
macro_rules! options {
    ($($name:ident = $option:expr;)+) => {
        $(pub(super) const $name: Opt = $option;)+
        pub(super) const ALL: &[Opt] = &[$($name,)+];
    };
}
