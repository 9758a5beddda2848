//! Reports the node's state to systemd.

pub(super) use platform::systemd::{READY, STOPPING};

/// Sends `state` to systemd and logs a failure. Does nothing if systemd did not start this process.
pub(super) fn report_state(state: &str) {
    if let Err(error) = platform::systemd::notify(state) {
        tracing::warn!(state, %error, "failed to notify systemd; it may treat the service as hung");
    }
}
