//! Checks for required and conflicting options. A violation prints the usage page.

use super::{HELP, Opt, Options, VERSION};
use crate::end::{Outcome, Stop, usage};

impl Options {
    /// Handles `--help` and an empty command line, which print the usage page, and `--version`.
    ///
    /// # Errors
    /// One of these applies, so the tool must exit.
    pub(crate) fn check_help(&self, about: &str) -> Outcome {
        if self.is_empty() || self.has(&HELP) {
            return usage(about);
        }
        if self.has(&VERSION) { Err(Stop::Version) } else { Ok(()) }
    }

    /// # Errors
    /// A required option is missing.
    pub(crate) fn require(&self, required: &[Opt]) -> Outcome {
        match required.iter().find(|option| !self.has(option)) {
            Some(missing) => usage(format!("Missing required argument \"{missing}\"")),
            None => Ok(()),
        }
    }

    /// # Errors
    /// `used` is combined with one of `others`.
    pub(crate) fn check_conflicts(&self, used: &Opt, others: &[Opt]) -> Outcome {
        match others.iter().find(|option| self.has(option)) {
            Some(other) if self.has(used) => {
                usage(format!("Option \"{used}\" can't be used with option \"{other}\""))
            }
            _ => Ok(()),
        }
    }

    pub(crate) fn count(&self, options: &[Opt]) -> usize {
        options.iter().filter(|option| self.has(option)).count()
    }
}

/// Formats a list of options as Java's tools do.
pub(crate) fn listed(options: &[Opt]) -> String {
    options.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ")
}
