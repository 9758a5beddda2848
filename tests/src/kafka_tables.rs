//! Tables of inputs with the results from Apache Kafka's own classes. The crates' unit tests compare against
//! them.

use std::io::Write as _;
use std::path::Path;
use std::process::{Command, Stdio};

use crate::recorded::{Recording, digest};
use crate::tool::kafka_home;

/// Checks that a table is exactly what a program in `tests/comparison/kafka` last wrote, by its digest in
/// `tests/comparison/kafka/recorded`. `RECORD=1` feeds each line to the program again, and rewrites the result after `=>`.
///
/// # Panics
/// When the table has changed since it was recorded.
pub fn compare(program: &str, table: &str) {
    let path = crate::dir().join(table);
    let read = || std::fs::read_to_string(&path).unwrap();
    let stamp = || format!("{} {}\n", digest(read().as_bytes()), table.trim_start_matches("../"));
    let stamp_path = format!("comparison/kafka/recorded/{}.txt", program.trim_end_matches(".java"));
    let recording = Recording { path: &stamp_path, test: "kafka_oracle" };
    let recorded = recording.load_or_record(|| {
        let table = read();
        let inputs: Vec<&str> = table.lines().map(|line| line.split("\t=>\t").next().unwrap()).collect();
        let results = answers(&crate::dir().join("comparison/kafka").join(program), inputs.join("\n"));
        assert_eq!(results.lines().count(), inputs.len(), "{program} must print one line per input");
        let lines =
            inputs.iter().zip(results.lines()).map(|(input, result)| format!("{input}\t=>\t{result}\n"));
        std::fs::write(&path, lines.collect::<String>()).unwrap();
        stamp()
    });
    assert!(
        recorded == stamp(),
        "{table} has changed since Apache Kafka's results were recorded\n{}",
        recording.remedy()
    );
}

fn answers(program: &Path, questions: String) -> String {
    let home = kafka_home();
    let mut kafka = Command::new("java")
        .args(["-XX:TieredStopAtLevel=1", "-Dkafka.log.level=OFF"])
        .arg(format!("-Dlog4j2.configurationFile={}/config/log4j2.yaml", home.display()))
        .args(["-cp", &format!("{}/lib/*", home.display())])
        .arg(program)
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .unwrap();
    let mut input = kafka.stdin.take().unwrap();
    let writer = std::thread::spawn(move || input.write_all(questions.as_bytes()).unwrap());
    let output = kafka.wait_with_output().unwrap();
    writer.join().unwrap();
    assert!(output.status.success());
    String::from_utf8(output.stdout).unwrap()
}
