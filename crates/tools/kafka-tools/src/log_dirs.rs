//! `kafka-log-dirs.sh`: prints the contents of brokers' log directories as one line of JSON.

mod options;

use model::ErrorCode;
use protocol::messages::describe_log_dirs::DescribeLogDirsResult;

use crate::Tool;
use crate::admin::Admin;
use crate::connect::{admin, properties, wait};
use crate::console::Console;
use crate::end::{Outcome, caught};
use crate::options::{Opt, Options};
use crate::text::{integer, join};
use crate::throwable::{Throwable, check};
use options as opt;

pub(crate) const TOOL: Tool = Tool { name: "kafka-log-dirs", options: opt::ALL, main };

/// The exception class whose errors are printed without a trace.
const TERSE: &str = "org.apache.kafka.tools.TerseException";

fn main(arguments: &[String], console: &mut Console) -> Outcome {
    let done = run(arguments, console);
    caught(done, |error| {
        console.eprint_line(error.message());
        if !error.is(TERSE) {
            console.eprint_line(error.trace());
        }
    })
}

fn run(arguments: &[String], console: &mut Console) -> Outcome {
    let options = Options::parse(opt::ALL, arguments)?;
    options.check_help("Prints the disk usage of replicas by log directory.")?;
    options.require(&[opt::BOOTSTRAP_SERVER, opt::DESCRIBE])?;
    let properties = properties(options.text(&opt::COMMAND_CONFIG)?)?;
    let admin = admin(properties, options.text_or_empty(&opt::BOOTSTRAP_SERVER)?, "log-dirs-tool")?;
    let topics = list(&options, &opt::TOPIC_LIST)?;
    let brokers = list(&options, &opt::BROKER_LIST)?;
    wait(describe(&topics, &brokers, &admin, console))
}

fn list<'a>(options: &'a Options, option: &Opt) -> Result<Vec<&'a str>, Throwable> {
    Ok(options.text_or_empty(option)?.split(',').filter(|item| !item.is_empty()).collect())
}

async fn describe(topics: &[&str], brokers: &[&str], admin: &Admin, console: &mut Console) -> Outcome {
    let known: Vec<i32> = admin.nodes().await?.iter().map(|node| node.id).collect();
    let mut requested = brokers.iter().map(|id| integer(id)).collect::<Result<Vec<_>, _>>()?;
    requested.sort_unstable();
    requested.dedup();
    let missing: Vec<&i32> = requested.iter().filter(|id| !known.contains(id)).collect();
    if !missing.is_empty() {
        let message = format!(
            "ERROR: The given brokers do not exist from --broker-list: {}. Current existent brokers: {}",
            join(missing, ","),
            join(&known, ",")
        );
        return Err(Throwable::new(TERSE, message).into());
    }
    let chosen = if requested.is_empty() { known } else { requested };
    console.print_line("Querying brokers for log directories information");
    let mut shown = Vec::new();
    for id in &chosen {
        let dirs = admin.log_dirs(*id).await.map_err(Throwable::in_execution)?;
        let dirs = join(dirs.iter().map(|dir| directory(dir, topics)), ",");
        shown.push(format!("{{\"broker\":{id},\"logDirs\":[{dirs}]}}"));
    }
    console.print_line(format!("Received log directory information from brokers {}", join(&chosen, ",")));
    console.print_line(format!("{{\"brokers\":[{}],\"version\":1}}", shown.join(",")));
    Ok(())
}

fn directory(dir: &DescribeLogDirsResult, topics: &[&str]) -> String {
    let text = |text: &str| serde_json::Value::from(text).to_string();
    let mut partitions = Vec::new();
    for topic in dir.topics.iter().filter(|topic| topics.is_empty() || topics.contains(&&*topic.name)) {
        for one in &topic.partitions {
            partitions.push(format!(
                "{{\"partition\":{},\"size\":{},\"offsetLag\":{},\"isFuture\":{}}}",
                text(&format!("{}-{}", topic.name, one.partition_index)),
                one.partition_size,
                one.offset_lag,
                one.is_future_key
            ));
        }
    }
    let error = match ErrorCode::from_code(dir.error_code) {
        ErrorCode::None => "null".to_owned(),
        _ => check(dir.error_code, None).err().map_or_else(String::new, |error| text(error.class())),
    };
    format!(
        "{{\"partitions\":[{}],\"error\":{error},\"logDir\":{}}}",
        partitions.join(","),
        text(&dir.log_dir)
    )
}
