//! Runs `moto_server`, an in-memory S3 mock, on a free loopback port.

use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};

/// A running server; killed when dropped.
#[derive(Debug)]
pub struct Moto {
    process: Child,
    address: SocketAddr,
}

impl Moto {
    /// Starts the server and waits until it reports its address.
    ///
    /// # Errors
    /// The server was not installed by `tests/install.sh`, or fails to start.
    pub fn start() -> io::Result<Self> {
        let cache = std::env::var_os("OTTLA_CACHE").map(PathBuf::from);
        let of_home = || PathBuf::from(std::env::var_os("HOME").unwrap_or_default()).join(".cache/ottla");
        let program = cache.unwrap_or_else(of_home).join("moto/bin/moto_server");
        let missing = |error: io::Error| {
            io::Error::other(format!("{}: {error}; run tests/install.sh", program.display()))
        };
        let mut process = Command::new(&program)
            .args(["--host", "127.0.0.1", "--port", "0"])
            .env("PYTHONUNBUFFERED", "1")
            .stdout(Stdio::null())
            .stderr(Stdio::piped())
            .spawn()
            .map_err(missing)?;
        let mut lines = BufReader::new(process.stderr.take().ok_or(io::ErrorKind::BrokenPipe)?).lines();
        // "* Running on http://127.0.0.1:40123"
        let address = lines
            .by_ref()
            .map_while(Result::ok)
            .find_map(|line| line.split_once("http://")?.1.split_whitespace().next()?.parse().ok());
        let address = address.ok_or_else(|| io::Error::other("it does not say where it listens"))?;
        // Drain the log, or the server blocks once the pipe is full.
        std::thread::spawn(move || lines.map_while(Result::ok).for_each(drop));
        Ok(Self { process, address })
    }

    #[must_use]
    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// Sends an unsigned request, such as one that creates a bucket, and returns the raw response.
    ///
    /// # Errors
    /// The connection fails, or the status is not 200.
    pub fn request(&self, method: &str, path: &str) -> io::Result<String> {
        let mut connection = TcpStream::connect(self.address)?;
        write!(
            connection,
            "{method} {path} HTTP/1.0\r\nHost: {}\r\nContent-Length: 0\r\n\r\n",
            self.address
        )?;
        let mut answer = String::new();
        connection.read_to_string(&mut answer)?;
        let is_success = answer.split_whitespace().nth(1) == Some("200");
        if is_success { Ok(answer) } else { Err(io::Error::other(answer)) }
    }
}

impl Drop for Moto {
    fn drop(&mut self) {
        drop(self.process.kill());
        drop(self.process.wait());
    }
}
