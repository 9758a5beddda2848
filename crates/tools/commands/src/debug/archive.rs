//! Writes a `.tar.gz` file that only its owner can read.

use std::fs::{File, OpenOptions};
use std::io;
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::Path;

use flate2::Compression;
use flate2::write::GzEncoder;

use crate::ui::Failure;

/// The directory that holds all files of the archive.
const ROOT: &str = "ottla-debug";
const MODE: u32 = 0o600;

/// The file is removed if this is dropped before [`Archive::finish`] has succeeded.
pub(super) struct Archive<'a> {
    path: &'a Path,
    tar: tar::Builder<GzEncoder<File>>,
    modified_s: u64,
    is_complete: bool,
}

/// Fails early for a file that [`Archive::create`] would refuse to replace.
pub(super) fn check_absent(path: &Path) -> Result<(), Failure> {
    match path.symlink_metadata() {
        Ok(_) => Err(Failure::usage(format!("--file {}: it exists; choose another name", path.display()))),
        Err(_) => Ok(()),
    }
}

impl<'a> Archive<'a> {
    pub(super) fn create(path: &'a Path, now_ms: i64) -> Result<Self, Failure> {
        let file = OpenOptions::new().write(true).create_new(true).mode(MODE).open(path);
        let file = file.map_err(|error| failure(path, &error))?;
        let tar = tar::Builder::new(GzEncoder::new(file, Compression::default()));
        Ok(Self { path, tar, modified_s: (now_ms / 1000).unsigned_abs(), is_complete: false })
    }

    pub(super) fn add(&mut self, name: &str, content: &[u8]) -> Result<(), Failure> {
        let mut header = tar::Header::new_gnu();
        header.set_size(content.len() as u64);
        header.set_mode(MODE);
        header.set_uid(0);
        header.set_gid(0);
        header.set_mtime(self.modified_s);
        let added = self.tar.append_data(&mut header, format!("{ROOT}/{name}"), content);
        added.map_err(|error| failure(self.path, &error))
    }

    pub(super) fn finish(mut self) -> Result<(), Failure> {
        let finished = self.tar.finish().and_then(|()| self.tar.get_mut().try_finish());
        self.is_complete = finished.is_ok();
        finished.map_err(|error| failure(self.path, &error))
    }
}

impl Drop for Archive<'_> {
    fn drop(&mut self) {
        if !self.is_complete {
            drop(std::fs::remove_file(self.path));
        }
    }
}

fn failure(path: &Path, error: &io::Error) -> Failure {
    Failure::new("FILE", format!("cannot write {}: {error}", path.display()))
        .with_hint("choose another --file")
}
