//! Encodes rows as Parquet files. One file is open at a time, and its bytes leave in pieces as each row group is complete.

use std::sync::Arc;

use bytes::Bytes;
use parquet::basic::{Compression, LogicalType, ZstdLevel};
use parquet::column::writer::ColumnWriter;
use parquet::data_type::{ByteArray, FixedLenByteArray};
use parquet::errors::ParquetError;
use parquet::file::properties::{EnabledStatistics, WriterProperties};
use parquet::file::writer::SerializedFileWriter;
use parquet::schema::types::SchemaDescriptor;

use crate::attempt::{Attempt, DATA};
use crate::batch::Batch;
use crate::bounds::Metrics;
use crate::index::{KeyIndex, Location};
use crate::manifest::{Content, DataFile, FileInfo};
use crate::partition::Partition;
use crate::rows::{Column, Rows, Values};

/// A file is closed once it has this size.
pub(crate) const FILE_BYTES: u64 = 128 << 20;
/// The encoder keeps the metadata of each column of each row group until the file is closed.
const COLUMN_CHUNKS_MAX: usize = 20_000;
/// A column whose distinct values take more is stored without a dictionary.
const DICTIONARY_BYTES: usize = 256 << 10;

/// The next bytes of a file.
#[derive(Debug)]
pub struct Piece {
    pub url: Arc<str>,
    pub bytes: Bytes,
    pub is_last: bool,
}

#[derive(Debug)]
pub struct Sink {
    attempt: Attempt,
    open: Option<OpenFile>,
    /// Rows that compaction has collected for the next row group.
    pub(crate) collected: Option<(Partition, Rows)>,
    pieces: Vec<Piece>,
    files: Vec<DataFile>,
    written_bytes: u64,
}

#[derive(Debug)]
struct OpenFile {
    info: FileInfo,
    schema: Arc<SchemaDescriptor>,
    writer: SerializedFileWriter<Vec<u8>>,
    metrics: Vec<Option<Metrics>>,
    /// Where each row group starts.
    offsets: Vec<usize>,
}

/// Returns the number of row groups after which a file with this many columns is closed.
pub(crate) fn row_groups_max(columns: usize) -> usize {
    COLUMN_CHUNKS_MAX.div_ceil(columns.max(1))
}

fn failed(error: impl std::fmt::Display) -> String {
    format!("failed to encode a Parquet file: {error}")
}

impl Sink {
    #[must_use]
    pub fn new(attempt: Attempt) -> Self {
        Self { attempt, open: None, collected: None, pieces: Vec::new(), files: Vec::new(), written_bytes: 0 }
    }

    /// Returns the number of complete files, and the size of all pieces so far.
    #[must_use]
    pub fn written(&self) -> (usize, u64) {
        (self.files.len(), self.written_bytes)
    }

    pub(crate) fn into_files(self) -> (Attempt, Vec<DataFile>) {
        (self.attempt, self.files)
    }

    /// Returns the bytes that must be uploaded next. The pieces of a file are consecutive.
    pub fn take_pieces(&mut self) -> Vec<Piece> {
        std::mem::take(&mut self.pieces)
    }

    /// Writes each partition of a batch as a row group. An upsert table's `index` learns of the new rows and tombstones.
    ///
    /// # Panics
    /// The batch [has placeholders](Batch::has_placeholders).
    pub fn write_batch(&mut self, batch: Batch, mut index: Option<&mut KeyIndex>) -> Result<(), String> {
        assert!(!batch.has_placeholders(), "placeholders would replace stored values");
        let Batch { rows, partitions, mut groups, upserts } = batch;
        if let Some(index) = &mut index {
            index.drop_replaced(&rows, &upserts, &mut groups)?;
        }
        self.write_partitions(rows, &partitions, &groups, index)
    }

    /// Writes each row to the partition at the position that `groups` has for it, if any.
    pub(crate) fn write_partitions(
        &mut self,
        rows: Rows,
        partitions: &[Partition],
        groups: &[Option<u32>],
        mut index: Option<&mut KeyIndex>,
    ) -> Result<(), String> {
        let mut split: Vec<Rows> = Vec::new();
        if partitions.len() == 1 && !groups.contains(&None) {
            split.push(rows);
        } else {
            split.resize_with(partitions.len(), || Rows::new(&rows.schema));
            rows.distribute(groups, &mut split);
        }
        // The open file continues first, and the largest partition stays open.
        let mut split: Vec<(&Partition, Rows)> = partitions.iter().zip(split).collect();
        split.sort_by_key(|(partition, rows)| {
            (self.open.as_ref().is_none_or(|open| open.info.partition != **partition), rows.count)
        });
        split
            .into_iter()
            .try_for_each(|(partition, rows)| self.write_data(partition, rows, index.as_deref_mut()))
    }

    pub(crate) fn write_data(
        &mut self,
        partition: &Partition,
        rows: Rows,
        index: Option<&mut KeyIndex>,
    ) -> Result<(), String> {
        if rows.count == 0 {
            return Ok(());
        }
        let location = self.prepare(Content::Data, partition, &rows.schema)?;
        if let Some(index) = index {
            index.add_rows(&rows, partition, &location)?;
        }
        self.write_row_group(rows)
    }

    /// Writes a delete file for each partition that has unwritten deletes, in row groups of `bytes_max`.
    pub fn write_deletes(&mut self, index: &mut KeyIndex, bytes_max: usize) -> Result<(), String> {
        index.drain_deletes(bytes_max, |partition, rows| {
            self.prepare(Content::PositionDeletes, partition, &rows.schema)?;
            self.write_row_group(rows)
        })
    }

    /// Opens a file unless the open one can take such rows. Returns the location of the next row.
    fn prepare(
        &mut self,
        content: Content,
        partition: &Partition,
        schema: &Arc<SchemaDescriptor>,
    ) -> Result<Location, String> {
        let fits = |open: &OpenFile| {
            (open.info.content, &open.info.partition) == (content, partition)
                && open.info.bytes < FILE_BYTES
                && open.offsets.len() < row_groups_max(schema.num_columns())
                && open.schema.root_schema() == schema.root_schema()
        };
        if let Some(open) = self.open.as_ref().filter(|open| fits(open)) {
            return Ok((Arc::clone(&open.info.url), open.info.rows));
        }
        self.close()?;
        let url: Arc<str> = self.attempt.url(DATA, &format!("{:05}.parquet", self.files.len())).into();
        let properties = WriterProperties::builder()
            .set_compression(Compression::ZSTD(ZstdLevel::default()))
            .set_statistics_enabled(EnabledStatistics::Chunk)
            .set_offset_index_disabled(true)
            .set_dictionary_page_size_limit(DICTIONARY_BYTES);
        // Spark compares UUIDs as signed numbers, and would skip row groups that have the wanted one.
        let uuids = schema.columns().iter().filter(|it| it.logical_type_ref() == Some(&LogicalType::Uuid));
        let properties = uuids.fold(properties, |properties, column| {
            properties.set_column_statistics_enabled(column.path().clone(), EnabledStatistics::None)
        });
        let writer =
            SerializedFileWriter::new(Vec::new(), schema.root_schema_ptr(), properties.build().into())
                .map_err(failed)?;
        let info = FileInfo {
            url: Arc::clone(&url),
            content,
            partition: partition.clone(),
            rows: 0,
            bytes: 0,
            row_groups: 0,
        };
        let metrics = schema.columns().iter().map(|column| Metrics::of(column)).collect();
        self.open = Some(OpenFile { info, schema: Arc::clone(schema), writer, metrics, offsets: Vec::new() });
        Ok((url, 0))
    }

    fn write_row_group(&mut self, rows: Rows) -> Result<(), String> {
        let Some(open) = &mut self.open else { return Ok(()) };
        open.offsets.push(open.writer.bytes_written());
        open.info.row_groups += 1;
        let mut group = open.writer.next_row_group().map_err(failed)?;
        for (column, metrics) in rows.columns.into_iter().zip(&mut open.metrics) {
            metrics.iter_mut().for_each(|metrics| metrics.add(&column));
            let mut writer =
                group.next_column().map_err(failed)?.ok_or("a row has more columns than its file")?;
            write_column(writer.untyped(), column).and_then(|_| writer.close()).map_err(failed)?;
        }
        group.close().map_err(failed)?;
        let bytes = Bytes::from(std::mem::take(open.writer.inner_mut()));
        open.info.rows += rows.count as u64;
        open.info.bytes += bytes.len() as u64;
        self.written_bytes += bytes.len() as u64;
        self.pieces.push(Piece { url: Arc::clone(&open.info.url), bytes, is_last: false });
        Ok(())
    }

    /// Returns a file of this sink, which is completed if it is still open.
    pub(crate) fn complete_file(&mut self, url: &str) -> Result<Option<FileInfo>, String> {
        if self.open.as_ref().is_some_and(|open| *open.info.url == *url) {
            self.close()?;
        }
        Ok(self.files.iter().map(|file| &file.info).find(|info| *info.url == *url).cloned())
    }

    /// Completes the open file.
    pub fn close(&mut self) -> Result<(), String> {
        let Some(OpenFile { mut info, writer, metrics, offsets, .. }) = self.open.take() else {
            return Ok(());
        };
        let bytes = Bytes::from(writer.into_inner().map_err(failed)?);
        info.bytes += bytes.len() as u64;
        self.written_bytes += bytes.len() as u64;
        self.pieces.push(Piece { url: Arc::clone(&info.url), bytes, is_last: true });
        self.files.push(DataFile::new(info, &metrics.into_iter().flatten().collect::<Vec<_>>(), &offsets));
        Ok(())
    }
}

fn write_column(writer: &mut ColumnWriter<'_>, column: Column) -> Result<usize, ParquetError> {
    let (definitions, repetitions) = (Some(&column.definitions[..]), Some(&column.repetitions[..]));
    let arrays = |data: Vec<u8>, ends: Vec<usize>| {
        let (data, mut start) = (Bytes::from(data), 0);
        ends.into_iter().map(move |end| ByteArray::from(data.slice(std::mem::replace(&mut start, end)..end)))
    };
    match (writer, column.values) {
        (ColumnWriter::BoolColumnWriter(it), Values::Bool(all)) => {
            it.write_batch(&all, definitions, repetitions)
        }
        (ColumnWriter::Int32ColumnWriter(it), Values::Int(all)) => {
            it.write_batch(&all, definitions, repetitions)
        }
        (ColumnWriter::Int64ColumnWriter(it), Values::Long(all)) => {
            it.write_batch(&all, definitions, repetitions)
        }
        (ColumnWriter::FloatColumnWriter(it), Values::Float(all)) => {
            it.write_batch(&all, definitions, repetitions)
        }
        (ColumnWriter::DoubleColumnWriter(it), Values::Double(all)) => {
            it.write_batch(&all, definitions, repetitions)
        }
        (ColumnWriter::ByteArrayColumnWriter(it), Values::Bytes { data, ends }) => {
            it.write_batch(&arrays(data, ends).collect::<Vec<_>>(), definitions, repetitions)
        }
        (ColumnWriter::FixedLenByteArrayColumnWriter(it), Values::Bytes { data, ends }) => it.write_batch(
            &arrays(data, ends).map(FixedLenByteArray::from).collect::<Vec<_>>(),
            definitions,
            repetitions,
        ),
        _ => Err(ParquetError::General("a column has another type than its file".to_owned())),
    }
}
