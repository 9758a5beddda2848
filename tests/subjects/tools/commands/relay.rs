//! A proxy that lets a test see and change each request.

use std::io::{Read as _, Write as _};
use std::net::{Shutdown, SocketAddr, TcpListener, TcpStream};

/// Starts a proxy for `target`, and returns its address. `on_request` gets each frame without its length.
pub(super) fn start(
    target: SocketAddr,
    on_request: impl Fn(&mut [u8]) + Clone + Send + 'static,
) -> SocketAddr {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    std::thread::spawn(move || {
        for client in listener.incoming().map_while(Result::ok) {
            let on_request = on_request.clone();
            std::thread::spawn(move || relay(client, target, &on_request));
        }
    });
    address
}

fn relay(mut client: TcpStream, target: SocketAddr, on_request: &dyn Fn(&mut [u8])) -> std::io::Result<()> {
    let mut broker = TcpStream::connect(target)?;
    client.set_nodelay(true)?;
    broker.set_nodelay(true)?;
    let (mut responses, mut back) = (broker.try_clone()?, client.try_clone()?);
    std::thread::spawn(move || {
        drop(std::io::copy(&mut responses, &mut back));
        back.shutdown(Shutdown::Both)
    });
    let mut len = [0; 4];
    while client.read_exact(&mut len).is_ok() {
        let mut frame = len.to_vec();
        (&client).take(u32::from_be_bytes(len).into()).read_to_end(&mut frame)?;
        on_request(&mut frame[len.len()..]);
        broker.write_all(&frame)?;
    }
    broker.shutdown(Shutdown::Both)
}
