//! Receives frames over TLS and responds. This is the minimum cost of encryption. A longer response models a
//! fetch.

use std::io::{self, Read as _, Write as _};
use std::net::{TcpListener, TcpStream};
use std::path::Path;
use std::sync::Arc;

use rustls::{ServerConfig, ServerConnection, StreamOwned};

use super::correlation_id;
use crate::tls::server_config;

/// Serves each connection on its own thread. Each response has `body_len` bytes after the correlation ID. The
/// key and certificate are read from `node.pem` in `dir`.
pub(super) fn serve(listener: &TcpListener, dir: &Path, body_len: usize) -> anyhow::Result<()> {
    let config = server_config(&dir.join("node.pem"))?;
    for stream in listener.incoming() {
        let (stream, config) = (stream?, Arc::clone(&config));
        stream.set_nodelay(true)?;
        std::thread::spawn(move || connection(stream, config, body_len));
    }
    Ok(())
}

fn connection(stream: TcpStream, config: Arc<ServerConfig>, body_len: usize) -> io::Result<()> {
    let connection = ServerConnection::new(config).map_err(io::Error::other)?;
    let mut stream = StreamOwned::new(connection, stream);
    let (mut frame, mut answer) = (Vec::new(), vec![b'a'; 8 + body_len]);
    answer[..4].copy_from_slice(&(body_len as u32 + 4).to_be_bytes());
    loop {
        let mut size = [0; 4];
        stream.read_exact(&mut size)?;
        frame.resize(u32::from_be_bytes(size) as usize, 0);
        stream.read_exact(&mut frame)?;
        answer[4..8].copy_from_slice(&correlation_id(&frame));
        stream.write_all(&answer)?;
        stream.flush()?;
    }
}
