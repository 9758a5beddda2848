//! Normalizes output by replacing broker-specific IDs, times, ports and paths.

use std::sync::LazyLock;

use regex::{Captures, Regex};

use super::cases::Rules;
use super::runner::Answer;

/// The addresses and paths of one side.
pub(super) struct Names {
    /// The addresses of its brokers.
    pub(super) bootstrap: String,
    pub(super) dir: String,
    /// Each broker's log directory.
    pub(super) logs: Vec<String>,
}

/// Normalized output, as it is compared and recorded.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct NormalizedOutput {
    pub(super) code: i64,
    pub(super) out: Vec<String>,
    pub(super) err: Vec<String>,
}

pub(super) fn normal(answer: &Answer, names: &Names, rules: Rules) -> NormalizedOutput {
    let lines = |text: &str| if rules.code { Vec::new() } else { lines(text, names, rules) };
    NormalizedOutput { code: answer.code, out: lines(&answer.out), err: lines(&answer.err) }
}

fn lines(text: &str, names: &Names, rules: Rules) -> Vec<String> {
    let text = text.replace(&names.bootstrap, "{bootstrap}");
    let ports = names.bootstrap.split(',').map(|address| address.rsplit(':').next().expect("a port"));
    let ports = ports.collect::<Vec<_>>().join("|");
    // Only after the host, because a port can equal another number in the output, such as a timeout of 30000 ms.
    let port_column = regex(&format!("(127[.]0[.]0[.]1 +)({ports})(?-u:\\b)"));
    let text = port_column.replace_all(&text, "${1}{port}").into_owned();
    let text = names.logs.iter().fold(text, |text, log| text.replace(log, "{log}"));
    let text = text.replace(&names.dir, "{dir}");
    let is_frame = |line: &&str| line.starts_with("\tat ") || line.starts_with("\t... ");
    let mut lines: Vec<String> = text
        .lines()
        // The list of a tool's options says nothing about a broker.
        .take_while(|line| !line.starts_with("Option    "))
        .filter(|line| !is_frame(line))
        .flat_map(|line| if rules.json { json(line) } else { vec![line.to_owned()] })
        .map(|line| words(&line, rules))
        .collect();
    if rules.sorted {
        // A separator precedes every line but the first.
        lines.iter_mut().for_each(|line| *line = line.trim_start().to_owned());
        lines.sort_unstable();
    }
    lines
}

/// Matches a delegation token's HMAC: 64 bytes in base64.
static HMAC: LazyLock<Regex> = LazyLock::new(|| regex("[A-Za-z0-9+/]{86}=="));

/// Returns the ID and HMAC from a table that has exactly one delegation token.
pub(super) fn delegation_token(text: &str) -> Option<[String; 2]> {
    let columns = text.lines().map(|line| line.split_whitespace().take(2).collect::<Vec<_>>());
    let mut rows = columns.filter(|row| row.get(1).is_some_and(|hmac| HMAC.is_match(hmac)));
    let (row, None) = (rows.next()?, rows.next()) else { return None };
    Some([row[0].to_owned(), row[1].to_owned()])
}

fn words(line: &str, rules: Rules) -> String {
    static UUID: LazyLock<Regex> =
        LazyLock::new(|| regex("[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}"));
    static ID: LazyLock<Regex> = LazyLock::new(|| regex("(TopicId: )?([A-Za-z0-9_-]{22,})"));
    static DATE: LazyLock<Regex> = LazyLock::new(|| {
        regex("202[0-9]-[0-9]{2}-[0-9]{2}([T ][0-9]{2}:[0-9]{2}(:[0-9]{2}([.,:][0-9]+)?)?)?([+][0-9]{4}|Z)?")
    });
    // Recent millisecond timestamps. The records that cases write are older.
    static TIME: LazyLock<Regex> = LazyLock::new(|| regex("[0-9]+"));
    // The controller's port.
    static PORT: LazyLock<Regex> = LazyLock::new(|| regex("127[.]0[.]0[.]1:[0-9]{4,5}"));
    // Client IDs end with a per-process counter.
    static CLIENT: LazyLock<Regex> = LazyLock::new(|| regex("(clientId=[A-Za-z0-9._-]*-)[0-9]+"));
    // The features epoch, which is an offset in the metadata log.
    static EPOCH: LazyLock<Regex> = LazyLock::new(|| regex("( |\\t)Epoch: [0-9]+"));
    // The JVM lists the getters of the verifiable producer's events in no fixed order.
    static GETTERS: LazyLock<Regex> = LazyLock::new(|| {
        regex(
            r#"("name":"producer_send_success".*?)(?:(,"offset":-?[0-9]+)|(,"topic":"[^"]*")|(,"partition":[0-9]+)){3}"#,
        )
    });
    static NUMBER: LazyLock<Regex> = LazyLock::new(|| regex("-?[0-9]+([.,][0-9]+)*(E-?[0-9]+)?|NaN"));
    static SPACES: LazyLock<Regex> = LazyLock::new(|| regex(" {2,}"));
    let line = HMAC.replace_all(line, "{hmac}");
    let line = UUID.replace_all(&line, "{uuid}");
    let line = ID.replace_all(&line, |found: &Captures<'_>| {
        let head = found.get(1).map_or("", |head| head.as_str());
        let is_id = !head.is_empty() || is_id(&found[2]);
        if is_id { format!("{head}{{id}}") } else { found[0].to_owned() }
    });
    let line = DATE.replace_all(&line, "{date}");
    let line = TIME.replace_all(&line, |found: &Captures<'_>| {
        let is_now = found[0].len() == 13 && ["17", "18"].contains(&&found[0][..2]);
        if is_now { "{time}".to_owned() } else { found[0].to_owned() }
    });
    let line = PORT.replace_all(&line, "127.0.0.1:{port}");
    let line = CLIENT.replace_all(&line, "${1}N");
    let line = EPOCH.replace_all(&line, "${1}Epoch: N");
    let line = GETTERS.replace_all(&line, "${1}${2}${3}${4}");
    let line = if rules.numbers { NUMBER.replace_all(&line, "N") } else { line };
    let line = if rules.columns { SPACES.replace_all(line.trim_end(), " ") } else { line };
    configs_in_order(&line)
}

/// Sorts the configurations, which TopicCommand prints in the broker's hash map order.
fn configs_in_order(line: &str) -> String {
    let Some((head, configs)) = line.split_once("\tConfigs: ") else { return line.to_owned() };
    // Values can contain commas too.
    let mut pairs: Vec<String> = Vec::new();
    for part in configs.split(',') {
        match pairs.last_mut() {
            Some(last) if !part.contains('=') => {
                last.push(',');
                last.push_str(part);
            }
            _ => pairs.push(part.to_owned()),
        }
    }
    pairs.sort_unstable();
    format!("{head}\tConfigs: {}", pairs.join(","))
}

/// Detects 16 random bytes in base64. One ID in forty has only letters, and is recognized by having more
/// capitals than a name of that length.
fn is_id(word: &str) -> bool {
    let count = |is: fn(&char) -> bool| word.chars().filter(is).count();
    let capitals = count(char::is_ascii_uppercase);
    let is_spelt = count(char::is_ascii_alphabetic) == word.len();
    word.len() == 22 && count(char::is_ascii_lowercase) > 0 && capitals > if is_spelt { 5 } else { 0 }
}

/// Pretty-prints a line of JSON with its arrays sorted.
fn json(line: &str) -> Vec<String> {
    match serde_json::from_str::<serde_json::Value>(line) {
        Ok(mut value) if value.is_object() || value.is_array() => {
            sort(&mut value);
            let text = serde_json::to_string_pretty(&value).expect("a value");
            text.lines().map(ToOwned::to_owned).collect()
        }
        _ => vec![line.to_owned()],
    }
}

fn sort(value: &mut serde_json::Value) {
    match value {
        serde_json::Value::Array(items) => {
            items.iter_mut().for_each(sort);
            items.sort_by_key(ToString::to_string);
        }
        serde_json::Value::Object(fields) => fields.values_mut().for_each(sort),
        _ => {}
    }
}

fn regex(pattern: &str) -> Regex {
    Regex::new(pattern).expect("a pattern")
}

#[test]
fn ids_times_ports_and_paths_are_replaced() {
    let logs = vec!["/tmp/b".into()];
    let names = Names { bootstrap: "127.0.0.1:4711,127.0.0.1:4712".into(), dir: "/tmp/a".into(), logs };
    let shown = |text: &str, rules| lines(text, &names, rules).join("/");
    let rules = Rules::default();
    assert_eq!(shown("vJyT2VYrS0aDk3sXcR0hOw TopicId: vJyTVYrSaDkscRxhOwabcd", rules), "{id} TopicId: {id}");
    assert_eq!(shown("T\tConfigs: b=1,a=x,y", rules), "T\tConfigs: a=x,y,b=1");
    assert_eq!(shown("oNCgsPKVRrCRCKzZiqrfiw", rules), "{id}");
    for name in ["a-topic-of-22-characters", "ControllerRegistration"] {
        assert_eq!(shown(name, rules), name);
    }
    assert_eq!(shown("m-0f0e0d0c-0000-4000-8000-0123456789ab", rules), "m-{uuid}");
    assert_eq!(
        shown("at 2026-11-24 23:39:04:123, 1795000000000 1000000000001", rules),
        "at {date}, {time} 1000000000001"
    );
    assert_eq!(
        shown("127.0.0.1:4711,127.0.0.1:4712 127.0.0.1 4712 ms=4712 /tmp/a/x /tmp/b/y", rules),
        "{bootstrap} 127.0.0.1 {port} ms=4712 {dir}/x {log}/y"
    );
    assert_eq!(shown("a\n\tat X.java\nb", rules), "a/b");
    assert_eq!(
        shown(r#"{"name":"producer_send_success","key":null,"partition":1,"offset":-1,"topic":"t"}"#, rules),
        r#"{"name":"producer_send_success","key":null,"offset":-1,"topic":"t","partition":1}"#
    );
    assert_eq!(
        shown("b   1\na 2.5", Rules { sorted: true, columns: true, numbers: true, ..rules }),
        "a N/b N"
    );
    assert_eq!(shown("[2,1]", Rules { json: true, ..rules }), "[/  1,/  2/]");
}
