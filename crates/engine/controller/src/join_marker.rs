//! The marker file of `ottla storage format --no-initial-controllers`: this controller joins a quorum and never founds one.

use std::io;
use std::path::Path;

use storage::checkpoint::store_text;
use storage::fs::Fs;

/// The file's name in `metadata.log.dir`.
pub const JOIN_MARKER: &str = "no-initial-controllers";

/// Writes the marker. It is durable on return.
///
/// # Errors
/// The directory or the file cannot be written.
pub fn write_join_marker(fs: &dyn Fs, metadata_log_dir: &Path) -> io::Result<()> {
    fs.create_dir_all(metadata_log_dir)?;
    let text = "This controller joins an existing metadata quorum and never founds one.\n";
    store_text(fs, &metadata_log_dir.join(JOIN_MARKER), text).map_err(io::Error::other)
}
