//! Responds with the next part of a file through sendfile. This is the minimum cost of consuming.

use std::fs::File;
use std::io::{self, Write as _};
use std::net::{TcpListener, TcpStream};
use std::path::Path;
use std::sync::Arc;

use platform::socket::{send, send_file};

use super::{correlation_id, receive_frame};

/// Size of the file that is sent repeatedly: too large for the CPU caches, but small enough for the page
/// cache.
const FILE_LEN: u64 = 1 << 30;

/// The file is written like the brokers' log: a single-record batch, then one batch at a time. The write
/// pattern determines the size of the page cache's chunks, and thus the cost of sending.
const FIRST_LEN: usize = 78;
const BATCH_LEN: usize = 64 << 10;

/// Writes the file; it stays in the page cache.
pub(super) fn prepare(dir: &Path) -> io::Result<Arc<File>> {
    let path = dir.join("fetch.log");
    let mut file = File::create(&path)?;
    let block = vec![b'a'; BATCH_LEN];
    file.write_all(&block[..FIRST_LEN])?;
    for _ in 0..FILE_LEN / BATCH_LEN as u64 {
        file.write_all(&block)?;
    }
    Ok(Arc::new(File::open(path)?))
}

pub(super) fn serve(listener: &TcpListener, file: &Arc<File>, fetch_bytes: usize) -> anyhow::Result<()> {
    for stream in listener.incoming() {
        let (stream, file) = (stream?, Arc::clone(file));
        stream.set_nodelay(true)?;
        std::thread::spawn(move || connection(&stream, &file, fetch_bytes));
    }
    Ok(())
}

fn connection(stream: &TcpStream, file: &File, fetch_bytes: usize) -> io::Result<()> {
    let (mut buffer, mut position) = (Vec::new(), 0);
    while let Some(frame) = receive_frame(stream, &mut buffer)? {
        let mut head = [0; 8];
        head[..4].copy_from_slice(&(fetch_bytes as u32 + 4).to_be_bytes());
        head[4..].copy_from_slice(&correlation_id(frame));
        send(stream, &head, true)?;
        let mut left = fetch_bytes;
        while left > 0 {
            let sent = send_file(stream, file, position, left)?;
            position = if sent == 0 { 0 } else { position + sent as u64 };
            left -= sent;
        }
    }
    Ok(())
}
