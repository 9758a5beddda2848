//! Parses an Avro schema from JSON.

use std::collections::HashMap;

use serde_json::{Map, Value};

use super::{DEPTH_MAX, Field, Schema, Type};

/// Maximum size of a `fixed` type. No record is this large.
const FIXED_BYTES_MAX: usize = 16 << 20;
/// Limits the length of full names, because every type stores its own copy of the namespace.
const NAME_BYTES_MAX: usize = 1000;

struct Parser {
    types: Vec<Type>,
    /// Index in `types` for each full name.
    named: HashMap<String, usize>,
}

impl Schema {
    /// # Errors
    /// Fails with a description of the problem if the schema is invalid.
    pub(crate) fn parse(text: &str) -> Result<Self, String> {
        let json: Value =
            serde_json::from_str(text).map_err(|error| format!("the schema is not valid JSON: {error}"))?;
        let mut parser = Parser { types: Vec::new(), named: HashMap::new() };
        let root = parser.parse(&json, "", 0)?;
        Ok(Self { types: parser.types, root })
    }
}

fn simple(name: &str) -> Option<Type> {
    Some(match name {
        "null" => Type::Null,
        "boolean" => Type::Boolean,
        "int" => Type::Int,
        "long" => Type::Long,
        "float" => Type::Float,
        "double" => Type::Double,
        "bytes" => Type::Bytes,
        "string" => Type::String,
        _ => return None,
    })
}

impl Parser {
    fn push(&mut self, new: Type) -> usize {
        self.types.push(new);
        self.types.len() - 1
    }

    /// Parses a type and returns its index. `namespace` is the enclosing namespace.
    fn parse(&mut self, json: &Value, namespace: &str, depth: usize) -> Result<usize, String> {
        if depth > DEPTH_MAX {
            return Err("the schema is nested too deeply".to_owned());
        }
        match json {
            Value::String(name) => match simple(name) {
                Some(simple) => Ok(self.push(simple)),
                None => self.find(name, namespace),
            },
            Value::Array(branches) => {
                let branches: Result<Vec<usize>, String> =
                    branches.iter().map(|branch| self.parse(branch, namespace, depth + 1)).collect();
                let branches = branches?;
                if branches.iter().any(|branch| matches!(self.types[*branch], Type::Union(_))) {
                    return Err("a union directly contains another union".to_owned());
                }
                Ok(self.push(Type::Union(branches)))
            }
            Value::Object(object) => self.complex(object, namespace, depth),
            other => Err(format!("{other} is not a type")),
        }
    }

    fn find(&self, name: &str, namespace: &str) -> Result<usize, String> {
        let found = self.named.get(&full_name(name, namespace)).or_else(|| self.named.get(name));
        found.copied().ok_or_else(|| {
            format!("type {name} is not defined in the schema; references to other subjects are not resolved")
        })
    }

    fn complex(
        &mut self,
        object: &Map<String, Value>,
        namespace: &str,
        depth: usize,
    ) -> Result<usize, String> {
        let kind = object.get("type").ok_or("a type has no \"type\"")?;
        let Value::String(kind) = kind else { return self.parse(kind, namespace, depth + 1) };
        let part = |name: &str| object.get(name).ok_or_else(|| format!("{kind} without \"{name}\""));
        let decimal = |size| {
            let is_decimal = object.get("logicalType").and_then(Value::as_str) == Some("decimal");
            let scale = object.get("scale").and_then(Value::as_u64).unwrap_or(0);
            is_decimal.then(|| Type::Decimal { scale: usize::try_from(scale).unwrap_or(usize::MAX), size })
        };
        match &**kind {
            "array" => {
                let items = self.parse(part("items")?, namespace, depth + 1)?;
                Ok(self.push(Type::Array(items)))
            }
            "map" => {
                let values = self.parse(part("values")?, namespace, depth + 1)?;
                Ok(self.push(Type::Map(values)))
            }
            "bytes" => Ok(self.push(decimal(None).unwrap_or(Type::Bytes))),
            "record" | "error" | "enum" | "fixed" => {
                let name = part("name")?.as_str().ok_or("a name is not a string")?;
                let own = object.get("namespace").and_then(Value::as_str).unwrap_or(namespace);
                let name = full_name(name, own);
                if name.len() > NAME_BYTES_MAX {
                    return Err(format!(
                        "the name of a type has {} bytes, more than {NAME_BYTES_MAX}",
                        name.len()
                    ));
                }
                // Register the name first, because the type's own fields may refer to it.
                let at = self.push(Type::Null);
                self.named.insert(name.clone(), at);
                self.types[at] = match &**kind {
                    "enum" => Type::Enum { name, symbols: texts(part("symbols")?)? },
                    "fixed" => {
                        let size = part("size")?;
                        let bytes = size.as_u64().and_then(|size| usize::try_from(size).ok());
                        let bytes = bytes.filter(|size| *size <= FIXED_BYTES_MAX);
                        let size = bytes.ok_or_else(|| {
                            format!("the size of fixed {name} is {size}, not a number of bytes up to {FIXED_BYTES_MAX}")
                        })?;
                        decimal(Some(size)).unwrap_or(Type::Fixed { name, size })
                    }
                    _ => {
                        let namespace =
                            name.rsplit_once('.').map_or("", |(namespace, _)| namespace).to_owned();
                        let fields =
                            part("fields")?.as_array().ok_or("the fields of a record are not an array")?;
                        let fields = fields.iter().map(|field| self.field(field, &namespace, depth + 1));
                        Type::Record { name, fields: fields.collect::<Result<_, _>>()? }
                    }
                };
                Ok(at)
            }
            other => self.parse(&Value::from(other), namespace, depth + 1),
        }
    }

    fn field(&mut self, json: &Value, namespace: &str, depth: usize) -> Result<Field, String> {
        let name = json.get("name").and_then(Value::as_str).ok_or("a field has no name")?;
        let of = json.get("type").ok_or_else(|| format!("field {name} has no type"))?;
        Ok(Field {
            name: name.to_owned(),
            of: self.parse(of, namespace, depth)?,
            default: json.get("default").cloned(),
        })
    }
}

fn full_name(name: &str, namespace: &str) -> String {
    if name.contains('.') || namespace.is_empty() { name.to_owned() } else { format!("{namespace}.{name}") }
}

fn texts(list: &Value) -> Result<Vec<String>, String> {
    let texts =
        list.as_array().and_then(|list| list.iter().map(|one| one.as_str().map(str::to_owned)).collect());
    texts.ok_or_else(|| "the symbols of an enum are not an array of names".to_owned())
}
