//! File descriptor budget: raises the limit to the system's maximum and reserves half for files, however many
//! clients connect.

use model::clamp;
use platform::limits;

/// Most descriptors reserved for other uses than files and client connections: listeners, peer connections
/// and HTTP.
const OTHERS_MAX: u64 = 64;
/// With a low limit, only the limit divided by this is reserved for those uses.
const SHARE_OF_OTHERS: u64 = 8;
/// A warning is logged if the limit allows fewer connections than this.
const CONNECTIONS_RECOMMENDED: usize = 1_000;

/// Raises the soft limit on open files to the hard limit. Call this before anything reads the limit.
pub fn raise_limit() {
    if let Err(error) = limits::raise_descriptors() {
        tracing::warn!(%error, "failed to raise the open file limit");
    }
    let (files, connections) = (limits::descriptors(), connections_max());
    if connections < CONNECTIONS_RECOMMENDED {
        tracing::warn!(
            "limited to {connections} connections by the open file limit of {}; raise the hard limit (ulimit \
             -Hn, LimitNOFILE in systemd, --ulimit nofile in Docker)",
            files.unwrap_or(u64::MAX)
        );
    }
}

/// Returns the number of connections that leaves enough descriptors for files. Further connections wait until
/// one closes, as with `max.connections`.
pub(super) fn connections_max() -> usize {
    limits::descriptors().map_or(usize::MAX, connections_of)
}

fn connections_of(descriptors: u64) -> usize {
    let others = OTHERS_MAX.min(descriptors / SHARE_OF_OTHERS);
    clamp::size((descriptors / 2).saturating_sub(others)).max(1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn connections_leave_one_half_of_the_descriptors_to_files() {
        assert_eq!([0, 64, 1_024, 1 << 20].map(connections_of), [1, 24, 448, (1 << 19) - 64]);
    }
}
