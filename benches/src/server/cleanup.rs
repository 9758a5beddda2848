//! Cleans up child processes, their directories and volumes, even when this program is interrupted.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::Child;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use rustix::process::{Pid, Signal, kill_process};
use tokio::signal::unix::{SignalKind, signal};

/// Maps each child's process ID to the directory to remove after it exits.
static CHILDREN: Mutex<BTreeMap<u32, PathBuf>> = Mutex::new(BTreeMap::new());

/// The scripts that keep volumes mounted, by process ID. Each removes its volume when its standard input
/// closes, which `Child::wait` does, and so does any exit of this program.
static VOLUMES: Mutex<BTreeMap<u32, Child>> = Mutex::new(BTreeMap::new());

fn volumes() -> MutexGuard<'static, BTreeMap<u32, Child>> {
    VOLUMES.lock().unwrap_or_else(PoisonError::into_inner)
}

fn children() -> MutexGuard<'static, BTreeMap<u32, PathBuf>> {
    CHILDREN.lock().unwrap_or_else(PoisonError::into_inner)
}

pub(super) fn register(pid: u32, dir: &Path) {
    children().insert(pid, dir.to_path_buf());
}

pub(super) fn forget(pid: u32) {
    children().remove(&pid);
}

pub(super) fn register_volume(script: Child) {
    volumes().insert(script.id(), script);
}

/// Returns when the volume is gone.
pub(super) fn remove_volume(script_pid: u32) {
    // The lock is held while waiting, so that another thread cannot exit the program meanwhile.
    let mut volumes = volumes();
    if let Some(mut script) = volumes.remove(&script_pid) {
        script.wait().ok();
    }
}

/// Sends SIGKILL to a process that we started.
pub(super) fn kill(pid: u32) {
    if let Some(pid) = i32::try_from(pid).ok().and_then(Pid::from_raw) {
        kill_process(pid, Signal::KILL).ok();
    }
}

/// Returns the process IDs of nodes that `tests/comparison/kafka/broker.sh` has started under `dir` but that are not
/// registered yet.
fn started_by_script(dir: &Path) -> Vec<u32> {
    let nodes = [dir.to_path_buf(), dir.join("nodes")];
    let nodes = nodes.iter().filter_map(|dir| std::fs::read_dir(dir).ok()).flatten().flatten();
    let pids = nodes.filter_map(|node| std::fs::read_to_string(node.path().join("pid")).ok());
    pids.filter_map(|pid| pid.trim().parse().ok()).collect()
}

fn end(code: i32) -> ! {
    end_children();
    let mut volumes = volumes();
    for script in volumes.values_mut() {
        script.wait().ok();
    }
    // Unmounting takes a while, in which the main thread may have started another broker.
    end_children();
    std::process::exit(code);
}

fn end_children() {
    let children = children().clone();
    children.keys().for_each(|pid| kill(*pid));
    children.values().flat_map(|dir| started_by_script(dir)).for_each(kill);
    std::thread::sleep(Duration::from_millis(200));
    for dir in children.values() {
        std::fs::remove_dir_all(dir).ok();
    }
}

/// On SIGINT and SIGTERM, kills the children, removes their directories and volumes, and exits.
///
/// # Errors
/// When the signals cannot be waited for.
pub fn end_on_interrupt() -> anyhow::Result<()> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_io().build()?;
    let mut terminated = {
        let _entered = runtime.enter();
        signal(SignalKind::terminate())?
    };
    std::thread::spawn(move || {
        runtime.block_on(async {
            tokio::select! {
                _ = tokio::signal::ctrl_c() => {}
                _ = terminated.recv() => {}
            }
        });
        end(130);
    });
    Ok(())
}

/// Cleans up and exits once `limit` has passed, which bounds a measurement's duration.
pub fn end_after(limit: Duration) {
    std::thread::spawn(move || {
        std::thread::sleep(limit);
        eprintln!("benches: stopped after {} s", limit.as_secs());
        end(1);
    });
}
