//! Exposes the metrics that clients have pushed, in Prometheus format.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use metric_catalog::catalog::NAMES_WITHHELD;
use metric_catalog::families::{escaped, number};
use metric_catalog::names::{Audience, Named};
use model::Uuid;
use pushed_metrics::{Attribute, Client};
use timebase::Monotonic;

use crate::{Monitoring, Viewer};

/// Info metric: always 1, with the client's details as labels.
const INFO: &str = "ottla_telemetry_client_info";
const LOST: &str = "ottla_telemetry_lost_total";

/// Values by formatted label set, which must be unique per sample.
type Samples = BTreeMap<String, f64>;

#[derive(Default)]
struct Family {
    is_counter: bool,
    samples: Samples,
}

/// Renders the clients' latest metrics that `viewer` may see as Prometheus text.
pub fn clients(viewer: &Viewer, monitoring: Option<&Monitoring>, now: Monotonic) -> String {
    let Some(monitoring) = monitoring else { return String::new() };
    let (mut clients, lost) = monitoring.telemetry.clients(now);
    let has_withheld =
        viewer.audience(&monitoring.node).is_some_and(|mut it| withhold(&mut clients, &mut *it));
    let mut text = encode(&clients);
    let name = NAMES_WITHHELD.name;
    let help = NAMES_WITHHELD.help.trim();
    let _ = writeln!(text, "# HELP {name} {help}\n# TYPE {name} gauge\n{name} {}", u8::from(has_withheld));
    let _ = write!(
        text,
        "# HELP {LOST} Client telemetry samples dropped because the store was full.\n# TYPE {LOST} \
         counter\n{LOST} {lost}\n"
    );
    text
}

/// Removes the clients and values that name something which `audience` may not describe. Returns whether there were any.
fn withhold(clients: &mut Vec<(Uuid, Client)>, audience: &mut dyn Audience) -> bool {
    let sees_clients = audience.may_describe(Named::Cluster);
    let mut has_withheld = false;
    let mut admits = |attributes: &[Attribute]| {
        let mut named =
            attributes.iter().filter_map(|(name, value)| Named::by_label(&identifier(name), value));
        let is_allowed = sees_clients && named.all(|it| audience.may_describe(it));
        has_withheld |= !is_allowed;
        is_allowed
    };
    clients.retain_mut(|(_, client)| {
        client.points.retain(|point| admits(&point.attributes));
        admits(&client.resource)
    });
    has_withheld
}

fn encode(clients: &[(Uuid, Client)]) -> String {
    let mut families: BTreeMap<String, Family> = BTreeMap::new();
    let mut info = Samples::new();
    for (id, client) in clients {
        let id = id.to_string();
        let details = &client.details;
        let own = [("client_instance_id", &*id), ("client_id", &*details.client_id)];
        let more = [
            ("software_name", &*details.software_name),
            ("software_version", &*details.software_version),
            ("address", &*details.address),
        ];
        info.insert(labels(own.into_iter().chain(more), &client.resource), 1.0);
        for point in &client.points {
            let family = families.entry(identifier(&point.name)).or_default();
            family.is_counter = point.is_counter;
            family.samples.insert(labels(own.into_iter(), &point.attributes), point.value);
        }
    }
    let mut text = String::new();
    let head = "Always 1. The labels describe a client that pushes telemetry.";
    push_family(&mut text, INFO, head, Family { is_counter: false, samples: info });
    for (name, family) in families {
        push_family(&mut text, &name, "Reported by clients.", family);
    }
    text
}

fn push_family(text: &mut String, name: &str, help: &str, Family { is_counter, samples }: Family) {
    if samples.is_empty() {
        return;
    }
    let kind = if is_counter { "counter" } else { "gauge" };
    let _ = writeln!(text, "# HELP {name} {help}\n# TYPE {name} {kind}");
    for (labels, value) in samples {
        let _ = writeln!(text, "{name}{{{labels}}} {}", number(value));
    }
}

/// Formats a label set. Clients choose their attribute names freely, so duplicates are dropped.
fn labels<'a>(own: impl Iterator<Item = (&'a str, &'a str)>, attributes: &'a [Attribute]) -> String {
    let mut all: BTreeMap<String, &str> = BTreeMap::new();
    let pushed = attributes.iter().map(|(name, value)| (&**name, &**value));
    for (name, value) in own.chain(pushed) {
        all.entry(identifier(name)).or_insert(value);
    }
    let mut text = String::new();
    for (name, value) in all {
        text.push_str(if text.is_empty() { "" } else { "," });
        text.push_str(&name);
        text.push_str("=\"");
        escaped(&mut text, value);
        text.push('"');
    }
    text
}

/// Converts a name to a Prometheus identifier: `org.apache.kafka.x` becomes `org_apache_kafka_x`.
fn identifier(name: &str) -> String {
    let fits = |character: char| character.is_ascii_alphanumeric() || character == '_';
    let mut text: String =
        name.chars().map(|character| if fits(character) { character } else { '_' }).collect();
    if text.chars().next().is_none_or(|first| first.is_ascii_digit()) {
        text.insert(0, '_');
    }
    text
}

#[cfg(test)]
mod tests {
    use pushed_metrics::{Caller, Details, Point, Pushed, Receiver};

    use super::*;

    #[test]
    fn client_metrics_are_labelled_by_client_and_deduplicated() {
        let mut receiver = Receiver::new(1000);
        let id = Uuid::from_u128(1 << 100);
        let details = Details { client_id: "app \"1\"\n".to_owned(), ..Details::default() };
        receiver.subscribe(id, Caller { connection: 1, details }, Monotonic(0)).unwrap();
        let point = |name: &str, value| Point {
            name: name.to_owned(),
            attributes: vec![
                ("client.id".to_owned(), "lie".to_owned()),
                ("topic".to_owned(), "t".to_owned()),
            ],
            value,
            is_counter: true,
            is_delta: false,
        };
        let pushed = Pushed { points: vec![point("a.b", 1.0), point("a_b", 2.0)], ..Pushed::default() };
        receiver.keep(id, Ok(pushed));
        let clients: Vec<_> =
            receiver.clients(Monotonic(0)).map(|(id, client)| (id, client.clone())).collect();
        let text = encode(&clients);
        let expected = format!(
            "# TYPE a_b counter\na_b{{client_id=\"app \\\"1\\\"\\n\",client_instance_id=\"{id}\",topic=\"t\"}} 2\n"
        );
        assert!(text.ends_with(&expected), "{text}");
        assert_eq!(identifier("9 lives"), "_9_lives");
    }

    #[test]
    fn a_value_needs_describe_on_the_cluster_and_on_its_group_and_topic() {
        #[derive(Debug)]
        struct Denied(Named<'static>);
        impl Audience for Denied {
            fn may_describe(&mut self, named: Named<'_>) -> bool {
                named != self.0
            }
        }
        let mut receiver = Receiver::new(1000);
        let id = Uuid::from_u128(1 << 100);
        receiver.subscribe(id, Caller { connection: 1, details: Details::default() }, Monotonic(0)).unwrap();
        let point = |topic: &str| Point {
            name: "rate".to_owned(),
            attributes: vec![("topic".to_owned(), topic.to_owned())],
            value: 1.0,
            is_counter: false,
            is_delta: false,
        };
        let resource = vec![("group.id".to_owned(), "g".to_owned())];
        receiver.keep(id, Ok(Pushed { resource, points: vec![point("a"), point("b")], lost: 0 }));
        for (denied, expected) in [
            (Named::Topic("other"), (false, Some(2))),
            (Named::Topic("a"), (true, Some(1))),
            (Named::Group("g"), (true, None)),
            (Named::Cluster, (true, None)),
        ] {
            let mut clients = receiver.clients(Monotonic(0)).map(|(id, it)| (id, it.clone())).collect();
            let has_withheld = withhold(&mut clients, &mut Denied(denied));
            assert_eq!(
                (has_withheld, clients.first().map(|(_, it)| it.points.len())),
                expected,
                "{denied:?}"
            );
        }
    }
}
