//! PEM (RFC 7468) blocks, including the single-line form used in properties files.

/// `-----BEGIN label-----` … `-----END label-----`
#[derive(Clone, PartialEq, Eq)]
pub struct PemBlock {
    pub label: String,
    pub content: Vec<u8>,
}

impl PemBlock {
    /// Parses all blocks in order, ignoring text between them. Returns `None` if any block is malformed.
    #[must_use]
    pub fn all(text: &str) -> Option<Vec<Self>> {
        // The parser takes whatever precedes a blank line for headers, so the text is joined into one line.
        let blocks = pem::parse_many(text.replace('\n', " ")).ok()?;
        // The parser ignores a block that has no end.
        let is_complete = blocks.len() == text.matches("-----BEGIN ").count();
        let block = |block: pem::Pem| Self { label: block.tag().to_owned(), content: block.into_contents() };
        is_complete.then(|| blocks.into_iter().map(block).collect())
    }
}

impl std::fmt::Debug for PemBlock {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("PemBlock").field("label", &self.label).finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn blocks_are_found_on_one_line_and_on_many() {
        let one = "-----BEGIN A B----- aGVs bG8= -----END A B-----";
        let text = format!("Bag Attributes\n{one}\n-----BEGIN C-----\r\naGVs\r\nbG8=\r\n-----END C-----\n");
        let blocks = PemBlock::all(&text).unwrap();
        let seen: Vec<_> = blocks.iter().map(|block| (&*block.label, &*block.content)).collect();
        assert_eq!(seen, [("A B", &b"hello"[..]), ("C", b"hello")]);
        assert_eq!(PemBlock::all("nothing"), Some(Vec::new()));
        assert_eq!(PemBlock::all(&one.replace("END A B", "END C")), None);
        assert_eq!(PemBlock::all(&one.replace("aGVs", "aGV!")), None);
        assert_eq!(PemBlock::all(&format!("{one}\n-----BEGIN C-----\naGVs")), None);
        assert_eq!(PemBlock::all(&one.replace("s b", "s\n\nb")), PemBlock::all(one));
    }
}
