//! Checks that the flags in `.cargo/config.toml` avoid a known miscompilation.

use std::fs;
use std::process::Command;

/// With Rust 1.95 at `opt-level` 2 or 3 and without the flags, this prints `None`.
const PROGRAM: &str = r#"
use std::hint::black_box;

#[derive(Clone, Copy, Debug)]
pub enum Kind { A, B(i64), C(i64), D }
pub struct Work { pub since: i64, kind: Option<Kind> }

#[inline(never)]
fn find(kind: Option<Kind>) -> Option<Work> { black_box(Some(Work { since: 1, kind })) }

#[inline(never)]
fn replace(kind: Option<Kind>, is_d: bool) -> Result<Option<Work>, String> {
    let mut work = find(kind);
    if let Some(work) = &mut work {
        work.kind.take_if(|it| matches!(it, Kind::C(_)));
        work.kind = work.kind.or(is_d.then_some(Kind::D));
    }
    Ok(work)
}

fn main() { print!("{:?}", replace(black_box(None), black_box(true)).unwrap().unwrap().kind); }
"#;

#[test]
fn a_conditional_store_is_compiled_correctly() {
    let config = fs::read_to_string(tests::dir().join("../.cargo/config.toml")).unwrap();
    let config: toml::Table = config.parse().unwrap();
    let flags = config["target"]["cfg(all())"]["rustflags"].as_array().unwrap();
    let dir = tempfile::tempdir().unwrap();
    fs::write(dir.path().join("store.rs"), PROGRAM).unwrap();

    let mut rustc = Command::new("rustc");
    rustc.args(["--edition=2024", "-Copt-level=3", "store.rs"]).current_dir(&dir);
    let compiled = rustc.args(flags.iter().map(|flag| flag.as_str().unwrap())).output().unwrap();
    assert!(compiled.status.success(), "{}", String::from_utf8_lossy(&compiled.stderr));
    let output = Command::new(dir.path().join("store")).output().unwrap();
    assert_eq!(String::from_utf8_lossy(&output.stdout), "Some(D)");
}
