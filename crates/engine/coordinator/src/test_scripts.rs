//! Scripted tests. An unindented line is a command, and the indented lines after it are its output.
//! `UPDATE=1` rewrites the output.

use std::fmt::Write as _;
use std::path::{Path, PathBuf};

/// Generates a test for each script in a directory under `testdata`, and a test that no script was omitted.
/// `$play` evaluates to the interpreter: a function from a command line to its output.
macro_rules! scripts {
    ($directory:literal, $play:expr; $($name:ident,)*) => {
        $(
            #[test]
            fn $name() {
                crate::test_scripts::run($directory, stringify!($name), $play);
            }
        )*

        #[test]
        fn every_script_is_run() {
            let mut listed = vec![$(stringify!($name)),*];
            listed.sort_unstable();
            assert_eq!(crate::test_scripts::names($directory), listed);
        }
    };
}

pub(crate) use scripts;

fn path(directory: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("testdata").join(directory)
}

/// Returns the sorted names of the scripts in a directory.
pub(crate) fn names(directory: &str) -> Vec<String> {
    let files = std::fs::read_dir(path(directory)).unwrap().map(|entry| entry.unwrap().path());
    let mut names: Vec<String> = files
        .filter(|path| path.is_file())
        .map(|path| path.file_stem().unwrap().to_str().unwrap().to_owned())
        .collect();
    names.sort();
    names
}

/// Runs a script and compares its output with the output recorded in the file.
pub(crate) fn run(directory: &str, name: &str, mut execute: impl FnMut(&str) -> Vec<String>) {
    let path = path(directory).join(name).with_extension("txt");
    let expected = std::fs::read_to_string(&path).unwrap();
    let mut actual = String::new();
    for line in expected.lines().filter(|line| !line.starts_with(' ')) {
        writeln!(actual, "{line}").unwrap();
        if !line.is_empty() && !line.starts_with('#') {
            for output in execute(line) {
                writeln!(actual, "    {output}").unwrap();
            }
        }
    }
    if std::env::var_os("UPDATE").is_some() {
        std::fs::write(&path, actual).unwrap();
    } else {
        assert_eq!(actual, expected, "{name}: UPDATE=1 rewrites it");
    }
}
