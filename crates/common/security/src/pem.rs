//! A PEM (RFC 7468) parser that also accepts the single-line form used in properties files.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;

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
        let mut blocks = Vec::new();
        let mut rest = text;
        while let Some((_, begun)) = rest.split_once("-----BEGIN ") {
            let (label, body) = begun.split_once("-----")?;
            let (body, behind) = body.split_once(&format!("-----END {label}-----"))?;
            let bare: String = body.chars().filter(|sign| !sign.is_whitespace()).collect();
            blocks.push(Self { label: label.to_owned(), content: STANDARD.decode(bare).ok()? });
            rest = behind;
        }
        Some(blocks)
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
    }
}
