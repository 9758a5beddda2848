//! Runs the scrub of each log directory, and repairs the damage that it or a reader finds.
//!
//! ```text
//! every second ─┬─ a pass is due ─────────────────▶ throttled pass ─▶ suspects
//!               └─ suspects, or a retry is due ───▶ examine ─▶ find a copy ─▶ hand over leadership ─▶ rewrite the segment
//! ```
//!
//! Each directory has at most one job of either kind, so a hung disk holds two threads and delays no other directory.

mod copies;
mod repair;
mod report;

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use config::keys;
use model::Millis;
use network::file_work;
use node::{Node, clock};
use parking_lot::Mutex;
use protocol::damaged_records::DamagedRange;
use storage::cleaner::Pace;
use storage::log_manager::LogDir;
use storage::scrub::Scrubber;
use supervisor::Task;
use timebase::Monotonic;
use tokio::task::JoinHandle;

use crate::throttle::Throttle;
use repair::{Repairer, Status};

const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// Longest delay between startup and a pass that is due.
const STARTUP_DELAY_MS_MAX: i64 = 60_000;

/// The scrubbers of a broker.
#[derive(Debug)]
pub(crate) struct Scrubbing {
    node: Arc<Node>,
    dirs: Vec<Arc<ScrubbedDir>>,
}

#[derive(Debug)]
struct ScrubbedDir {
    node: Arc<Node>,
    dir: Arc<LogDir>,
    /// Set by the first job, because loading reads the disk.
    scrubber: OnceLock<Scrubber>,
    /// The mount source. It is looked up in advance, since a hung disk cannot resolve a path.
    device: OnceLock<Option<String>>,
    /// Held during a repair, across disk and network I/O.
    repairer: Mutex<Repairer>,
    /// Never held across I/O, so that health checks and metrics can read it.
    status: Mutex<Status>,
}

impl Scrubbing {
    pub(crate) fn new(node: &Arc<Node>) -> Arc<Self> {
        let scrubbed = |dir: &Arc<LogDir>| ScrubbedDir {
            node: Arc::clone(node),
            dir: Arc::clone(dir),
            scrubber: OnceLock::new(),
            device: OnceLock::new(),
            repairer: Mutex::new(Repairer::new(node)),
            status: Mutex::default(),
        };
        let dirs = node.log_manager.dirs().iter().filter(|_| node.is_broker()).map(scrubbed).map(Arc::new);
        Arc::new(Self { node: Arc::clone(node), dirs: dirs.collect() })
    }

    /// Starts the jobs that are due. Never returns.
    pub(crate) async fn schedule(self: Arc<Self>) {
        let interval_ms = self.node.config.get_long(keys::OTTLA_SCRUB_INTERVAL_MS);
        let rate = self.node.config.get_long(keys::OTTLA_SCRUB_BYTES_PER_SECOND);
        let started = clock::monotonic();
        let mut jobs: Vec<[Option<JoinHandle<()>>; 2]> = self.dirs.iter().map(|_| [None, None]).collect();
        let is_idle = |job: &Option<JoinHandle<()>>| job.as_ref().is_none_or(JoinHandle::is_finished);
        loop {
            let may_pass =
                rate > 0 && clock::monotonic().ms_since(started) >= interval_ms.min(STARTUP_DELAY_MS_MAX);
            for (scrubbed, [pass, repair]) in self.dirs.iter().zip(&mut jobs) {
                if !scrubbed.dir.is_responsive() {
                    continue;
                }
                if is_idle(repair) && scrubbed.is_repair_due() {
                    let scrubbed = Arc::clone(scrubbed);
                    *repair = Some(file_work::begin(Task::restarted("repair"), move || scrubbed.repair()));
                }
                if may_pass && is_idle(pass) && scrubbed.is_pass_due(interval_ms) {
                    let scrubbed = Arc::clone(scrubbed);
                    *pass = Some(file_work::begin(Task::restarted("scrub"), move || scrubbed.run_pass(rate)));
                }
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    /// Returns the known damage, as of each directory's last repair. Never blocks.
    pub(crate) fn damaged_ranges(&self) -> Vec<DamagedRange> {
        self.dirs.iter().flat_map(|scrubbed| scrubbed.status.lock().ranges.clone()).collect()
    }

    /// Gives up those of `ranges` that still have no intact copy, and sets the state of each. Blocks on the disk and the network.
    pub(crate) fn skip(&self, ranges: &mut [DamagedRange]) {
        use protocol::damaged_records::state;
        ranges.iter_mut().for_each(|range| range.state = state::GONE);
        for scrubbed in &self.dirs {
            let known = scrubbed.status.lock().ranges.clone();
            let is_here = |range: &DamagedRange| known.iter().any(|known| known.is_same(range));
            if !ranges.iter().any(is_here) {
                continue;
            }
            if !scrubbed.dir.is_responsive() {
                ranges
                    .iter_mut()
                    .filter(|range| is_here(range))
                    .for_each(|range| range.state = state::FAILED);
                continue;
            }
            scrubbed.repairer.lock().run(scrubbed.scrubber(), &scrubbed.status, ranges);
        }
    }
}

impl ScrubbedDir {
    fn scrubber(&self) -> &Scrubber {
        self.scrubber
            .get_or_init(|| Scrubber::load(Arc::clone(&self.node.log_manager), Arc::clone(&self.dir)))
    }

    fn is_repair_due(&self) -> bool {
        self.scrubber.get().is_none()
            || self.dir.has_suspects()
            || self.status.lock().retry_at.is_some_and(|at| clock::monotonic() >= at)
    }

    fn is_pass_due(&self, interval_ms: i64) -> bool {
        // A time in the future means that the clock was wrong.
        let is_recent = |at: Millis| (0..interval_ms).contains(&clock::now().0.saturating_sub(at.0));
        !self.dir.device().is_stalled()
            && self.scrubber.get().is_some_and(|scrubber| !scrubber.completed_at().is_some_and(is_recent))
    }

    fn run_pass(&self, bytes_per_second: i64) {
        let pace = ScrubPace::unthrottled(&self.node);
        pace.throttle.set_limit(bytes_per_second as f64);
        self.scrubber().run_pass(&pace);
    }

    fn repair(&self) {
        self.device.get_or_init(|| platform::file_system::mount_source(self.dir.path()));
        let scrubber = self.scrubber();
        scrubber.examine_suspects(&*self.node.replicas, &ScrubPace::unthrottled(&self.node));
        self.repairer.lock().run(scrubber, &self.status, &mut []);
    }
}

/// Throttles one job, and stops it at shutdown.
struct ScrubPace<'a> {
    node: &'a Node,
    throttle: Throttle,
}

impl<'a> ScrubPace<'a> {
    fn unthrottled(node: &'a Node) -> Self {
        Self { node, throttle: Throttle::default() }
    }
}

impl Pace for ScrubPace<'_> {
    fn now(&self) -> Millis {
        clock::now()
    }

    fn monotonic(&self) -> Monotonic {
        clock::monotonic()
    }

    fn did_io(&self, bytes: u64) {
        self.throttle.pay(bytes, || !self.is_stopping());
    }

    fn is_stopping(&self) -> bool {
        self.node.shutdown.is_cancelled()
    }
}
