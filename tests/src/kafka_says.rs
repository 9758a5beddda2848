//! Tables of inputs with the results from Apache Kafka's own classes. The crates' unit tests compare against
//! them.

use std::io::Write as _;
use std::path::Path;
use std::process::{Command, Stdio};

use crate::tool::kafka_home;

/// Feeds each line of a table to a program in `tests/kafka` and compares its output with the result after
/// `=>`. `UPDATE=1` rewrites the results.
pub fn compare(program: &str, table: &str) {
    let here = Path::new(env!("CARGO_MANIFEST_DIR"));
    let path = here.join(table);
    let table = std::fs::read_to_string(&path).unwrap();
    let asked: Vec<&str> = table.lines().map(|line| line.split("\t=>\t").next().unwrap()).collect();
    let answers = answers(&here.join("kafka").join(program), asked.join("\n"));
    let answered: String =
        asked.iter().zip(answers.lines()).map(|(asked, answer)| format!("{asked}\t=>\t{answer}\n")).collect();
    if std::env::var_os("UPDATE").is_some() {
        std::fs::write(path, &answered).unwrap();
    }
    assert_eq!(table, answered, "UPDATE=1 rewrites it");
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
