//! The broker under attack.

use std::fs;
use std::net::{Shutdown, SocketAddr};
use std::time::Duration;

use testkit::RawClient;
use testkit::wait::poll;
use tests::subject::{KEEPS_OLD_RECORDS, Subject};

/// A broker that does not answer or close within this time is not going to.
const TIMEOUT: Duration = Duration::from_secs(60);

/// The topic that attacks write to.
pub(super) const TOPIC: &str = "attacked";

pub(super) struct Target {
    subject: Subject,
    address: SocketAddr,
}

impl Target {
    pub(super) fn start() -> Self {
        // With the default backlog, a flood of connections stalls on SYN retransmissions instead of reaching the broker.
        let backlog = "socket.listen.backlog.size=4096";
        // The default budget depends on the machine, and can be far above the test's limit.
        let budget = format!("ottla.memory.budget.bytes={}", super::RESIDENT_MAX);
        let subject = Subject::start_with(&[backlog, &budget, "num.partitions=1", KEEPS_OLD_RECORDS]);
        let address = subject.bootstrap().parse().expect("an address");
        for name in [TOPIC, super::good_client::TOPIC] {
            subject.create_topic_named(name, 1, &[]);
        }
        Self { subject, address }
    }

    pub(super) fn address(&self) -> SocketAddr {
        self.address
    }

    pub(super) fn client(&self) -> RawClient {
        RawClient::connect(self.address, "hostile", TIMEOUT).expect("a connection")
    }

    /// Sends bytes on a new connection and expects the broker to close it without responding.
    pub(super) fn is_closed_after(&self, bytes: &[u8]) {
        let mut client = self.client();
        drop(client.send(bytes));
        match client.receive() {
            Ok(Some(frame)) => panic!("answered {frame:?}"),
            Ok(None) => {}
            Err(error) => assert!(
                !matches!(error.kind(), std::io::ErrorKind::WouldBlock | std::io::ErrorKind::TimedOut),
                "neither answered nor closed"
            ),
        }
    }

    /// Sends bytes on a new connection, shuts down its write side and drains any response.
    pub(super) fn takes(&self, bytes: &[u8]) {
        let mut client = self.client();
        drop(client.send(bytes));
        drop(client.stream().shutdown(Shutdown::Write));
        while let Ok(Some(_)) = client.receive() {}
    }

    pub(super) fn is_running(&mut self) -> bool {
        match &mut self.subject {
            Subject::Ottla(process) => process.is_running(),
            _ => true,
        }
    }

    /// Returns the broker's peak resident memory since [`Self::forget_resident_bytes`], or 0 for Apache
    /// Kafka.
    pub(super) fn resident_bytes_max(&self) -> u64 {
        let Subject::Ottla(process) = &self.subject else { return 0 };
        let status = fs::read_to_string(format!("/proc/{}/status", process.pid())).unwrap_or_default();
        let line = status.lines().find_map(|line| line.strip_prefix("VmHWM:"));
        let kib = line.and_then(|line| line.trim().trim_end_matches(" kB").parse::<u64>().ok());
        kib.expect("VmHWM in the process's status") << 10
    }

    /// Resets the peak resident memory.
    pub(super) fn forget_resident_bytes(&self) {
        if let Subject::Ottla(process) = &self.subject {
            fs::write(format!("/proc/{}/clear_refs", process.pid()), "5").expect("the peak is reset");
        }
    }

    /// Returns the number of open file descriptors, or 0 for Apache Kafka.
    pub(super) fn open_files(&self) -> usize {
        let Subject::Ottla(process) = &self.subject else { return 0 };
        fs::read_dir(format!("/proc/{}/fd", process.pid())).map_or(0, Iterator::count)
    }

    /// Waits until the broker has closed the descriptors opened during the attacks.
    pub(super) fn wait_for_open_files(&self, before: usize, wrong: &mut Vec<String>) {
        // A few files of the log may have been opened meanwhile.
        let limit = before + 16;
        let check = || Some(self.open_files()).filter(|open| *open > limit).map_or(Ok(()), Err);
        if let Err(open) = poll(TIMEOUT, check) {
            wrong.push(format!("{open} descriptors are open, {before} before the attacks"));
        }
    }
}
