//! Process statistics. The portable implementation has only the CPU time and the descriptor counts.

pub use crate::system::ProcessStat;
use crate::system::{Selected, System as _};
use crate::{limits, process};

impl ProcessStat {
    #[must_use]
    #[allow(clippy::cast_precision_loss)]
    pub fn read() -> Self {
        Self {
            open_fds: process::open_descriptors().ok().map(|count| count as f64),
            max_fds: limits::descriptors().map(|max| max as f64),
            ..Selected::process_stat()
        }
    }
}

#[test]
fn this_process_has_cpu_time_and_open_files() {
    let stat = ProcessStat::read();
    assert!(stat.cpu_seconds.unwrap() < 1e5 && stat.open_fds.unwrap() >= 3.0);
    assert!(stat.max_fds.is_none_or(|max| Some(max) >= stat.open_fds));
}
