//! Responds to each frame immediately. This is the minimum cost of a request, including wake-ups.

use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;

use super::answer;

const BUFFER_LEN: usize = 8 << 10;

/// A small frame takes one read. A longer one is read until it is complete.
pub(super) async fn connection(mut stream: TcpStream) -> std::io::Result<()> {
    let mut buffer = vec![0; BUFFER_LEN];
    let mut filled = 0;
    loop {
        let read = stream.read(&mut buffer[filled..]).await?;
        if read == 0 {
            return Ok(());
        }
        filled += read;
        while let Some(len) = frame_len(&buffer[..filled]) {
            if buffer.len() < len {
                buffer.resize(len, 0);
            }
            if filled < len {
                break;
            }
            stream.write_all(&answer(&buffer[4..len])).await?;
            buffer.copy_within(len..filled, 0);
            filled -= len;
        }
    }
}

/// Returns the length of the first frame, including its size prefix.
fn frame_len(buffer: &[u8]) -> Option<usize> {
    buffer.first_chunk().map(|size| u32::from_be_bytes(*size) as usize + 4)
}
