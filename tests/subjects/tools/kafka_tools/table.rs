//! Generates `tools.md`, which lists the command lines that behave as they do against Apache Kafka.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use super::cases::{File, Rules, Verdict, all_files};
use super::own::{TOOLS, is_compared};

const HEAD: &str = "\
# Command-line tools

Every command line below is run against Apache Kafka 4.4.0 and against Ottla, with Apache Kafka's own tools; exit code, standard
output and standard error stream are compared, after ids, times, ports and paths were replaced. `tests/subjects/tools/kafka_tools` does it and
writes this page (`UPDATE=1 cargo test --test all kafka_tools:: -- --include-ignored`).

Both run without the feature `eligible.leader.replicas.version`, which is on in a new cluster: with it, they write
`min.insync.replicas` into the cluster's default configuration, and every description of a topic names it.

**equal**: the same exit code and the same text. **differs**: on purpose, or not worth it, and why. **not yet**: Ottla lacks it.

## Without Java

Ottla has fourteen of these tools itself. `ottla install-kafka-tools DIR` makes links in a directory, such as `kafka-topics.sh`; called by
one of these names, with or without `.sh`, `ottla` takes the options of Apache Kafka's script, prints the same text and ends with the same exit code,
in milliseconds and without a JVM. `tests/subjects/tools/kafka_tools` runs the same command lines with them against Ottla and compares what they say with what is
recorded of Apache Kafka's: **own tool** counts those that are equal. With `OTTLA_TOOLS_ORACLE=1` they run against Apache Kafka.
After each command line, the cluster's state is compared too: the records of each partition, committed offsets and dynamic settings.

What they have not: classes of one's own (formatters, readers, deserializers), `--command-config` with keystores in Java's own format (JKS), and
what Java's regular expressions have beyond those of Rust, such as look-ahead. Lines of the log, which begin with `WARN` or `ERROR`, are worded in
another way; `OTTLA_LOG=off` leaves them out.

## Tools
";

const TAIL: &str = "
`kafka-server-start.sh`, `kafka-server-stop.sh` and `kafka-storage.sh format` start, stop and format Apache Kafka itself: `ottla
serve` takes their place. `kafka-dump-log.sh --cluster-metadata-decoder` shows Ottla's metadata log and its snapshots;
`kafka-metadata-shell.sh` was not tried. The sections below are the files of `tests/subjects/tools/kafka_tools/cases`; those whose name begins with
`three` have three brokers on each side, the others one.
";

#[test]
fn tools_page_is_up_to_date() {
    let path = tests::dir().join("subjects/tools/kafka_tools/tools.md");
    let page = page(&all_files());
    if super::is_set("UPDATE") {
        std::fs::write(&path, &page).expect("writing the page");
    }
    let kept = std::fs::read_to_string(&path).unwrap_or_default();
    assert!(kept == page, "{} is not what the cases say: UPDATE=1 rewrites it", path.display());
}

fn page(files: &[File]) -> String {
    let mut page =
        format!("{HEAD}\n| tool | equal | differs | not yet | own tool |\n|---|---|---|---|---|\n");
    let mut counts: BTreeMap<&str, [usize; 4]> = BTreeMap::new();
    let mut sums = [0; 4];
    for case in files.iter().flat_map(|file| &file.cases) {
        let kind = match case.verdict {
            Verdict::Equal => 0,
            Verdict::Differs(_) => 1,
            Verdict::Later(_) => 2,
        };
        let of_tool = counts.entry(&case.command.words[0]).or_default();
        for counts in [of_tool, &mut sums] {
            counts[kind] += 1;
            counts[3] += usize::from(is_compared(case));
        }
    }
    for (tool, counts) in counts.into_iter().chain([("all", sums)]) {
        let script = if tool == "all" { tool.to_owned() } else { format!("`{tool}.sh`") };
        let [equal, differs, later, own] = counts;
        let own = if own == 0 { String::new() } else { own.to_string() };
        writeln!(page, "| {script} | {equal} | {differs} | {later} | {own} |").expect("writing to a string");
    }
    page.push_str(TAIL);
    for file in files {
        section(&mut page, file);
    }
    page
}

fn section(page: &mut String, file: &File) {
    write!(page, "\n## {}\n\n", file.name).expect("writing to a string");
    if file.tool.len() > 1 {
        write!(page, "`{}` and:\n\n", file.tool.join(" ")).expect("writing to a string");
    }
    page.push_str("| command line | |\n|---|---|\n");
    for case in &file.cases {
        let verdict = match &case.verdict {
            Verdict::Equal => format!("equal{}", apart_from(case.rules)),
            Verdict::Differs(why) => format!("**differs**: {why}"),
            Verdict::Later(why) => format!("**not yet**: {why}"),
        };
        let own = case.only_java.as_ref().filter(|_| TOOLS.contains(&&*case.command.words[0]));
        let own = own.map_or_else(String::new, |why| format!("; own tool not tried: {why}"));
        writeln!(page, "| `{}` | {verdict}{own} |", case.text.replace('|', "\\|"))
            .expect("writing to a string");
    }
}

/// Describes what the comparison ignores.
fn apart_from(rules: Rules) -> &'static str {
    match rules {
        Rules { code: true, .. } => ", the exit code",
        Rules { numbers: true, .. } => " but for numbers",
        Rules { sorted: true, .. } => ", in any order",
        _ => "",
    }
}
