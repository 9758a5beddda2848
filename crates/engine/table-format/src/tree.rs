//! Lays an Iceberg schema out as a Parquet schema, and knows each field's columns and levels there.

use std::ops::Range;
use std::sync::Arc;

use parquet::basic::{LogicalType, Repetition, TimeUnit, Type as Physical};
use parquet::errors::Result;
use parquet::schema::types::{SchemaDescriptor, Type as Parquet, TypePtr};

use crate::evolution::{FIELDS_MAX, ROW};
use crate::schema::{Field, INT_DIGITS, LONG_DIGITS, Primitive, Type, decimal_bytes};

/// The field ids of a position delete file.
pub(crate) const DELETED_PATH: i32 = 2_147_483_546;
pub(crate) const DELETED_POSITION: i32 = 2_147_483_545;

#[derive(Clone, Debug, Default)]
pub(crate) struct Node {
    pub(crate) name: String,
    pub(crate) columns: Range<usize>,
    /// The definition level at which the field is not null.
    pub(crate) defined: i16,
    /// The levels of the parent of its children. Within a list or map, that is an entry.
    pub(crate) inner: Levels,
    pub(crate) primitive: Option<Primitive>,
    /// The ids of a struct's fields, of a list's element, or of a map's key and value.
    pub(crate) children: Vec<i32>,
}

/// All fields but the keys of maps are optional in the file.
#[derive(Debug)]
pub(crate) struct Tree {
    pub(crate) schema: Arc<SchemaDescriptor>,
    /// By field id.
    nodes: Vec<Node>,
}

/// The definition and repetition level of a field's parent.
pub(crate) type Levels = (i16, i16);

struct Builder {
    nodes: Vec<Node>,
    columns: usize,
}

impl Tree {
    pub(crate) fn new(fields: &[Field], last_id: i32) -> std::result::Result<Self, String> {
        if !(0..=FIELDS_MAX).contains(&last_id) {
            return Err(format!("the table would have more than {FIELDS_MAX} fields"));
        }
        let mut builder = Builder { nodes: vec![Node::default(); last_id as usize + 1], columns: 0 };
        let root = builder
            .fields(fields, (0, 0))
            .and_then(|fields| Parquet::group_type_builder("table").with_fields(fields).build());
        let root = root.map_err(|error| format!("failed to store the table's schema as Parquet: {error}"))?;
        builder.nodes[ROW as usize].children = fields.iter().map(|field| field.id).collect();
        builder.nodes[ROW as usize].columns = 0..builder.columns;
        Ok(Self { schema: Arc::new(SchemaDescriptor::new(root.into())), nodes: builder.nodes })
    }

    pub(crate) fn node(&self, id: i32) -> &Node {
        &self.nodes[id as usize]
    }

    /// Returns whether it has a field with this id.
    pub(crate) fn has(&self, id: i32) -> bool {
        usize::try_from(id).ok().and_then(|id| self.nodes.get(id)).is_some_and(|node| node.defined > 0)
    }

    pub(crate) fn id_count(&self) -> usize {
        self.nodes.len()
    }
}

impl Builder {
    fn fields(&mut self, fields: &[Field], levels: Levels) -> Result<Vec<TypePtr>> {
        fields
            .iter()
            .map(|field| self.field((field.id, &field.name), &field.kind, Repetition::OPTIONAL, levels))
            .collect()
    }

    fn field(
        &mut self,
        (id, name): (i32, &str),
        kind: &Type,
        repetition: Repetition,
        levels: Levels,
    ) -> Result<TypePtr> {
        let defined = levels.0 + i16::from(repetition == Repetition::OPTIONAL);
        let (first_column, inner) = (self.columns, (defined + 1, levels.1 + 1));
        let mut node = Node { name: name.to_owned(), defined, inner, ..Node::default() };
        let group = Parquet::group_type_builder(name).with_repetition(repetition).with_id(Some(id));
        let entries = |name, fields| {
            Parquet::group_type_builder(name)
                .with_repetition(Repetition::REPEATED)
                .with_fields(fields)
                .build()
        };
        let built = match kind {
            Type::Primitive(primitive) => {
                (node.primitive, self.columns) = (Some(*primitive), self.columns + 1);
                leaf((id, name), *primitive, repetition)
            }
            Type::Struct { fields } => {
                node.children = fields.iter().map(|field| field.id).collect();
                node.inner = (defined, levels.1);
                group.with_fields(self.fields(fields, node.inner)?).build()
            }
            Type::List { element_id, element, .. } => {
                node.children = vec![*element_id];
                let element = self.field((*element_id, "element"), element, Repetition::OPTIONAL, inner)?;
                group
                    .with_logical_type(Some(LogicalType::List))
                    .with_fields(vec![entries("list", vec![element])?.into()])
                    .build()
            }
            Type::Map { key_id, key, value_id, value, .. } => {
                node.children = vec![*key_id, *value_id];
                let key = self.field((*key_id, "key"), key, Repetition::REQUIRED, inner)?;
                let value = self.field((*value_id, "value"), value, Repetition::OPTIONAL, inner)?;
                let entries = entries("key_value", vec![key, value])?;
                group.with_logical_type(Some(LogicalType::Map)).with_fields(vec![entries.into()]).build()
            }
        };
        node.columns = first_column..self.columns;
        let slot = usize::try_from(id).ok().filter(|id| *id > 0).and_then(|id| self.nodes.get_mut(id));
        *slot.ok_or_else(|| {
            parquet::errors::ParquetError::General(format!("field id {id} is out of range"))
        })? = node;
        built.map(Arc::new)
    }
}

fn leaf((id, name): (i32, &str), primitive: Primitive, repetition: Repetition) -> Result<Parquet> {
    let plain = |physical| {
        Parquet::primitive_type_builder(name, physical).with_repetition(repetition).with_id(Some(id))
    };
    let logical = |physical, logical| plain(physical).with_logical_type(Some(logical));
    let builder = match primitive {
        Primitive::Boolean => plain(Physical::BOOLEAN),
        Primitive::Int => plain(Physical::INT32),
        Primitive::Long => plain(Physical::INT64),
        Primitive::Float => plain(Physical::FLOAT),
        Primitive::Double => plain(Physical::DOUBLE),
        Primitive::Binary => plain(Physical::BYTE_ARRAY),
        Primitive::Fixed(bytes) => plain(Physical::FIXED_LEN_BYTE_ARRAY).with_length(bytes.into()),
        Primitive::Date => logical(Physical::INT32, LogicalType::Date),
        Primitive::Time => logical(Physical::INT64, LogicalType::time(false, TimeUnit::MICROS)),
        Primitive::Timestamp => logical(Physical::INT64, LogicalType::timestamp(false, TimeUnit::MICROS)),
        Primitive::Timestamptz => logical(Physical::INT64, LogicalType::timestamp(true, TimeUnit::MICROS)),
        Primitive::String => logical(Physical::BYTE_ARRAY, LogicalType::String),
        Primitive::Uuid => logical(Physical::FIXED_LEN_BYTE_ARRAY, LogicalType::Uuid).with_length(16),
        Primitive::Decimal { precision, scale } => {
            let decimal = |physical| {
                let (precision, scale) = (precision as i32, scale as i32);
                logical(physical, LogicalType::decimal(scale, precision))
                    .with_precision(precision)
                    .with_scale(scale)
            };
            match precision {
                ..=INT_DIGITS => decimal(Physical::INT32),
                _ if precision <= LONG_DIGITS => decimal(Physical::INT64),
                _ => decimal(Physical::FIXED_LEN_BYTE_ARRAY).with_length(decimal_bytes(precision) as i32),
            }
        }
    };
    builder.build()
}

pub(crate) fn position_deletes() -> Result<Arc<SchemaDescriptor>> {
    let path = leaf((DELETED_PATH, "file_path"), Primitive::String, Repetition::REQUIRED)?;
    let position = leaf((DELETED_POSITION, "pos"), Primitive::Long, Repetition::REQUIRED)?;
    let root =
        Parquet::group_type_builder("table").with_fields(vec![path.into(), position.into()]).build()?;
    Ok(Arc::new(SchemaDescriptor::new(root.into())))
}
