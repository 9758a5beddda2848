//! Tagged fields that this release does not know, preserved so that a message can be forwarded intact.

use bytes::Bytes;

use super::Encoder;

/// A struct's unknown tagged fields. Boxed, so that the usual empty case costs one word per struct.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct UnknownTags(Option<Box<Tags>>);

/// One or more fields, each with its tag. More than one is rare, so the first needs no allocation of its own.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Tags {
    first: (u32, Bytes),
    others: Vec<(u32, Bytes)>,
}

impl UnknownTags {
    /// Returns the heap bytes needed to store one more tag.
    pub(crate) fn cost_of_next(&self) -> usize {
        if self.is_empty() { size_of::<Tags>() } else { size_of::<(u32, Bytes)>() }
    }

    pub fn len(&self) -> usize {
        self.0.as_ref().map_or(0, |tags| 1 + tags.others.len())
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_none()
    }

    /// Adds a field. The fields are kept in ascending order of their tags, which the encoding requires.
    pub fn push(&mut self, tag: u32, bytes: Bytes) {
        match &mut self.0 {
            None => self.0 = Some(Box::new(Tags { first: (tag, bytes), others: Vec::new() })),
            Some(tags) => {
                // The default capacity of four would far exceed the budget charge.
                tags.others.reserve_exact(usize::from(tags.others.is_empty()));
                let mut field = (tag, bytes);
                let mut index = tags.others.partition_point(|(other, _)| *other <= tag);
                if tag < tags.first.0 {
                    (field, index) = (std::mem::replace(&mut tags.first, field), 0);
                }
                tags.others.insert(index, field);
            }
        }
    }

    pub fn get(&self, tag: u32) -> Option<&Bytes> {
        self.iter().find(|(known, _)| *known == tag).map(|(_, bytes)| bytes)
    }

    fn iter(&self) -> impl Iterator<Item = &(u32, Bytes)> {
        self.0.iter().flat_map(|tags| std::iter::once(&tags.first).chain(&tags.others))
    }

    pub(crate) fn encode(&self, out: &mut Encoder) {
        for (tag, bytes) in self.iter() {
            out.unsigned_varint(*tag as usize);
            out.unsigned_varint(bytes.len());
            out.put(bytes);
        }
    }
}
