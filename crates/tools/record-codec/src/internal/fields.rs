//! Converts a message in Kafka's wire format to JSON by walking its schema. Recursion is as deep as the schema.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use model::Uuid;
use protocol::schema::FieldSchema;
use protocol::{Context, Decoder, Error, Message, Str, UnknownTags, Wire};
use schema_formats::PayloadError;
use serde_json::Value;

/// Limit on the text of one key or value. Field names make it many times larger than the message.
const TEXT_BYTES_MAX: usize = 64 << 20;

const TRANSACTION_STATES: [&str; 8] = [
    "Empty",
    "Ongoing",
    "PrepareCommit",
    "PrepareAbort",
    "CompleteCommit",
    "CompleteAbort",
    "Dead",
    "PrepareEpochFence",
];
const DELIVERY_STATES: [&str; 5] = ["Available", "Acquired", "Acknowledged", "Archiving", "Archived"];

/// The schema of a whole key or value.
pub(super) struct Schema {
    name: &'static str,
    version_max: i16,
    flexible_from: i16,
    fields: Vec<FieldSchema>,
}

impl Schema {
    pub(super) fn of<M: Message>() -> Self {
        Self {
            name: M::NAME,
            version_max: M::VERSION_MAX,
            flexible_from: M::FLEXIBLE_FROM,
            fields: M::fields(),
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Style {
    /// Only the fields of the schema.
    Plain,
    /// A numeric state is followed by its name, in a member whose name ends in `Name`.
    WithStateNames,
}

/// Appends the fields of a message to `text`, which ends within a JSON object, and closes that object.
pub(super) fn write(
    schema: &Schema,
    version: i16,
    data: &[u8],
    style: Style,
    text: &mut String,
) -> Result<(), PayloadError> {
    if !(0..=schema.version_max).contains(&version) {
        return Err(PayloadError(format!("unknown version {version} of {}", schema.name)));
    }
    let context = Context { version, flexible: version >= schema.flexible_from };
    let mut input = Decoder::new(Bytes::copy_from_slice(data));
    let written = Writer { context, style, text }.members(&schema.fields, &mut input);
    written.and_then(|()| input.finish()).map_err(|error| PayloadError(format!("{}: {error}", schema.name)))
}

struct Writer<'a> {
    context: Context,
    style: Style,
    text: &'a mut String,
}

impl Writer<'_> {
    /// Writes the fields of a struct in schema order, and the closing brace. Tagged fields appear only if they are set.
    fn members(&mut self, fields: &[FieldSchema], input: &mut Decoder) -> Result<(), Error> {
        let version = self.context.version;
        let is_in =
            |range: Option<(i16, i16)>| range.is_some_and(|(min, max)| (min..=max).contains(&version));
        // Tagged fields come last on the wire, so remember where each belongs in the text.
        let mut gaps = Vec::new();
        for field in fields.iter().filter(|field| is_in(field.versions)) {
            match field.tag.filter(|_| is_in(field.tagged)) {
                Some(tag) => gaps.push((tag, field, self.text.len())),
                None => self.member(field, input)?,
            }
        }
        let mut tags = UnknownTags::default();
        if self.context.flexible {
            input.tags(&mut tags, &mut |_, _| Ok(false))?;
        }
        for (tag, field, position) in gaps.into_iter().rev() {
            let Some(data) = tags.get(tag) else { continue };
            let rest = self.text.split_off(position);
            self.member(field, &mut Decoder::new(data.clone()))?;
            if rest.starts_with('"') {
                self.text.push(',');
            }
            self.text.push_str(&rest);
        }
        self.text.push('}');
        Ok(())
    }

    fn member(&mut self, field: &FieldSchema, input: &mut Decoder) -> Result<(), Error> {
        self.name(field.name, "");
        let start = self.text.len();
        self.value(field, field.kind, input)?;
        let states: &[&str] = match field.name {
            "transaction_status" => &TRANSACTION_STATES,
            "delivery_state" => &DELIVERY_STATES,
            _ => return Ok(()),
        };
        let state = self.text[start..].parse().ok().and_then(|number: usize| states.get(number));
        if let Some(state) = state.filter(|_| self.style == Style::WithStateNames) {
            self.name(field.name, "Name");
            self.text.push_str(&format!("\"{state}\""));
        }
        Ok(())
    }

    /// Starts a member, with its name in camel case.
    fn name(&mut self, snake_case: &str, suffix: &str) {
        self.text.push_str(if self.text.ends_with('{') { "\"" } else { ",\"" });
        let mut is_word_start = false;
        for letter in snake_case.chars() {
            if letter != '_' {
                self.text.push(if is_word_start { letter.to_ascii_uppercase() } else { letter });
            }
            is_word_start = letter == '_';
        }
        self.text.push_str(suffix);
        self.text.push_str("\":");
    }

    /// Writes a value of the Rust type `kind`, which is the field's type or that of its elements.
    fn value(&mut self, field: &FieldSchema, kind: &str, input: &mut Decoder) -> Result<(), Error> {
        let context = self.context;
        let kind = type_argument(kind, "Option<").unwrap_or(kind);
        let scalar: Value = match kind {
            "i8" => i8::decode(input, context)?.into(),
            "i16" => i16::decode(input, context)?.into(),
            "u16" => u16::decode(input, context)?.into(),
            "i32" => i32::decode(input, context)?.into(),
            "i64" => i64::decode(input, context)?.into(),
            "bool" => bool::decode(input, context)?.into(),
            "Uuid" => Uuid::decode(input, context)?.to_string().into(),
            "Str" => Option::<Str>::decode(input, context)?.as_deref().into(),
            "Bytes" => Option::<Bytes>::decode(input, context)?.map(|bytes| STANDARD.encode(bytes)).into(),
            _ => match type_argument(kind, "Vec<") {
                Some(element) => return self.array(field, element, input),
                None if kind.starts_with("Box<") && self.is_null_struct(field, input)? => Value::Null,
                None => {
                    self.text.push('{');
                    return self.members(&field.nested, input);
                }
            },
        };
        self.text.push_str(&scalar.to_string());
        Ok(())
    }

    fn is_null_struct(&self, field: &FieldSchema, input: &mut Decoder) -> Result<bool, Error> {
        match field.tag {
            Some(_) => Ok(input.unsigned_varint()? == 0),
            None => Ok(i8::decode(input, self.context)? < 0),
        }
    }

    fn array(&mut self, field: &FieldSchema, element: &str, input: &mut Decoder) -> Result<(), Error> {
        let count = if self.context.flexible {
            i64::from(input.unsigned_varint()?) - 1
        } else {
            i64::from(i32::decode(input, self.context)?)
        };
        if count < 0 {
            self.text.push_str("null");
            return Ok(());
        }
        self.text.push('[');
        for index in 0..count {
            if self.text.len() > TEXT_BYTES_MAX {
                return Err(Error::Budget);
            }
            if index > 0 {
                self.text.push(',');
            }
            self.value(field, element, input)?;
        }
        self.text.push(']');
        Ok(())
    }
}

fn type_argument<'a>(kind: &'a str, prefix: &str) -> Option<&'a str> {
    kind.strip_prefix(prefix)?.strip_suffix('>')
}
