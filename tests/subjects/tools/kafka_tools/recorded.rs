//! Recorded output: `expected/NAME.txt` for Apache Kafka, and `expected/NAME.ottla.txt` for Ottla where it
//! intentionally differs.
//!
//! ```text
//! $ --list                 the case
//! exit 0
//! | a line of the standard output
//! ! a line of the standard error stream
//! ```

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::path::PathBuf;

use super::normal::NormalizedOutput;

/// Output by case, keyed by the occurrence number and the command line.
pub(super) type Recorded = BTreeMap<(usize, String), NormalizedOutput>;

pub(super) fn load(name: &str) -> Recorded {
    let text = std::fs::read_to_string(path(name)).unwrap_or_default();
    let mut recorded = Recorded::new();
    let mut last: Option<((usize, String), NormalizedOutput)> = None;
    // Identical command lines in a file are distinguished by their occurrence number.
    let mut times: BTreeMap<String, usize> = BTreeMap::new();
    for line in text.lines() {
        if let Some(case) = line.strip_prefix("$ ") {
            recorded.extend(last.take());
            let count = times.entry(case.to_owned()).or_default();
            last = Some((
                (*count, case.to_owned()),
                NormalizedOutput { code: 0, out: Vec::new(), err: Vec::new() },
            ));
            *count += 1;
            continue;
        }
        let Some((_, seen)) = &mut last else { continue };
        match line.split_at_checked(2).unwrap_or((line, "")) {
            ("| ", rest) => seen.out.push(rest.to_owned()),
            ("! ", rest) => seen.err.push(rest.to_owned()),
            ("|", _) => seen.out.push(String::new()),
            ("!", _) => seen.err.push(String::new()),
            ("ex", rest) => seen.code = rest.trim_start_matches("it ").parse().expect("an exit code"),
            _ => {}
        }
    }
    recorded.extend(last);
    recorded
}

/// Writes `answers` in the order of the file.
pub(super) fn store<'a>(name: &str, answers: impl Iterator<Item = (&'a str, &'a NormalizedOutput)>) {
    let mut text = String::new();
    for (case, seen) in answers {
        let gap = if text.is_empty() { "" } else { "\n" };
        write!(text, "{gap}$ {case}\n{}", shown(seen)).expect("writing to a string");
    }
    write(name, &text);
}

/// Replaces a recording, or removes an empty one.
pub(super) fn write(name: &str, text: &str) {
    if text.is_empty() {
        drop(std::fs::remove_file(path(name)));
    } else {
        std::fs::write(path(name), text).expect("writing what is recorded");
    }
}

/// Formats one case's output for the recording.
pub(super) fn shown(seen: &NormalizedOutput) -> String {
    let mut text = format!("exit {}\n", seen.code);
    for (mark, lines) in [("|", &seen.out), ("!", &seen.err)] {
        for line in lines {
            let gap = if line.is_empty() { "" } else { " " };
            writeln!(text, "{mark}{gap}{line}").expect("writing to a string");
        }
    }
    text
}

pub(super) fn path(name: &str) -> PathBuf {
    tests::dir().join("subjects/tools/kafka_tools/expected").join(format!("{name}.txt"))
}
