//! Sets `OTTLA_COMMIT` for `ottla version`: the variable of that name, else git's `HEAD`, else `unknown`.
//!
//! Cargo rebuilds this package, and no other, when `HEAD` moves. Set the variable to a fixed value to avoid that.

use std::path::Path;
use std::process::Command;

fn main() {
    println!("cargo::rerun-if-env-changed=OTTLA_COMMIT");
    let from_environment = std::env::var("OTTLA_COMMIT").ok().filter(|commit| !commit.is_empty());
    let commit = from_environment.or_else(head).unwrap_or_else(|| "unknown".to_owned());
    println!("cargo::rustc-env=OTTLA_COMMIT={commit}");
}

/// Returns the abbreviated hash of `HEAD`, and tells Cargo which files change with it.
fn head() -> Option<String> {
    // A source tarball may be unpacked inside an unrelated repository.
    if !Path::new("../../.git").exists() {
        return None;
    }
    // A packed branch has no file of its own, but the reflog still records its next commit.
    let branch = git(&["symbolic-ref", "--quiet", "HEAD"]);
    for name in ["HEAD", "logs/HEAD"].into_iter().chain(branch.as_deref()) {
        let path = git(&["rev-parse", "--git-path", name])?;
        // Cargo would treat a missing file as changed on every build.
        if Path::new(&path).exists() {
            println!("cargo::rerun-if-changed={path}");
        }
    }
    git(&["rev-parse", "--short=12", "HEAD"])
}

fn git(arguments: &[&str]) -> Option<String> {
    let output = Command::new("git").args(arguments).output().ok()?;
    output.status.success().then(|| String::from_utf8_lossy(&output.stdout).trim().to_owned())
}
