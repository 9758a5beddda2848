//! One JVM (`Shell.java`) runs all tools in turn, because starting a JVM for each costs a second of CPU time.

use std::io::{BufRead, BufReader, Write};
use std::path::Path;
use std::process::{Child, ChildStdin, ChildStdout, Command, Stdio};

use tempfile::TempDir;
use tests::tool::{java_tmpdir, kafka_home};

use super::runner::{Answer, Runner};

/// Calls slower than this are logged.
const SLOW_MS: u64 = 2000;

pub(super) struct Shell {
    process: Child,
    input: ChildStdin,
    output: BufReader<ChildStdout>,
    _tmpdir: TempDir,
}

impl Shell {
    /// Starts a JVM with the classes that [`compile`] has produced.
    pub(super) fn start(classes: &Path) -> Self {
        let home = kafka_home();
        let tmpdir = tempfile::tempdir().expect("a temporary directory");
        let mut process = Command::new("java")
            .args([
                "-Xmx512m",
                "-XX:+UseSerialGC",
                "-XX:TieredStopAtLevel=1",
                "-Xshare:auto",
                "-Xlog:cds=off",
            ])
            .arg(java_tmpdir(tmpdir.path()))
            .arg(format!("-XX:SharedArchiveFile={}", home.join("config/tools.jsa").display()))
            .arg(format!("-Dlog4j2.configurationFile={}", home.join("config/log4j2.yaml").display()))
            .args(["--add-opens=java.base/java.lang=ALL-UNNAMED", "-Xlog:class+path=off"])
            // Client log output depends on timing.
            .args(["-Dkafka.log.level=OFF", "-Duser.timezone=UTC", "-cp"])
            .arg(format!("{}:{}", home.join("lib/*").display(), classes.display()))
            .arg("Shell")
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::null())
            .spawn()
            .expect("java");
        let input = process.stdin.take().expect("stdin");
        let output = BufReader::new(process.stdout.take().expect("stdout"));
        Self { process, input, output, _tmpdir: tmpdir }
    }
}

impl Runner for Shell {
    fn run_for(&mut self, limit_ms: u64, words: &[String], stdin: &str) -> Answer {
        let (name, args) = words.split_first().expect("a tool");
        let main = if name.starts_with('@') { name.clone() } else { main_class(name) };
        let call = serde_json::json!({"main": main, "args": args, "stdin": stdin, "limitMs": limit_ms});
        writeln!(self.input, "{call}").expect("writing to java");
        let mut line = String::new();
        self.output.read_line(&mut line).expect("reading from java");
        let answer: serde_json::Value =
            serde_json::from_str(&line).unwrap_or_else(|error| panic!("{words:?}: {error}: {line:?}"));
        let ms = answer["ms"].as_u64().expect("a number");
        if ms > SLOW_MS {
            println!("{ms} ms: {}", words.join(" "));
        }
        let text = |field: &str| answer[field].as_str().expect("text").to_owned();
        Answer { code: answer["code"].as_i64().expect("a number"), out: text("out"), err: text("err") }
    }
}

impl Drop for Shell {
    fn drop(&mut self) {
        drop(self.process.kill());
        drop(self.process.wait());
    }
}

/// Reads a tool's main class from its Apache Kafka script.
fn main_class(tool: &str) -> String {
    let path = kafka_home().join("bin").join(format!("{tool}.sh"));
    let script = std::fs::read_to_string(&path).unwrap_or_else(|error| panic!("{}: {error}", path.display()));
    let words = script.split_whitespace().skip_while(|word| !word.ends_with("kafka-run-class.sh\""));
    words.skip(1).map(ToOwned::to_owned).next().expect("a class behind kafka-run-class.sh")
}

/// Compiles `Shell.java` and `Steps.java`, and returns the directory of their classes.
pub(super) fn compile() -> TempDir {
    let classes = tempfile::tempdir().expect("a temporary directory");
    let sources = tests::dir().join("subjects/tools/kafka_tools");
    let output = Command::new("javac")
        .args(["-Xlint:all", "-Werror", "-cp"])
        .arg(kafka_home().join("lib/*"))
        .arg("-d")
        .arg(classes.path())
        .args([sources.join("Shell.java"), sources.join("Steps.java")])
        .output()
        .expect("javac");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    classes
}
