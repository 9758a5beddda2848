//! Fetches the parts of a table's Parquet files.

use model::clamp;
use remote_store::FileStore;
use table_format::{FOOTER_TAIL_BYTES, FileInfo, ParquetFile, Span};

use crate::fault::Fault;
use crate::resources::FILE_BYTES_MAX;

/// The end of a file that is read first. It usually has the footer, and all of a small file.
const TAIL_BYTES: u64 = 256 << 10;

/// A Parquet file whose footer has been read.
pub(crate) struct Opened {
    info: FileInfo,
    tail: Span,
}

impl Opened {
    pub(crate) async fn new(store: &FileStore, info: FileInfo) -> Result<(Self, Box<ParquetFile>), Fault> {
        let start = info.bytes.saturating_sub(TAIL_BYTES.max(FOOTER_TAIL_BYTES));
        let opened = Self {
            tail: Span { start, bytes: store.read_range(&info.url, start..info.bytes, info.bytes).await? },
            info,
        };
        let footer = opened.read(store, ParquetFile::footer_range(&opened.info, &opened.tail.bytes)?).await?;
        let file = Box::new(ParquetFile::new(opened.info.clone(), &footer.bytes)?);
        Ok((opened, file))
    }

    pub(crate) async fn read(&self, store: &FileStore, range: std::ops::Range<u64>) -> Result<Span, Fault> {
        let Self { info, tail } = self;
        let bytes = match range.start.checked_sub(tail.start) {
            _ if range.is_empty() => bytes::Bytes::new(),
            _ if range.end > info.bytes || range.end - range.start > 4 * FILE_BYTES_MAX => {
                return Err(format!("{} has a part that is too large", info.url).into());
            }
            Some(from) => tail.bytes.slice(clamp::size(from)..clamp::size(range.end - tail.start)),
            None => store.read_range(&info.url, range.clone(), info.bytes).await?,
        };
        Ok(Span { start: range.start, bytes })
    }
}
