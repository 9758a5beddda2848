//! Reads Parquet files in spans that the caller fetches: first the footer, and then a row group or some of its columns at a time.

use std::io::Cursor;
use std::ops::Range;
use std::sync::Arc;

use bytes::Bytes;
use parquet::column::reader::{ColumnReader, ColumnReaderImpl, get_column_reader};
use parquet::data_type::DataType;
use parquet::errors::ParquetError;
use parquet::file::metadata::{ColumnChunkMetaData, ParquetMetaData, ParquetMetaDataReader};
use parquet::file::reader::{ChunkReader, Length};
use parquet::file::serialized_reader::SerializedPageReader;

use crate::index::KeyIndex;
use crate::manifest::{Content, FileInfo};
use crate::rewrite::Copier;
use crate::rows::{Cell, Column, Rows, field_id};
use crate::sink::Sink;
use crate::tree::{DELETED_PATH, DELETED_POSITION};

/// The end of a file, which has the length of its footer.
pub const FOOTER_TAIL_BYTES: u64 = 8;
const MAGIC: &[u8] = b"PAR1";
/// Rows that are indexed at a time.
const STEP_ROWS: usize = 4_096;

/// Bytes from a file.
#[derive(Clone, Debug)]
pub struct Span {
    pub start: u64,
    pub bytes: Bytes,
}

impl Length for Span {
    fn len(&self) -> u64 {
        self.start + self.bytes.len() as u64
    }
}

impl ChunkReader for Span {
    type T = Cursor<Bytes>;

    fn get_read(&self, start: u64) -> Result<Self::T, ParquetError> {
        self.get_bytes(start, Length::len(self).saturating_sub(start) as usize).map(Cursor::new)
    }

    fn get_bytes(&self, start: u64, length: usize) -> Result<Bytes, ParquetError> {
        let range =
            start.checked_sub(self.start).map(|from| from as usize..(from as usize).saturating_add(length));
        let range = range.filter(|range| range.end <= self.bytes.len());
        range
            .map(|range| self.bytes.slice(range))
            .ok_or_else(|| ParquetError::EOF("a page is outside its column".to_owned()))
    }
}

#[derive(Debug)]
pub struct ParquetFile {
    pub info: FileInfo,
    metadata: ParquetMetaData,
}

impl ParquetFile {
    /// Returns the range of the footer, given bytes from the end of the file.
    pub fn footer_range(info: &FileInfo, tail: &[u8]) -> Result<Range<u64>, String> {
        let length = tail
            .strip_suffix(MAGIC)
            .and_then(<[u8]>::last_chunk)
            .map(|length| u64::from(u32::from_le_bytes(*length)));
        let end = info.bytes.saturating_sub(FOOTER_TAIL_BYTES);
        length
            .and_then(|length| Some(end.checked_sub(length)?..end))
            .ok_or_else(|| format!("{} is not a Parquet file", info.url))
    }

    pub fn new(info: FileInfo, footer: &[u8]) -> Result<Self, String> {
        let metadata =
            ParquetMetaDataReader::decode_metadata(footer).map_err(|error| unreadable(&info, &error))?;
        let rows = metadata
            .row_groups()
            .iter()
            .try_fold(0, |sum: u64, group| sum.checked_add(group.num_rows().try_into().ok()?));
        if rows != Some(info.rows) {
            return Err(unreadable(&info, &"it has another number of rows than its manifest says"));
        }
        Ok(Self { info, metadata })
    }

    #[must_use]
    pub fn row_groups(&self) -> usize {
        self.metadata.row_groups().len()
    }

    /// Returns the positions of a row group's rows.
    pub(crate) fn positions(&self, group: usize) -> Range<u64> {
        let first = self.first_row(group);
        first..first + self.metadata.row_groups()[group].num_rows() as u64
    }

    fn first_row(&self, group: usize) -> u64 {
        self.metadata.row_groups()[..group].iter().map(|group| group.num_rows() as u64).sum()
    }

    fn chunk(&self, group: usize, id: i32) -> Option<&ColumnChunkMetaData> {
        self.metadata.row_groups()[group]
            .columns()
            .iter()
            .find(|chunk| field_id(chunk.column_descr()) == Some(id))
    }

    /// Returns the bytes that [`Self::copy`] needs.
    #[must_use]
    pub fn range_to_copy(&self, group: usize) -> Range<u64> {
        covering(self.metadata.row_groups()[group].columns().iter())
    }

    /// Returns the bytes that [`Self::index`] needs.
    #[must_use]
    pub fn range_to_index(&self, group: usize, index: &KeyIndex) -> Range<u64> {
        let ids = if self.info.content == Content::Data {
            &index.field_ids[..]
        } else {
            &[DELETED_PATH, DELETED_POSITION]
        };
        self.range_of(group, ids.iter().copied())
    }

    /// Returns the bytes that have the columns of these fields.
    pub(crate) fn range_of(&self, group: usize, ids: impl Iterator<Item = i32>) -> Range<u64> {
        covering(ids.filter_map(|id| self.chunk(group, id)))
    }

    /// Adds the keys or deletes of a row group to an index. It must have all deletes before the first key.
    pub fn index(&self, group: usize, span: Span, index: &mut KeyIndex) -> Result<(), String> {
        let (span, rows) = (Arc::new(span), self.metadata.row_groups()[group].num_rows() as usize);
        let failed = |error: ParquetError| unreadable(&self.info, &error);
        let decoder = |id| {
            self.chunk(group, id).map(|chunk| Decoder::new(&span, chunk, rows)).transpose().map_err(failed)
        };
        let step = |decoder: &mut Option<Decoder<'_>>| {
            decoder.as_mut().map_or(Ok(None), |decoder| decoder.next(STEP_ROWS)).map_err(failed)
        };
        if self.info.content == Content::Data {
            let [hashes, partitions, times] = index.field_ids.map(decoder);
            let (mut hashes, mut partitions, mut times) = (hashes?, partitions?, times?);
            let mut position = self.first_row(group);
            while let Some(hashes) = step(&mut hashes)? {
                let (partitions, times) = (step(&mut partitions)?, step(&mut times)?);
                index.add_keys(
                    &self.info.url,
                    position,
                    [Some(&hashes), partitions.as_ref(), times.as_ref()],
                )?;
                position += hashes.definitions.len() as u64;
            }
            return Ok(());
        }
        let missing = || unreadable(&self.info, &"it lacks a column");
        let (mut paths, mut positions) = (decoder(DELETED_PATH)?, decoder(DELETED_POSITION)?);
        paths.as_ref().and(positions.as_ref()).ok_or_else(missing)?;
        while let Some((paths, positions)) = step(&mut paths)?.zip(step(&mut positions)?) {
            for pair in paths.values.iter().zip(positions.values.iter()) {
                let (Cell::Bytes(path), Cell::Long(position)) = pair else { return Err(missing()) };
                index.restore_delete(&String::from_utf8_lossy(path), position);
            }
        }
        Ok(())
    }

    /// Decodes a field's column in a row group, if the file has it.
    pub(crate) fn column(&self, group: usize, span: &Arc<Span>, id: i32) -> Result<Option<Column>, String> {
        self.chunk(group, id).map(|chunk| self.decode_whole(group, span, chunk)).transpose()
    }

    fn decode_whole(
        &self,
        group: usize,
        span: &Arc<Span>,
        chunk: &ColumnChunkMetaData,
    ) -> Result<Column, String> {
        let rows = self.metadata.row_groups()[group].num_rows() as usize;
        let decoded = Decoder::new(span, chunk, rows).and_then(|mut decoder| decoder.next(rows));
        let is_whole = |it: &Column| it.repetitions.iter().filter(|level| **level == 0).count() == rows;
        let column = decoded.map_err(|error| unreadable(&self.info, &error))?.filter(is_whole);
        column.ok_or_else(|| unreadable(&self.info, &"a column lacks rows"))
    }

    /// Passes the rows of a row group that are not deleted through `copier` to `sink`, which joins row groups up to `bytes_max`. One that
    /// has the current columns is never split, so that files which fit into one by their row groups become one.
    pub fn copy(
        &self,
        (group, span): (usize, Span),
        copier: &mut Copier,
        sink: &mut Sink,
        bytes_max: usize,
        mut index: Option<&mut KeyIndex>,
    ) -> Result<(), String> {
        let (span, metadata) = (Arc::new(span), &self.metadata.row_groups()[group]);
        let (schema, first) = (metadata.schema_descr_ptr(), self.first_row(group));
        let mut rows = Rows::new(&schema);
        rows.count = metadata.num_rows() as usize;
        // One column at a time, because each decoder has a decompression context.
        for (column, chunk) in rows.columns.iter_mut().zip(metadata.columns()) {
            *column = self.decode_whole(group, &span, chunk)?;
            rows.bytes += column.memory_bytes();
        }
        if let Some(index) = &index {
            let mut live = Rows::new(&schema);
            let groups = index.live_rows(&self.info.url, first..first + rows.count as u64);
            rows.distribute(&groups, std::slice::from_mut(&mut live));
            rows = live;
        }
        for rows in copier.convert(rows, bytes_max) {
            let rows = rows.map_err(|error| unreadable(&self.info, &error))?;
            let is_other = |(partition, collected): &(_, Rows)| {
                *partition != self.info.partition || collected.bytes + rows.bytes > bytes_max
            };
            if sink.collected.as_ref().is_some_and(is_other) {
                sink.flush_collected(index.as_deref_mut())?;
            }
            match &mut sink.collected {
                Some((_, collected)) => {
                    let groups = vec![Some(0); rows.count];
                    rows.distribute(&groups, std::slice::from_mut(collected));
                }
                None => sink.collected = Some((self.info.partition.clone(), rows)),
            }
        }
        Ok(())
    }
}

impl Sink {
    /// Writes the rows that [`ParquetFile::copy`] has collected.
    pub fn flush_collected(&mut self, index: Option<&mut KeyIndex>) -> Result<(), String> {
        self.collected.take().map_or(Ok(()), |(partition, rows)| self.write_data(&partition, rows, index))
    }
}

fn unreadable(info: &FileInfo, error: &dyn std::fmt::Display) -> String {
    format!("failed to read {}: {error}", info.url)
}

fn covering<'a>(chunks: impl Iterator<Item = &'a ColumnChunkMetaData>) -> Range<u64> {
    let ranges = chunks.map(|chunk| {
        let start = chunk.dictionary_page_offset().unwrap_or_else(|| chunk.data_page_offset()).max(0) as u64;
        start..start.saturating_add(chunk.compressed_size().max(0) as u64)
    });
    ranges.reduce(|all, next| all.start.min(next.start)..all.end.max(next.end)).unwrap_or_default()
}

/// Decodes a column of a row group in steps.
struct Decoder<'a> {
    chunk: &'a ColumnChunkMetaData,
    reader: ColumnReader,
}

impl<'a> Decoder<'a> {
    fn new(span: &Arc<Span>, chunk: &'a ColumnChunkMetaData, rows: usize) -> Result<Self, ParquetError> {
        let pages = SerializedPageReader::new(Arc::clone(span), chunk, rows, None)?;
        Ok(Self { chunk, reader: get_column_reader(chunk.column_descr_ptr(), Box::new(pages)) })
    }

    /// Returns the next `rows` rows, or those that are left.
    fn next(&mut self, rows: usize) -> Result<Option<Column>, ParquetError> {
        let mut column = Column::new(self.chunk.column_descr());
        match &mut self.reader {
            ColumnReader::BoolColumnReader(it) => decode(it, &mut column, rows, |value| Cell::Bool(*value)),
            ColumnReader::Int32ColumnReader(it) => decode(it, &mut column, rows, |value| Cell::Int(*value)),
            ColumnReader::Int64ColumnReader(it) => decode(it, &mut column, rows, |value| Cell::Long(*value)),
            ColumnReader::FloatColumnReader(it) => decode(it, &mut column, rows, |value| Cell::Float(*value)),
            ColumnReader::DoubleColumnReader(it) => {
                decode(it, &mut column, rows, |value| Cell::Double(*value))
            }
            ColumnReader::ByteArrayColumnReader(it) => {
                decode(it, &mut column, rows, |value| Cell::Bytes(value.data()))
            }
            ColumnReader::FixedLenByteArrayColumnReader(it) => {
                decode(it, &mut column, rows, |value| Cell::Bytes(value.data()))
            }
            ColumnReader::Int96ColumnReader(_) => Err(ParquetError::NYI("INT96".to_owned())),
        }?;
        Ok(Some(column).filter(|column| !column.definitions.is_empty()))
    }
}

fn decode<T: DataType>(
    reader: &mut ColumnReaderImpl<T>,
    column: &mut Column,
    rows: usize,
    cell: fn(&T::T) -> Cell<'_>,
) -> Result<(), ParquetError> {
    let mut values = Vec::new();
    let (_, _, entries) = reader.read_records(
        rows,
        Some(&mut column.definitions),
        Some(&mut column.repetitions),
        &mut values,
    )?;
    // Levels that are always 0 are not stored.
    column.definitions.resize(entries, 0);
    column.repetitions.resize(entries, 0);
    values.iter().for_each(|value| column.values.push(cell(value)));
    Ok(())
}
