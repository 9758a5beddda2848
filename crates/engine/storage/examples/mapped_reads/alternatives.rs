//! Measures two uses of maps that the broker avoids: sending plaintext fetches and appending. Here the "read"
//! column is the system call that the broker uses.
#![allow(unsafe_code)]

use std::io::{IoSlice, Read, Write};
use std::net::{TcpListener, TcpStream};

use memmap2::MmapMut;
use platform::socket::send_file;
use storage::Log;
use storage::fs::Viewed;

use crate::each_fetch;
use crate::logs::Access;
use crate::timing::{compare, timed};

pub(crate) fn send(log: &Log) {
    compare("send to a loopback socket, per MiB: sendfile or map", |access| {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let mut socket = TcpStream::connect(listener.local_addr().unwrap()).unwrap();
        let mut peer = listener.accept().unwrap().0;
        let receiver = std::thread::spawn(move || {
            let mut buffer = vec![0; 256 << 10];
            while peer.read(&mut buffer).unwrap() > 0 {}
        });
        let cost = timed(|| {
            each_fetch(log, |slice| {
                if access == Access::Map {
                    assert_eq!(slice.view(&mut |bytes| socket.write_all(bytes).unwrap()), Viewed::Valid);
                    return;
                }
                let mut sent = 0;
                while sent < slice.len() {
                    let position = slice.position() + sent as u64;
                    sent += send_file(&socket, slice.file(), position, slice.len() - sent).unwrap();
                }
            })
        });
        drop(socket);
        receiver.join().unwrap();
        cost
    });
}

pub(crate) fn append() {
    const FILE_BYTES: usize = 32 << 20;
    let batch = vec![1; 16_200];
    for batches_per_sync in [5, 128] {
        let name = format!("append 16 KiB batches, sync every {batches_per_sync}, per MiB: pwritev or map");
        compare(&name, |access| {
            let file = tempfile::tempfile().unwrap();
            platform::file::allocate(&file, 0, FILE_BYTES as u64).unwrap();
            // SAFETY: the file has no name, so nothing else can change it.
            let mut map = unsafe { MmapMut::map_mut(&file) }.unwrap();
            timed(|| {
                for index in 0..FILE_BYTES / batch.len() {
                    let at = index * batch.len();
                    if access == Access::Map {
                        map[at..at + batch.len()].copy_from_slice(&batch);
                    } else {
                        rustix::io::pwritev(&file, &[IoSlice::new(&batch)], at as u64).unwrap();
                    }
                    if (index + 1) % batches_per_sync == 0 {
                        file.sync_data().unwrap();
                    }
                }
                FILE_BYTES as u64 >> 20
            })
        });
    }
}
