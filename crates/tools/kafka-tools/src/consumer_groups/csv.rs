//! Offset reset plans as CSV: `[GROUP,]TOPIC,PARTITION,OFFSET`.

use std::collections::BTreeMap;

use crate::admin::Partition;
use crate::throwable::Throwable;

/// The offsets of each group.
pub(super) type Plans = BTreeMap<String, BTreeMap<Partition, i64>>;

/// Formats plans as CSV. With `is_single`, the group column is omitted.
pub(super) fn write(plans: &Plans, is_single: bool) -> String {
    let mut text = String::new();
    for (group, plan) in plans {
        for (partition, offset) in plan {
            if !is_single {
                text.push_str(&format!("{},", field(group)));
            }
            text.push_str(&format!("{},{},{offset}\n", field(&partition.topic), partition.index));
        }
    }
    text
}

fn field(text: &str) -> String {
    let is_plain = !text.contains([',', '"', '\n', '\r']) && !text.starts_with(' ');
    if is_plain { text.to_owned() } else { format!("\"{}\"", text.replace('"', "\"\"")) }
}

/// Parses CSV, also as a spreadsheet saves it. Lines without a group column apply to `group`.
pub(super) fn read(text: &str, group: Option<&str>) -> Result<Plans, Throwable> {
    let mut plans = Plans::new();
    for line in text.lines().filter(|line| !matches!(line.trim(), "sep=," | "sep=;" | "sep=")) {
        let mut fields = fields(line);
        let is_number = |field: &String| field.trim().parse::<i64>().is_ok();
        // `GROUP,7,0,` has lost its offset, and must not pass for `TOPIC,PARTITION,OFFSET`.
        let may_lack_offset = fields.len() == 4 && Some(&*fields[0]) == group && is_number(&fields[1]);
        while !may_lack_offset && fields.pop_if(|field| field.trim().is_empty()).is_some() {}
        let (group, place) = match (&fields[..], group) {
            ([], _) => continue,
            ([topic, partition, offset], Some(group)) => (group, [topic, partition, offset]),
            ([group, topic, partition, offset], _) => (&**group, [topic, partition, offset]),
            _ => return Err(unreadable(line)),
        };
        let [topic, partition, offset] = place;
        let number = |text: &String| text.trim().parse::<i64>().map_err(|_| unreadable(line));
        let index = i32::try_from(number(partition)?).map_err(|_| unreadable(line))?;
        let plan = plans.entry(group.to_owned()).or_default();
        plan.insert(Partition::new(topic, index), number(offset)?);
    }
    Ok(plans)
}

fn fields(line: &str) -> Vec<String> {
    let mut fields = vec![String::new()];
    let mut is_quoted = false;
    // A group's name may contain any of these, but the last two fields are numbers.
    let delimiter =
        line.trim_end_matches('\t').chars().rfind(|character| [',', ';', '\t'].contains(character));
    for character in line.chars() {
        match (character, fields.last_mut()) {
            ('"', _) => is_quoted = !is_quoted,
            _ if !is_quoted && Some(character) == delimiter => fields.push(String::new()),
            (_, Some(field)) => field.push(character),
            (_, None) => {}
        }
    }
    fields
}

fn unreadable(line: &str) -> Throwable {
    let message = format!("`{line}` is not TOPIC,PARTITION,OFFSET or GROUP,TOPIC,PARTITION,OFFSET");
    Throwable::new("java.io.IOException", message).in_runtime()
}

#[test]
fn plan_round_trips() {
    let plan = BTreeMap::from([(Partition::new("orders", 0), 3), (Partition::new("orders", 1), 5)]);
    let plans = Plans::from([("a, b".to_owned(), plan)]);
    assert_eq!(write(&plans, true), "orders,0,3\norders,1,5\n");
    assert_eq!(write(&plans, false), "\"a, b\",orders,0,3\n\"a, b\",orders,1,5\n");
    for is_single in [true, false] {
        assert_eq!(read(&write(&plans, is_single), Some("a, b")).unwrap(), plans);
    }
    assert!(read("orders,x,1", Some("g")).is_err() && read("orders,0,1", None).is_err());
}

#[test]
fn plan_is_read_as_a_spreadsheet_saves_it() {
    let clean = read("a;b,orders,0,3\n", None).unwrap();
    for text in ["sep=;\n\"a;b\";orders;0;3\n;;;\n", "a;b\torders\t0\t3\t\n", "a;b,orders,0,3,\n \n"] {
        assert_eq!(read(text, None).unwrap(), clean, "{text}");
    }
    assert!(read("g,7,0,\n", Some("g")).is_err());
}
