//! A file or stdin, which `--infer-types` reads twice.

use std::fs::File;
use std::io::{self, Read, Seek as _};
use std::path::PathBuf;
use std::sync::Arc;

use crate::ui::Failure;

pub(super) struct Source {
    /// `-` is stdin.
    path: PathBuf,
    /// The contents of a pipe, in a temporary file without a name.
    copy: Option<File>,
}

impl Source {
    pub(super) fn new(path: PathBuf) -> Self {
        Self { path, copy: None }
    }

    /// Returns `None` for stdin.
    pub(super) fn name(&self) -> Option<Arc<str>> {
        (!self.is_stdin()).then(|| self.path.display().to_string().into())
    }

    fn is_stdin(&self) -> bool {
        self.path.as_os_str() == "-"
    }

    /// Reads a pipe to its end, so that it can be opened more than once.
    pub(super) fn make_repeatable(&mut self) -> Result<(), Failure> {
        if self.is_stdin() || !self.path.is_file() {
            let mut pipe = self.open()?;
            let copy = tempfile::tempfile().and_then(|mut copy| io::copy(&mut pipe, &mut copy).map(|_| copy));
            self.copy = Some(copy.map_err(|error| {
                let directory = std::env::temp_dir();
                let reason = format!(
                    "failed to copy the input to {} for --infer-types: {error}; pass a file, or set TMPDIR",
                    directory.display()
                );
                Failure::new("STDIN", reason)
            })?);
        }
        Ok(())
    }

    pub(super) fn open(&self) -> Result<Box<dyn Read>, Failure> {
        let file = match &self.copy {
            Some(copy) => copy.try_clone().and_then(|mut copy| copy.rewind().map(|()| copy)),
            None if self.is_stdin() => return Ok(Box::new(io::stdin())),
            None => File::open(&self.path),
        };
        Ok(Box::new(file.map_err(|error| Failure::usage(format!("{}: {error}", self.path.display())))?))
    }
}
