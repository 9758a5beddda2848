//! The process.

use super::{Kind, Metric, metrics};

metrics! {
    PROCESS from super::groups::GROUPS_AND_TRANSACTIONS.len() + super::groups::FIRST;

    /// CPU time of this process in seconds, user and system.
    PROCESS_CPU = Counter "process_cpu_seconds_total" [];
    /// Resident memory of this process.
    PROCESS_RESIDENT = Gauge "process_resident_memory_bytes" [];
    /// The part of the resident memory that is not backed by a file: heap and stacks, without mapped segments and program code.
    PROCESS_ANONYMOUS = Gauge "ottla_process_anonymous_memory_bytes" [];
    /// Virtual memory size of this process.
    PROCESS_VIRTUAL = Gauge "process_virtual_memory_bytes" [];
    /// Open file descriptors.
    PROCESS_FDS = Gauge "process_open_fds" [];
    /// Limit on open file descriptors.
    PROCESS_FDS_MAX = Gauge "process_max_fds" [];
    /// Memory maps of log segments and their indexes.
    LOG_MAPS = Gauge "ottla_log_memory_maps" [];
    /// Threads in this process.
    PROCESS_THREADS = Gauge "process_threads" [];
    /// When this process started, in seconds since the Unix epoch.
    PROCESS_START = Gauge "process_start_time_seconds" [];
    /// Seconds since this process started.
    UPTIME = Gauge "ottla_uptime_seconds" [];
    /// Steps of the system clock by more than a second, in either direction.
    CLOCK_STEPS = Counter "ottla_clock_steps_total" [];
    /// Panics, which are bugs in Ottla. `policy` is `critical` if the node stops, `restarted` if a background task runs again, and `isolated` if only one connection, request or attempt ends.
    TASK_PANICS = Counter "ottla_task_panics_total" ["policy"];
    /// The kernel's estimate of available memory on this machine, including reclaimable page cache.
    MEMORY_AVAILABLE = Gauge "ottla_machine_memory_available_bytes" [];
    /// Unused memory on this machine.
    MEMORY_FREE = Gauge "ottla_machine_memory_free_bytes" [];
    /// Bytes that this process read from disk.
    DISK_READ = Gauge "kafka_server_kafkaserver_linux_disk_read_bytes" [];
    /// Bytes that this process wrote to disk.
    DISK_WRITTEN = Gauge "kafka_server_kafkaserver_linux_disk_write_bytes" [];
    /// Bytes that this process read, including from the page cache.
    DISK_RCHAR = Gauge "kafka_server_kafkaserver_linux_disk_rchar" [];
    /// Bytes that this process wrote, including to the page cache.
    DISK_WCHAR = Gauge "kafka_server_kafkaserver_linux_disk_wchar" [];
    /// Read system calls made by this process.
    DISK_SYSCR = Gauge "kafka_server_kafkaserver_linux_disk_syscr" [];
    /// Write system calls made by this process.
    DISK_SYSCW = Gauge "kafka_server_kafkaserver_linux_disk_syscw" [];
    /// Bytes written that never reached disk because their file was deleted or truncated first.
    DISK_CANCELLED = Gauge "kafka_server_kafkaserver_linux_disk_cancelled_write_bytes" [];
    /// Duration of the previous scrape, in seconds.
    SCRAPE_SECONDS = Gauge "ottla_scrape_duration_seconds" [];
    /// 1 if this scrape omits series because its principal may not describe what they name, otherwise 0. Every metrics path has it.
    NAMES_WITHHELD = Gauge "ottla_scrape_names_withheld" [];
}
