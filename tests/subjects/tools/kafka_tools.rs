//! Apache Kafka's command-line tools must give the same exit code and output against Ottla as against Kafka.
//!
//! `kafka_tools/cases` holds the command lines, `kafka_tools/expected` the output and the cluster's state with Kafka, and
//! `kafka_tools/tools.md` the results.
//!
//! - `OTTLA_TOOLS=topics,configs`: runs only those case files.
//! - `OTTLA_TOOLS_ORACLE=1`: verifies the recordings against Apache Kafka, and runs Ottla's own tools against
//!   it.
//! - `OTTLA_TOOLS_LATER=1`: also runs the cases marked `later`, and fails those that now match.
//! - `RECORD=1`: records the output with Apache Kafka again.
//! - `UPDATE=1`: rewrites Ottla's output where it differs on purpose, and the page.

mod acls;
mod cases;
mod connections;
mod normal;
mod own;
mod recorded;
mod runner;
mod running;
mod shell;
mod side;
mod state;
mod table;

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::sync::Mutex;
use std::time::Duration;

use cases::{Case, File, Verdict};
use normal::NormalizedOutput;
use recorded::{Recorded, shown};
use runner::Runner;
use shell::Shell;
use side::Side;

/// Number of concurrent JVMs. The tools mostly wait.
const WORKERS: usize = 2;

/// Time that an `eventually` case has to reach its expected output.
const EVENTUALLY_TIMEOUT: Duration = Duration::from_secs(60);
/// Number of attempts to record an `eventually` case, and the pause between them.
const TRIES: (usize, Duration) = (40, Duration::from_millis(250));

/// Returns whether an environment variable is set and not empty.
fn is_set(name: &str) -> bool {
    std::env::var_os(name).is_some_and(|value| !value.is_empty())
}

#[test]
#[ignore = "tier 2: needs java"]
fn kafka_tools_print_the_same_as_against_apache_kafka() {
    let classes = shell::compile();
    let start = || Shell::start(classes.path());
    if tests::recorded::is_recording() {
        report(&in_parallel(start, record_kafka));
    } else if is_set("OTTLA_TOOLS_ORACLE") {
        report(&in_parallel(start, check_kafka));
    }
    report(&in_parallel(start, check_ottla));
}

#[test]
fn built_in_tools_print_the_same_as_kafka_tools() {
    report(&in_parallel(own::OwnTools::default, own::check));
}

fn report(failures: &[String]) {
    assert!(failures.is_empty(), "{} differences\n\n{}", failures.len(), failures.join("\n"));
}

/// Runs `work` on each case file and returns all failures.
fn in_parallel<R: Runner>(
    start: impl Fn() -> R + Sync,
    work: fn(&mut dyn Runner, &File) -> Vec<String>,
) -> Vec<String> {
    let files = Mutex::new(cases::files().into_iter());
    let failures = Mutex::new(Vec::new());
    std::thread::scope(|scope| {
        for _ in 0..WORKERS {
            scope.spawn(|| {
                let mut runner = start();
                loop {
                    let Some(file) = files.lock().expect("the files").next() else { break };
                    let found = work(&mut runner, &file);
                    failures.lock().expect("the failures").extend(found);
                }
            });
        }
    });
    failures.into_inner().expect("the failures")
}

fn record_kafka(shell: &mut dyn Runner, file: &File) -> Vec<String> {
    let mut side = Side::kafka(file);
    let (mut answers, mut states) = (Vec::new(), state::Recorder::default());
    for (case, key) in keyed(file) {
        if let Err(error) = side.prepare(shell, case) {
            return vec![failure(file, case, &format!("Apache Kafka: {error}"))];
        }
        answers.push((case.text.as_str(), settled(shell, &side, case)));
        if own::is_compared(case) && side.is_readable() {
            states.record(&side, &key);
        }
    }
    states.store(&file.name);
    end(shell);
    recorded::store(&file.name, answers.iter().map(|(text, seen)| (*text, seen)));
    Vec::new()
}

/// Runs a case. An `eventually` case is repeated until it gives the same output twice.
fn settled(shell: &mut dyn Runner, side: &Side, case: &Case) -> NormalizedOutput {
    let mut seen = side.ask(shell, case);
    for _ in 0..TRIES.0 {
        if !case.is_eventual {
            break;
        }
        std::thread::sleep(TRIES.1 * 2);
        let again = side.ask(shell, case);
        if again == seen {
            break;
        }
        seen = again;
    }
    seen
}

fn check_kafka(shell: &mut dyn Runner, file: &File) -> Vec<String> {
    let expected = recorded::load(&file.name);
    let mut side = Side::kafka(file);
    let mut failures = Vec::new();
    for (case, key) in keyed(file) {
        if let Err(error) = side.prepare(shell, case) {
            failures.push(failure(file, case, &format!("Apache Kafka: {error}")));
            break;
        }
        let seen = awaited(shell, &side, case, expected.get(&key));
        failures.extend(difference(file, case, ("recorded", expected.get(&key)), ("Apache Kafka", &seen)));
    }
    end(shell);
    failures
}

fn check_ottla(shell: &mut dyn Runner, file: &File) -> Vec<String> {
    let is_run = |case: &Case| is_set("OTTLA_TOOLS_LATER") || !matches!(case.verdict, Verdict::Later(_));
    if !file.cases.iter().any(is_run) {
        return Vec::new();
    }
    let ours_name = format!("{}.ottla", file.name);
    let mut recordings =
        Recordings { theirs: recorded::load(&file.name), ours: recorded::load(&ours_name), kept: Vec::new() };
    let mut side = Side::ottla(file);
    let mut failures = Vec::new();
    let mut compared = 0;
    for (case, key) in keyed(file).into_iter().filter(|(case, _)| is_run(case)) {
        if let Err(error) = side.prepare(shell, case) {
            failures.push(failure(file, case, &error));
            continue;
        }
        compared += 1;
        failures.extend(compare(shell, &side, file, case, &key, &mut recordings));
    }
    end(shell);
    println!("{}: {compared} of {} command lines compared", file.name, file.cases.len());
    if is_set("UPDATE") {
        recorded::store(&ours_name, recordings.kept.iter().map(|(text, seen)| (text.as_str(), seen)));
    }
    failures
}

/// A file's recorded output from Kafka, and from Ottla where it differs.
struct Recordings {
    theirs: Recorded,
    ours: Recorded,
    kept: Vec<(String, NormalizedOutput)>,
}

/// Runs one case against Ottla.
fn compare(
    shell: &mut dyn Runner,
    side: &Side,
    file: &File,
    case: &Case,
    key: &(usize, String),
    recordings: &mut Recordings,
) -> Option<String> {
    let theirs = recordings.theirs.get(key);
    match case.verdict {
        Verdict::Equal => {
            let seen = awaited(shell, side, case, theirs);
            let differs = difference(file, case, ("Apache Kafka", theirs), ("Ottla", &seen));
            if !case.has_script {
                return differs;
            }
            let script = side.ask_script(case);
            let warm = ("in the warm JVM", Some(&seen));
            differs.or_else(|| difference(file, case, warm, ("the script", &script)))
        }
        Verdict::Differs(_) => {
            let ours = if is_set("UPDATE") { theirs } else { recordings.ours.get(key) };
            let seen = awaited(shell, side, case, ours);
            let failure = intentional_difference(file, case, (theirs, ours), &seen);
            recordings.kept.push((case.text.clone(), seen));
            failure
        }
        Verdict::Later(_) => {
            let works = Some(&awaited(shell, side, case, theirs)) == theirs;
            works.then(|| failure(file, case, "marked `later`, but the answers are equal"))
        }
    }
}

/// Ends the group members and transactions that a file has started.
fn end(shell: &mut dyn Runner) {
    drop(shell.run(&["@reset".to_owned(), String::new()], ""));
}

/// Pairs each case with its key in the recordings.
fn keyed(file: &File) -> Vec<(&Case, (usize, String))> {
    let mut times: BTreeMap<&str, usize> = BTreeMap::new();
    let mut out = Vec::new();
    for case in &file.cases {
        let count = times.entry(&case.text).or_default();
        out.push((case, (*count, case.text.clone())));
        *count += 1;
    }
    out
}

/// Runs a case. An `eventually` case is repeated until its output is as expected.
fn awaited(
    shell: &mut dyn Runner,
    side: &Side,
    case: &Case,
    expected: Option<&NormalizedOutput>,
) -> NormalizedOutput {
    let attempt = || {
        let seen = side.ask(shell, case);
        if !case.is_eventual || expected == Some(&seen) { Ok(seen) } else { Err(seen) }
    };
    testkit::wait::poll(EVENTUALLY_TIMEOUT, attempt).unwrap_or_else(|seen| seen)
}

type Named<'a, T> = (&'a str, T);

fn difference(
    file: &File,
    case: &Case,
    expected: Named<'_, Option<&NormalizedOutput>>,
    seen: Named<'_, &NormalizedOutput>,
) -> Option<String> {
    let Some(known) = expected.1 else {
        let remedy =
            "nothing is recorded: RECORD=1 UPDATE=1 cargo test --test all kafka_tools:: -- --include-ignored";
        return Some(failure(file, case, remedy));
    };
    let (theirs, ours) = (shown(known), shown(seen.1));
    let mut text = format!("-: {}, +: {}\n", expected.0, seen.0);
    only_in(&mut text, "-", &theirs, &ours);
    only_in(&mut text, "+", &ours, &theirs);
    (known != seen.1).then(|| failure(file, case, &text))
}

/// Appends the lines of `all` that are not in `other`.
fn only_in(text: &mut String, mark: &str, all: &str, other: &str) {
    let others: Vec<&str> = other.lines().collect();
    for line in all.lines().filter(|line| !others.contains(line)) {
        writeln!(text, "{mark} {line}").expect("writing to a string");
    }
}

/// Checks that a case marked as different does differ, and in the recorded way.
fn intentional_difference(
    file: &File,
    case: &Case,
    (theirs, ours): (Option<&NormalizedOutput>, Option<&NormalizedOutput>),
    seen: &NormalizedOutput,
) -> Option<String> {
    if theirs == Some(seen) {
        return Some(failure(file, case, "marked as different, but the answers are equal"));
    }
    if is_set("UPDATE") {
        return None;
    }
    difference(file, case, ("recorded for Ottla", ours), ("Ottla", seen))
}

fn failure(file: &File, case: &Case, text: &str) -> String {
    format!("== {}: {}\n{text}", file.name, case.text)
}
