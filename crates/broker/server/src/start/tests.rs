//! Panics on the runtimes of real nodes.

use std::io::{Read, Write};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::sync::{Arc, mpsc};
use std::thread::{self, ScopedJoinHandle};

use config::Config;
use findings::NodeReport;
use protocol::messages::describe_log_dirs::DescribeLogDirsRequest;
use protocol::tags;
use storage::log_manager::CLEAN_SHUTDOWN;
use supervisor::{Supervisor, Task, spawn_restarting};
use tempfile::TempDir;
use testkit::RawClient;
use tokio::runtime::Handle;
use tokio_util::sync::{CancellationToken, DropGuard};

use super::{CLOSE_TIMEOUT, Embedding, Mode, Runtimes, StartError, serve};

struct Running<'scope> {
    thread: ScopedJoinHandle<'scope, Result<(), StartError>>,
    stop: DropGuard,
    serving: Handle,
    control: Handle,
    kafka: SocketAddr,
    http: SocketAddr,
}

impl<'scope> Running<'scope> {
    fn start(scope: &'scope thread::Scope<'scope, '_>, dir: &TempDir) -> Self {
        let http = TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap();
        let config = Config::from_pairs(&[
            ("log.dirs", dir.path().to_str().unwrap()),
            ("listeners", "PLAINTEXT://127.0.0.1:0"),
            ("ottla.metrics.listener", &http.to_string()),
            ("ottla.console.listener", "none"),
            ("ottla.registry.listener", "none"),
            ("ottla.rest.listener", "none"),
        ]);
        let ((ready, addresses), (started, handles)) = (mpsc::channel(), mpsc::channel());
        let embedding = Embedding { ready, stop: CancellationToken::new(), fs: None };
        let stop = embedding.stop.clone().drop_guard();
        let thread = scope.spawn(move || {
            Arc::new(Supervisor::default()).adopt_thread();
            let config = config.unwrap();
            let runtimes = Runtimes::new(&config).unwrap();
            started.send((runtimes.serving.handle().clone(), runtimes.control.handle().clone())).unwrap();
            let serving = serve(config, runtimes.control.handle(), Mode::Embedded(&embedding));
            let served = runtimes.serving.block_on(serving);
            runtimes.shut_down(CLOSE_TIMEOUT);
            served
        });
        let (serving, control) = handles.recv().unwrap();
        Self { thread, stop, serving, control, kafka: addresses.recv().unwrap()[0].parse().unwrap(), http }
    }

    fn get(&self, path: &str) -> String {
        let (mut stream, mut response) = (TcpStream::connect(self.http).unwrap(), String::new());
        write!(stream, "GET {path} HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n").unwrap();
        stream.read_to_string(&mut response).unwrap();
        response
    }

    fn panic_counts(&self) -> [String; 2] {
        let metrics = self.get("/metrics");
        ["restarted", "isolated"].map(|policy| {
            let series = format!("ottla_task_panics_total{{policy=\"{policy}\"}} ");
            metrics.lines().find_map(|line| line.strip_prefix(&series)).unwrap().to_owned()
        })
    }

    fn panic_checks(&self) -> Vec<String> {
        let mut request = DescribeLogDirsRequest { topics: Some(Vec::new()), ..Default::default() };
        request.unknown_tags.mark(tags::NODE_REPORT);
        let response = RawClient::open(self.kafka).answer(&request, 4);
        let report = NodeReport::read(&response.unknown_tags).unwrap();
        report.findings.into_iter().map(|it| it.check).filter(|check| check.ends_with("Panicked")).collect()
    }
}

#[test]
fn panics_are_reported_by_their_node_only_and_a_critical_one_stops_it() {
    let dirs = [TempDir::new().unwrap(), TempDir::new().unwrap()];
    thread::scope(|scope| {
        let [node, neighbour] = dirs.each_ref().map(|dir| Running::start(scope, dir));
        let runs = Arc::new(parking_lot::Mutex::new(0));
        node.serving.block_on(async {
            let restarting = spawn_restarting("sweeper", runs, |runs| async move {
                *runs.lock() += 1;
                assert_eq!(*runs.lock(), 3, "a bug");
            });
            restarting.await.unwrap();
            Task::isolated("request").spawn(async { panic!("a bug") }).await.unwrap_err();
        });
        assert_eq!(node.panic_counts(), ["2", "1"]);
        assert_eq!(node.panic_checks(), ["KafkaTaskPanicked", "KafkaRequestPanicked"]);
        let ready = node.get("/readyz");
        assert!(ready.contains(r#""ready":true"#) && ready.contains("Task sweeper of node"), "{ready}");

        Task::critical("fetcher").spawn_on(&node.control, async { panic!("a bug") });
        let error = node.thread.join().unwrap().unwrap_err();
        assert_eq!(error.to_string(), "internal error: task fetcher panicked: a bug");

        assert_eq!(neighbour.panic_counts(), ["0", "0"]);
        assert!(neighbour.panic_checks().is_empty());
        drop(neighbour.stop);
        neighbour.thread.join().unwrap().unwrap();
    });
    assert_eq!(dirs.map(|dir| dir.path().join(CLEAN_SHUTDOWN).exists()), [false, true]);
}
