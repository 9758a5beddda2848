//! `kafka-delete-records.sh`: deletes the records of partitions before an offset.

mod options;

use std::collections::BTreeMap;

use crate::Tool;
use crate::admin::{Admin, Partition};
use crate::connect::{admin, properties, wait};
use crate::console::Console;
use crate::end::{Outcome, caught};
use crate::options::Options;
use crate::text::{duplicates, join};
use crate::throwable::Throwable;
use crate::{files, json};
use options as opt;

pub(crate) const TOOL: Tool = Tool { name: "kafka-delete-records", options: opt::ALL, main };

fn main(arguments: &[String], console: &mut Console) -> Outcome {
    let done = run(arguments, console);
    caught(done, |error| {
        console.eprint_line(error.message());
        console.eprint_line(error.trace());
    })
}

fn run(arguments: &[String], console: &mut Console) -> Outcome {
    let options = Options::parse(opt::ALL, arguments)?;
    let about = "Deletes the records before a given offset.";
    options.check_help(about)?;
    options.require(&[opt::BOOTSTRAP_SERVER, opt::OFFSET_JSON_FILE])?;
    let properties = properties(options.text(&opt::COMMAND_CONFIG)?)?;
    let admin = admin(properties, options.text_or_empty(&opt::BOOTSTRAP_SERVER)?, "adminclient-1")?;
    let before = offsets(&files::read(options.text_or_empty(&opt::OFFSET_JSON_FILE)?)?)?;
    wait(delete(&before, &admin, console))
}

/// Parses `{"version":1,"partitions":[{"topic":"orders","partition":0,"offset":3}]}`.
fn offsets(text: &str) -> Result<BTreeMap<Partition, i64>, Throwable> {
    let file = json::parse_or_refuse(text)?;
    json::check_version(&file)?;
    let partitions =
        file.get("partitions").ok_or_else(|| json::operation_failed("Missing partitions field"))?;
    let mut offsets = Vec::new();
    for one in json::items(partitions)? {
        let topic = json::text(json::field(one, "topic")?)?;
        let index = json::integer(json::field(one, "partition")?)?;
        offsets.push((Partition { topic, index }, json::long(json::field(one, "offset")?)?));
    }
    let doubled = duplicates(&offsets.iter().map(|(partition, _)| partition.clone()).collect::<Vec<_>>());
    if doubled.is_empty() {
        return Ok(offsets.into_iter().collect());
    }
    let message = format!("Offset json file contains duplicate topic partitions: {}", join(doubled, ","));
    Err(Throwable::new("org.apache.kafka.tools.AdminCommandFailedException", message))
}

async fn delete(before: &BTreeMap<Partition, i64>, admin: &Admin, console: &mut Console) -> Outcome {
    console.print_line("Executing records delete operation");
    let deleted = admin.delete_records(before).await?;
    console.print_line("Records delete operation completed:");
    for (partition, start) in &deleted {
        console.print_line(match start {
            Ok(start) => format!("partition: {partition}\tlow_watermark: {start}"),
            Err(error) => format!("partition: {partition}\terror: {error}"),
        });
    }
    Ok(())
}
