//! A minimal DER (X.690) reader, sufficient for inspecting certificates and keys.

pub const INTEGER: u8 = 0x02;
pub const OCTET_STRING: u8 = 0x04;
pub const OBJECT_ID: u8 = 0x06;
pub const SEQUENCE: u8 = 0x30;

/// One value with its tag.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Element<'a> {
    pub tag: u8,
    pub content: &'a [u8],
    /// The full encoding, including tag and length.
    pub whole: &'a [u8],
}

/// An iterator over consecutive DER values. It stops at the first malformed one.
#[derive(Clone, Debug)]
pub struct Elements<'a>(pub &'a [u8]);

impl<'a> Elements<'a> {
    /// Consumes the next value and returns it if it has this tag.
    pub fn expect(&mut self, tag: u8) -> Option<Element<'a>> {
        self.next().filter(|element| element.tag == tag)
    }

    /// Consumes and returns the next value only if it has this tag.
    pub fn next_if(&mut self, tag: u8) -> Option<Element<'a>> {
        let mut ahead = self.clone();
        let element = ahead.expect(tag)?;
        *self = ahead;
        Some(element)
    }
}

impl<'a> Iterator for Elements<'a> {
    type Item = Element<'a>;

    fn next(&mut self) -> Option<Self::Item> {
        let (&tag, rest) = self.0.split_first()?;
        let (&first, mut rest) = rest.split_first()?;
        let mut len = usize::from(first);
        if first >= 0x80 {
            let digits = usize::from(first & 0x7f);
            // No certificate needs more than three length bytes.
            let (bytes, behind) = rest.split_at_checked(digits).filter(|_| (1..=3).contains(&digits))?;
            len = bytes.iter().fold(0, |len, byte| len << 8 | usize::from(*byte));
            rest = behind;
        }
        let (content, behind) = rest.split_at_checked(len)?;
        let whole = self.0.get(..self.0.len() - behind.len())?;
        self.0 = behind;
        Some(Element { tag, content, whole })
    }
}

impl<'a> Element<'a> {
    /// Iterates over the values nested in this one.
    #[must_use]
    pub fn elements(&self) -> Elements<'a> {
        Elements(self.content)
    }
}
