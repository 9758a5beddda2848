//! Fault injection for child processes: full disks and failing syncs.

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

/// A resizable tmpfs mounted over a directory and unmounted on drop. Requires root.
#[derive(Debug)]
pub struct SmallDisk {
    path: PathBuf,
}

const LARGE: &str = "size=4g";
const PAGE_BYTES: u64 = 4096;
/// Shrinking is retried, because other processes keep writing and a tmpfs cannot shrink below its contents.
const ATTEMPTS: u32 = 50;

impl SmallDisk {
    /// Mounts the disk. Returns `None` if this process may not mount file systems.
    ///
    /// # Panics
    /// When the directory cannot be made.
    #[must_use]
    pub fn mount(path: &Path) -> Option<Self> {
        std::fs::create_dir_all(path).expect("a directory");
        let mounted = run("mount", &["-t", "tmpfs", "-o", LARGE, "none"], path);
        mounted.then(|| Self { path: path.to_owned() })
    }

    /// Shrinks the disk to little more than its contents.
    ///
    /// # Panics
    /// When that is not possible.
    pub fn fill(&self) {
        for _ in 0..ATTEMPTS {
            let bytes = self.used_pages().saturating_add(8).saturating_mul(PAGE_BYTES);
            if run("mount", &["-o", &format!("remount,size={bytes}")], &self.path) {
                return;
            }
        }
        panic!("{} was not made smaller", self.path.display());
    }

    /// Restores the disk's full size.
    ///
    /// # Panics
    /// When that is not possible.
    pub fn free(&self) {
        assert!(run("mount", &["-o", &format!("remount,{LARGE}")], &self.path), "no room again");
    }

    fn used_pages(&self) -> u64 {
        let output = Command::new("stat").args(["-f", "-c", "%b %f"]).arg(&self.path).output().expect("stat");
        let text = String::from_utf8_lossy(&output.stdout).into_owned();
        let numbers = text.trim().split_once(' ').map(|(all, free)| (all.parse(), free.parse()));
        let Some((Ok(all), Ok(free))) = numbers else { panic!("stat -f says {text}") };
        u64::saturating_sub(all, free)
    }
}

impl Drop for SmallDisk {
    fn drop(&mut self) {
        // Unmount lazily, because a node may still have files open.
        run("umount", &["-l"], &self.path);
    }
}

fn run(program: &str, arguments: &[&str], path: &Path) -> bool {
    let mut command = Command::new(program);
    command.args(arguments).arg(path).stdin(Stdio::null()).stderr(Stdio::null());
    command.status().is_ok_and(|status| status.success())
}

/// Makes syncs fail in processes that preload a small library.
#[derive(Debug)]
pub struct FailingSyncs {
    dir: PathBuf,
}

const SOURCE: &str = r#"
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <stdlib.h>
#include <unistd.h>
static int fails(void) {
  const char *flag = getenv("OTTLA_TEST_FAILING_SYNCS");
  return flag && access(flag, F_OK) == 0;
}
#define WRAP(name) \
  int name(int fd) { \
    static int (*real)(int); \
    if (fails()) { errno = EIO; return -1; } \
    if (!real) real = (int (*)(int)) dlsym(RTLD_NEXT, #name); \
    return real(fd); \
  }
WRAP(fsync)
WRAP(fdatasync)
"#;

impl FailingSyncs {
    /// Compiles the library into `dir`; `None` without a C compiler.
    ///
    /// # Panics
    /// When the directory cannot be written.
    #[must_use]
    pub fn compile(dir: &Path) -> Option<Self> {
        std::fs::write(dir.join("syncs.c"), SOURCE).expect("a source file");
        let this = Self { dir: dir.to_owned() };
        let compiled = Command::new("cc")
            .args(["-shared", "-fPIC", "-o"])
            .args([this.library(), dir.join("syncs.c")])
            .arg("-ldl")
            .status();
        compiled.is_ok_and(|status| status.success()).then_some(this)
    }

    /// Returns the environment for a node, with `{id}` standing for its ID.
    #[must_use]
    pub fn environment(&self) -> [(&'static str, String); 2] {
        let flag = self.dir.join("failing-{id}").display().to_string();
        [("LD_PRELOAD", self.library().display().to_string()), ("OTTLA_TEST_FAILING_SYNCS", flag)]
    }

    /// Makes all further syncs of this node fail, or succeed again.
    ///
    /// # Panics
    /// When the directory cannot be written.
    pub fn set(&self, id: i32, fail: bool) {
        let flag = self.dir.join(format!("failing-{id}"));
        if fail {
            std::fs::write(flag, "").expect("a flag");
        } else {
            std::fs::remove_file(flag).expect("the flag");
        }
    }

    fn library(&self) -> PathBuf {
        self.dir.join("syncs.so")
    }
}
