//! Compiles the Java programs in `tests/subjects/clients/members` once for all tests. Compiling on every launch would
//! take ten times as long as the launch itself.

use std::fs;
use std::hash::{DefaultHasher, Hasher};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::OnceLock;

/// Options for a JVM that runs for only a few seconds.
pub(crate) const SHORT_LIVED_JVM_OPTIONS: [&str; 3] =
    ["-Xmx128m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1"];

/// Returns the `java` arguments that precede the class name, with the programs in `sources` and Apache
/// Kafka's jars in `home` on the class path.
pub(crate) fn arguments(home: &Path, sources: &Path, cache: &Path) -> Vec<String> {
    static CLASSES: OnceLock<PathBuf> = OnceLock::new();
    let jars = format!("{}/lib/*", home.display());
    let classes = CLASSES.get_or_init(|| compiled(&jars, sources, cache));
    let mut arguments = SHORT_LIVED_JVM_OPTIONS.map(str::to_owned).to_vec();
    // Log4j would print errors to stdout without a line break, which hides the next line of the program.
    arguments.push("-Dorg.apache.logging.log4j.level=OFF".to_owned());
    // `kafka/setup.sh` creates this archive. A JVM that cannot use it ignores it.
    arguments.push(format!("-XX:SharedArchiveFile={}/config/tools.jsa", home.display()));
    arguments.extend(["-Xshare:auto", "-Xlog:cds=off", "-Xlog:class+path=off", "-cp"].map(str::to_owned));
    arguments.push(format!("{jars}:{}", classes.display()));
    arguments
}

/// Returns the directory of the classes compiled from exactly these sources.
fn compiled(jars: &str, sources: &Path, cache: &Path) -> PathBuf {
    let entries = fs::read_dir(sources).expect("the sources").map(|entry| entry.expect("an entry").path());
    let mut files: Vec<PathBuf> =
        entries.filter(|path| path.extension().is_some_and(|it| it == "java")).collect();
    files.sort();
    let mut hasher = DefaultHasher::new();
    hasher.write(jars.as_bytes());
    for file in &files {
        hasher.write(&fs::read(file).expect("a source"));
    }
    let classes = cache.join("java-members").join(format!("{:016x}", hasher.finish()));
    if !classes.exists() {
        let making = classes.with_extension(std::process::id().to_string());
        let mut javac = Command::new("javac");
        javac.args(["-J-XX:TieredStopAtLevel=1", "-cp", jars, "-d"]).arg(&making).args(&files);
        let output = javac.output().expect("javac");
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        // Another test process may have compiled the same classes first.
        if fs::rename(&making, &classes).is_err() {
            fs::remove_dir_all(&making).expect("classes that nobody needs");
        }
    }
    classes
}
