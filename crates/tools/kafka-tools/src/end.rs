//! The ways in which a tool exits.

use crate::throwable::Throwable;

/// The result of a tool or of one of its steps.
pub(crate) type Outcome<T = ()> = Result<T, Stop>;

/// A reason to exit early.
#[derive(Debug)]
pub(crate) enum Stop {
    /// Prints this line and the usage page to stderr, and exits with 1.
    Usage(String),
    /// Prints the version to stdout.
    Version,
    /// Exits with this code. All output has been printed.
    Exit(u8),
    /// An exception. If uncaught, it is printed as the JVM would print it.
    Thrown(Throwable),
}

impl From<Throwable> for Stop {
    fn from(throwable: Throwable) -> Self {
        Self::Thrown(throwable)
    }
}

/// Returns a usage error that prints `line` above the usage page.
///
/// # Errors
/// Always.
pub(crate) fn usage<T>(line: impl Into<String>) -> Outcome<T> {
    Err(Stop::Usage(line.into()))
}

/// Catches an exception, passes it to `report` for printing, and turns it into exit code 1.
///
/// # Errors
/// The error of `outcome`, but never `Stop::Thrown`.
pub(crate) fn caught<T>(outcome: Outcome<T>, report: impl FnOnce(&Throwable)) -> Outcome<T> {
    outcome.map_err(|stop| match stop {
        Stop::Thrown(throwable) => {
            report(&throwable);
            Stop::Exit(1)
        }
        other => other,
    })
}
