//! `quorum-state` as Apache Kafka writes it.

use std::io;
use std::path::Path;

use model::{LeaderEpoch, Uuid};
use storage::checkpoint::store_text;
use storage::fs::{Fs, Open};

/// Writes the state of a voter that knows no leader. `last` is the last term in which this node took part.
/// The next term is written, because none of our controllers has voted in it and Kafka is therefore free to.
pub(super) fn store(fs: &dyn Fs, path: &Path, last: LeaderEpoch) -> io::Result<()> {
    let (epoch, nobody) = (last.0.saturating_add(1), Uuid::ZERO);
    let text = format!(
        "{{\"leaderId\":-1,\"leaderEpoch\":{epoch},\"votedId\":-1,\"votedDirectoryId\":\"{nobody}\",\"data_version\":1}}"
    );
    store_text(fs, path, &text).map_err(io::Error::other)
}

/// Returns whether the file is Kafka's, which is JSON. Ours starts with a different character.
pub(super) fn is_of_kafka(fs: &dyn Fs, path: &Path) -> bool {
    let mut first = [0];
    let read = fs.open(path, Open::Read).and_then(|file| file.read_at(&mut first, 0));
    read.is_ok_and(|read| read == 1 && first == *b"{")
}
