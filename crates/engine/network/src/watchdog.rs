//! Keeps sockets polled while a worker is busy with one request.
//!
//! In tokio, an idle worker polls the sockets. When it wakes up with a single task it runs that task itself, and the other idle workers stay
//! asleep: until the task yields, no thread is in `epoll_wait`. So a worker wakes another one before work that it knows to be long. If a
//! request was expected to be cheap, the watchdog notices that its worker has not parked for a while. It only ticks while requests arrive, so an idle broker does not wake up for it.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use supervisor::Task;
use tokio::runtime::Handle;
use tokio::sync::Notify;

const TICK: Duration = Duration::from_millis(20);

static IS_ARMED: AtomicBool = AtomicBool::new(false);
static ARMED: Notify = Notify::const_new();

/// Starts the watchdog's ticks. Called before a request is handled.
pub(crate) fn arm() {
    if !IS_ARMED.load(Ordering::SeqCst) && !IS_ARMED.swap(true, Ordering::SeqCst) {
        ARMED.notify_one();
    }
}

/// Wakes an idle worker, which polls the sockets while this one is busy. That takes two thread switches, so short work should not call it.
pub fn hand_over_sockets() {
    // A worker keeps its newest task for itself, and wakes another worker only for the one before.
    for _ in 0..2 {
        Task::isolated("wake-up").spawn(async {});
    }
}

/// Watches the workers of `watched` forever. Must run on another runtime.
pub async fn watch(watched: Handle) {
    let metrics = watched.metrics();
    // A worker's count is even while it is running, and odd while it is parked.
    let read_counts = |counts: &mut Vec<u64>| {
        counts.clear();
        counts.extend((0..metrics.num_workers()).map(|worker| metrics.worker_park_unpark_count(worker)));
    };
    let (mut before, mut now) = (Vec::new(), Vec::new());
    let is_running = |count: &u64| count.is_multiple_of(2);
    loop {
        ARMED.notified().await;
        read_counts(&mut before);
        loop {
            tokio::time::sleep(TICK).await;
            // Disarmed before the check, so that a request that begins after it arms the watchdog again.
            IS_ARMED.store(false, Ordering::SeqCst);
            read_counts(&mut now);
            if !now.iter().any(is_running) {
                break;
            }
            IS_ARMED.store(true, Ordering::SeqCst);
            if now.iter().zip(&before).any(|(now, before)| now == before && is_running(now)) {
                // A task from outside the runtime wakes a parked worker, which polls the sockets when it parks again.
                Task::isolated("wake-up").spawn_on(&watched, async {});
            }
            std::mem::swap(&mut before, &mut now);
        }
    }
}

#[cfg(test)]
mod tests {
    use std::io::Write as _;
    use std::sync::mpsc;

    use tokio::io::AsyncReadExt as _;
    use tokio::net::TcpListener;
    use tokio::runtime::Builder;

    use super::*;

    #[test]
    fn a_second_socket_is_served_while_a_worker_is_stuck() {
        serves_beside(arm);
        serves_beside(hand_over_sockets);
    }

    fn serves_beside(announce: fn()) {
        let runtime =
            |workers| Builder::new_multi_thread().worker_threads(workers).enable_all().build().unwrap();
        let (serving, control) = (runtime(2), runtime(1));
        control.spawn(watch(serving.handle().clone()));
        let listener = serving.block_on(TcpListener::bind("127.0.0.1:0")).unwrap();
        let connect = || {
            let client = std::net::TcpStream::connect(listener.local_addr().unwrap()).unwrap();
            (client, serving.block_on(listener.accept()).unwrap().0)
        };
        let ((mut slow_client, mut slow), (mut other_client, mut other)) = (connect(), connect());
        let ((stuck, is_stuck), (served, is_served)) = (mpsc::channel(), mpsc::channel());
        let handler = serving.spawn(async move {
            slow.read_u8().await.unwrap();
            announce();
            stuck.send(()).unwrap();
            is_served.recv_timeout(Duration::from_secs(30))
        });
        serving.spawn(async move { served.send(other.read_u8().await.unwrap()) });
        while (0..2).any(|worker| serving.metrics().worker_park_unpark_count(worker).is_multiple_of(2)) {
            std::thread::yield_now();
        }
        slow_client.write_all(&[1]).unwrap();
        is_stuck.recv().unwrap();
        other_client.write_all(&[7]).unwrap();
        assert_eq!(serving.block_on(handler).unwrap(), Ok(7));
    }
}
