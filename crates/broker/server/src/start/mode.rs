//! The three ways to run a node. They differ in how it reports that it is ready, and in what stops it.

use std::io::{self, Write};
use std::sync::Arc;

use config::{Config, keys};
use controller::NewTopic;
use futures_util::future::BoxFuture;
use node::Node;
use storage::fs::{FlushObserver, Fs, RealFs};
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::Notify;
use tokio_util::sync::CancellationToken;

use super::{systemd, write_queue};
use crate::banner::{ReadyInfo, announce_ready, json_line};

#[derive(Clone, Copy, Debug)]
pub(super) enum Mode<'a> {
    Standalone,
    Embedded(&'a Embedding),
    Ephemeral(&'a Ephemeral),
}

/// Controls a node that shares its process, in place of signals and standard output.
#[derive(Debug)]
pub struct Embedding {
    /// Receives the addresses of the listeners once the node is ready.
    pub ready: std::sync::mpsc::Sender<Vec<String>>,
    /// Stops the node gracefully when cancelled.
    pub stop: CancellationToken,
    /// Replaces the machine's file system for the log directories.
    pub fs: Option<Arc<dyn Fs>>,
}

/// Controls a node whose data is deleted when it stops (`ottla serve --ephemeral`).
#[derive(Debug)]
pub struct Ephemeral {
    /// Topics that exist by the time the node prints its addresses. Their names must be valid.
    pub topics: Vec<NewTopic>,
    /// Stops the node when notified.
    pub stop: Arc<Notify>,
}

impl<'a> Mode<'a> {
    /// Returns the file system of the log directories. The machine's own reports its flushes to `observer`.
    pub(super) fn file_system(self, config: &Config, observer: Arc<dyn FlushObserver>) -> Arc<dyn Fs> {
        match self {
            Self::Embedded(Embedding { fs: Some(fs), .. }) => Arc::clone(fs),
            Self::Embedded(_) | Self::Standalone => {
                let queue = config.get_bool(keys::OTTLA_FLUSH_IO_URING_ENABLE).then(write_queue::start);
                Arc::new(RealFs::of_node(observer, queue.flatten()))
            }
            Self::Ephemeral(_) => Arc::new(RealFs::ephemeral()),
        }
    }

    pub(super) fn is_ephemeral(self) -> bool {
        matches!(self, Self::Ephemeral(_))
    }

    /// Returns a future that resolves when the node must stop.
    pub(super) fn stop_requested(self) -> io::Result<BoxFuture<'a, ()>> {
        Ok(match self {
            Self::Standalone => Box::pin(stop_signal()?),
            Self::Embedded(embedding) => Box::pin(embedding.stop.cancelled()),
            Self::Ephemeral(ephemeral) => Box::pin(ephemeral.stop.notified()),
        })
    }

    /// Reports that the node serves clients. After an error the node must stop.
    pub(super) async fn report_ready(self, node: &Node, ready: ReadyInfo) -> Result<(), String> {
        match self {
            Self::Standalone => {
                announce_ready(&ready);
                systemd::report_state(systemd::READY);
            }
            Self::Embedded(embedding) => drop(embedding.ready.send(ready.addresses)),
            Self::Ephemeral(ephemeral) => {
                create_topics(node, &ephemeral.topics).await?;
                let line = json_line(&ReadyInfo { durability: "nothing is fsynced".to_owned(), ..ready });
                // A broken pipe reveals a parent that exited before this process could learn its id.
                let printed = io::stdout().write_all(line.as_bytes());
                printed.map_err(|error| format!("failed to print the addresses: {error}"))?;
            }
        }
        Ok(())
    }
}

/// Resolves at SIGTERM or SIGINT.
fn stop_signal() -> io::Result<impl Future<Output = ()>> {
    let mut terminate = signal(SignalKind::terminate())?;
    let mut interrupt = signal(SignalKind::interrupt())?;
    Ok(async move {
        tokio::select! {
            _ = terminate.recv() => {}
            _ = interrupt.recv() => {}
        }
    })
}

/// Creates the topics one at a time, so that the controller rejects a repeated name.
async fn create_topics(node: &Node, topics: &[NewTopic]) -> Result<(), String> {
    for topic in topics {
        if let Some(Err(error)) = node.controller_channel.create_topics(vec![topic.clone()]).await.pop() {
            return Err(format!("failed to create topic {}: {error}", topic.name));
        }
    }
    Ok(())
}
