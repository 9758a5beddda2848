//! Responds to each HTTP request with a constant body, without parsing the request.

use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;

/// About the size of the registry's response for the benchmark's schema.
const BODY_LEN: usize = 900;

/// Expects one request without a body at a time.
pub(super) async fn connection(mut stream: TcpStream) -> std::io::Result<()> {
    let response = format!("HTTP/1.1 200 OK\r\ncontent-length: {BODY_LEN}\r\n\r\n{}", "x".repeat(BODY_LEN));
    let mut request = Vec::with_capacity(8 << 10);
    while stream.read_buf(&mut request).await? > 0 {
        if request.ends_with(b"\r\n\r\n") {
            stream.write_all(response.as_bytes()).await?;
            request.clear();
        }
    }
    Ok(())
}
