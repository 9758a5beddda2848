//! Measures what one request costs the nodes, from `/proc`, and whether they serve other connections meanwhile.

use std::collections::HashMap;
use std::time::Duration;
use std::{fmt, fs};

use bytes::Bytes;
use protocol::messages::api_versions::ApiVersionsRequest;
use protocol::messages::broker_heartbeat::BrokerHeartbeatRequest;
use testkit::RawClient;

use super::fixture::TIMEOUT;

/// Pause between probes while a response is outstanding. Shorter pauses would add noticeable CPU time.
const PROBE_INTERVAL: Duration = Duration::from_millis(20);

#[derive(Debug, Default)]
pub(super) struct Cost {
    /// CPU time of both nodes from the request's first byte to the response's last.
    pub(super) cpu: Duration,
    /// The most CPU time that a node used while one probe waited for it.
    pub(super) stall: Duration,
    /// The larger of the two nodes' peak increases in anonymous memory.
    pub(super) memory_growth_bytes: u64,
    /// `None` if the connection was closed instead.
    pub(super) response_bytes: Option<usize>,
    /// The distinct error codes of the response.
    pub(super) error_codes: Vec<i16>,
}

impl fmt::Display for Cost {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { cpu, stall, memory_growth_bytes, response_bytes, error_codes } = self;
        let (growth_mib, response_bytes) = (memory_growth_bytes >> 20, response_bytes.unwrap_or(0));
        write!(
            f,
            "cpu {cpu:.1?}, stall {stall:.0?}, +{growth_mib} MiB, {response_bytes} B, errors {error_codes:?}"
        )
    }
}

pub(super) struct Meter {
    pub(super) broker: Node,
    pub(super) controller: Node,
    /// Whether a measurement waits for the work that a request leaves running, such as initializing share states, and includes it. Otherwise
    /// that work can be charged to the next request.
    pub(super) awaits_background_work: bool,
}

pub(super) struct Node {
    pub(super) pid: u32,
    /// A connection that only probes use.
    pub(super) probe: RawClient,
}

/// CPU time in nanoseconds by thread id. `/proc/PID/stat` has only whole 10 ms ticks.
struct ThreadTimes(HashMap<u32, u64>);

impl Meter {
    /// Sends `frame` and returns its cost and its response.
    pub(super) fn measure(&mut self, client: &mut RawClient, frame: &[u8]) -> (Cost, Option<Bytes>) {
        let pids = [self.broker.pid, self.controller.pid];
        let memory_before = pids.map(reset_memory_peak);
        let cpu_before = pids.map(ThreadTimes::read);
        let mut stall = Duration::ZERO;
        // A node that closes the connection early shows as a missing response.
        drop(client.send(frame));
        client.stream().set_read_timeout(Some(PROBE_INTERVAL)).unwrap();
        for _ in 0..TIMEOUT.as_millis() / PROBE_INTERVAL.as_millis() {
            match client.stream().peek(&mut [0]) {
                Err(error) if error.kind() == std::io::ErrorKind::WouldBlock => {
                    stall = stall.max(self.probe());
                }
                _ => break,
            }
        }
        client.stream().set_read_timeout(Some(TIMEOUT)).unwrap();
        let response = client.receive().ok().flatten();
        if self.awaits_background_work {
            self.wait_until_idle();
        }
        let cpu = pids.iter().zip(&cpu_before).map(|(pid, before)| before.elapsed(*pid)).sum();
        let growth =
            pids.iter().zip(memory_before).map(|(pid, before)| anonymous_peak(*pid).saturating_sub(before));
        let memory_growth_bytes = growth.max().unwrap_or(0);
        let response_bytes = response.as_ref().map(Bytes::len);
        (Cost { cpu, stall, memory_growth_bytes, response_bytes, error_codes: Vec::new() }, response)
    }

    /// Sends a second client's request to the broker and a heartbeat, of an unregistered broker, to the controller.
    fn probe(&mut self) -> Duration {
        let before = ThreadTimes::read(self.broker.pid);
        self.broker.probe.answer(&ApiVersionsRequest::default(), 0);
        let broker_stall = before.elapsed(self.broker.pid);
        let before = ThreadTimes::read(self.controller.pid);
        self.controller.probe.answer(&BrokerHeartbeatRequest { broker_id: 99, ..Default::default() }, 0);
        broker_stall.max(before.elapsed(self.controller.pid))
    }

    /// Gives background work, such as deleting logs, a few seconds to end. A measurement taken earlier is only noisier.
    pub(super) fn wait_until_idle(&self) {
        for _ in 0..50 {
            let before = self.total_cpu();
            std::thread::sleep(Duration::from_millis(100));
            if self.total_cpu().saturating_sub(before) < Duration::from_millis(5) {
                return;
            }
        }
    }

    /// Returns the CPU time of both nodes' running threads.
    pub(super) fn total_cpu(&self) -> Duration {
        let start = ThreadTimes(HashMap::new());
        start.elapsed(self.broker.pid) + start.elapsed(self.controller.pid)
    }
}

/// Returns the cost to one node of `request`, which returns the size of its response.
pub(super) fn observe(pid: u32, request: impl FnOnce() -> Option<usize>) -> Cost {
    let (memory_before, cpu_before) = (reset_memory_peak(pid), ThreadTimes::read(pid));
    let response_bytes = request();
    let memory_growth_bytes = anonymous_peak(pid).saturating_sub(memory_before);
    Cost { cpu: cpu_before.elapsed(pid), memory_growth_bytes, response_bytes, ..Cost::default() }
}

impl ThreadTimes {
    fn read(pid: u32) -> Self {
        let threads = fs::read_dir(format!("/proc/{pid}/task")).expect("the node runs").flatten();
        // A thread may end between the listing and the read.
        let times = threads.filter_map(|thread| {
            let schedstat = fs::read_to_string(thread.path().join("schedstat")).ok()?;
            Some((thread.file_name().to_str()?.parse().ok()?, schedstat.split(' ').next()?.parse().ok()?))
        });
        let times: HashMap<u32, u64> = times.collect();
        assert!(
            times.values().any(|nanos| *nanos > 0),
            "this kernel reports no CPU time in /proc/PID/schedstat"
        );
        Self(times)
    }

    fn elapsed(&self, pid: u32) -> Duration {
        let used = |(thread, now): (u32, u64)| now.saturating_sub(self.0.get(&thread).copied().unwrap_or(0));
        Duration::from_nanos(Self::read(pid).0.into_iter().map(used).sum())
    }
}

/// Resets the kernel's peak of resident memory and returns the current anonymous memory.
fn reset_memory_peak(pid: u32) -> u64 {
    fs::write(format!("/proc/{pid}/clear_refs"), "5").unwrap();
    let [anonymous] = status_bytes(pid, ["RssAnon:"]);
    anonymous
}

/// The kernel keeps a peak only of all resident memory, so mapped files are subtracted at their current size.
fn anonymous_peak(pid: u32) -> u64 {
    let [peak, files, shared] = status_bytes(pid, ["VmHWM:", "RssFile:", "RssShmem:"]);
    peak.saturating_sub(files + shared)
}

fn status_bytes<const N: usize>(pid: u32, keys: [&str; N]) -> [u64; N] {
    let status = fs::read_to_string(format!("/proc/{pid}/status")).unwrap();
    keys.map(|key| {
        let line = status.lines().find_map(|line| line.strip_prefix(key)).unwrap();
        line.trim().trim_end_matches(" kB").parse::<u64>().unwrap() << 10
    })
}
