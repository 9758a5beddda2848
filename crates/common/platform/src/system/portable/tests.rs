use std::io::{ErrorKind, Read as _, Write as _};
use std::os::fd::AsFd as _;
use std::os::unix::net::UnixStream;

use super::*;

fn file_with(bytes: &[u8]) -> File {
    let mut file = tempfile::tempfile().unwrap();
    file.write_all(bytes).unwrap();
    file
}

#[test]
fn a_file_arrives_whole_through_a_socket_that_takes_only_parts() {
    let bytes: Vec<u8> = (0..1_000_000_u32).map(|at| (at % 251) as u8).collect();
    let file = file_with(&bytes);
    let (sender, mut receiver) = UnixStream::pair().unwrap();
    rustix::net::sockopt::set_socket_send_buffer_size(&sender, 16 << 10).unwrap();
    sender.set_nonblocking(true).unwrap();
    let send = |at: usize, len| Portable::send_file(sender.as_fd(), file.as_fd(), at as u64, len);
    let (mut at, end, mut received) = (7, bytes.len() - 9, Vec::new());
    while at < end {
        match send(at, end - at) {
            Ok(sent) => at += sent,
            Err(error) => {
                assert_eq!(error.kind(), ErrorKind::WouldBlock);
                let queued = at - 7 - received.len();
                (&receiver).take(queued as u64).read_to_end(&mut received).unwrap();
            }
        }
    }
    assert_eq!(send(bytes.len(), 10).unwrap(), 0, "the end of the file");
    drop(sender);
    receiver.read_to_end(&mut received).unwrap();
    assert!(received == bytes[7..end]);
}

#[test]
fn sending_to_a_closed_socket_is_an_error() {
    let (sender, _receiver) = UnixStream::pair().unwrap();
    sender.shutdown(std::net::Shutdown::Write).unwrap();
    assert_eq!(Portable::send(sender.as_fd(), b"a", true).unwrap_err().kind(), ErrorKind::BrokenPipe);
}

#[test]
fn missing_optimizations_fail_so_that_callers_fall_back() {
    let file = file_with(b"records");
    assert_eq!(Portable::allocate(file.as_fd(), 0, 3), Err(Errno::OPNOTSUPP));
    assert_eq!(Portable::read_cached_at(file.as_fd(), &mut [0], 0), Err(Errno::OPNOTSUPP));
    assert_eq!(Portable::set_direct_io(file.as_fd(), true), Err(Errno::OPNOTSUPP));
    assert_eq!(file.metadata().unwrap().len(), 7);
}

#[test]
fn nothing_suggests_that_unsynced_writes_have_survived() {
    let file = file_with(b"records");
    Portable::set_inode_marker(&file, true);
    assert!(!Portable::has_inode_marker(&file));
    assert!(!Path::new(Portable::BOOT_ID_PATH).exists());
}

#[test]
fn syncing_a_tree_covers_its_files_its_directories_and_its_parents() {
    let dir = tempfile::tempdir().unwrap();
    let top = dir.path().canonicalize().unwrap();
    fs::create_dir_all(top.join("new/copy/orders-0")).unwrap();
    for name in ["other", "new/copy/meta", "new/copy/orders-0/log"] {
        fs::write(top.join(name), "x").unwrap();
    }
    std::os::unix::fs::symlink(&top, top.join("new/copy/loop")).unwrap();
    let mut visited = Vec::new();
    let mut note = |path: &Path| {
        visited.extend(path.strip_prefix(&top).map(|path| path.display().to_string()));
        Ok(())
    };
    visit_tree(&top.join("new/copy"), &mut note).unwrap();
    visited.sort();
    assert_eq!(
        visited,
        ["", "new", "new/copy", "new/copy/meta", "new/copy/orders-0", "new/copy/orders-0/log"]
    );
    let flushed = send_tree_to_drives(&top.join("new/copy")).unwrap();
    let device = top.metadata().unwrap().dev();
    assert_eq!(flushed.iter().filter(|file| file.metadata().unwrap().dev() == device).count(), 1);
    Portable::sync_tree(&top.join("new/copy")).unwrap();
    assert_eq!(Portable::sync_tree(&top.join("missing")).unwrap_err().kind(), ErrorKind::NotFound);
}

#[test]
fn clocks_count_milliseconds() {
    for clock in [Portable::monotonic_ms, Portable::since_boot_ms] {
        let before = clock();
        std::thread::sleep(std::time::Duration::from_millis(5));
        assert!((4..1_000_000).contains(&(clock() - before)));
    }
}

#[test]
fn this_process_has_memory_cpu_time_and_descriptors() {
    assert!(Portable::memory_bytes().unwrap() > 1 << 20);
    assert!(Portable::process_stat().cpu_seconds.unwrap() > 0.0);
    assert!(fs::read_dir(Portable::DESCRIPTORS_PATH).unwrap().count() >= 3);
}
