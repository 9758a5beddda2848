//! The broker's memory budget as configured, and the cache sizes that follow from it.

use std::sync::Arc;

use config::{Config, Key, keys};
use network::buffer::BufferPool;
use network::listener::SocketBuffers;
use network::memory::MemoryBudget;
use platform::memory::available_to_process;
use storage::fs::MapCache;

/// The budget for each multiple of the receive buffers and maps. Each of the two then grows to at most an eighth of it.
const BUDGET_BYTES_PER_SCALE: usize = 512 << 20;
/// A zstd decoder and its output, for one request and for the cleaner.
const DECOMPRESSION_BYTES_PER_CORE: usize = 12 << 20;
/// The kernel lets each socket's buffers grow to megabytes, which count against a container's limit. Below this budget, they have a fixed size.
const SMALL_BUDGET_BYTES: usize = 256 << 20;
const SMALL_SOCKET_BUFFER_BYTES: usize = 64 << 10;

#[must_use]
pub fn memory_budget(config: &Config) -> Arc<MemoryBudget> {
    MemoryBudget::new(budget_bytes(config), positive(config.get_long(keys::QUEUED_MAX_REQUEST_BYTES)))
}

#[must_use]
pub fn budget_bytes(config: &Config) -> usize {
    let default = || MemoryBudget::default_limit_bytes(available_to_process());
    positive(config.get_long(keys::OTTLA_MEMORY_BUDGET_BYTES)).unwrap_or_else(default)
}

fn positive(bytes: i64) -> Option<usize> {
    usize::try_from(bytes).ok().filter(|bytes| *bytes > 0)
}

/// Limits on the default sizes of buffers that are outside the budget's shares. An explicit setting is not limited.
#[derive(Clone, Copy, Debug)]
pub struct BufferLimits {
    /// The cleaner's key maps. With less, it keeps keys in a file.
    pub key_map_bytes: usize,
    /// One response to a replica fetcher.
    pub replica_fetch_bytes: usize,
    /// Each of the two caches of records in remote storage, and the parts being uploaded.
    pub remote_cache_bytes: usize,
}

impl BufferLimits {
    #[must_use]
    pub fn of(config: &Config) -> Self {
        let budget = budget_bytes(config);
        Self {
            key_map_bytes: budget / 4,
            replica_fetch_bytes: budget / 8,
            remote_cache_bytes: (budget / 8).max(2 << 20),
        }
    }
}

/// Returns the buffers of the connections to a broker listener.
#[must_use]
pub fn socket_buffers(config: &Config) -> SocketBuffers {
    let default = (budget_bytes(config) < SMALL_BUDGET_BYTES).then_some(SMALL_SOCKET_BUFFER_BYTES);
    let size =
        |key: &Key<i32>| if config.is_set(key.name()) { positive(config.get_long(key)) } else { default };
    SocketBuffers {
        send_bytes: size(keys::SOCKET_SEND_BUFFER_BYTES),
        receive_bytes: size(keys::SOCKET_RECEIVE_BUFFER_BYTES),
    }
}

/// Sizes the process-wide caches for this machine's CPU cores, as far as the budget allows.
pub fn size_caches(budget: &MemoryBudget) {
    let cores = std::thread::available_parallelism().map_or(1, usize::from);
    let scale = cache_scale(cores, budget.limit_bytes());
    BufferPool::shared().set_limit((scale * BufferPool::DEFAULT_BYTES).min(budget.limit_bytes() / 4));
    MapCache::of_process().set_scale(scale);
    model::compression::pool::set_limit(
        (cores * DECOMPRESSION_BYTES_PER_CORE).min(budget.limit_bytes() / 16),
    );
}

/// Returns the factor for the default cache sizes, which suit two cores.
fn cache_scale(cores: usize, budget_bytes: usize) -> usize {
    (cores / 2).min(budget_bytes / BUDGET_BYTES_PER_SCALE).max(1)
}

#[test]
fn socket_buffers_are_fixed_by_their_setting_or_a_small_budget() {
    for (budget, send, expected) in [
        ("268435456", None, (None, None)),
        ("268435456", Some("50000"), (Some(50_000), None)),
        ("67108864", None, (Some(65_536), Some(65_536))),
        ("67108864", Some("-1"), (None, Some(65_536))),
    ] {
        let mut pairs = vec![("ottla.memory.budget.bytes", budget)];
        pairs.extend(send.map(|bytes| ("socket.send.buffer.bytes", bytes)));
        let buffers = socket_buffers(&Config::from_pairs(&pairs).unwrap());
        assert_eq!((buffers.send_bytes, buffers.receive_bytes), expected, "{pairs:?}");
    }
}

#[test]
fn caches_grow_with_the_cores_as_far_as_the_budget_allows() {
    assert_eq!([1, 2, 8, 64].map(|cores| cache_scale(cores, 4 << 30)), [1, 1, 4, 8]);
    assert_eq!([32 << 20, 1 << 30].map(|budget_bytes| cache_scale(64, budget_bytes)), [1, 2]);
}
