//! The process.

use super::{Kind, Metric, metrics};

metrics! {
    PROCESS from super::groups::GROUPS_AND_TRANSACTIONS.len() + super::groups::FIRST;

    /// Seconds of processor time that this process has taken, in user and system mode.
    PROCESS_CPU = Counter "process_cpu_seconds_total" [];
    /// Memory of this process that is in RAM.
    PROCESS_RESIDENT = Gauge "process_resident_memory_bytes" [];
    /// The part of the resident memory that is not backed by a file: heap and stacks, without mapped segments and program code.
    PROCESS_ANONYMOUS = Gauge "ottla_process_anonymous_memory_bytes" [];
    /// Address space of this process.
    PROCESS_VIRTUAL = Gauge "process_virtual_memory_bytes" [];
    /// Open file descriptors.
    PROCESS_FDS = Gauge "process_open_fds" [];
    /// How many file descriptors may be open.
    PROCESS_FDS_MAX = Gauge "process_max_fds" [];
    /// Memory maps of log segments and their indexes.
    LOG_MAPS = Gauge "ottla_log_memory_maps" [];
    /// Threads.
    PROCESS_THREADS = Gauge "process_threads" [];
    /// When this process started, in seconds since the Unix epoch.
    PROCESS_START = Gauge "process_start_time_seconds" [];
    /// Seconds since this process started.
    UPTIME = Gauge "ottla_uptime_seconds" [];
    /// Steps of the system clock by more than a second, in either direction.
    CLOCK_STEPS = Counter "ottla_clock_steps_total" [];
    /// Memory of this machine that programs could have, as the kernel estimates it: what the page cache would give back is part of it.
    MEMORY_AVAILABLE = Gauge "ottla_machine_memory_available_bytes" [];
    /// Memory of this machine that nothing is in.
    MEMORY_FREE = Gauge "ottla_machine_memory_free_bytes" [];
    /// Bytes that this process has caused to be read from disks.
    DISK_READ = Gauge "kafka_server_kafkaserver_linux_disk_read_bytes" [];
    /// Bytes that this process has caused to be written to disks.
    DISK_WRITTEN = Gauge "kafka_server_kafkaserver_linux_disk_write_bytes" [];
    /// Bytes that this process has read, from the page cache too.
    DISK_RCHAR = Gauge "kafka_server_kafkaserver_linux_disk_rchar" [];
    /// Bytes that this process has written, to the page cache too.
    DISK_WCHAR = Gauge "kafka_server_kafkaserver_linux_disk_wchar" [];
    /// Calls of the system with which this process has read.
    DISK_SYSCR = Gauge "kafka_server_kafkaserver_linux_disk_syscr" [];
    /// Calls of the system with which this process has written.
    DISK_SYSCW = Gauge "kafka_server_kafkaserver_linux_disk_syscw" [];
    /// Bytes that were written but never reached a disk, because their file was deleted or cut before.
    DISK_CANCELLED = Gauge "kafka_server_kafkaserver_linux_disk_cancelled_write_bytes" [];
    /// Seconds that the last scrape before this one took.
    SCRAPE_SECONDS = Gauge "ottla_scrape_duration_seconds" [];
}
