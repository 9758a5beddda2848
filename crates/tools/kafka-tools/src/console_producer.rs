//! `kafka-console-producer.sh`: sends each line of standard input as a record.

mod input;
mod lines;
mod options;
mod send;

use crate::Tool;
use crate::connect::{check_bootstrap, properties, resolved, warn_of_unread};
use crate::console::Console;
use crate::end::{Outcome, Stop, caught, usage};
use crate::options::{Opt, Options};
use crate::text::pairs;
use crate::throwable::Throwable;
use lines::LineReader;
use options as opt;

pub(crate) const TOOL: Tool = Tool { name: "kafka-console-producer", options: opt::ALL, main };

const LINE_READER: &str = "org.apache.kafka.tools.LineMessageReader";

/// Renamed options, as pairs of the old and the new name.
const RENAMED: [(Opt, Opt); 3] = [
    (opt::PRODUCER_PROPERTY, opt::COMMAND_PROPERTY),
    (opt::PRODUCER_CONFIG, opt::COMMAND_CONFIG),
    (opt::PROPERTY, opt::READER_PROPERTY),
];
/// Options that map to producer properties. An option's default applies only if the property is not set.
const SETTINGS: [(Opt, &str); 11] = [
    (opt::TIMEOUT, "linger.ms"),
    (opt::REQUEST_REQUIRED_ACKS, "acks"),
    (opt::REQUEST_TIMEOUT_MS, "request.timeout.ms"),
    (opt::MESSAGE_SEND_MAX_RETRIES, "retries"),
    (opt::RETRY_BACKOFF_MS, "retry.backoff.ms"),
    (opt::SOCKET_BUFFER_SIZE, "send.buffer.bytes"),
    (opt::MAX_MEMORY_BYTES, "buffer.memory"),
    (opt::BATCH_SIZE, "batch.size"),
    (opt::MAX_PARTITION_MEMORY_BYTES, "batch.size"),
    (opt::METADATA_EXPIRY_MS, "metadata.max.age.ms"),
    (opt::MAX_BLOCK_MS, "max.block.ms"),
];

fn main(arguments: &[String], console: &mut Console) -> Outcome {
    let options = match Options::parse(opt::ALL, arguments) {
        Ok(options) => options,
        Err(error) => return usage(error.message()),
    };
    let done = check(&options, console).and_then(|()| run(&options, console));
    caught(done, |error| match error.is_about_options() {
        true => console.eprint_line(error.message()),
        false => console.eprint_text(error.trace()),
    })
}

fn check(options: &Options, console: &mut Console) -> Outcome {
    options.check_help("Writes each line of standard input to a topic.")?;
    options.require(&[opt::TOPIC])?;
    let both = |old: &Opt, new: &Opt| options.has(old) && options.has(new);
    for (old, new) in &RENAMED {
        if both(old, new) {
            return usage(format!("Options --{} and --{} cannot be specified together.", new.name, old.name));
        }
    }
    for (old, new) in RENAMED.iter().filter(|(old, _)| options.has(old)) {
        console.print_line(format!(
            "Warning: --{} is deprecated and will be removed in a future version. Use --{} instead.",
            old.name, new.name
        ));
    }
    if options.has(&opt::MAX_PARTITION_MEMORY_BYTES) {
        console.print_line(
            "Warning: --max-partition-memory-bytes is deprecated and will be removed in Apache Kafka 5.0. Use --batch-size \
             instead.",
        );
    }
    check_bootstrap(options.text_or_empty(&opt::BOOTSTRAP_SERVER)?)
}

/// Returns whichever of an option's two names was used.
fn renamed(options: &Options, new: Opt) -> Opt {
    let old = RENAMED.iter().find(|(old, one)| one.name == new.name && options.has(old));
    old.map_or(new, |(old, _)| *old)
}

fn run(options: &Options, console: &mut Console) -> Outcome {
    let class = options.text_or_empty(&opt::LINE_READER)?;
    if class != LINE_READER {
        return Err(Stop::Thrown(Throwable::new("java.lang.ClassNotFoundException", class)));
    }
    let mut input = properties(options.text(&opt::READER_CONFIG)?)?;
    for (key, value) in pairs(&options.all(&renamed(options, opt::READER_PROPERTY))?) {
        input.set(key, value);
    }
    let reader = LineReader::new(|key| input.get(key))?;
    warn_of_unread("reader", &input, console);
    let mut settings = properties(options.text(&renamed(options, opt::COMMAND_CONFIG))?)?;
    for (key, value) in pairs(&options.all(&renamed(options, opt::COMMAND_PROPERTY))?) {
        settings.set(key, value);
    }
    let codec = match options.text(&opt::COMPRESSION_CODEC)? {
        Some(codec) if !codec.is_empty() => codec,
        _ if options.has(&opt::COMPRESSION_CODEC) => "gzip",
        _ => "none",
    };
    // Java's tool overrides this property too, even without the option.
    if let Some(ignored) = settings.get("compression.type").filter(|given| *given != codec) {
        console.warn(&format!("ignoring compression.type={ignored}: use --compression-codec"));
    }
    settings.set("compression.type", codec);
    for (option, key) in &SETTINGS {
        if options.has(option) {
            settings.set(key, options.text_or_empty(option)?);
        } else if settings.iter().all(|(given, _)| given != *key) {
            settings.set(key, options.text_or_empty(option)?);
            settings.mark_read(key);
        }
    }
    let producer = send::SendOptions {
        bootstrap: options.text_or_empty(&opt::BOOTSTRAP_SERVER)?,
        topic: options.text_or_empty(&opt::TOPIC)?,
        is_sync: options.has(&opt::SYNC),
        settings: resolved(settings)?,
    };
    send::send(producer, reader, console)
}
