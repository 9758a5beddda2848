use std::collections::HashSet;
use std::io::ErrorKind;
use std::process::Command;
use std::sync::{Arc, mpsc};
use std::thread;
use std::time::{Duration, SystemTime};

use parking_lot::Mutex;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::{sleep, timeout};

use crate::{Link, Machine, Process, Resolver, current_process, elapsed, run, set_preemption};

const SECOND: Duration = Duration::from_secs(1);

/// Runs the calling test's `body` in a process of its own, as [`run`] requires.
fn alone(body: impl FnOnce()) {
    if std::env::var_os("IS_ALONE").is_some() {
        return body();
    }
    let mut command = Command::new(std::env::current_exe().unwrap());
    command.args([thread::current().name().unwrap(), "--exact", "--nocapture"]).env("IS_ALONE", "1");
    let output = command.output().unwrap();
    let has_passed = String::from_utf8_lossy(&output.stdout).contains("ok. 1 passed");
    assert!(has_passed, "{}: {}", output.status, String::from_utf8_lossy(&output.stderr));
}

fn simulate(main: impl FnOnce() + Send + 'static) {
    alone(|| run(1, main));
}

fn block_on<T>(work: impl Future<Output = T>) -> T {
    tokio::runtime::Builder::new_multi_thread().worker_threads(2).enable_all().build().unwrap().block_on(work)
}

fn start_echo(machine: Machine) -> Process {
    let process = machine.spawn(|| {
        block_on(async {
            let listener = TcpListener::bind("0.0.0.0:7").await.unwrap();
            loop {
                let (mut stream, _) = listener.accept().await.unwrap();
                tokio::spawn(async move {
                    let (mut from, mut to) = stream.split();
                    tokio::io::copy(&mut from, &mut to).await
                });
            }
        });
    });
    thread::sleep(SECOND);
    process
}

async fn echo(stream: &mut TcpStream) -> Result<(), ErrorKind> {
    stream.write_all(&[1]).await.map_err(|error| error.kind())?;
    let read = timeout(10 * SECOND, stream.read_u8()).await.map_err(|_| ErrorKind::TimedOut)?;
    read.map(drop).map_err(|error| error.kind())
}

#[test]
fn a_seed_decides_the_order_of_threads_and_hash_maps() {
    let orders = |seed| {
        run(seed, || {
            set_preemption(2);
            let order = Arc::new(Mutex::new(Vec::new()));
            let start = |id| {
                let order = Arc::clone(&order);
                thread::spawn(move || {
                    for _ in 0..10 {
                        order.lock().push(id);
                        thread::yield_now();
                    }
                })
            };
            (0..4).map(start).collect::<Vec<_>>().into_iter().for_each(|thread| thread.join().unwrap());
            let hashed: Vec<i32> = (0..20).collect::<HashSet<_>>().into_iter().collect();
            (order.lock().clone(), hashed)
        })
    };
    alone(|| {
        let (first, again, other) = (orders(1), orders(1), orders(2));
        assert_eq!(first, again);
        assert_ne!(first.0, other.0);
        assert_ne!(first.1, other.1);
    });
}

#[test]
fn time_jumps_while_all_threads_wait() {
    let day = 86_400 * SECOND;
    simulate(move || {
        thread::sleep(day);
        block_on(async { sleep(day).await });
        let took = elapsed();
        assert!((2 * day..2 * day + SECOND).contains(&took), "{took:?}");
    });
}

#[test]
fn more_data_than_the_buffers_hold_arrives_intact() {
    simulate(|| {
        start_echo(Machine::new("server"));
        block_on(async {
            let sent: Vec<u8> = (0..1_000_000_u32).map(|index| (index % 251) as u8).collect();
            let (mut from, mut to) = TcpStream::connect("server:7").await.unwrap().into_split();
            let mut received = Vec::new();
            let write = async { to.write_all(&sent).await.and(to.shutdown().await) };
            tokio::try_join!(write, from.read_to_end(&mut received)).unwrap();
            assert!(received == sent);
        });
    });
}

#[test]
fn each_fault_looks_as_it_does_on_linux() {
    simulate(|| {
        let (own, server) = (current_process().unwrap().machine(), Machine::new("server"));
        let process = start_echo(server);
        block_on(async {
            let connect = async || TcpStream::connect("server:7").await;
            let mut stream = connect().await.unwrap();
            own.set_link(server, Link { loss: 100, ..Link::default() });
            assert_eq!(echo(&mut stream).await, Err(ErrorKind::TimedOut));
            own.set_link(server, Link::default());
            assert_eq!(stream.read_u8().await.unwrap(), 1, "the byte is sent again");

            own.set_link(server, Link { blocked_ports: Some((7, 7)), rejects: true, ..Link::default() });
            assert_eq!(connect().await.unwrap_err().kind(), ErrorKind::ConnectionRefused);
            own.set_link(server, Link::default());

            process.pause();
            assert_eq!(echo(&mut connect().await.unwrap()).await, Err(ErrorKind::TimedOut));
            process.resume();
            own.silence_connections(server);
            assert_eq!(echo(&mut stream).await, Err(ErrorKind::TimedOut));

            let mut stream = connect().await.unwrap();
            assert_eq!(echo(&mut stream).await, Ok(()));
            process.kill();
            assert_eq!(stream.read(&mut [0]).await.unwrap(), 0);
            assert_eq!(connect().await.unwrap_err().kind(), ErrorKind::ConnectionRefused);

            start_echo(server);
            let mut stream = connect().await.unwrap();
            server.power_off();
            assert_eq!(echo(&mut stream).await, Err(ErrorKind::TimedOut));
            server.power_on();
            assert_eq!(stream.read_u8().await.unwrap_err().kind(), ErrorKind::ConnectionReset);
        });
    });
}

#[test]
#[expect(clippy::disallowed_methods, reason = "the clock is what is tested")]
fn a_skewed_machine_shows_another_time_but_waits_as_long() {
    simulate(|| {
        let (machine, (sender, receiver)) = (Machine::new("late"), mpsc::channel());
        machine.set_clock_skew(-60_000);
        machine.spawn(move || {
            // This waits for an absolute time.
            let (_sender, silent) = mpsc::channel::<()>();
            assert!(silent.recv_timeout(10 * SECOND).is_err());
            sender.send(SystemTime::now()).unwrap();
        });
        let theirs = receiver.recv().unwrap();
        assert_eq!(SystemTime::now().duration_since(theirs).unwrap().as_secs(), 60);
        assert_eq!(elapsed().as_secs(), 10);
    });
}

#[test]
fn look_ups_can_be_slow_stale_or_failing_and_have_several_addresses() {
    simulate(|| {
        use std::net::ToSocketAddrs as _;
        let look_up = |resolver| {
            Machine::named("main").unwrap().set_resolver(resolver);
            ("one", 0).to_socket_addrs().map(Vec::from_iter)
        };
        let [one, two] = ["one", "two"].map(Machine::new);
        let before = look_up(Resolver::default()).unwrap();
        one.swap_addresses(two);
        assert_ne!(look_up(Resolver::default()).unwrap(), before);
        assert!(look_up(Resolver { fails: true, ..Resolver::default() }).is_err());
        let found = look_up(Resolver { delay: SECOND, fails: false, is_stale: true, silent_addresses: 2 });
        assert_eq!(found.unwrap()[2..], before);
        assert!(elapsed() >= SECOND);
    });
}
