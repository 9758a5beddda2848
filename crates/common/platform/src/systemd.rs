//! Notifies systemd for a `Type=notify` unit, with datagrams to its socket as described in sd_notify(3).

use std::ffi::OsStr;
use std::io;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::net::{SocketAddr, UnixDatagram};
use std::time::Duration;

use crate::system::{Selected, System as _};

/// Sent once the broker accepts connections.
pub const READY: &str = "READY=1";
pub const STOPPING: &str = "STOPPING=1";

/// Send timeout. Many services notify systemd at once while a machine boots.
const SEND_MAX: Duration = Duration::from_secs(5);

/// Sends `state` to systemd. Does nothing if systemd did not start this process.
///
/// # Errors
/// The message names the socket.
pub fn notify(state: &str) -> io::Result<()> {
    let Some(socket) = std::env::var_os("NOTIFY_SOCKET").filter(|socket| !socket.is_empty()) else {
        return Ok(());
    };
    send(&socket, state)
        .map_err(|error| io::Error::new(error.kind(), format!("{}: {error}", socket.display())))
}

fn send(socket: &OsStr, state: &str) -> io::Result<()> {
    // A leading @ denotes an abstract socket rather than a file.
    let address = match socket.as_bytes().strip_prefix(b"@") {
        Some(name) => Selected::abstract_socket(name)?,
        None => SocketAddr::from_pathname(socket)?,
    };
    let sender = UnixDatagram::unbound()?;
    sender.set_write_timeout(Some(SEND_MAX))?;
    sender.send_to_addr(state.as_bytes(), &address)?;
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn received(by: &UnixDatagram) -> String {
        let mut bytes = [0; 64];
        let len = by.recv(&mut bytes).unwrap();
        String::from_utf8_lossy(&bytes[..len]).into_owned()
    }

    #[test]
    fn the_socket_that_systemd_names_gets_one_datagram_for_each_state() {
        let path = std::env::temp_dir().join(format!("ottla-notify-{}", std::process::id()));
        let systemd = UnixDatagram::bind(&path).unwrap();
        send(path.as_os_str(), READY).unwrap();
        send(path.as_os_str(), STOPPING).unwrap();
        std::fs::remove_file(&path).unwrap();
        assert_eq!([received(&systemd), received(&systemd)], [READY, STOPPING]);
    }

    #[test]
    #[cfg_attr(
        any(feature = "portable", not(target_os = "linux")),
        ignore = "needs Linux's abstract sockets"
    )]
    fn a_socket_may_have_a_name_without_a_file() {
        let name = format!("ottla-test-{}", std::process::id());
        let address = Selected::abstract_socket(name.as_bytes()).unwrap();
        let systemd = UnixDatagram::bind_addr(&address).unwrap();
        send(format!("@{name}").as_ref(), READY).unwrap();
        assert_eq!(received(&systemd), READY);
    }

    #[test]
    fn a_missing_socket_is_an_error() {
        assert!(send("/nowhere/notify".as_ref(), READY).is_err());
    }
}
