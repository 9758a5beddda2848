//! Compares `ottla sql` with `kcat | jq` on the same topic.

use std::fmt::Write as _;
use std::process::{Command, Stdio};
use std::time::Duration;

use anyhow::{Context as _, ensure};
use clap::Args;

use crate::clock;
use crate::server::{OttlaServer, end_after, end_on_interrupt, ottla_binary};

const LIMIT: Duration = Duration::from_secs(1_800);
/// The short wait spares kcat half a second at the end of the topic.
const KCAT: &str = "kcat -C -b \"$BROKER\" -t orders -e -q -X fetch.wait.max.ms=10";

/// A name, a statement, and a jq command with the same lines of output.
const QUESTIONS: [(&str, &str, &str); 3] = [
    (
        "group by",
        "select status, count(*) from orders group by 1",
        r#"jq -rn 'reduce inputs.status as $s ({}; .[$s] += 1) | to_entries[] | "\(.key),\(.value)"'"#,
    ),
    (
        "filter",
        "select id from orders where amount > 990 and customer.city = 'city-7'",
        r#"jq -r 'select(.amount > 990 and .customer.city == "city-7") | .id'"#,
    ),
    ("two columns of every record", "select id, status from orders", r#"jq -r '"\(.id),\(.status)"'"#),
];

#[derive(Debug, Args)]
pub(super) struct Sql {
    /// Number of JSON records, of about 200 bytes each
    #[arg(long, default_value_t = 1_000_000)]
    records: u64,
    /// Rounds in which both programs run in turn; the fastest run of each counts
    #[arg(long, default_value_t = 3)]
    rounds: u32,
}

impl Sql {
    pub(super) fn run(self) -> anyhow::Result<()> {
        end_on_interrupt()?;
        end_after(LIMIT);
        let (binary, server, dir) =
            (ottla_binary()?.canonicalize()?, OttlaServer::start()?, tempfile::tempdir()?);
        // Returns the seconds that a pipeline took, and its output.
        let shell = |script: &str, argument: &str| {
            let mut command = Command::new("bash");
            command.args(["-o", "pipefail", "-c", script, "bash", argument]).current_dir(dir.path());
            command.env("OTTLA", &binary).env("BROKER", server.address().to_string()).env("HOME", dir.path());
            let started = clock::now();
            let output = command.stderr(Stdio::inherit()).output().context("failed to run bash")?;
            ensure!(output.status.success(), "failed to run {script}: {}", output.status);
            Ok((started.elapsed().as_secs_f64(), String::from_utf8(output.stdout)?))
        };
        std::fs::write(dir.path().join("orders.json"), orders(self.records)?)?;
        shell(r#""$OTTLA" topic create orders --partitions 3 -q -b "$BROKER""#, "")?;
        shell(r#""$OTTLA" produce orders -q -b "$BROKER" < orders.json"#, "")?;

        println!("| {} records | ottla sql | kcat and jq | ratio |\n|---|---:|---:|---:|", self.records);
        for (name, statement, jq) in QUESTIONS {
            let (mut ours, mut theirs) = (f64::MAX, f64::MAX);
            for _ in 0..self.rounds.max(1) {
                let sql = shell(r#""$OTTLA" sql "$1" -o csv -q -b "$BROKER""#, statement)?;
                let pipeline = shell(&format!("{KCAT} | {jq}"), "")?;
                ensure!(
                    sorted(sql.1.lines().skip(1)) == sorted(pipeline.1.lines()),
                    "{name}: the results differ"
                );
                (ours, theirs) = (ours.min(sql.0), theirs.min(pipeline.0));
            }
            println!("| {name} | {ours:.2} s | {theirs:.2} s | {:.1} |", theirs / ours);
        }
        Ok(())
    }
}

fn sorted<'a>(lines: impl Iterator<Item = &'a str>) -> Vec<&'a str> {
    let mut lines: Vec<_> = lines.collect();
    lines.sort_unstable();
    lines
}

fn orders(count: u64) -> Result<String, std::fmt::Error> {
    let mut lines = String::new();
    for id in 0..count {
        let random = id.wrapping_mul(0x9e37_79b9_7f4a_7c15) >> 20;
        let status = ["open", "paid", "shipped", "returned"][(random % 4) as usize];
        let (cents, customer, city) = (random / 4 % 100_000, random % 9_973, random % 47);
        write!(lines, r#"{{"id":{id},"status":"{status}","amount":{}.{:02},"#, cents / 100, cents % 100)?;
        write!(
            lines,
            r#""customer":{{"id":{customer},"name":"customer-{customer}","city":"city-{city}"}},"#
        )?;
        writeln!(
            lines,
            r#""items":[{{"sku":"sku-{}","count":2}}],"note":"leave at the front door"}}"#,
            random % 500
        )?;
    }
    Ok(lines)
}
