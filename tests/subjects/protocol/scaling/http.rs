//! Checks that no HTTP request and no private API costs more than its size justifies, on a broker with little memory.
//!
//! Every route gets URLs and bodies of several shapes, each in three sizes. The fields of a body come from the route's own error
//! messages and from [`EXAMPLES`]. `OTTLA_SCALING` selects cases, as in the parent module.

use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::{Ipv4Addr, SocketAddr, TcpStream};

use protocol::balancing::BalancingRequest;
use protocol::diagnostics::DiagnosticsRequest;
use protocol::header::encode_request;
use protocol::schema_registry::SchemaRegistryRequest;
use protocol::{Message, Str};
use regex::Regex;
use tests::broker_process::BrokerProcess;
use tests::ports::free_ports;

use super::fixture::TIMEOUT;
use super::meter::{Cost, observe};
use super::routes::{self, NAME};
use super::{ATTEMPTS, CPU_NOISE, GROWTH_MAX};

/// The broker aborts if its heap exceeds this.
const DATA_BYTES_MAX: u64 = 512 << 20;
const BUDGET_BYTES: u64 = 64 << 20;
const BODY_BYTES: [usize; 3] = [9_000, 90_000, 900_000];
const URL_BYTES: [usize; 3] = [150, 1_500, 15_000];
const METHODS: [&str; 4] = ["GET", "POST", "PUT", "DELETE"];
/// The parameters whose values are parsed.
const PARAMETERS: [&str; 4] = ["filter", "sql", "text", "at"];
const SCHEMA: &str = r#"{"schema":"\"string\""}"#;
/// Bodies that pass validation, by a part of their path. The text between the tildes is repeated.
const EXAMPLES: &[(&str, &str)] = &[
    ("/acls", r#"[~{"principal":"User:a","may":true,"operation":"read","kind":"topic","name":"t"}~]"#),
    ("/messages", r#"{"value":"1","headers":[~["a","b"]~]}"#),
    ("/move", r#"{"brokers":[~1~]}"#),
    ("/quotas", r#"{"for":[~{"type":"user","name":"a"}~],"limits":{"producer_byte_rate":1e9}}"#),
    ("/reset", r#"[~{"topic":"t","partition":0,"from":0,"to":0}~]"#),
    ("/reset", r#"{"to":"offset","value":[~{"":0}~]}"#),
    ("/subjects/", r#"{"schema":"\"string\"","references":[~{"name":"a","subject":"t","version":1}~]}"#),
    ("/subjects/", r#"{"schema":"\"string\"","metadata":{"sensitive":[~"a"~]}}"#),
    ("/subjects/", r#"{"schema":"[~\"int\"~]"}"#),
];

/// Builds a part of a request of about the given size.
type Shape = Box<dyn Fn(usize) -> String>;
/// Sends a request of about the given size, and returns its cost.
type Request<'a> = &'a dyn Fn(usize) -> Cost;

struct Run {
    broker: BrokerProcess,
    filter: String,
    cases: usize,
    failures: Vec<String>,
}

#[test]
#[ignore = "tier 2: slow"]
fn http_routes_and_private_apis_stay_within_the_memory_budget() {
    let registry = SocketAddr::from((Ipv4Addr::LOCALHOST, free_ports(1)));
    let settings = [
        &format!("ottla.memory.budget.bytes={BUDGET_BYTES}"),
        &format!("ottla.registry.listener={registry}"),
        "ottla.console.listener=127.0.0.1:0",
        "log.flush.interval.messages=9223372036854775807",
    ];
    let broker = BrokerProcess::start_with_limit(&format!("--data={DATA_BYTES_MAX}"), &settings);
    let (console, status) = (broker.console_address().unwrap(), broker.metrics_address().unwrap());
    broker.ottla(&["topic", "create", NAME]).succeeds();
    broker.ottla(&["produce", NAME, "--value", "1"]).succeeds();
    broker.client().commit_offset(NAME, NAME, 0, 0);
    let filter = std::env::var("OTTLA_SCALING").unwrap_or_default();
    let mut run = Run { broker, filter, cases: 0, failures: Vec::new() };
    for (address, paths, routes_min) in
        [(console, routes::console(), 70), (registry, routes::registry(), 35), (status, routes::status(), 10)]
    {
        let mut routes = 0;
        for method in METHODS {
            let registered = ask(registry, "POST", &format!("/subjects/{NAME}/versions"), SCHEMA);
            assert!(method != "GET" || registered.unwrap().0 == 200);
            for path in paths.iter().filter(|path| exists(address, method, path)) {
                run.check_route(address, method, path, address == registry);
                routes += 1;
            }
        }
        assert!(routes >= routes_min, "only {routes} routes were found among {paths:?}");
    }
    run.check_private_apis();
    println!("{} cases", run.cases);
    assert!(run.failures.is_empty(), "\n{}", run.failures.join("\n"));
    assert!(!run.broker.has_logged("panicked"));
}

impl Run {
    fn check_route(&mut self, address: SocketAddr, method: &str, path: &str, is_registry: bool) {
        let pid = self.broker.pid();
        let send = |target: &str, body: &str| {
            observe(pid, || ask(address, method, target, body).map(|(_, body)| body.len()))
        };
        for (name, target) in targets(path) {
            self.check(&format!("{method} {path} {name}"), URL_BYTES, &|bytes| send(&target(bytes), "{}"));
        }
        if !matches!(method, "POST" | "PUT") {
            return;
        }
        let kafka = self.broker.address();
        for (name, body) in bodies(path, &fields(address, method, path, is_registry)) {
            self.check(&format!("{method} {path} {name}"), BODY_BYTES, &|bytes| send(path, &body(bytes)));
            if is_registry && path.ends_with("/versions") {
                self.check(&format!("SchemaRegistry {method} {path} {name}"), BODY_BYTES, &|bytes| {
                    let (method, target, body) = (method.into(), path.into(), body(bytes).into());
                    call(pid, kafka, &SchemaRegistryRequest { method, target, body, ..Default::default() })
                });
            }
        }
    }

    fn check_private_apis(&mut self) {
        const ENTRIES: [usize; 3] = [200, 2_000, 20_000];
        let (pid, kafka) = (self.broker.pid(), self.broker.address());
        for section in ["history", "lag-history", "metrics", "log", "console-session", "unknown"] {
            self.check(&format!("Diagnostics {section}"), ENTRIES, &|entries| {
                let names = (0..entries).map(|index| Str::from(index.to_string())).collect();
                call(pid, kafka, &DiagnosticsRequest { section: section.into(), names, ..Default::default() })
            });
        }
        for operation in 0..8 {
            self.check(&format!("Balancing {operation}"), [90, 900, 9_000], &|entries| {
                let node_ids = (100..).take(entries).collect();
                call(pid, kafka, &BalancingRequest { operation, node_ids, ..Default::default() })
            });
        }
        self.check("SchemaRegistry target", URL_BYTES, &|bytes| {
            let target = format!("/subjects?{}", "a&".repeat(bytes / 2)).into();
            call(pid, kafka, &SchemaRegistryRequest { method: "GET".into(), target, ..Default::default() })
        });
    }

    fn check(&mut self, name: &str, sizes: [usize; 3], send: Request<'_>) {
        if !name.contains(&self.filter) {
            return;
        }
        self.cases += 1;
        let mut failure = None;
        for _ in 0..ATTEMPTS {
            let costs = sizes.map(send);
            println!("{name}: {} | {} | {}", costs[0], costs[1], costs[2]);
            assert!(self.broker.is_running(), "{name}: the broker has died");
            // The allocator keeps freed memory, so a second attempt would hide growth.
            if let Some(cost) = costs.iter().find(|cost| cost.memory_growth_bytes > BUDGET_BYTES) {
                failure = Some(format!("anonymous memory grew by {} MiB", cost.memory_growth_bytes >> 20));
                break;
            }
            failure = check_growth(&costs).err();
            if failure.is_none() {
                break;
            }
        }
        self.failures.extend(failure.map(|failure| format!("{name}: {failure}")));
    }
}

fn check_growth(costs: &[Cost; 3]) -> Result<(), String> {
    // A server may close the connection while a request beyond its limit is still being sent.
    if costs[0].response_bytes.is_none() {
        return Err("the connection was closed without a response".to_owned());
    }
    match costs.windows(2).find(|pair| pair[1].cpu > GROWTH_MAX * pair[0].cpu + CPU_NOISE) {
        Some(pair) => Err(format!("CPU time grew from {:.1?} to {:.1?}", pair[0].cpu, pair[1].cpu)),
        None => Ok(()),
    }
}

/// Repeats the text between the tildes of `template`, with commas, until it has about `bytes`.
fn repeated(template: String) -> Shape {
    Box::new(move |bytes| {
        let [before, entry, after] = template.split('~').collect::<Vec<_>>()[..] else { unreachable!() };
        format!("{before}{}{entry}{after}", format!("{entry},").repeat(bytes / (entry.len() + 1)))
    })
}

fn targets(path: &str) -> Vec<(String, Shape)> {
    let mut shapes = vec![("many parameters".to_owned(), repeated(format!("{path}?~&a=1~")))];
    let segments: Vec<&str> = path.split('/').map(|it| if it == NAME { "~t~" } else { it }).collect();
    if segments.iter().filter(|it| **it == "~t~").count() == 1 {
        shapes.push(("long name".to_owned(), repeated(segments.join("/"))));
    }
    if ["/messages", "/search", "/plan", "/export", "/tail"].iter().any(|end| path.ends_with(end)) {
        shapes.extend(
            PARAMETERS.map(|name| (format!("long {name}"), repeated(format!("{path}?{name}=~0:0~")))),
        );
    }
    shapes
}

fn bodies(path: &str, fields: &[String]) -> Vec<(String, Shape)> {
    let nested = format!("{}0{}", r#"{"":"#.repeat(100), "}".repeat(100));
    let values =
        [("nested", format!("[~{nested}~]")), ("numbers", "[~0~]".into()), ("text", r#""~x~""#.into())];
    let mut shapes = vec![("nested".to_owned(), repeated(values[0].1.clone()))];
    for field in fields {
        let shape = |(name, value): &(&str, String)| {
            (format!("{field} {name}"), repeated(format!(r#"{{"{field}":{value}}}"#)))
        };
        shapes.extend(values.iter().map(shape));
        let field = field.clone();
        let name = format!("{field} members");
        let members = move |bytes: usize| {
            let members: Vec<String> = (0..bytes / 12).map(|index| format!(r#""{index}":null"#)).collect();
            format!(r#"{{"{field}":{{{}}}}}"#, members.join(","))
        };
        shapes.push((name, Box::new(members)));
    }
    let examples = EXAMPLES.iter().enumerate().filter(|(_, (part, _))| path.contains(part));
    shapes.extend(
        examples.map(|(index, (_, body))| (format!("example {index}"), repeated((*body).to_owned()))),
    );
    shapes
}

/// Returns the fields that the route names when it gets an unknown one, or none.
fn fields(address: SocketAddr, method: &str, path: &str, is_registry: bool) -> Vec<String> {
    if is_registry {
        return ["schema", "references", "metadata", "unknown"].map(str::to_owned).into();
    }
    let message = ask(address, method, path, r#"{"unknown":0}"#).unwrap().1;
    let mut fields: Vec<String> =
        Regex::new("`([a-z_]+)`").unwrap().captures_iter(&message).map(|found| found[1].to_owned()).collect();
    fields.extend(path.ends_with("/login").then(|| "password".to_owned()));
    fields
}

fn exists(address: SocketAddr, method: &str, path: &str) -> bool {
    let (status, body) = ask(address, method, path, "{}").unwrap();
    status != 405 && !(status == 404 && (body.contains("has no route") || body.contains(r#""not found""#)))
}

/// Returns the status and the body, or `None` if the connection closes first. Of a stream, it reads only the head.
fn ask(address: SocketAddr, method: &str, target: &str, body: &str) -> Option<(u16, String)> {
    let mut stream = TcpStream::connect(address).ok()?;
    stream.set_read_timeout(Some(TIMEOUT)).unwrap();
    let request = format!(
        "{method} {target} HTTP/1.1\r\nHost: localhost\r\nX-Ottla-Console: 1\r\nContent-Type: application/json\r\n\
         Content-Length: {}\r\n\r\n{body}",
        body.len()
    );
    drop(stream.write_all(request.as_bytes()));
    let (mut stream, mut head) = (BufReader::new(stream), String::new());
    while stream.read_line(&mut head).ok()? > 2 {}
    let length = head.lines().find_map(|line| line.strip_prefix("content-length: ")?.parse().ok());
    let mut body = vec![0; length.unwrap_or(0)];
    stream.read_exact(&mut body).ok()?;
    Some((head.split(' ').nth(1)?.parse().ok()?, String::from_utf8_lossy(&body).into_owned()))
}

fn call(pid: u32, address: SocketAddr, request: &impl Message) -> Cost {
    let mut client = testkit::RawClient::connect(address, "scaling", TIMEOUT).unwrap();
    let frame = encode_request(request, 0, 1, "scaling").unwrap();
    observe(pid, || client.send(&frame).ok().and_then(|()| Some(client.receive().ok()??.len())))
}
