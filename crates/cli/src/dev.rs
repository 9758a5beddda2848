//! `ottla dev -n 3`: a cluster of real brokers as child processes, in one terminal and one directory.
//!
//! ```text
//!            ┌ ottla serve (node 1)  data DIR/node-1
//! ottla dev ─┼ ottla serve (node 2)  data DIR/node-2      merged output, prefixed with the node ID
//!            └ ottla serve (node 3)  data DIR/node-3
//! ```
//!
//! SIGINT or SIGTERM stops all nodes gracefully; a second signal kills them. A node that exits for another
//! reason stays down, so that you can watch how the others react; `start N` on standard input restarts it.
//! Each child's standard input is a pipe from this process and the child stops when it closes, so no child is
//! left behind if this process is killed.

mod child;
mod console;
mod plan;

use std::io::{BufRead, IsTerminal, Write};
use std::path::PathBuf;
use std::process::ExitCode;
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, channel};
use std::time::Duration;

use clap::Args;
use serde::Serialize;
use tokio::time::Instant;

use super::EXIT_FAILED;
use child::{NodeProcess, Termination, Urls};
use config::keys;
use console::ConsoleForwarder;
use logging::output::{self, complain};
use plan::{Node, Plan};

/// Interval between checks for exited children.
const POLL_INTERVAL: Duration = Duration::from_millis(100);
const CONSOLE_PORT: u16 = 9645;
/// Timeout for the graceful shutdown of all nodes.
const STOP_TIMEOUT: Duration = Duration::from_secs(60);

#[derive(Args, Debug)]
pub(super) struct DevArgs {
    /// Number of nodes; each is both a broker and a controller
    #[arg(long, short, default_value_t = 1, value_parser = clap::value_parser!(u16).range(1..=9))]
    nodes: u16,
    /// The data directory of the cluster
    #[arg(long, short, value_name = "DIR", default_value = "./ottla-dev")]
    data_dir: PathBuf,
    /// Port of the first broker, the others follow; controllers add 100, metrics add 200, registries add 300
    /// and HTTP APIs 400 (8081 and 8082 for 9092); 0 picks free ports [default: 9092, or the port that the data directory was created with]
    #[arg(long, short, value_name = "PORT")]
    port: Option<u16>,
    /// Set a configuration key on every node; repeatable
    #[arg(long = "override", short, value_name = "KEY=VALUE", value_parser = super::parse_override)]
    overrides: Vec<String>,
}

/// An event for the supervisor loop.
enum Event {
    /// A node printed a line.
    Line(usize, String),
    /// A node accepts connections, and serves HTTP at these URLs.
    Ready(usize, Urls),
    /// The user typed a command.
    Command(String),
    Signal,
}

pub(super) fn run(args: &DevArgs) -> ExitCode {
    let plan = match Plan::make(args.nodes, args.port, &args.data_dir, &args.overrides) {
        Ok(plan) => plan,
        Err(error) => {
            complain(&format!("error: {error}"));
            return ExitCode::from(EXIT_FAILED);
        }
    };
    let (events, received) = channel();
    let console = match listen_to_signals(&events).and_then(|()| forward_console(args, &plan)) {
        Ok(console) => console,
        Err(error) => {
            complain(&format!("error: {error}"));
            return ExitCode::from(EXIT_FAILED);
        }
    };
    if std::io::stdin().is_terminal() {
        listen_to_commands(&events);
    }
    let mut cluster = Cluster::start(plan, console, events);
    let failed = cluster.supervise(&received);
    cluster.stop(&received);
    if failed { ExitCode::from(EXIT_FAILED) } else { ExitCode::SUCCESS }
}

/// Opens the cluster's console address, unless the user has chosen the nodes' own.
fn forward_console(args: &DevArgs, plan: &Plan) -> std::io::Result<Option<ConsoleForwarder>> {
    if plan.is_overridden(keys::OTTLA_CONSOLE_LISTENER) {
        return Ok(None);
    }
    ConsoleForwarder::start(if args.port == Some(0) { 0 } else { CONSOLE_PORT }).map(Some)
}

fn listen_to_signals(events: &Sender<Event>) -> std::io::Result<()> {
    use tokio::signal::unix::{SignalKind, signal};
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let (mut terminate, mut interrupt) = {
        let _entered = runtime.enter();
        (signal(SignalKind::terminate())?, signal(SignalKind::interrupt())?)
    };
    let events = events.clone();
    std::thread::spawn(move || {
        runtime.block_on(async {
            loop {
                tokio::select! {
                    _ = terminate.recv() => {}
                    _ = interrupt.recv() => {}
                }
                if events.send(Event::Signal).is_err() {
                    return;
                }
            }
        });
    });
    Ok(())
}

fn listen_to_commands(events: &Sender<Event>) {
    let events = events.clone();
    std::thread::spawn(move || {
        let lines = std::io::stdin().lock().lines().map_while(Result::ok);
        for line in lines {
            if events.send(Event::Command(line)).is_err() {
                return;
            }
        }
    });
}

struct Cluster {
    plan: Plan,
    nodes: Vec<NodeProcess>,
    console: Option<ConsoleForwarder>,
    events: Sender<Event>,
    started: Instant,
    is_announced: bool,
}

impl Cluster {
    fn start(plan: Plan, console: Option<ConsoleForwarder>, events: Sender<Event>) -> Self {
        let nodes = plan.nodes.iter().map(|_| NodeProcess::default()).collect();
        let mut cluster = Self { plan, nodes, console, events, started: Instant::now(), is_announced: false };
        (0..cluster.nodes.len()).for_each(|index| cluster.start_node(index));
        cluster
    }

    fn start_node(&mut self, index: usize) {
        let (Some(node), Some(process)) = (self.plan.nodes.get(index), self.nodes.get_mut(index)) else {
            return;
        };
        if let Err(error) = process.start(index, &self.plan.arguments(node), &self.events) {
            print_node_line(node, &format!("failed to start: {error}"));
        }
    }

    /// Supervises the nodes until it is time to stop. Returns true on failure.
    fn supervise(&mut self, received: &Receiver<Event>) -> bool {
        loop {
            match received.recv_timeout(POLL_INTERVAL) {
                Ok(Event::Signal) | Err(RecvTimeoutError::Disconnected) => return false,
                Ok(Event::Command(command)) => self.run_command(command.trim()),
                Ok(event) => self.handle_event(event),
                Err(RecvTimeoutError::Timeout) => {}
            }
            let ended = self.reap_exited();
            if ended && !self.is_announced {
                return true;
            }
            if self.nodes.iter().all(|node| !node.is_running()) && !std::io::stdin().is_terminal() {
                return true;
            }
        }
    }

    fn handle_event(&mut self, event: Event) {
        match event {
            Event::Line(index, line) => {
                if let Some(node) = self.plan.nodes.get(index) {
                    print_node_line(node, &line);
                }
            }
            Event::Ready(index, urls) => {
                if let Some(process) = self.nodes.get_mut(index) {
                    (process.is_ready, process.urls) = (true, urls);
                }
                self.update_console_targets();
                if self.is_announced {
                    self.plan.nodes.get(index).into_iter().for_each(|node| print_node_line(node, "ready"));
                } else if self.nodes.iter().all(|node| node.is_ready) {
                    self.is_announced = true;
                    self.announce();
                }
            }
            Event::Command(_) | Event::Signal => {}
        }
    }

    /// Returns whether a node has exited since the last check.
    fn reap_exited(&mut self) -> bool {
        let mut any = false;
        for (node, process) in self.plan.nodes.iter().zip(&mut self.nodes) {
            if let Some(how) = process.ended() {
                any = true;
                print_node_line(node, &format!("exited ({how}); type `start {}` to restart it", node.id));
            }
        }
        if any {
            self.update_console_targets();
        }
        any
    }

    /// Returns the URLs of the running nodes' own consoles.
    fn node_consoles(&self) -> impl Iterator<Item = &str> {
        self.nodes.iter().filter(|node| node.is_ready).filter_map(|node| node.urls.console.as_deref())
    }

    fn update_console_targets(&self) {
        if let Some(console) = &self.console {
            console.forward_to(self.node_consoles());
        }
    }

    fn console_url(&self) -> Option<String> {
        self.console
            .as_ref()
            .map(ConsoleForwarder::url)
            .or_else(|| self.node_consoles().next().map(str::to_owned))
    }

    fn run_command(&mut self, command: &str) {
        let mut words = command.split_whitespace();
        let (verb, node) = (words.next(), words.next().and_then(|word| word.parse::<usize>().ok()));
        let index = node.and_then(|id| id.checked_sub(1)).filter(|index| *index < self.nodes.len());
        match (verb, index) {
            (Some("start"), Some(index)) => self.start_node(index),
            (Some("stop"), Some(index)) => self.terminate_node(index, Termination::Stop),
            (Some("kill"), Some(index)) => self.terminate_node(index, Termination::Kill),
            (None, _) => {}
            _ => complain("start N, stop N, kill N; Ctrl-C stops all"),
        }
    }

    fn terminate_node(&mut self, index: usize, termination: Termination) {
        self.nodes.get_mut(index).into_iter().for_each(|process| process.end(termination));
    }

    /// Stops all nodes and waits for them.
    fn stop(&mut self, received: &Receiver<Event>) {
        let deadline = Instant::now() + STOP_TIMEOUT;
        self.nodes.iter_mut().for_each(|process| process.end(Termination::Stop));
        while self.nodes.iter().any(NodeProcess::is_running) {
            match received.recv_timeout(POLL_INTERVAL) {
                Ok(Event::Signal) => self.nodes.iter_mut().for_each(|process| process.end(Termination::Kill)),
                Ok(event) => self.handle_event(event),
                Err(_) => {}
            }
            if Instant::now() >= deadline {
                self.nodes.iter_mut().for_each(|process| process.end(Termination::Kill));
            }
            self.nodes.iter_mut().for_each(|process| drop(process.ended()));
        }
        // Print their remaining output.
        received.try_iter().for_each(|event| self.handle_event(event));
    }

    fn announce(&self) {
        let took_ms = self.started.elapsed().as_millis();
        let text = if output::is_terminal() { self.banner(took_ms) } else { self.json_line() };
        drop(output::stdout().write_all(text.as_bytes()));
    }

    /// Returns the URLs of all registries, as a value of `schema.registry.url`. Clients fail over among them.
    fn registry_urls(&self) -> Option<String> {
        let urls: Vec<&str> = self.nodes.iter().filter_map(|node| node.urls.registry.as_deref()).collect();
        (!urls.is_empty()).then(|| urls.join(","))
    }

    fn banner(&self, took_ms: u128) -> String {
        let bootstrap = self.plan.bootstrap();
        let mut text = format!(
            "\nottla {}  {} node{} · data {}\n",
            env!("CARGO_PKG_VERSION"),
            self.nodes.len(),
            if self.nodes.len() == 1 { "" } else { "s" },
            self.plan.dir.display()
        );
        for (node, process) in self.plan.nodes.iter().zip(&self.nodes) {
            let (address, metrics) = (node.address(), node.metrics_url());
            text.push_str(&format!(
                "  node {}     {address:<22} {metrics}  pid {}\n",
                node.id,
                process.pid()
            ));
        }
        let registry = self.registry_urls().map_or_default(|urls| format!("  registry   {urls}\n"));
        let rest = self.nodes.iter().find_map(|node| node.urls.rest.as_deref());
        let rest = rest.map_or_default(|url| format!("  rest       {url}\n"));
        let console = self.console_url().map_or_default(|url| format!("  console    {url}\n"));
        text.push_str(&format!(
            "  bootstrap  {bootstrap}\n{console}{registry}{rest}  ready in {took_ms} ms\n\nCtrl-C stops all nodes and keeps the data. \
             Type: stop N, kill N, start N\n\nTry:  ottla topic create orders --brokers {bootstrap}\n\n"
        ));
        text
    }

    fn json_line(&self) -> String {
        #[derive(Serialize)]
        struct ReadyNode {
            node_id: u16,
            kafka: String,
            metrics: String,
            registry: Option<String>,
            rest: Option<String>,
            pid: u32,
            data_dir: String,
        }
        #[derive(Serialize)]
        struct Ready {
            bootstrap: String,
            console: Option<String>,
            registry: Option<String>,
            nodes: Vec<ReadyNode>,
        }
        let of = |(node, process): (&Node, &NodeProcess)| ReadyNode {
            node_id: node.id,
            kafka: node.address(),
            metrics: node.metrics_url(),
            registry: process.urls.registry.clone(),
            rest: process.urls.rest.clone(),
            pid: process.pid(),
            data_dir: node.dir.to_string_lossy().into_owned(),
        };
        let nodes = self.plan.nodes.iter().zip(&self.nodes).map(of).collect();
        let ready = Ready {
            bootstrap: self.plan.bootstrap(),
            console: self.console_url(),
            registry: self.registry_urls(),
            nodes,
        };
        serde_json::to_string(&ready).unwrap_or_default() + "\n"
    }
}

/// Prints a node's line, prefixed with its ID in the node's colour.
fn print_node_line(node: &Node, line: &str) {
    let line = if std::io::stderr().is_terminal() {
        format!("\x1b[{}m[{}]\x1b[0m {line}\n", 31 + node.id % 6, node.id)
    } else {
        format!("[{}] {line}\n", node.id)
    };
    drop(output::stderr().write_all(line.as_bytes()));
}
