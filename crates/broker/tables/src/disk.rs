//! Keeps tables from filling a disk that topics may need, and provides the scratch files of the upsert indexes.

use std::fs::{self, File};
use std::io::{self, Read, Seek, SeekFrom, Write};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::Path;
use std::sync::Arc;

use node::Node;
use platform::file_system::{Space, space};
use supervisor::Task;
use table_format::NewScratch;

/// Tables leave this part of a disk free, or [`SPARED_BYTES_MAX`] if that is less.
const SPARED_DIVISOR: u64 = 10;
const SPARED_BYTES_MAX: u64 = 2 << 30;

/// Fails if the disk of `dir` has no room for tables. It blocks on the disk.
pub(crate) fn check_space(dir: &Path) -> Result<(), String> {
    // Writing to a directory that is gone gives the better error.
    let Ok(Space { total_bytes, available_bytes }) = space(dir) else { return Ok(()) };
    let spared = (total_bytes / SPARED_DIVISOR).min(SPARED_BYTES_MAX);
    if available_bytes >= spared {
        return Ok(());
    }
    Err(format!(
        "the disk of {} has {} MiB free, and tables leave the last {} MiB to topics; enlarge it, or drop a table",
        dir.display(),
        available_bytes >> 20,
        spared >> 20
    ))
}

/// Returns a source of nameless files in the broker's first working log directory.
pub(crate) fn new_scratch(node: &Node) -> NewScratch {
    let logs = Arc::clone(&node.log_manager);
    Arc::new(move || {
        let dir = logs.dirs().iter().find(|dir| !dir.is_offline());
        let dir = dir.ok_or_else(|| io::Error::other("every log directory is offline"))?.path();
        check_space(dir).map_err(io::Error::other)?;
        let path = dir.join(format!(".table-scratch-{:016x}", rand::random::<u64>()));
        let file = File::options().read(true).write(true).create_new(true).mode(0o600).open(&path)?;
        fs::remove_file(path)?;
        Ok(Box::new(ScratchFile(Some(file))))
    })
}

/// Closing the file frees its blocks, so that happens on the blocking pool.
struct ScratchFile(Option<File>);

impl ScratchFile {
    fn file(&self) -> io::Result<&File> {
        self.0.as_ref().ok_or_else(|| io::ErrorKind::NotFound.into())
    }
}

impl Read for ScratchFile {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.file()?.read(buffer)
    }
}

impl Write for ScratchFile {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.file()?.write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl Seek for ScratchFile {
    fn seek(&mut self, position: SeekFrom) -> io::Result<u64> {
        self.file()?.seek(position)
    }
}

impl Drop for ScratchFile {
    fn drop(&mut self) {
        let file = self.0.take();
        if tokio::runtime::Handle::try_current().is_ok() {
            drop(Task::isolated("table-scratch").spawn_blocking(move || drop(file)));
        }
    }
}
