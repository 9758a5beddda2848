//! The wake-up that waiters and watches share.

use std::sync::Arc;
use std::task::Wake;

use tokio::sync::Notify;

/// Wakes one task. It keeps a wake-up that comes before the task waits.
#[derive(Debug, Default)]
pub struct Signal(Notify);

impl Signal {
    pub async fn notified(&self) {
        self.0.notified().await;
    }
}

impl Wake for Signal {
    fn wake(self: Arc<Self>) {
        self.0.notify_one();
    }
}
