//! Files that are named on the command line.

use crate::throwable::Throwable;

/// Reads a text file in any encoding that [`config::read_text`] accepts.
pub(crate) fn read(path: &str) -> Result<String, Throwable> {
    config::read_text(path.as_ref()).map_err(|error| {
        let message = format!("Unable to read file {path}");
        Throwable::new("java.io.IOException", message).because(Throwable::of_file(path, &error))
    })
}
