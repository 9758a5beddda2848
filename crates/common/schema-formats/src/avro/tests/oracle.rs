//! Compares verdicts and stored texts with the recorded results of Apache Avro's Java library.

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::Command;

use super::parse;
use super::random::{hash, schema};

const PAIRS: u64 = 2000;
const REMEDY: &str = "to record the results again (needs Java and Maven): RECORD=1 cargo test -p schema-formats avro::tests::oracle";

fn directory() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/avro")
}

/// Returns a line of the recording: each schema's verdict as the reader, and a digest of both stored texts.
fn line(verdicts: &str, texts: &str) -> String {
    format!("{verdicts} {:06x}", hash(0, texts) >> 40)
}

fn ask_java(input: &str) -> Vec<String> {
    let scratch = std::env::temp_dir().join(format!("ottla-avro-oracle-{}", std::process::id()));
    fs::create_dir(&scratch).unwrap();
    let run = |command: &mut Command| {
        let output = command.current_dir(directory()).output().unwrap();
        let (stdout, stderr) =
            (String::from_utf8_lossy(&output.stdout), String::from_utf8_lossy(&output.stderr));
        assert!(output.status.success(), "{stderr}\n{stdout:.2000}");
        stdout.into_owned()
    };
    let class_path = scratch.join("class-path");
    run(Command::new("mvn")
        .args(["-q", "-B", "dependency:build-classpath"])
        .arg(format!("-Dmdep.outputFile={}", class_path.display())));
    fs::write(scratch.join("input"), input).unwrap();
    let output = run(Command::new("java")
        .args(["-XX:TieredStopAtLevel=1", "-cp", &fs::read_to_string(class_path).unwrap(), "Oracle.java"])
        .stdin(File::open(scratch.join("input")).unwrap()));
    fs::remove_dir_all(scratch).unwrap();
    let results = output.lines().map(|result| result.split_once('\t').unwrap());
    results.map(|(verdicts, texts)| line(verdicts, texts)).collect()
}

#[test]
fn random_pairs_agree_with_java() {
    let pairs: Vec<_> = (0..PAIRS).map(|family| [schema(family, 1), schema(family, 2)]).collect();
    let input: String = pairs.iter().map(|pair| pair.join("\t") + "\n").collect();
    let header = format!("input {:016x}", hash(0, &input));
    if std::env::var_os("RECORD").is_some_and(|value| !value.is_empty()) {
        fs::write(directory().join("recorded.txt"), format!("{header}\n{}\n", ask_java(&input).join("\n")))
            .unwrap();
    }
    let recorded = fs::read_to_string(directory().join("recorded.txt")).expect(REMEDY);
    let recorded: Vec<&str> = recorded.lines().collect();
    assert_eq!((recorded[0], recorded.len() - 1), (&*header, pairs.len()), "the input has changed; {REMEDY}");

    let mut all_verdicts = String::new();
    for ([first, second], expected) in pairs.iter().zip(&recorded[1..]) {
        let (a, b) = (parse(first), parse(second));
        let verdicts =
            [a.can_read(&b), b.can_read(&a)].map(|result| if result.is_compatible() { "y" } else { "n" });
        let texts = format!("{}\t{}", a.stored_text(), b.stored_text());
        assert_eq!(
            line(&verdicts.concat(), &texts),
            *expected,
            "\nsent:\n{first}\n{second}\nstored:\n{texts}"
        );
        all_verdicts.extend(verdicts);
    }
    for verdict in ["y", "n"] {
        assert!(all_verdicts.matches(verdict).count() > all_verdicts.len() / 4, "too few {verdict}");
    }
}
