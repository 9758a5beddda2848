//! The statistics that both implementations fill in.

/// The resource usage of this process. A value that the system does not report is `None`.
#[derive(Clone, Copy, Debug, Default)]
pub struct ProcessStat {
    pub cpu_seconds: Option<f64>,
    pub start_time_seconds: Option<f64>,
    pub threads: Option<f64>,
    pub virtual_bytes: Option<f64>,
    pub resident_bytes: Option<f64>,
    pub anonymous_bytes: Option<f64>,
    pub open_fds: Option<f64>,
    pub max_fds: Option<f64>,
    pub read_bytes: Option<f64>,
    pub written_bytes: Option<f64>,
    /// `rchar`, `wchar`, `syscr`, `syscw` and `cancelled_write_bytes`, as described in proc(5).
    pub io: [Option<f64>; 5],
    /// Available memory of the whole machine.
    pub available_bytes: Option<f64>,
    pub free_bytes: Option<f64>,
}
