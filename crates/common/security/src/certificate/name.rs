//! Formats distinguished names exactly as Java does, because ACLs match them as literal text.

use der::{AnyRef, Decode as _, Reader as _, SliceReader, Tag, Tagged as _};

/// The attribute keywords of RFC 2253, by object identifier.
const KEYWORDS: [(&[u8], &str); 9] = [
    (&[0x55, 4, 3], "CN"),
    (&[0x55, 4, 6], "C"),
    (&[0x55, 4, 7], "L"),
    (&[0x55, 4, 8], "ST"),
    (&[0x55, 4, 10], "O"),
    (&[0x55, 4, 11], "OU"),
    (&[0x55, 4, 9], "STREET"),
    (&[0x09, 0x92, 0x26, 0x89, 0x93, 0xf2, 0x2c, 0x64, 1, 25], "DC"),
    (&[0x09, 0x92, 0x26, 0x89, 0x93, 0xf2, 0x2c, 0x64, 1, 1], "UID"),
];
const ESCAPED: &str = ",=+<>#;\"\\";

/// Formats a name in RFC 2253 order, which is the reverse of the encoded order.
pub(super) fn distinguished_name(name: &[AnyRef<'_>]) -> Option<String> {
    let mut parts = Vec::new();
    for part in name.iter().rev() {
        let (mut set, mut attributes) = (SliceReader::new(part.value()).ok()?, Vec::new());
        while !set.is_finished() {
            attributes.push(attribute(set.decode().ok()?)?);
        }
        parts.push(attributes.join("+"));
    }
    Some(parts.join(","))
}

/// Returns the most specific common name (CN) of a formatted name, if it could be a host name.
pub(super) fn common_name(name: &str) -> Option<&str> {
    let mut is_escaped = false;
    let is_separator = |character: char| {
        let separates = !is_escaped && matches!(character, ',' | '+');
        is_escaped = !is_escaped && character == '\\';
        separates
    };
    let value = name.split(is_separator).find_map(|attribute| attribute.strip_prefix("CN="))?;
    let is_host = value.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-._*".contains(&byte));
    (is_host && !value.is_empty()).then_some(value)
}

/// Formats an `AttributeTypeAndValue`. The value stays encoded, because `der` rejects some tags that names may
/// have, such as UniversalString.
fn attribute(sequence: AnyRef<'_>) -> Option<String> {
    let mut reader = SliceReader::new(sequence.value()).ok()?;
    let id: AnyRef<'_> = reader.decode().ok()?;
    let value = reader.read_slice(reader.remaining_len()).ok()?;
    let keyword = KEYWORDS.iter().find(|(known, _)| *known == id.value()).map(|(_, keyword)| *keyword);
    match (keyword, AnyRef::from_der(value).ok().and_then(text)) {
        (Some(keyword), Some(text)) => Some(format!("{keyword}={}", escape(&text))),
        (keyword, _) => {
            let name = keyword.map_or_else(|| dotted(id.value()), str::to_owned);
            Some(format!("{name}=#{}", hex::encode(value)))
        }
    }
}

/// Decodes an attribute value. Returns `None` if it is not a string type.
fn text(value: AnyRef<'_>) -> Option<String> {
    let bytes = value.value();
    match value.tag() {
        Tag::Utf8String | Tag::NumericString | Tag::PrintableString | Tag::Ia5String => {
            Some(String::from_utf8_lossy(bytes).into_owned())
        }
        Tag::TeletexString => Some(bytes.iter().map(|byte| char::from(*byte)).collect()),
        Tag::BmpString => {
            let units: Vec<u16> = bytes.as_chunks().0.iter().copied().map(u16::from_be_bytes).collect();
            Some(String::from_utf16_lossy(&units))
        }
        _ => None,
    }
}

fn escape(text: &str) -> String {
    let inner = text.trim_matches([' ', '\r']);
    let begins = text.len() - text.trim_start_matches([' ', '\r']).len();
    let ends = begins + inner.len();
    let mut escaped = String::with_capacity(text.len());
    for (at, sign) in text.char_indices() {
        if sign == '\0' {
            escaped.push_str("\\00");
            continue;
        }
        if ESCAPED.contains(sign) || at < begins || at >= ends {
            escaped.push('\\');
        }
        escaped.push(sign);
    }
    escaped
}

/// Formats an object identifier in dotted notation, such as `1.2.840.113549.1.9.1`.
fn dotted(id: &[u8]) -> String {
    let mut numbers = Vec::new();
    let mut number: u64 = 0;
    for byte in id {
        number = number << 7 | u64::from(byte & 0x7f);
        if byte & 0x80 == 0 {
            if numbers.is_empty() {
                let first = (number / 40).min(2);
                numbers.push(first.to_string());
                number -= 40 * first;
            }
            numbers.push(number.to_string());
            number = 0;
        }
    }
    numbers.join(".")
}

#[cfg(test)]
mod tests {
    use super::*;

    /// DER-encoded names, each with the output of Java's `X500Principal.getName`.
    const NAMES: &[(&str, &str)] = &[
        (
            "304d310b300906035504061302444531133011060355040a130a41636d652c20496e632e3119300a060355040b1303446576300b\
             06035504071304426f6e6e310e300c06035504031305616c696365",
            "CN=alice,OU=Dev+L=Bonn,O=Acme\\, Inc.,C=DE",
        ),
        (
            "3065310a3008060355042e130178310a30080603550404130143310a3008060355042a130142310a30080603550405130137310d\
             300b060355040c1304626f7373310c300a06035504031303626f623116301406092a864886f70d01090116076140622e6f7267",
            "1.2.840.113549.1.9.1=#16076140622e6f7267,CN=bob,2.5.4.12=#1304626f7373,2.5.4.5=#130137,2.5.4.42=#130142,\
             2.5.4.4=#130143,2.5.4.46=#130178",
        ),
        (
            "30818031123010060a0992268993f22c6401011302753131133011060a0992268993f22c64011916036f7267310e300c06035504\
             0913055761792031310c300a060355040813034e5257310e300c060355040a0c05c3bce6b0b431193017060355040b0c1023613c\
             623e3b6322645c653d662b672c310c300a06035504031303782079",
            "CN=x y,OU=\\#a\\<b\\>\\;c\\\"d\\\\e\\=f\\+g\\,,O=ü水,ST=NRW,STREET=Way 1,DC=org,UID=u1",
        ),
        ("301a31093007060355040a1300310d300b0603550403130461202062", "CN=a  b,O="),
        // The attributes of this set are not in DER order.
        ("301631143008060355040a13016230080603550403130161", "O=b+CN=a"),
        ("3000", ""),
        // A UniversalString.
        ("300f310d300b06035504031c0400000061", "CN=#1c0400000061"),
    ];

    #[test]
    fn the_most_specific_common_name_is_the_host() {
        for (name, host) in [
            ("CN=a.org,CN=b.org", Some("a.org")),
            ("O=b+CN=*.a.org,C=DE", Some("*.a.org")),
            ("O=x\\\\,CN=a.org", Some("a.org")),
            ("O=x\\,CN=a.org", None),
            ("CN=Alice Smith,CN=a.org", None),
            ("CN=a.org\\00.b.org", None),
            ("CN=", None),
        ] {
            assert_eq!(common_name(name), host, "{name}");
        }
    }

    #[test]
    fn names_are_written_as_java_writes_them() {
        for (digits, name) in NAMES {
            let der = hex::decode(digits).unwrap();
            assert_eq!(distinguished_name(&Vec::from_der(&der).unwrap()).as_deref(), Some(*name));
        }
        assert_eq!(escape(" a "), "\\ a\\ ");
    }
}
