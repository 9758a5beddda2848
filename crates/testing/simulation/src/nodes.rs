//! A node: its machine, its disk, and the process that runs on them.

use std::cell::{Cell, RefCell};
use std::sync::{Arc, OnceLock, mpsc};

use config::Config;
use server::start::{Embedding, run_embedded};
use tokio_util::sync::CancellationToken;
use tracing::info;
use virtual_os::{Machine, Process, elapsed};

use crate::alarms::{self, Cause};
use crate::disk::{self, Disk};
use crate::plan::{Settings, host};

pub(crate) struct Node {
    pub(crate) id: i32,
    pub(crate) machine: Machine,
    pub(crate) settings: RefCell<Settings>,
    pub(crate) disk: RefCell<Disk>,
    /// A fault decides when the node starts and stops.
    pub(crate) is_held: Cell<bool>,
    /// The wall-clock time of its latest start, in milliseconds.
    pub(crate) started_at: Cell<i64>,
    running: RefCell<Option<Running>>,
}

struct Running {
    process: Process,
    stop: CancellationToken,
    exit: Arc<OnceLock<Result<(), String>>>,
}

impl Node {
    pub(crate) fn new(id: i32, settings: Settings) -> Self {
        Self {
            id,
            machine: Machine::new(&host(id)),
            settings: RefCell::new(settings),
            disk: RefCell::new(Disk::new()),
            is_held: Cell::new(false),
            started_at: Cell::new(0),
            running: RefCell::new(None),
        }
    }

    pub(crate) fn process(&self) -> Option<Process> {
        self.running.borrow().as_ref().map(|running| running.process)
    }

    /// Starts the node unless it is running.
    pub(crate) fn start(&self) {
        if self.process().is_some() {
            return;
        }
        info!("node {} starts", self.id);
        self.started_at.set(client::now_ms());
        alarms::end(self.machine, &Cause::Errors);
        let settings = self.settings.borrow();
        let pairs: Vec<_> = settings.iter().map(|(key, value)| (key.as_str(), value.as_str())).collect();
        let config = Config::from_pairs(&pairs).unwrap_or_else(|errors| panic!("{errors}"));
        let (stop, exit) = (CancellationToken::new(), Arc::new(OnceLock::new()));
        disk::remember(self.id, &self.disk.borrow());
        let fs = Arc::new(self.disk.borrow().clone());
        let embedding = Embedding { ready: mpsc::channel().0, stop: stop.clone(), fs: Some(fs) };
        let result = Arc::clone(&exit);
        let main =
            move || result.set(run_embedded(config, &embedding).map_err(|error| error.to_string())).unwrap();
        self.running.replace(Some(Running { process: self.machine.spawn(main), stop, exit }));
    }

    /// Like SIGTERM.
    pub(crate) fn request_stop(&self) {
        if let Some(running) = &*self.running.borrow() {
            alarms::expect_stop(running.process);
            running.stop.cancel();
        }
    }

    pub(crate) fn pause(&self) {
        self.disk.borrow().set_idle(true);
        self.process().into_iter().for_each(Process::pause);
    }

    pub(crate) fn resume(&self) {
        self.disk.borrow().set_idle(false);
        self.process().into_iter().for_each(Process::resume);
    }

    pub(crate) fn kill(&self) {
        if let Some(running) = self.running.take() {
            running.process.kill();
            self.disk.replace_with(|disk| disk.after_kill());
        }
    }

    pub(crate) fn cut_power(&self) {
        self.machine.power_off();
        self.running.take();
        let before = self.disk.replace_with(|disk| disk.after_power_cut());
        for (log, offset) in self.disk.borrow().torn_copies(&before) {
            info!("node {} has a torn write at {offset} in {log}, which still counts as a copy", self.id);
            alarms::expect(self.machine, Cause::TornCopy(log, offset.0));
        }
    }

    /// Removes the process if it has exited, which it may do only on request or for a cause.
    pub(crate) fn reap(&self) {
        let exited = |running: &Running| Some((running.exit.get()?.clone(), running.stop.is_cancelled()));
        let Some((result, is_requested)) = self.running.borrow().as_ref().and_then(exited) else { return };
        info!(?result, "node {} has exited", self.id);
        let may_fail = alarms::is_excused(self.machine, elapsed(), Cause::fails_operations);
        assert!(result.is_ok() && is_requested || may_fail, "node {} exited: {result:?}", self.id);
        self.kill();
    }
}

/// Does what a service manager would, and an operator whose node has met an I/O error.
pub(crate) async fn restart_nodes(nodes: &[Node]) {
    loop {
        for node in nodes {
            if !node.is_held.get() {
                if node.disk.borrow().has_failed_sync() {
                    node.kill();
                }
                node.start();
            }
            node.reap();
        }
        crate::random::pause(200..=600).await;
    }
}
