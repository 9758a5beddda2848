//! Counts incoming frames against the memory budget's share for requests.

use std::sync::Arc;

use transport::frame;

use super::Kind;
use super::account::{Account, Reservation};

impl frame::Meter for Account {
    type Reservation = Reservation;

    fn reserve(self: &Arc<Self>) -> Reservation {
        self.reservation(Kind::Requests)
    }

    fn is_plentiful(&self, bytes: usize) -> bool {
        let budget = self.budget();
        budget.used_bytes(Kind::Requests) + bytes < budget.share_bytes(Kind::Requests) / 4
    }
}

impl frame::Reservation for Reservation {
    fn bytes(&self) -> usize {
        Self::bytes(self)
    }

    fn grow(&mut self, bytes: usize, final_bytes: usize) -> impl Future<Output = ()> + Send {
        Self::grow(self, bytes, final_bytes)
    }

    fn try_grow(&mut self, bytes: usize, final_bytes: usize) -> bool {
        Self::try_grow(self, bytes, final_bytes)
    }
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use tokio::io::AsyncWriteExt as _;
    use tokio::net::{TcpListener, TcpStream};
    use transport::buffer::BufferPool;
    use transport::frame::{
        FrameLens, FrameReader, HEAD_LEN, LONG_FRAME, Meter, Reservation as _, SCRATCH_LEN,
    };
    use transport::stream::Stream;

    use super::Account;
    use crate::memory::MemoryBudget;

    /// Sends `bytes` in pieces of `cut` bytes, and returns the frames that `reader` makes of them.
    async fn read_frames<M: Meter>(
        mut reader: FrameReader<M>,
        is_metered: bool,
        bytes: &[u8],
        cut: usize,
    ) -> Vec<Bytes> {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let mut client = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
        let server = Stream::Plain(listener.accept().await.unwrap().0);
        let write = async {
            for chunk in bytes.chunks(cut) {
                client.write_all(chunk).await.unwrap();
                tokio::task::yield_now().await;
            }
            drop(client);
        };
        let read = async {
            let (lens, mut frames) = (FrameLens::up_to(8 << 20), Vec::new());
            while let Some(frame) = reader.next(&server, lens, || {}).await.unwrap() {
                let reserved = reader.take_reservation().map_or(LONG_FRAME, |memory| memory.bytes());
                assert!(!is_metered || reserved >= frame.len());
                frames.push(frame);
                frames.extend(reader.next_arrived(&server, lens).unwrap());
                reader.take_reservation();
            }
            frames
        };
        tokio::join!(write, read).1
    }

    #[tokio::test]
    async fn frames_of_all_sizes_come_whole_however_their_bytes_are_cut() {
        let edges = [12, HEAD_LEN, SCRATCH_LEN, 96 << 10, BufferPool::PREPARED_MAX];
        let lens =
            edges.into_iter().flat_map(|edge| [edge - 4, 8, edge, edge + 1, 9, edge - 1]).chain([5 << 20, 8]);
        let body = |(len, seed): (usize, usize)| (0..len).map(|at| ((at + seed) % 251) as u8).collect();
        let bodies: Vec<Vec<u8>> = lens.zip(0..).map(body).collect();
        let framed = |body: &Vec<u8>| [&(body.len() as u32).to_be_bytes()[..], body].concat();
        let bytes = bodies.iter().map(framed).collect::<Vec<_>>().concat();
        let metered = |limit_bytes| FrameReader::metered(Account::new(&MemoryBudget::new(limit_bytes, None)));
        for cut in [1_001, SCRATCH_LEN + 3, bytes.len()] {
            assert!(
                read_frames(FrameReader::default(), false, &bytes, cut).await == bodies,
                "cut each {cut} bytes"
            );
            for limit_bytes in [1 << 30, 1 << 20] {
                assert!(
                    read_frames(metered(limit_bytes), true, &bytes, cut).await == bodies,
                    "cut each {cut} bytes"
                );
            }
        }
    }
}
